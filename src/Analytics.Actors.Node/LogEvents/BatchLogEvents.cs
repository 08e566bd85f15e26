using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.LogEvents;

/// <summary>Log events of batches.</summary>
internal static partial class BatchLogEvents
{
    [LoggerMessage(1, LogLevel.Debug, "BatchOpened: Batch {BatchId} of module {Module} was opened and expects {Expected} stations.", EventName = "BatchOpened")]
    public static partial void BatchOpened(this ILogger logger, string batchId, string module, int expected);

    [LoggerMessage(2, LogLevel.Debug,
        "BatchAnswer: The outcome for station {StationId} was added to batch {BatchId} of module {Module}.",
        EventName = "BatchAnswer")]
    public static partial void BatchOutcomeAdded(this ILogger logger, string stationId, string batchId, string module);

    [LoggerMessage(3, LogLevel.Information,
        "BatchTimedOut: Batch {BatchId} of module {Module} timed out with results from {Results} of {Expected} stations.",
        EventName = "BatchTimedOut")]
    public static partial void BatchTimedOut(this ILogger logger, string batchId, string module, int results, int expected);

    [LoggerMessage(10, LogLevel.Debug,
        "AnswerLate: The outcome for station {StationId} arrived too late for batch {BatchId} of module {Module}, which is no longer retained.",
        EventName = "AnswerLate")]
    public static partial void OutcomeLate(this ILogger logger, string stationId, string batchId, string module);

    [LoggerMessage(20, LogLevel.Debug,
        "BatchRevised: Batch {BatchId} of module {Module} has a new revision {Revision} with results from {Results} stations.",
        EventName = "BatchRevised")]
    public static partial void BatchRevised(this ILogger logger, string batchId, string module, int revision, int results);

    [LoggerMessage(902, LogLevel.Information,
        "UploadDivided: The upload of batch {BatchId} of module {Module} is {Bytes} bytes, and was divided into {Parts} revisions.",
        EventName = "UploadDivided")]
    public static partial void UploadDivided(this ILogger logger, string batchId, string module, int bytes, int parts);

    [LoggerMessage(21, LogLevel.Warning,
        "BatchForgotten: Batch {BatchId} of module {Module} was evicted and accepts no more late outcomes, because too many newer batches are waiting for "
        + "late outcomes.",
        EventName = "BatchForgotten")]
    public static partial void BatchForgotten(this ILogger logger, string batchId, string module);
}
