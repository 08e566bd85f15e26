namespace Analytics.Actors.Simulation;

/// <summary>Runs one seed with the warm workload.</summary>
internal static class WarmSimulator
{
    public static SimulationResult Run(int seed, PlantedBug bug, int? nodes, bool keepsHistory)
    {
        var world = new World(seed, keepsHistory);
        var scenario = bug.FavorScenario(Scenario.Draw(world.Random, nodes)) with { Poisons = 0, IsTransactional = world.Chance(0.25) };
        // The checker needs every record, every result and one boundary per partition, so the faults that may discard them are left out.
        var faults = bug.FavorFaults(Faults.Draw(world.Random)) with
        {
            TrimEveryMs = 0, RecreateEveryMs = 0, CommandEveryMs = 0, CallFails = 0, CallLate = 0, CallHangs = 0, CallReturnsNothing = 0,
            RestoresBackup = false,
        };
        var reshards = world.Chance(0.35);
        var isKeyed = !reshards && world.Chance(0.5);
        var pipeline = WarmWorkload.PipelineOf(isKeyed);
        var cluster = new Cluster(world, scenario, Simulator.SettingsOf(scenario, pipeline), faults, bug) { Sources = [], PipelineOf = _ => pipeline };
        var workload = new WarmWorkload(world, cluster.Log, isKeyed ? scenario.Shards : 2, scenario.IsTransactional);
        cluster.Sources = workload.Sources;
        return Simulator.Judge(seed, cluster, () =>
        {
            workload.Plan(isKeyed);
            cluster.Start();
            new Disturbances(cluster).Start(Simulator.FaultPhaseMs);
            if (reshards) world.After(world.Between(200, 8_000), cluster.Reshard);
            world.Run(World.StartMs + Simulator.FaultPhaseMs);
            cluster.Heal();
            // This also leaves time for the interval timers and the idle timers that must not call a module.
            if (!Simulator.AwaitIdle(world, cluster, Simulator.HealingLimitMs, quietMs: 20_000)) return false;
            workload.Finish(isKeyed);
            if (!Simulator.RunUntilIdle(world, cluster)) return false;
            cluster.Checkers.VerifyDelivery();
            new WarmChecker(cluster, workload, cluster.Checkers.Report).Verify();
            return true;
        });
    }
}
