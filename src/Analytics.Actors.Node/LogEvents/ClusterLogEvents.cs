using Analytics.Actors.Core;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.LogEvents;

/// <summary>Log events of cluster membership and shard ownership.</summary>
internal static partial class ClusterLogEvents
{
    [LoggerMessage(11, LogLevel.Information, "ShardReleased: Shard {Shard} was released {How}.", EventName = "ShardReleased")]
    public static partial void ShardReleased(this ILogger logger, ShardId shard, string how);

    [LoggerMessage(32, LogLevel.Information,
        "ShardTakenOver: This node took over shard {Shard} {Milliseconds:0} ms after its assignment.",
        EventName = "ShardTakenOver")]
    public static partial void ShardTakenOver(this ILogger logger, ShardId shard, double milliseconds);

    [LoggerMessage(33, LogLevel.Warning,
        "ShardFenced: Shard {Shard} was fenced in epoch {Epoch}. Another node has taken it over, or this node was declared down.",
        EventName = "ShardFenced")]
    public static partial void ShardFenced(this ILogger logger, ShardId shard, Epoch epoch);

    [LoggerMessage(500, LogLevel.Information, "Joining the cluster of {Nodes}.", EventName = "NodeJoining")]
    public static partial void NodeJoining(this ILogger logger, string nodes);

    [LoggerMessage(501, LogLevel.Warning,
        "The node cannot join the cluster until the store is reachable; retrying. Cause: {Reason}",
        EventName = "JoinWaitsForStore")]
    public static partial void JoinWaitsForStore(this ILogger logger, string reason);

    [LoggerMessage(502, LogLevel.Warning,
        "MemberRemoved: This node lost its cluster membership and is rejoining. Cause: {Reason}",
        EventName = "MemberRemoved")]
    public static partial void MemberRemoved(this ILogger logger, string reason);

    [LoggerMessage(503, LogLevel.Error, "Cluster membership failed with an error. The node is trying to rejoin.", EventName = "MembershipFailed")]
    public static partial void MembershipFailed(this ILogger logger, Exception exception);

    [LoggerMessage(504, LogLevel.Warning,
        "NodeWithoutStore: Node {NodeId} is responding but has not reached the store for {Seconds:0} s. Its shards move to other nodes.",
        EventName = "NodeWithoutStore")]
    public static partial void NodeWithoutStore(this ILogger logger, string nodeId, double seconds);

    [LoggerMessage(505, LogLevel.Warning, "NodeDown: Node {NodeId} was declared down by {By}. Fenced shards: {Shards}.", EventName = "NodeDown")]
    public static partial void NodeDown(this ILogger logger, string nodeId, string by, string shards);

    [LoggerMessage(506, LogLevel.Error, "NodeDismissed: This node was dismissed from the cluster and is stopping. {Reason}", EventName = "NodeDismissed")]
    public static partial void NodeDismissed(this ILogger logger, string reason);

    [LoggerMessage(507, LogLevel.Warning,
        "NodeVanished: Node {NodeId} disappeared without leaving the cluster. Its last heartbeat was {Seconds:0} s ago.",
        EventName = "NodeVanished")]
    public static partial void NodeVanished(this ILogger logger, string nodeId, double seconds);

    [LoggerMessage(508, LogLevel.Warning,
        "StrangerRefused: Rejected a cluster connection because no node has registered its certificate in the store. SHA-256 fingerprint: {Fingerprint}",
        EventName = "StrangerRefused")]
    public static partial void StrangerRefused(this ILogger logger, string fingerprint);

    [LoggerMessage(509, LogLevel.Error, "Cannot write this node's heartbeat to the store because of an unexpected error.", EventName = "HeartbeatFailed")]
    public static partial void HeartbeatFailed(this ILogger logger, Exception exception);

    [LoggerMessage(510, LogLevel.Debug, "This node's heartbeat was not written to the store: {Reason}", EventName = "HeartbeatNotStored")]
    public static partial void HeartbeatNotStored(this ILogger logger, string reason);

    [LoggerMessage(511, LogLevel.Warning,
        "Cannot record in the store that this node has left. The cluster will report it as vanished.",
        EventName = "LeaveNotStored")]
    public static partial void LeaveNotStored(this ILogger logger);

    [LoggerMessage(512, LogLevel.Warning, "ClocksDiffer: {Difference}", EventName = "ClocksDiffer")]
    public static partial void ClocksDiffer(this ILogger logger, string difference);

    [LoggerMessage(516, LogLevel.Warning, "MemberUnreachable: Node {NodeId} is removed from the cluster, because it does not respond to this node.",
        EventName = "MemberUnreachable")]
    public static partial void MemberUnreachable(this ILogger logger, string nodeId);

    [LoggerMessage(513, LogLevel.Warning, "MemberEnded: Node {NodeId} is removed from the cluster without a timeout, because {Evidence}.",
        EventName = "MemberEnded")]
    public static partial void MemberEnded(this ILogger logger, string nodeId, string evidence);

    [LoggerMessage(514, LogLevel.Warning, "PeerUnreachable: {Problem}", EventName = "PeerUnreachable")]
    public static partial void PeerUnreachable(this ILogger logger, string problem);

    [LoggerMessage(515, LogLevel.Warning,
        "ClockStepped: The clock of this machine has stepped by {Seconds:0} s. Windows that were open may close early or late.",
        EventName = "ClockStepped")]
    public static partial void ClockStepped(this ILogger logger, double seconds);
}
