using Analytics.Actors.Engine.Nodes;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Changes the number of shards during a run, as <c>analytics store reshard</c> does. All nodes stop or crash. One process aligns the shards at the
/// same positions, and restarts if it crashes. Then the store is rewritten and all nodes start.
/// </summary>
internal sealed partial class Cluster
{
    private int? resharding;

    // True while the nodes are being stopped.
    private bool isEnding;
    private Action? resharded;

    /// <summary>
    /// Changes the number of shards. Keyed topics can only gain partitions, so their producers pause until the nodes have read all records. They resume
    /// when there is one partition per shard again.
    /// </summary>
    public void Reshard(Workload workload)
    {
        if (!Settings.KeyedTopics.Any())
        {
            Reshard();
            return;
        }

        workload.IsQuiet = true;
        var positions = Store.AllPositions();
        if (Sources.Any(source => Settings.IsKeyed(source.Topic)
            && positions.FirstOrDefault(position => position.Partition == source)?.Next != Log.End(source)))
        {
            World.After(100, () => Reshard(workload));
            return;
        }

        resharded = () =>
        {
            Sources = Workload.Sources(Settings);
            workload.Use(Settings);
        };
        Reshard(Settings.ShardCount + World.Random.Next(1, 4));
    }

    /// <summary>Changes to a random number of shards. The pipeline must have no keyed topics.</summary>
    public void Reshard()
    {
        var drawn = World.Random.Next(1, 7);
        Reshard(drawn == Settings.ShardCount ? 7 : drawn);
    }

    private void Reshard(int shards)
    {
        World.Note($"there are to be {shards} shards instead of {Settings.ShardCount}: all nodes stop");
        (resharding, isEnding) = (shards, true);
        foreach (var process in Alive.Where(_ => World.Chance(0.7)).ToList()) process.Handle(new StopRequested());
        World.After(World.Between(0, 4_000), () =>
        {
            foreach (var process in Alive.ToList()) process.Crash();
            isEnding = false;
        });
    }

    // During resharding, only the process that aligns the shards may start.
    private bool MayStart(int node) => resharding is null || (!isEnding && node == 0);

    private void PollBarrier(SimulatedProcess process, bool isHolding) => World.After(World.Between(10, 200), () =>
    {
        // If the process has crashed, its successor starts the alignment again.
        if (!process.IsAlive) return;
        if (process.IsFrozen || process.IsExpelled || !process.Executors.IsIdle)
        {
            PollBarrier(process, isHolding);
            return;
        }

        var waits = process.Executors.Alignment;
        if (process.Sources.HasOpened && waits.IsAtBarrier && !isHolding)
        {
            World.Note($"{process.Name} has all shards at the line");
            process.Handle(new BarrierReached());
            isHolding = true;
        }
        else if ((isHolding && waits.IsDone) || Bug.SkipsAlignment)
        {
            process.Handle(new StopRequested());
            EndAlignment(process);
            return;
        }

        PollBarrier(process, isHolding);
    });

    private void EndAlignment(SimulatedProcess process) => World.After(World.Between(10, 200), () =>
    {
        if (!process.IsAlive) return;
        if (!process.IsStopped || Store.IsDown)
        {
            EndAlignment(process);
            return;
        }

        process.Crash();
        var missing = Store.Reshard(resharding!.Value);
        World.Note($"the store is to have {resharding} shards: {(missing.Count == 0 ? "done" : string.Join("; ", missing))}");
        if (missing.Count > 0) return;
        Settings = Settings with { ShardCount = resharding.Value };
        resharding = null;
        Checkers.Resharded();
        resharded?.Invoke();
    });
}
