namespace Analytics.Actors.Tool.RecordFiles.Logs;

/// <summary>One OCPP-J frame of a log.</summary>
/// <param name="Line">The line or row in which the frame begins.</param>
/// <param name="Time">The time of the line as the log writes it. Empty if the line has none.</param>
/// <param name="Json">The frame. It may be truncated or invalid, and then becomes a dead letter.</param>
/// <param name="Prefix">The text of the log entry in front of the frame.</param>
internal readonly record struct LoggedFrame(long Line, string Time, string Charger, string Json, ReadOnlyMemory<char> Prefix = default);

/// <summary>A file of OCPP-J frames that can be read several times.</summary>
internal interface IFrameSource
{
    /// <summary>The number of lines or rows without a frame that a complete enumeration has skipped.</summary>
    long Skipped { get; }

    /// <summary>Returns the frames in the order of the file.</summary>
    IEnumerable<LoggedFrame> Frames();

    /// <summary>Describes what a complete enumeration has skipped and assumed, as the end of a sentence that begins with the number of frames.</summary>
    string Describe();
}
