using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Positions;

namespace Analytics.Actors.Engine.Sources;

/// <summary>Describes how one incarnation of a source partition is read. It comes from the store, so it is the same for all shards on all nodes.</summary>
/// <param name="Incarnation">The incarnation number, which increases when the offsets restart or are reset.</param>
/// <param name="Begin">The start offset for a shard that has no position in this incarnation.</param>
/// <param name="First">The log start offset.</param>
/// <param name="SkipTo">Where a shard resumes if the log has lost its position; null if an operator must decide.</param>
/// <param name="Rules">The configuration versions that apply, by offset.</param>
internal sealed record SourceOpening(TopicPartition Partition, int Incarnation, long Begin, long First, long? SkipTo, SourceRules Rules)
{
    /// <summary>
    /// The resharding barrier (<see cref="SourceIncarnation.Barrier"/>). No shard reads at or beyond it until the shard count has changed. Null if there is
    /// none.
    /// </summary>
    public long? Barrier { get; init; }

    /// <summary>An operator began this incarnation with <c>positions set</c>: the log and its offsets are those of the previous incarnation.</summary>
    public bool IsSetByOperator { get; init; }

    /// <summary>The records below this offset are warm history (<see cref="PartitionRow.WarmUntil"/>).</summary>
    public long WarmUntil { get; init; } = -1;

    /// <summary>The only shard that reads the partition. That shard splits the records itself. Null if all shards read the partition.</summary>
    public ShardId? Reader { get; init; }

    /// <summary>The translation that the host applies to all offsets of the partition.</summary>
    public OffsetNumbering Numbering { get; init; } = OffsetNumbering.Unchanged;

    public bool IsReadBy(ShardId shard) => (Reader ?? shard) == shard;

    public SourcePartition Source => new(Partition.Topic, Incarnation, Partition.Partition);
}
