using Analytics.Actors.Core.Checkpoints;

namespace Analytics.Actors.Core.Positions;

/// <summary>Tracks the checkpointed position of every shard in each source partition, and whether the position is advancing.</summary>
internal sealed class StoredPositions
{
    // A lagging shard that only skips other shards' records stores its position every 5 s, and a shard that has just started has not advanced yet.
    private const long StalledAfterMs = 10_000;

    private readonly Dictionary<(ShardId Shard, TopicPartition Partition), (PartitionPosition Position, long MovedMs)> seen = [];

    public void Update(IReadOnlyList<ShardPosition> positions, long nowMs)
    {
        foreach (var (shard, position) in positions)
        {
            var isKnown = seen.TryGetValue((shard, position.Partition), out var known);
            if (!isKnown || (known.Position.Next, known.Position.Incarnation) != (position.Next, position.Incarnation))
                seen[(shard, position.Partition)] = (position, nowMs);
        }
    }

    /// <summary>True if the shard has not read this record yet and its position has advanced recently.</summary>
    public bool IsApproaching(ShardId shard, SourcePartition source, long offset, long nowMs) =>
        seen.TryGetValue((shard, new TopicPartition(source.Topic, source.Partition)), out var known)
        && known.Position.Incarnation == source.Incarnation && known.Position.Next <= offset && nowMs - known.MovedMs < StalledAfterMs;
}
