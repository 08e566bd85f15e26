using Analytics.Actors.Charging.Logs;

namespace Analytics.Actors.Tool.RecordFiles.Logs;

/// <summary>One OCPP-J frame of a log.</summary>
/// <param name="Line">The line or row in which the frame begins.</param>
/// <param name="Time">The time of the entry, as <see cref="LogTimes.Find"/> returns it. Empty if the entry has none.</param>
/// <param name="Charger">Empty until it is known.</param>
internal readonly record struct LoggedFrame(long Line, string Time, LogEntry Entry, string Charger = "")
{
    public string Json => Entry.Frame;

    public bool IsCall => Element(0) is "2" or "6";

    public ReadOnlySpan<char> MessageId => Element(1);

    /// <summary>Empty for a result.</summary>
    public ReadOnlySpan<char> Action => IsCall ? Element(2) : [];

    private ReadOnlySpan<char> Element(int index)
    {
        foreach (var range in Json.AsSpan().Split(','))
            if (index-- == 0) return Json.AsSpan(range).Trim("[ \t\r\n\\\"");
        return [];
    }
}

/// <summary>A file of OCPP-J frames that can be read several times.</summary>
internal interface IFrameSource
{
    /// <summary>The number of lines or rows without a frame that a complete enumeration has skipped.</summary>
    long Skipped { get; }

    /// <summary>The columns that are read, as a phrase such as <c>from the column "frame"</c>. Null for a text log.</summary>
    string? Columns { get; }

    /// <summary>After an enumeration, the number of frames that a line break has cut, and the line of the first one.</summary>
    (long Count, long FirstLine) Wrapped => default;

    /// <summary>Returns the frames in the order of the file.</summary>
    IEnumerable<LoggedFrame> Frames();
}
