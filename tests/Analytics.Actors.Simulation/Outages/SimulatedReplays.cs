using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Replays;

namespace Analytics.Actors.Simulation;

/// <summary>An operator who replays failed calls. Requests overlap and arrive late, and some calls fail again.</summary>
internal sealed class SimulatedReplays(Cluster cluster, OutageWorkload workload)
{
    private const int LimitMs = 400_000;

    private World World => cluster.World;

    public void RunDuring(long durationMs)
    {
        for (var atMs = 0L; atMs < durationMs; atMs += World.Between(100, 4_000)) World.After(atMs, () => Replay(World.Random.Next(1, 40)));
    }

    /// <summary>Replays whenever the cluster is idle, until no call is left. Returns false at the time limit.</summary>
    public bool Finish()
    {
        for (var (limitMs, idleRounds) = (World.NowMs + LimitMs, 0); idleRounds < 2; World.Run(World.NowMs + 2_000))
        {
            if (World.NowMs > limitMs) return false;
            idleRounds = cluster.PendingWork.Any() || Replay(int.MaxValue) ? 0 : idleRounds + 1;
        }

        return true;
    }

    // Returns false if there is nothing to replay.
    private bool Replay(int limit)
    {
        var stored = cluster.Store.DeadLetters().ToDictionary(one => one.Id);
        var calls = stored.Values.Reverse().Where(one => one is { State: DeadLetterState.Open, DeadLetter.Call: not null })
            .Select(one => new KeptCall(one.DeadLetter, stored, workload.Pipeline))
            .Where(call => call.FindObstacle(isNamed: true, withHandler: true, World.NowMs) is null).Take(limit).ToList();
        foreach (var process in cluster.Alive)
        {
            if (process.Executors.Find(ReplayUploads.Owner) is not { } shard) continue;
            foreach (var module in calls.GroupBy(call => call.DeadLetter.Call!.Module))
            {
                var message = new CallsReplayed(shard.Epoch, module.Key, [.. module.Select(Run)], "operator");
                for (var times = World.Chance(0.3) ? 2 : 1; times > 0; times--) World.After(World.Between(1, 1_500), () => process.Handle(message));
            }
        }

        return calls.Count > 0;
    }

    private ReplayedCall Run(KeptCall call) => call.Complete(
        !call.IsNeeded ? new CallOutcome(CallOutcomeKind.Nothing, default, "")
        : World.Chance(0.05) ? new CallOutcome(CallOutcomeKind.Error, default, "again") : workload.OutcomeOf(call.ToCall()));
}
