namespace Analytics.Actors.Simulation;

/// <summary>
/// Runs one seed with the control workload. Most seeds compare the calls with an offline run. The others add what may change the order of items, such as
/// resharding, hanging calls and a new grouping of the topics, and check only that each timer and item takes effect once.
/// </summary>
internal static class ControlSimulator
{
    // Enough for the calls that wait for missing topics. If those fill a shard, their delay ends early.
    private const int CallsMin = 60;

    public static SimulationResult Run(int seed, PlantedBug bug, int? nodes, bool keepsHistory)
    {
        var world = new World(seed, keepsHistory);
        var isOrdered = seed % 3 != 0;
        var scenario = bug.FavorScenario(Scenario.Draw(world.Random, nodes)) with { Poisons = 0, IsTransactional = world.Chance(0.25) };
        scenario = scenario with { CallsInFlight = Math.Max(scenario.CallsInFlight, CallsMin) };
        var faults = bug.FavorFaults(Faults.Draw(world.Random)) with { TrimEveryMs = 0, RecreateEveryMs = 0 };
        if (isOrdered) faults = faults with { CommandEveryMs = 0, CallLate = 0, CallHangs = 0, CallReturnsNothing = 0 };
        var isKeyed = isOrdered && world.Chance(0.5);
        var cluster = new Cluster(world, scenario, Simulator.SettingsOf(scenario, ControlWorkload.PipelineOf(isKeyed, false)), faults, bug)
        {
            Sources = [],
            PipelineOf = version => ControlWorkload.PipelineOf(isKeyed, isRegrouped: !isOrdered && version % 2 == 0),
        };
        var workload = new ControlWorkload(world, cluster.Log, scenario, isKeyed);
        cluster.Sources = workload.Sources;
        var order = new BacklogChecker(cluster, ControlModules.ResultOf, ControlModules.Describe);

        return Simulator.Judge(seed, cluster, () =>
        {
            workload.WriteBacklog();
            if (world.Chance(0.5)) workload.PlanLive();
            cluster.Start();
            new Disturbances(cluster).Start(Simulator.FaultPhaseMs);
            if (!isOrdered && !faults.RestoresBackup && world.Chance(0.5)) world.After(world.Between(1_000, Simulator.FaultPhaseMs - 4_000), cluster.Reshard);
            world.Run(World.StartMs + Simulator.FaultPhaseMs);
            cluster.Heal();
            // The timers of the live records follow each other for minutes.
            world.Run(world.NowMs + 300_000);
            if (!Simulator.RunUntilIdle(world, cluster)) return false;
            cluster.Checkers.VerifyDelivery();
            new EffectsChecker(cluster).Verify(cluster.Checkers.Report);
            // The last timers of the backlog fire in the gap before the live records.
            if (isOrdered) order.Verify(workload.Ordered, World.StartMs - 600_000);
            return true;
        });
    }
}
