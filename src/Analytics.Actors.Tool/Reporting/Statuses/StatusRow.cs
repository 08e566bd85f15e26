using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Tool.Reporting.Statuses;

/// <summary>What a status belongs to.</summary>
/// <param name="Gun">Empty for the charger itself.</param>
/// <param name="Plug">The connector within an EVSE. Empty for the gun itself.</param>
internal sealed record StatusSubject(string Charger, string Gun, string Plug);

/// <summary>The content of a row without its time. Equal rows share one instance.</summary>
/// <param name="Value">The status as the row has it.</param>
/// <param name="ErrorCode">Empty if there is no error.</param>
internal sealed record StatusContent(StatusSubject Subject, string Value, Availability State, string ErrorCode);

/// <summary>A valid row of a history of statuses.</summary>
internal readonly record struct StatusRow(long TimeMs, StatusContent Content, StatusFile File, long Line)
{
    public string Place => File.PlaceOf(Line);
}

/// <summary>A file of statuses, with the order of its rows.</summary>
internal sealed class StatusFile(string name, int index)
{
    private long rises, falls;

    public string Name => name;
    public int Index => index;

    public bool IsNewestFirst => falls > rises;

    /// <summary>True if the rows of each connector are in time order, so that the file also orders the rows with the same time.</summary>
    public bool IsOldestFirst => falls == 0;

    public string PlaceOf(long line) => FormattableString.Invariant($"{name}:{line}");

    /// <summary>Takes the time from a row to the next row of the same connector.</summary>
    public void AddStep(long stepMs)
    {
        if (stepMs > 0) rises++;
        if (stepMs < 0) falls++;
    }
}
