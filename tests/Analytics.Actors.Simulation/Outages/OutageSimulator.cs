namespace Analytics.Actors.Simulation;

/// <summary>
/// Checks the invariants <c>failures-kept</c> and <c>replay-once</c> in every seed. It checks <c>outage-transparent</c> by comparing a cluster whose
/// modules have total outages with one that has neither outages nor faults.
/// </summary>
internal static class OutageSimulator
{
    private const int OverlongEvery = 7, StrictEvery = 3;

    // The time in which the modules that work must finish, although another module stays down.
    private const int SettleMs = 150_000;

    public static SimulationResult Run(int seed, PlantedBug bug, int? nodes, bool keepsHistory)
    {
        var world = new World(seed, keepsHistory);
        var isOverlong = seed % OverlongEvery == 0;
        var isStrict = isOverlong || seed % StrictEvery == 0;
        var isIrregular = !isStrict && seed % StrictEvery == 1;
        var scenario = bug.FavorScenario(Scenario.Draw(world.Random, nodes)) with { Poisons = 0, RetainedStationsMax = 100_000, OutboxBytesMax = 1 << 24 };
        // The limit must leave room for a good record behind the bad ones.
        scenario = scenario with { CallsInFlight = isOverlong || world.Chance(0.4) ? 250 : 10_000 };
        var drawn = bug.FavorFaults(Faults.Draw(world.Random));
        // Faults that delay a shard for longer than a deadline split batches without any outage.
        var faults = isStrict ? Faults.None : new Faults
        {
            CrashAtEffect = drawn.CrashAtEffect / 8, RebalanceEveryMs = 3 * drawn.RebalanceEveryMs, LoseSilently = drawn.LoseSilently,
            ApplyEveryMs = 3 * drawn.ApplyEveryMs, StallEveryMs = drawn.StallEveryMs, CommitFails = drawn.CommitFails / 4, LoadSlow = drawn.LoadSlow,
            MessageLost = drawn.MessageLost / 2, MessageTwice = drawn.MessageTwice, SendTwice = drawn.SendTwice, ClockSkewMs = drawn.ClockSkewMs,
        };
        var workload = new OutageWorkload(world, scenario.Shards, isStrict, isOverlong, isIrregular);
        world.Note($"outages: {string.Join(", ", workload.Outages)}");
        var run = new OutageRun(world, scenario, faults, bug, workload, workload.Outages, budget: world.Chance(0.25) ? 10_000 : int.MaxValue);
        var replays = new SimulatedReplays(run.Cluster, workload);
        if (isIrregular) replays.RunDuring(workload.DurationMs);
        return Simulator.Judge(seed, run.Cluster, () =>
        {
            if (!Finish(run, workload, staysDown: isOverlong, isIrregular, replays)) return false;
            run.Cluster.Checkers.VerifyDelivery();
            foreach (var finding in new FailureOracle(run, workload).Verify()) run.Cluster.Checkers.Report(finding);
            if (isIrregular) return true;
            var reference = new OutageRun(
                new World(seed, false), scenario with { Nodes = 1, CallsInFlight = 10_000 }, Faults.None, bug.Fixed(), workload, [], int.MaxValue);
            if (!Finish(reference, workload, staysDown: false)) run.Cluster.Checkers.Report(new Finding("the run without outages did not finish"));
            foreach (var finding in isOverlong ? CheckOverlong(run, reference) : Compare(run, reference, isStrict)) run.Cluster.Checkers.Report(finding);
            return true;
        });
    }

    private static bool Finish(OutageRun run, OutageWorkload workload, bool staysDown, bool isIrregular = false, SimulatedReplays? replays = null)
    {
        var (cluster, world) = (run.Cluster, run.Cluster.World);
        run.Start();
        new Disturbances(cluster).Start((int)workload.DurationMs);
        world.Run(World.StartMs + workload.DurationMs);
        cluster.Heal();
        // With sparse traffic, no good record may follow a bad one.
        if (isIrregular) Skip(run, 40_000, workload.HasBadData ? [OutageWorkload.First, OutageWorkload.NeverWorks] : [OutageWorkload.NeverWorks]);
        else if (staysDown || workload.HasBrokenModule)
        {
            bool HasOtherResults() => run.Uploads.Count(IsIndependent) >= workload.Records;
            for (var limitMs = world.NowMs + SettleMs; !HasOtherResults(); world.Run(world.NowMs + 5_000))
                if (world.NowMs > limitMs) return Simulator.Fail(cluster, ["a module that stays down blocks the others"]);
            // A suspension that pauses nothing has no time limit.
            Skip(run, 0, [OutageWorkload.NeverWorks, .. staysDown ? [OutageWorkload.First] : Array.Empty<string>()]);
        }

        if (replays?.Finish() == false) return Simulator.Fail(cluster, ["the replay does not end"]);
        return Simulator.RunUntilIdle(world, cluster);
    }

    private static void Skip(OutageRun run, long afterMs, params string[] modules)
    {
        var world = run.Cluster.World;
        world.Run(world.NowMs + afterMs);
        // A node that is still restarting would miss the command, and then suspend the module itself.
        while (run.Cluster.Alive.Count() < run.Cluster.Scenario.Nodes) world.Run(world.NowMs + 500);
        foreach (var module in modules) run.OnAllNodes(pool => pool.Supervisor[module].Skip(world.NowMs));
    }

    private static bool IsIndependent(string upload) => upload.StartsWith("MODULE-OUTPUT-OTHER", StringComparison.Ordinal);

    private static IEnumerable<Finding> CheckOverlong(OutageRun run, OutageRun reference)
    {
        foreach (var upload in reference.Uploads.Where(IsIndependent).Except(run.Uploads)) yield return new Finding($"the outage has changed {upload}");
    }

    private static IEnumerable<Finding> Compare(OutageRun run, OutageRun reference, bool isStrict)
    {
        if (run.WronglyLost is { } call) yield return new Finding($"the outage has failed the call of {call}, although three stations had failed");
        // Faults can leave too few stations to show the outage, or end an isolated call. The oracle has checked the uploads that then result.
        if (!isStrict && (run.LostCalls > 0 || run.HasCrashedCalls)) yield break;
        List<string> actual = [.. run.Uploads, .. run.States], expected = [.. reference.Uploads, .. reference.States];
        foreach (var text in expected.Except(actual)) yield return new Finding($"only the run without outages has {text}");
        foreach (var text in actual.Except(expected)) yield return new Finding($"only the run with outages has {text}");
        if (actual.Count != expected.Count) yield return new Finding($"{actual.Count} uploads and states instead of {expected.Count}");
    }
}
