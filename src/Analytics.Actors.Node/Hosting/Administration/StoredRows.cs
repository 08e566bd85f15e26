using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Shards;

namespace Analytics.Actors.Node.Hosting.Administration;

/// <summary>Reads the last checkpointed state of any shard from the store for inspection, regardless of which node runs the shard.</summary>
internal sealed class StoredRows(ICheckpointStore store, Func<PipelineConfiguration> pipeline)
{
    /// <summary>Returns the stored state of the source partitions of the whole cluster.</summary>
    public async Task<IReadOnlyDictionary<TopicPartition, PartitionRow>> PositionsAsync() =>
        (await store.UpdateSourcesAsync([], CancellationToken.None).ConfigureAwait(false)).ToDictionary(row => row.Partition);

    /// <summary>The node that last took over a shard, and the epoch of that takeover.</summary>
    public async Task<ShardOwner> OwnerAsync(ShardId shard) => await store.OwnerAsync(shard, CancellationToken.None).ConfigureAwait(false);

    /// <summary>Returns the rows of one station and its windows.</summary>
    public async Task<IReadOnlyList<EntityState>> StationAsync(ShardId shard, string station) =>
        await store.ReadStationsAsync(shard, [station], StationRows.WindowKeys([station], pipeline()), CancellationToken.None).ConfigureAwait(false);

    /// <summary>Returns the station rows without the window rows. A station that has no pending calls and waits for nothing has no row.</summary>
    public async Task<IReadOnlyList<EntityState>> StationsAsync(ShardId shard, IReadOnlyList<string> stations) =>
        await store.ReadEntitiesAsync(shard, EntityKind.Station, stations, CancellationToken.None).ConfigureAwait(false);

    /// <summary>A page of the stations that have open dead letters, ordered by id.</summary>
    public async Task<IReadOnlyList<DeadLetterStation>> DeadLetterStationsAsync(string from, int limit) =>
        await store.ListDeadLetterStationsAsync(from, limit, CancellationToken.None).ConfigureAwait(false);

    /// <summary>Returns the first window row of these topics for all stations in a shard, ordered by key.</summary>
    public async Task<IReadOnlyList<EntityState>> WindowsOfTopicsAsync(ShardId shard, IEnumerable<string> topics) =>
        await store.ReadBySuffixAsync(shard, EntityKind.Window, [.. topics.Select(topic => StationRows.WindowKey("", topic))], CancellationToken.None)
            .ConfigureAwait(false);

    /// <summary>Returns a page of the window rows of all stations in a shard, ordered by key.</summary>
    public async Task<IReadOnlyList<EntityState>> WindowsAsync(ShardId shard, string? after, int limit) =>
        await store.ReadPageAsync(shard, EntityKind.Window, after, limit, CancellationToken.None).ConfigureAwait(false);
}
