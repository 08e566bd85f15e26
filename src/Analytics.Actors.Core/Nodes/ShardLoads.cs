using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Shards;

namespace Analytics.Actors.Core.Nodes;

/// <summary>Executes a shard's load requests against the store, for the host.</summary>
internal static class ShardLoads
{
    /// <summary>
    /// Reads what a load asks for, and makes the message that reports it. Rows of a shard that has another owner by now are
    /// not given to the one that asked: they are not the rows that it left.
    /// </summary>
    public static async ValueTask<NodeMessage> LoadAsync(this ICheckpointStore store, ShardLoad load, CancellationToken cancellation)
    {
        var loaded = await ReadAsync(store, load, cancellation).ConfigureAwait(false);
        // Asked after the rows were read: an epoch that still stands then stood all the while.
        var owner = await store.OwnerAsync(load.Shard, cancellation).ConfigureAwait(false);
        return owner.Epoch == load.Epoch ? loaded : new LoadFenced(load);
    }

    private static async ValueTask<NodeMessage> ReadAsync(ICheckpointStore store, ShardLoad load, CancellationToken cancellation)
    {
        switch (load)
        {
            case LoadStations ids:
                return new StationsLoaded(ids, await store.ReadStationsAsync(load.Shard, ids.Stations, ids.WindowKeys, cancellation).ConfigureAwait(false));
            case LoadPage page:
                return new PageLoaded(page, await store.ReadPageAsync(load.Shard, page.Kind, page.After, page.Limit, cancellation).ConfigureAwait(false));
            default:
                throw new ArgumentOutOfRangeException(nameof(load), load, "Unknown load request type.");
        }
    }
}
