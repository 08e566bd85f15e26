namespace Analytics.Actors.Simulation;

/// <summary>Runs one seed that switches to a mirror after a crash, and in some seeds switches again.</summary>
internal static class MirrorSimulator
{
    public static SimulationResult Run(int seed, PlantedBug bug, int? nodes, bool keepsHistory)
    {
        var world = new World(seed, keepsHistory);
        var scenario = bug.FavorScenario(Scenario.Draw(world.Random, nodes) with { IsTransactional = world.Chance(0.6) }) with
        {
            Poisons = 0, RetainedStationsMax = 100_000,
        };
        // The checker needs every record and every result, so the faults that may discard them are left out.
        var faults = bug.FavorFaults(Faults.Draw(world.Random)) with
        {
            TrimEveryMs = 0, RecreateEveryMs = 0, CommandEveryMs = 0, CallFails = 0, CallLate = 0, CallHangs = 0, CallReturnsNothing = 0, OutputsRefused = 0,
            RestoresBackup = false, ApplyEveryMs = 0,
        };
        var settings = Simulator.SettingsOf(scenario, MirrorWorkload.Pipeline);
        var cluster = new Cluster(world, scenario, settings, faults, bug) { Sources = [], PipelineOf = _ => MirrorWorkload.Pipeline };
        var stamping = world.Chance(0.5) ? Stamping.Increasing : world.Chance(0.5) ? Stamping.OftenEqual : Stamping.Unordered;
        var workload = new MirrorWorkload(world, cluster.Log, scenario, stamping);
        var failovers = new Failovers(cluster, workload);
        cluster.Sources = workload.Sources;
        return Simulator.Judge(seed, cluster, () =>
        {
            workload.Plan(Simulator.FaultPhaseMs - 1_000);
            failovers.Plan(2_000, 9_000);
            if (world.Chance(0.4)) failovers.Plan(12_000, 17_000);
            cluster.Start();
            new Disturbances(cluster).Start(Simulator.FaultPhaseMs);
            world.Run(World.StartMs + Simulator.FaultPhaseMs);
            cluster.Heal();
            // The last records must follow all others. A batch whose record a mirror has lost waits ten minutes for its manifest.
            if (!Simulator.AwaitIdle(world, cluster, limitMs: 900_000)) return false;
            workload.Finish();
            if (!Simulator.RunUntilIdle(world, cluster)) return false;
            cluster.Checkers.VerifyDelivery();
            new MirrorChecker(cluster, workload, failovers, cluster.Checkers.Report).Verify();
            return true;
        });
    }
}
