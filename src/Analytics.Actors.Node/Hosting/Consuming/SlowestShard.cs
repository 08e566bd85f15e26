using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Sources;
using Analytics.Actors.Kafka;

namespace Analytics.Actors.Node.Hosting.Consuming;

/// <summary>Computes the position of the slowest shard in each partition, for the reported lag and for the offsets of the consumer group.</summary>
internal static class SlowestShard
{
    /// <summary>A shard without a position, or with a position in an earlier incarnation, counts as a shard that has read nothing.</summary>
    /// <param name="positions">The known positions. A later one replaces an earlier one of the same shard.</param>
    public static List<PartitionOffset> Positions(IEnumerable<SourceOpening> openings, int shardCount, IEnumerable<ShardPosition> positions)
    {
        Dictionary<(ShardId Shard, TopicPartition Partition), PartitionPosition> known = [];
        foreach (var (shard, position) in positions) known[(shard, position.Partition)] = position;
        List<ShardId> all = [.. Enumerable.Range(0, shardCount).Select(shard => new ShardId(shard))];
        return [.. openings.Select(opening => new PartitionOffset(opening.Partition, ReadersOf(opening).Min(shard => NextOf(shard, opening))))];

        List<ShardId> ReadersOf(SourceOpening opening) => opening.Reader is { } reader ? [reader] : all;

        long NextOf(ShardId shard, SourceOpening opening) =>
            known.TryGetValue((shard, opening.Partition), out var position) && position.Incarnation >= opening.Incarnation ? position.Next : opening.Begin;
    }
}
