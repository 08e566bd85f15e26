using System.ComponentModel.DataAnnotations;

namespace Analytics.Actors.Node.Http.Contract;

/// <summary>A source partition.</summary>
/// <param name="Shard">For a keyed topic, the shard that reads the partition.</param>
/// <param name="Position">The next offset to read.</param>
/// <param name="Incarnation">The number of times that the topic was re-created.</param>
/// <param name="Misplaced">For a keyed topic, the number of records whose key belongs to another partition.</param>
/// <param name="Stopped">The reason why the partition is stopped.</param>
/// <param name="Warm">The number of offsets of warm history that remain to be read.</param>
/// <param name="Waits">What the topic waits for in any shard. Only the first entry of each topic has this field.</param>
internal sealed record SourceView(
    string Topic, int Partition, string? Node, int? Shard, long Position, long? End, long? Lag, long? LastRecord, int Incarnation, GapView? Gap,
    long? Misplaced, string? Stopped, long? Warm = null, double? RecordsPerSecond = null, IReadOnlyList<WaitView>? Waits = null) : StoredRecord;

/// <summary>What a group of related topics waits for. Waits of live traffic below one second are omitted.</summary>
/// <param name="Topics">The related Kafka topics.</param>
/// <param name="Shards">The shards in which the topics wait.</param>
/// <param name="Reason">
/// input: a partition or shard may have older records. capacity: backpressure. receivers: other shards must acknowledge forwarded events. stations:
/// stations are loading or wait for module calls. brokers: the end offsets are unknown. none: the entry only reports stalled inputs.
/// </param>
/// <param name="Since">When the topics last made progress, in Unix milliseconds. The earliest time of the shards.</param>
/// <param name="Clock">The time that the slowest shard has reached, in Unix milliseconds. Null unless the topics lag.</param>
/// <param name="Awaited">The awaited partitions and shards, such as prices[0] or shard 3.</param>
/// <param name="Stalled">The partitions and shards that are skipped because they delivered nothing for 30 s.</param>
/// <param name="Module">For the reasons capacity and stations, the module with the most pending calls.</param>
internal sealed record WaitView(
    IReadOnlyList<string> Topics, IReadOnlyList<int> Shards,
    [AllowedValues("input", "capacity", "receivers", "stations", "brokers", "none")] string Reason, long Since, long? Clock,
    IReadOnlyList<string> Awaited, IReadOnlyList<string> Stalled, string? Module) : ApiRecord;

/// <summary>The latest point at which consumption did not resume at the stored position.</summary>
internal sealed record GapView(long? From, long? To, string Reason, DateTimeOffset At) : ApiRecord;

/// <param name="Here">True if this node reads the partition.</param>
/// <param name="Wanted">True if the position was set but has not taken effect yet.</param>
internal sealed record PositionView(
    string Topic, int Partition, string? Node, int? Shard, long? Next, long? End, long? Lag, bool Here, int Incarnation, GapView? Gap, bool Wanted,
    string? Stopped) : StoredRecord;

/// <param name="Partition">The number of the partition, or "all".</param>
/// <param name="To">earliest, latest or a time.</param>
/// <param name="By">The name of the operator who issues the command.</param>
internal sealed record PositionOrder(string Topic, PartitionChoice Partition, string To, string? By = null) : ApiRequest;

internal sealed record PositionSetView(string Topic, int Partition, long? From, long Next, int Incarnation) : ApiRecord;

internal sealed record MarkView(
    int Shard, string Node, string Topic, int Incarnation, int Partition, long HighestOffset, long AppliedCount, string AppliedHash) : ApiRecord;

internal union PartitionChoice(int, string);
