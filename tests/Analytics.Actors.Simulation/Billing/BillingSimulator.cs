namespace Analytics.Actors.Simulation;

/// <summary>Runs one seed with <see cref="BillingWorkload"/>.</summary>
internal static class BillingSimulator
{
    public static SimulationResult Run(int seed, PlantedBug bug, int? nodes, bool keepsHistory)
    {
        var world = new World(seed, keepsHistory);
        var scenario = bug.FavorScenario(Scenario.Draw(world.Random, nodes)) with { Poisons = 0 };
        // The checker needs every record and every batch, so the faults that may discard one or end it early are left out.
        var faults = bug.FavorFaults(Faults.Draw(world.Random)) with
        {
            TrimEveryMs = 0, RecreateEveryMs = 0, CommandEveryMs = 0, RestoresBackup = false, CallLate = 0, CallHangs = 0, CallReturnsNothing = 0,
            CallFails = 0.15, CallSlow = 0.15,
        };
        var cluster = new Cluster(world, scenario, Simulator.SettingsOf(scenario, BillingWorkload.Pipeline), faults, bug)
        {
            Sources = BillingWorkload.Sources, PipelineOf = _ => BillingWorkload.Pipeline,
        };
        var workload = new BillingWorkload(cluster);
        return Simulator.Judge(seed, cluster, () =>
        {
            cluster.Start();
            new Disturbances(cluster).Start(Simulator.FaultPhaseMs);
            workload.Plan();
            world.Run(World.StartMs + Simulator.FaultPhaseMs);
            cluster.Heal();
            if (!Simulator.RunUntilIdle(world, cluster)) return false;
            cluster.Checkers.VerifyDelivery();
            new BillingChecker(cluster, workload).Verify();
            return true;
        });
    }
}
