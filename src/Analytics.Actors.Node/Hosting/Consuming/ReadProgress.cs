using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Views;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Hosting.Loop;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Node.Hosting.Consuming;

/// <summary>Reports the read positions and lag of a node's shards. It serves monitoring only and does not affect processing.</summary>
internal sealed class ReadProgress(ShardRouter? shards, SourceConsumers? consumers, SourceOpener? opener, Func<ShardSettings> settings)
{
    /// <summary>The progress of a node that has not started and has read nothing.</summary>
    public static readonly ReadProgress None = new(null, null, null, () => throw new InvalidOperationException("The node has not started."));

    /// <summary>How long unread records have been waiting, as observed by <see cref="LagsAsync"/>.</summary>
    public WaitingRecords Waiting { get; } = new(TimeProvider.System);

    /// <summary>
    /// Returns the cluster's lowest position and the log end offset (null if unknown) of each source partition that this node reports. A node reports a
    /// partition if it runs the shard that <see cref="ShardSettings.ReporterOf"/> returns.
    /// </summary>
    public async Task<IReadOnlyList<(TopicPartition Partition, long Next, long? End)>> SourcesAsync()
    {
        if (shards is null || consumers is null || opener is null) return [];
        var current = await shards.SelectManyAsync(shard => shard.Positions.Values.Select(position => new ShardPosition(shard.Id, position)))
            .ConfigureAwait(false);
        var running = current.Select(position => position.Shard).ToHashSet();
        return await Task.WhenAll(opener.SlowestPositions(current).Where(slowest => running.Contains(settings().ReporterOf(slowest.Partition)))
            .Select(WithEndAsync)).ConfigureAwait(false);

        async Task<(TopicPartition, long, long?)> WithEndAsync(PartitionOffset slowest)
        {
            var end = await consumers.EndOf(slowest.Partition).ConfigureAwait(false);
            return (slowest.Partition, slowest.Next, slowest.Next + end - opener.BrokerPosition(slowest.Partition, slowest.Next));
        }
    }

    /// <summary>Returns how many offsets of warm history follow this position.</summary>
    public long WarmAfter(TopicPartition partition, long next) => opener?.WarmAfter(partition, next) ?? 0;

    /// <summary>
    /// Returns the lag of each shard of this node, summed over the partitions that it reads. Partitions with an unknown log end offset count as 0.
    /// </summary>
    public async Task<IReadOnlyDictionary<ShardId, long>> LagsAsync() =>
        (await TopicLagsAsync().ConfigureAwait(false)).ToDictionary(shard => shard.Key, shard => shard.Sum(lag => lag.Records));

    /// <summary>Returns the lag of each shard of this node in each topic that it reads.</summary>
    public async Task<ILookup<ShardId, (string Topic, long Records)>> TopicLagsAsync()
    {
        if (shards is null || consumers is null || opener is null) return Array.Empty<(string, long)>().ToLookup(_ => default(ShardId));
        var positions = await shards.SelectManyAsync(shard => opener.Opened
            .Where(partition => (settings().ReaderOf(partition) ?? shard.Id) == shard.Id)
            .Select(partition => (Shard: shard.Id, Partition: partition, Next: BrokerPositionOf(shard, partition)))).ConfigureAwait(false);
        var ends = new Dictionary<TopicPartition, long?>();
        foreach (var partition in positions.Select(position => position.Partition).Distinct())
            ends[partition] = await consumers.EndOf(partition).ConfigureAwait(false);
        Waiting.Observe(positions.Select(position => (position.Shard, position.Partition, position.Next, ends[position.Partition])));
        return positions.GroupBy(position => (position.Shard, position.Partition.Topic)).ToLookup(
            topic => topic.Key.Shard,
            topic => (topic.Key.Topic, topic.Sum(position => Math.Max(0, (ends[position.Partition] ?? 0) - (position.Next ?? 0)))));

        long? BrokerPositionOf(ReadOnlyShard shard, TopicPartition partition) =>
            shard.PositionOf(partition) is { } next ? opener.BrokerPosition(partition, next) : null;
    }
}
