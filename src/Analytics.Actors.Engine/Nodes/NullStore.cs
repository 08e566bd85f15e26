using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Shards;

namespace Analytics.Actors.Engine.Nodes;

/// <summary>Replaces the store in a host that persists nothing, such as a trace. Every shard is new, and every checkpoint commits.</summary>
internal static class NullStore
{
    /// <summary>Returns settings that keep every station in memory, because a passivated station cannot be reloaded without a store.</summary>
    public static ShardSettings WithoutStore(this ShardSettings settings) =>
        settings with { HasStore = false, Entities = int.MaxValue, PassivateAfterMs = long.MaxValue / 4 };

    /// <summary>Returns the store's response to an effect; null if the effect does not concern the store.</summary>
    public static NodeMessage? Respond(NodeEffect effect) => effect switch
    {
        TakeOver takeOver => new ShardTakenOver(new RecoveredShard
        {
            Shard = takeOver.Shard, Epoch = new Epoch(1), CheckpointNumber = 0, ReleasedGracefully = true,
            ShardState = [], Entities = [], Positions = [], DedupOffsets = [], Outbox = [],
        }),
        LoadStations stations => new StationsLoaded(stations, []),
        LoadPage page => new PageLoaded(page, []),
        Commit commit => new CommitFinished([.. commit.Checkpoints.Select(_ => CheckpointOutcome.Committed)]),
        _ => null,
    };
}
