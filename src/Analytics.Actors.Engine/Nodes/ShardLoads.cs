using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Shards;

namespace Analytics.Actors.Engine.Nodes;

/// <summary>Executes a shard's load requests against the store, for the host.</summary>
internal static class ShardLoads
{
    /// <summary>
    /// Reads the requested rows and returns the message that reports them. Returns <see cref="LoadFenced"/> if the shard has a new owner, which may have
    /// changed the rows.
    /// </summary>
    public static async ValueTask<NodeMessage> LoadAsync(this ICheckpointStore store, ShardLoad load, CancellationToken cancellation)
    {
        var loaded = await ReadAsync(store, load, cancellation).ConfigureAwait(false);
        // Check the epoch after reading the rows. If the epoch is unchanged, no other owner can have written them.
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
