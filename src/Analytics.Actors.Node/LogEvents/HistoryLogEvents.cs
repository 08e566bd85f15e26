using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.LogEvents;

/// <summary>Log events of the result history.</summary>
internal static partial class HistoryLogEvents
{
    [LoggerMessage(800, LogLevel.Information, "HistoryFeedStarted: This node feeds the result history from {Topics}.", EventName = "HistoryFeedStarted")]
    public static partial void HistoryFeedStarted(this ILogger logger, string topics);

    [LoggerMessage(801, LogLevel.Warning, "HistoryFailed: {Problem}", EventName = "HistoryFailed")]
    public static partial void HistoryFailed(this ILogger logger, string problem);

    [LoggerMessage(802, LogLevel.Information, "HistoryRecovered: The result history works again.", EventName = "HistoryRecovered")]
    public static partial void HistoryRecovered(this ILogger logger);

    [LoggerMessage(803, LogLevel.Warning,
        "HistoryRepositioned: The result history continues {Partition} at offset {Offset} instead of {Expected}, because {Reason}.",
        EventName = "HistoryRepositioned")]
    public static partial void HistoryRepositioned(this ILogger logger, string partition, long offset, long expected, string reason);

    [LoggerMessage(804, LogLevel.Information,
        "HistoryRecordSkipped: The result history skips offset {Offset} of {Partition}, because the record is not an upload. Further such records of "
        + "this topic are counted in data_analysis_history_skipped_records_total and not logged.",
        EventName = "HistoryRecordSkipped")]
    public static partial void HistoryRecordSkipped(this ILogger logger, long offset, string partition);
}
