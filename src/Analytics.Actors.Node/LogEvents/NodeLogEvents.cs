using Analytics.Actors.Core;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.LogEvents;

// The message templates of one event share its id and name.
#pragma warning disable SYSLIB1006, SYSLIB1025

/// <summary>Log events of a node's startup, shutdown and health.</summary>
internal static partial class NodeLogEvents
{
    [LoggerMessage(15, LogLevel.Critical,
        "A processing loop failed because an internal invariant was violated. The node is stopping.",
        EventName = "LoopFailed")]
    public static partial void LoopFailed(this ILogger logger, Exception exception);

    [LoggerMessage(44, LogLevel.Error,
        "Shard {Shard} stopped because an internal invariant was violated. It resumes from its last checkpoint in {Seconds:0.#} s. {Cause}",
        EventName = "ShardFailed")]
    public static partial void ShardFailed(this ILogger logger, Exception exception, ShardId shard, double seconds, string cause);

    [LoggerMessage(43, LogLevel.Critical, "RecordStoppedNode: The node stopped while processing a record. {Text}", EventName = "RecordStoppedNode")]
    public static partial void RecordStoppedNode(this ILogger logger, string text);

    [LoggerMessage(50, LogLevel.Information,
        "MemoryReturned: Returned unused memory to the operating system. The heap went from {Before} MB to {After} MB in {Milliseconds} ms.",
        EventName = "MemoryReturned")]
    public static partial void MemoryReturned(this ILogger logger, long before, long after, string milliseconds);

    [LoggerMessage(51, LogLevel.Information, "RuntimeSettings: Processors: {Processors}. Garbage collector: {Collector}.", EventName = "RuntimeSettings")]
    public static partial void RuntimeSettings(this ILogger logger, int processors, string collector);

    [LoggerMessage(100, LogLevel.Information,
        "NodeStarted: Node {NodeId} of group {Group} started with store {StoreId} and {Shards} shards.",
        EventName = "NodeStarted")]
    public static partial void NodeStarted(this ILogger logger, string nodeId, string group, string storeId, int shards);

    [LoggerMessage(101, LogLevel.Information, "NodeLeaving: The node is leaving the cluster at the request of {By}.", EventName = "NodeLeaving")]
    public static partial void NodeLeaving(this ILogger logger, string by);

    [LoggerMessage(102, LogLevel.Information, "NodeStopped: Node {NodeId} has stopped.{Unfinished}", EventName = "NodeStopped")]
    public static partial void NodeStopped(this ILogger logger, string nodeId, string unfinished);

    [LoggerMessage(103, LogLevel.Warning, "NodeWaits: The node is waiting for a conflict to be resolved before it joins. {Reason}", EventName = "NodeWaits")]
    public static partial void NodeWaits(this ILogger logger, string reason);

    [LoggerMessage(103, LogLevel.Warning, "NodeWaits: Waiting for Kafka at {Brokers}; retrying. Cause: {Reason}", EventName = "NodeWaits")]
    public static partial void NodeWaitsForKafka(this ILogger logger, string brokers, string reason);

    [LoggerMessage(104, LogLevel.Warning, "{Text}", EventName = "NodeWarning")]
    public static partial void NodeWarning(this ILogger logger, string text);

    [LoggerMessage(105, LogLevel.Critical,
        "LoopHangs: The node is unresponsive. Its process exits, and other nodes take over its shards. Cause: {Reason}",
        EventName = "LoopHangs")]
    public static partial void LoopHangs(this ILogger logger, string reason);

    [LoggerMessage(106, LogLevel.Information,
        "StoreUpgraded: Upgrading the store. Records that the earlier release left in transit in Kafka are delivered to their stations first.",
        EventName = "StoreUpgraded")]
    public static partial void StoreUpgraded(this ILogger logger);

    [LoggerMessage(106, LogLevel.Warning, "StoreUpgraded: The store upgrade could not preserve all data: {Loss}", EventName = "StoreUpgraded")]
    public static partial void StoreUpgradedWithLoss(this ILogger logger, string loss);

    [LoggerMessage(107, LogLevel.Information, "Reshard: Resharding is in progress. {Waits}", EventName = "Reshard")]
    public static partial void Reshard(this ILogger logger, string waits);

    [LoggerMessage(108, LogLevel.Warning,
        "TelemetryNotSent: Cannot export to {Endpoint} (telemetry.endpoint). Traces, metrics and logs are dropped until it accepts them. Cause: {Reason}",
        EventName = "TelemetryNotSent")]
    public static partial void TelemetryNotSent(this ILogger logger, string endpoint, string reason);

    [LoggerMessage(109, LogLevel.Error, "CommitsLost: {Loss}", EventName = "CommitsLost")]
    public static partial void CommitsLost(this ILogger logger, string loss);

    [LoggerMessage(110, LogLevel.Error, "EmbeddedNodeFailed: {Reason}", EventName = "EmbeddedNodeFailed")]
    public static partial void EmbeddedNodeFailed(this ILogger logger, string reason);
}
