using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Shards;

namespace Analytics.Actors.Simulation;

/// <summary>Executes one executor's takeovers, loads and commits on the simulated store. Requests and responses can be late or lost.</summary>
internal sealed class StoreClient(Cluster cluster, SimulatedProcess process, SimulatedExecutor executor)
{
    private World World => cluster.World;

    // The epoch is raised and committed before anything is read. It stays raised if the response is lost.
    public void TakeOverShard(ShardId shard)
    {
        var store = cluster.Store;
        var generation = store.Generation;
        if (cluster.Bug.ReadsBeforeRaising) process.EarlyReads[shard] = store.Peek(shard);
        World.After(World.Between(1, 50), () =>
        {
            if (!process.IsAlive || store.Generation != generation) return;
            var link = cluster.Network.ToStore(process.Node);
            if (!link.To || store.IsDown)
            {
                World.After(World.Between(1, 300), () => Handle(new TakeOverFailed(shard, "the store cannot be reached")));
                return;
            }

            var isLost = World.Chance(cluster.Faults.TakeOverFails);
            if (isLost && World.Chance(0.5))
            {
                World.After(World.Between(1, 30), () => Handle(new TakeOverFailed(shard, "simulated, the epoch is as it was")));
                return;
            }

            var recovered = store.TakeOver(shard, process);
            World.After(World.Between(1, 50), () => process.Post(() =>
            {
                if (isLost || !link.From) Handle(new TakeOverFailed(shard, "simulated, the epoch was raised"));
                else if (store.Generation == generation) Handle(new ShardTakenOver(recovered));
            }));
        });
    }

    public void LoadRows(ShardLoad load)
    {
        var store = cluster.Store;
        var generation = store.Generation;
        World.After(World.Between(1, World.Chance(cluster.Faults.LoadSlow) ? 1_000 : 30), () =>
        {
            if (!process.IsAlive || store.Generation != generation) return;
            var fails = !cluster.Network.ToStore(process.Node).IsUp || store.IsDown || World.Chance(cluster.Faults.TakeOverFails);
            NodeMessage loaded = fails ? new LoadFailed(load, "simulated") : store.Load(load);
            World.After(World.Between(1, 20), () => Handle(loaded));
        });
    }

    public void CommitCheckpoints(IReadOnlyList<ShardCheckpoint> checkpoints)
    {
        var store = cluster.Store;
        var generation = store.Generation;
        var faults = cluster.Faults;
        void Report(NodeMessage outcome) => Handle(cluster.Bug.OnCommitEnded(checkpoints.Count, outcome));
        var delay = World.Chance(faults.CommitSlow) ? World.Between(100, 4_000) : World.Between(1, 20);
        var isGivenUp = World.Chance(faults.CommitLandsLate);
        if (isGivenUp)
        {
            // The connection is lost while the transaction is in flight. The node gives up the shards, and the transaction commits afterwards.
            World.After(World.Between(1, 20), () => Report(new CommitUnknown("simulated, on its way")));
            delay = World.Between(20, 1_500);
        }

        World.After(delay, () =>
        {
            // The request was sent, so it may reach the store although the process has crashed.
            if (store.Generation != generation || (!process.IsAlive && World.Chance(0.5))) return;
            var link = cluster.Network.ToStore(process.Node);
            if (!link.To || store.IsDown || World.Chance(faults.CommitFails))
            {
                if (!isGivenUp) World.After(World.Between(1, 300), () => Report(new CommitFailed("simulated")));
                return;
            }

            var isLost = !link.From || World.Chance(faults.CommitResponseLost);
            if (isLost && !isGivenUp && World.Chance(0.3))
            {
                World.After(World.Between(1, 300), () => Report(new CommitUnknown("simulated, not committed")));
                return;
            }

            var outcomes = store.Commit(process, checkpoints);
            if (isGivenUp) return;
            World.After(World.Between(1, isLost ? 300 : 20), () => Report(isLost ? new CommitUnknown("simulated, committed") : new CommitFinished(outcomes)));
        });
    }

    private void Handle(NodeMessage message) => process.Handle(message, executor);
}
