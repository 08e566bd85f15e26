using Analytics.Actors.Core;

namespace Analytics.Actors.Engine.Cluster;

/// <summary>
/// The registry in which nodes publish their status, so that they can find each other and any node can show the whole cluster. It does not place
/// shards: the Akka cluster does, and a shard's epoch decides who may write. The store's clock stamps the heartbeats, but it can step, so a node
/// times the heartbeats of the others itself.
/// </summary>
internal interface IClusterStore : IMembershipStore
{
    /// <summary>
    /// Writes the node's row with the current time as its heartbeat, and returns all rows. If another process has taken the node id, or if this session was
    /// declared down, the row is not changed. The caller can see that in the result.
    /// </summary>
    ValueTask<IReadOnlyList<NodeRow>> RegisterAsync(NodeEntry entry, CancellationToken cancellation);

    /// <summary>Reads all rows, ordered by node id.</summary>
    ValueTask<IReadOnlyList<NodeRow>> ReadNodesAsync(CancellationToken cancellation);

    /// <summary>Sets <see cref="NodeRow.Rival"/>. A process that waits for a node id has no row in which it could report.</summary>
    ValueTask NoteRivalAsync(string node, string rival, CancellationToken cancellation);

    /// <summary>Reads the last owner of each shard, ordered by shard. The owner's name is empty for a released or fenced shard.</summary>
    ValueTask<IReadOnlyList<ShardOwnerRow>> ReadOwnersAsync(CancellationToken cancellation);

    /// <summary>
    /// Declares a node down and returns the shards that it was the last to take over. Raises the epochs of those shards, so that the node cannot commit,
    /// and marks the node's row, so that the node stops when it reads the row. The shards are fenced even if the node has no row. The row is not changed if
    /// the node has left gracefully or is already down. The same transaction appends the "down" event.
    /// </summary>
    ValueTask<IReadOnlyList<ShardId>> FenceNodeAsync(string node, string by, CancellationToken cancellation);

    /// <summary>Removes the row of a node that is permanently gone. A session that is still running writes its row again.</summary>
    ValueTask ForgetNodeAsync(string node, CancellationToken cancellation);

    /// <summary>
    /// Appends events and assigns their numbers and timestamps. Keeps the newest <see cref="ClusterEvent.Kept"/> operator commands and, separately,
    /// the same number of other events.
    /// </summary>
    ValueTask AppendEventsAsync(IReadOnlyList<ClusterEvent> events, CancellationToken cancellation);

    /// <summary>
    /// Reads up to <paramref name="limit"/> events with numbers above <paramref name="after"/>, in order. If <paramref name="after"/> is null, reads the
    /// newest events.
    /// </summary>
    ValueTask<IReadOnlyList<NumberedEvent>> ReadEventsAsync(long? after, int limit, CancellationToken cancellation);
}

/// <summary>The lifecycle state that a node reports.</summary>
internal enum NodeState
{
    Starting = 1,
    Running = 2,

    /// <summary>The node is handing over its shards and will then stop.</summary>
    Leaving = 3,

    /// <summary>The node has stopped gracefully.</summary>
    Left = 4,

    /// <summary>An operator declared the node down. Only <see cref="IClusterStore.FenceNodeAsync"/> writes this state.</summary>
    Down = 5,
}

/// <summary>The registration data of one node.</summary>
/// <param name="Session">A random id per process, which distinguishes two processes with the same node id.</param>
/// <param name="Address">The URL at which other nodes reach its API, such as http://10.0.0.1:8000; empty until it is known.</param>
/// <param name="Roles">Any of shard and api. A node of 0.10 can also have the role router.</param>
/// <param name="StartedMs">The start time by the node's own clock, in Unix milliseconds.</param>
/// <param name="ConfigurationVersion">The version of the cluster configuration that the node runs.</param>
internal sealed record NodeEntry(
    string Node, string Session, string Address, string Version, IReadOnlyList<string> Roles, NodeState State,
    long StartedMs, int Shards, NodeLoad Load, long ConfigurationVersion)
{
    /// <summary>The identity and address of the node as a cluster member.</summary>
    public MemberEntry Member { get; init; } = MemberEntry.None;

    public NodeReport Report { get; init; } = NodeReport.None;
}

/// <summary>What a node reports about its machine and its attempt to join.</summary>
/// <param name="Machine">The IP address from which the node reaches the store. It distinguishes a machine from its clone.</param>
/// <param name="Problem">Why the node stays out of the cluster, with the remedy; empty if nothing keeps it out.</param>
/// <param name="MayJoin">True if the node has reached all members, and other joining nodes must reach it too.</param>
/// <param name="ClockAheadSeconds">How far the node's clock is ahead of the store's clock; 0 if the difference is within the tolerance.</param>
internal sealed record NodeReport(string Machine, string Problem, bool MayJoin, long ClockAheadSeconds)
{
    public static readonly NodeReport None = new("", "", false, 0);
}

/// <summary>The current load of a node.</summary>
/// <param name="RecordsPerSecond">The rate at which its shards applied station events during the last few seconds.</param>
/// <param name="CallsRunning">The number of running module calls.</param>
/// <param name="CpuShare">CPU usage across all processors, from 0 to 1.</param>
/// <param name="MemoryBytes">Resident memory.</param>
internal readonly record struct NodeLoad(double RecordsPerSecond, int CallsRunning, double CpuShare, long MemoryBytes);

/// <summary>A node's row in the registry.</summary>
/// <param name="AgeMs">The time since the node's last heartbeat. The store estimates it by its clock, and a running node replaces that estimate.</param>
/// <param name="Removed">The node's last <see cref="MemberEntry.Address"/> that the other members removed from the cluster; empty if none.</param>
/// <param name="ReadMs">The part of the age that has elapsed since the row was read. No node can be seen while the store is unavailable.</param>
internal sealed record NodeRow(NodeEntry Entry, long AgeMs, string Removed = "", long ReadMs = 0)
{
    /// <summary>The time without a heartbeat after which a node that has not stopped gracefully counts as vanished.</summary>
    public const long VanishedAfterMs = 6_000;

    /// <summary>The time of the last heartbeat by the store's clock, in Unix milliseconds.</summary>
    public long SeenMs { get; init; }

    /// <summary>The last message of a process that has waited for this node's id; empty if none has. It changes while that process waits.</summary>
    public string Rival { get; init; } = "";

    public Heartbeat Heartbeat => new(Entry.Session, SeenMs);

    /// <summary>The age of the node's last heartbeat at the time when the row was read.</summary>
    public long SilentMs => AgeMs - ReadMs;

    public bool IsVanished => IsExpected && SilentMs > VanishedAfterMs;

    /// <summary>True if the node has vanished, has stopped or was declared down. Its last load is then obsolete.</summary>
    public bool IsGone => IsVanished || !IsExpected;

    /// <summary>True if the node has a recent heartbeat, and has neither stopped nor been declared down.</summary>
    public bool IsAlive => IsExpected && AgeMs <= VanishedAfterMs;

    /// <summary>True if the node has neither stopped nor been declared down.</summary>
    public bool IsExpected => Entry.State is NodeState.Starting or NodeState.Running or NodeState.Leaving;
}

/// <summary>Identifies one heartbeat of one process.</summary>
internal readonly record struct Heartbeat(string Session, long SeenMs);

/// <summary>The last owner of a shard, its epoch, and whether the shard has been released gracefully since.</summary>
internal readonly record struct ShardOwnerRow(ShardId Shard, string Owner, Epoch Epoch, bool IsReleased);

/// <summary>An entry in the cluster's event log. Kinds are persisted as text and must not be renamed.</summary>
/// <param name="Kind">One of joined, leaving, left, down, vanished, takenOver, released, lost, fenced, gap, configuration, deployed, rolledBack,
/// suspended, resumed, callsLost and steered (an operator command).</param>
/// <param name="Node">The node that the event concerns or that reports it.</param>
/// <param name="Shard">Null if the event concerns no shard.</param>
/// <param name="DurationMs">The duration of a handover, or null. For takenOver it runs from assignment to reading, for released from revocation to
/// the last checkpoint.</param>
/// <param name="By">The operator who caused the event; empty if none.</param>
/// <param name="Detail">A human-readable description.</param>
internal sealed record ClusterEvent(string Kind, string Node, ShardId? Shard, long? DurationMs, string By, string Detail)
{
    /// <summary>The store keeps this many operator commands, and this many other events. So a flapping node cannot erase the audit trail.</summary>
    public const int Kept = 10_000;

    /// <summary>An operator caused the event.</summary>
    public bool IsCommand => By.Length > 0;

    /// <summary>Creates the event that records that a node was declared down and its shards were fenced.</summary>
    public static ClusterEvent Down(string node, string by, IReadOnlyList<ShardId> fenced) => new(
        "down", node, null, null, by, fenced.Count == 0 ? "it owned no shards" : $"fenced shards {string.Join(", ", fenced.Select(shard => shard.Value))}");
}

/// <summary>A stored cluster event and its number.</summary>
/// <param name="AtMs">When it was stored, by the store's clock, in Unix milliseconds.</param>
internal sealed record NumberedEvent(long Number, long AtMs, ClusterEvent Event);
