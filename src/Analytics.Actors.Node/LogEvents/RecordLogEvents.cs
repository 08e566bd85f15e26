using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.LogEvents;

/// <summary>Log events of source partitions, records, dead letters and outputs.</summary>
internal static partial class RecordLogEvents
{
    [LoggerMessage(4, LogLevel.Debug, "GlobalCached: A record of global topic {Topic} was cached in shard {Shard}.", EventName = "GlobalCached")]
    public static partial void GlobalCached(this ILogger logger, string topic, ShardId shard);

    [LoggerMessage(5, LogLevel.Debug,
        "GlobalApplied: A record of global topic {Topic} was applied to {Count} stations of shard {Shard}.",
        EventName = "GlobalApplied")]
    public static partial void GlobalApplied(this ILogger logger, string topic, int count, ShardId shard);

    [LoggerMessage(6, LogLevel.Debug, "Fetched: Consumed {Count} records from topic {Topic}.", EventName = "RecordsFetched")]
    public static partial void RecordsFetched(this ILogger logger, int count, string topic);

    [LoggerMessage(8, LogLevel.Information, "DeadLetter: {Source} offset {Offset} item {Index} became a dead letter: {Reason}", EventName = "DeadLetter")]
    public static partial void DeadLetter(this ILogger logger, SourcePartition source, long offset, int index, Rejection reason);

    [LoggerMessage(9, LogLevel.Error,
        "RecordMissing: Shard {Shard} never received offset {Offset} of {Source}, which another shard forwarded to it.",
        EventName = "RecordMissing")]
    public static partial void RecordMissing(this ILogger logger, ShardId shard, long offset, SourcePartition source);

    [LoggerMessage(12, LogLevel.Information,
        "SourcePositioned: Consuming partition {Partition} from offset {Next} (topic incarnation {Incarnation}).",
        EventName = "SourcePositioned")]
    public static partial void SourcePositioned(this ILogger logger, TopicPartition partition, long next, int incarnation);

    [LoggerMessage(60, LogLevel.Information,
        "Warming: Reading the history of partition {Partition} from offset {Next} up to {Until}. Its modules are called after the history has been read.",
        EventName = "Warming")]
    public static partial void Warming(this ILogger logger, TopicPartition partition, long next, long until);

    [LoggerMessage(61, LogLevel.Information, "WarmingFinished: Shard {Shard} has read its warm history.", EventName = "WarmingFinished")]
    public static partial void WarmingFinished(this ILogger logger, ShardId shard);

    [LoggerMessage(62, LogLevel.Warning, "SourceSilent: {Text} Reported by shard {Shard}.", EventName = "SourceSilent")]
    public static partial void SourceSilent(this ILogger logger, string text, ShardId shard);

    [LoggerMessage(63, LogLevel.Information, "SourceResumed: {Text} Reported by shard {Shard}.", EventName = "SourceResumed")]
    public static partial void SourceResumed(this ILogger logger, string text, ShardId shard);

    [LoggerMessage(13, LogLevel.Error, "PartitionStopped: Partition {Partition} is not being consumed: {Reason}", EventName = "PartitionStopped")]
    public static partial void PartitionStopped(this ILogger logger, TopicPartition partition, string reason);

    [LoggerMessage(14, LogLevel.Error, "Gap: Partition {Partition} resumes at offset {To} instead of {From}: {Reason}", EventName = "Gap")]
    public static partial void Gap(this ILogger logger, TopicPartition partition, long to, long from, string reason);

    [LoggerMessage(16, LogLevel.Warning,
        "NewPartition: Partition {Partition} is new and is consumed from its first record, at offset {Next}.",
        EventName = "NewPartition")]
    public static partial void NewPartition(this ILogger logger, TopicPartition partition, long next);

    [LoggerMessage(22, LogLevel.Information,
        "OutputTakenBack: Output {Origin} in topic {Topic} was produced after the restored backup was taken, so shard {Shard} skips it.",
        EventName = "OutputTakenBack")]
    public static partial void OutputTakenBack(this ILogger logger, Origin origin, string topic, ShardId shard);

    [LoggerMessage(24, LogLevel.Information, "DeadLetterClosed: Dead letter {Letter} was set to {State} by {By}.", EventName = "DeadLetterClosed")]
    public static partial void DeadLetterClosed(this ILogger logger, DeadLetterId letter, DeadLetterState state, string by);

    [LoggerMessage(25, LogLevel.Information,
        "StationSteered: Station {StationId} executed the command {Order}, requested by {By}.",
        EventName = "StationSteered")]
    public static partial void StationCommandExecuted(this ILogger logger, string stationId, StationCommand order, string by);

    [LoggerMessage(26, LogLevel.Warning, "RecordMisplaced: Records are not partitioned by station. {Text}", EventName = "RecordMisplaced")]
    public static partial void RecordMisplaced(this ILogger logger, string text);

    [LoggerMessage(34, LogLevel.Warning, "EntriesNoticed: Some entries caused warnings. {Text}", EventName = "EntriesNoticed")]
    public static partial void EntryWarnings(this ILogger logger, string text);

    [LoggerMessage(64, LogLevel.Warning,
        "RecordsOutOfOrder: Records of topic {Topic}, partition {Partition}, were applied after related records with later timestamps, so results can "
        + "differ between live traffic and a backlog. This is normal for a late producer, such as a mirror or an import. If a producer's clock is ahead, "
        + "correct it or set \"order\": \"estimated\" for its topic. Also look for skipped inputs in 'analytics sources'. "
        + "This warning appears at most once per hour and topic.",
        EventName = "RecordsOutOfOrder")]
    public static partial void RecordsOutOfOrder(this ILogger logger, string topic, int partition);

    [LoggerMessage(65, LogLevel.Warning,
        "ResultsNotAwaited: The backlog of {Topics} continues without waiting for the results of a slow module. Modules that depend on it may get "
        + "older results than with live traffic. Find the module with 'analytics modules list', and make it faster or enlarge its pool.",
        EventName = "ResultsNotAwaited")]
    public static partial void ResultsNotAwaited(this ILogger logger, string topics);

    [LoggerMessage(66, LogLevel.Warning,
        "InputStalled: Related topics continue without {Input}, which delivers nothing. Results may lack its data, and its records may later be "
        + "applied out of order. Check that the partition has a leader, or that the shard has an owner ('analytics shards').",
        EventName = "InputStalled")]
    public static partial void InputStalled(this ILogger logger, string input);

    [LoggerMessage(67, LogLevel.Warning,
        "TableAfterHistory: The first record of topic {Table} is newer than the backlog of topic {Topic}, so the calls for that backlog lack its data. "
        + "This is usual for a compacted topic. If its entries also apply to the past, set \"order\": \"arrival\" for it, and read the backlog again.",
        EventName = "TableAfterHistory")]
    public static partial void TableAfterHistory(this ILogger logger, string table, string topic);

    [LoggerMessage(200, LogLevel.Information,
        "DeadLettersOrdered: {By} requested the state {State} for these dead letters: {What}",
        EventName = "DeadLettersOrdered")]
    public static partial void DeadLetterChangeRequested(this ILogger logger, string by, DeadLetterState state, string what);

    [LoggerMessage(201, LogLevel.Information, "TopicFound: Output topic {Topic} is available, and outputs to it resume.", EventName = "TopicFound")]
    public static partial void TopicFound(this ILogger logger, string topic);
}
