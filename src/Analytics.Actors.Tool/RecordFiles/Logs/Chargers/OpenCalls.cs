namespace Analytics.Actors.Tool.RecordFiles.Logs.Chargers;

/// <summary>Finds the charger of a result by its message id, in a log in which only the calls name their charger.</summary>
internal sealed class OpenCalls
{
    // A result follows its call closely.
    private const int MessageIdsMax = 100_000, ChargersPerIdMax = 100;

    private readonly Dictionary<string, List<string>> chargers = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> latestIds = new(StringComparer.Ordinal);

    /// <summary>True if a result could have belonged to several chargers.</summary>
    public bool HasGuessed { get; private set; }

    /// <param name="named">The charger that the entry names, or null.</param>
    public string? ChargerOf(in LoggedFrame frame, string? named)
    {
        var id = frame.MessageId.ToString();
        if (chargers.Count == MessageIdsMax) chargers.Clear();
        if (!chargers.Remove(id, out var waiting)) waiting = [];
        // A charger that has sent another call no longer waits for this result.
        if (waiting.Count > 1) waiting.RemoveAll(charger => latestIds[charger] != id);
        if (named is not null) waiting.Remove(named);
        if (frame.IsCall && named is not null && waiting.Count < ChargersPerIdMax)
        {
            latestIds[named] = id;
            waiting.Add(named);
        }
        else if (!frame.IsCall && named is null && waiting.Count > 0)
        {
            HasGuessed |= waiting.Count > 1;
            named = waiting[0];
            waiting.RemoveAt(0);
        }

        if (waiting.Count > 0) chargers.Add(id, waiting);
        return named;
    }
}
