namespace Analytics.Actors.Simulation;

/// <summary>Runs one seed with <see cref="HandlerWorkload"/>. Handlers fail, hang, return nothing and kill their process, as modules do.</summary>
internal static class HandlerSimulator
{
    public static SimulationResult Run(int seed, PlantedBug bug, int? nodes, bool keepsHistory)
    {
        var world = new World(seed, keepsHistory);
        var scenario = bug.FavorScenario(Scenario.Draw(world.Random, nodes)) with { Poisons = world.Chance(0.25) ? 1 : 0 };
        // Skipped records and operator commands only change which batches there are, and the standard workload covers them.
        var faults = bug.FavorFaults(Faults.Draw(world.Random)) with { TrimEveryMs = 0, RecreateEveryMs = 0, CommandEveryMs = 0 };
        var cluster = new Cluster(world, scenario, Simulator.SettingsOf(scenario, HandlerWorkload.PipelineOf(1)), faults, bug)
        {
            Sources = HandlerWorkload.Sources, PipelineOf = HandlerWorkload.PipelineOf,
        };
        return Simulator.Judge(seed, cluster, () =>
        {
            cluster.Start();
            new Disturbances(cluster).Start(Simulator.FaultPhaseMs);
            if (!faults.RestoresBackup && world.Chance(0.35)) world.After(world.Between(3_000, Simulator.FaultPhaseMs - 4_000), cluster.Reshard);
            HandlerWorkload.Plan(cluster);
            world.Run(World.StartMs + Simulator.FaultPhaseMs);
            cluster.Heal();
            if (!Simulator.RunUntilIdle(world, cluster)) return false;
            cluster.Checkers.VerifyDelivery();
            new HandlerChecker(cluster).Verify();
            return true;
        });
    }
}
