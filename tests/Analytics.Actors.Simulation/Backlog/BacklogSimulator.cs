using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Simulation;

/// <summary>Runs one seed with the backlog workload.</summary>
internal static class BacklogSimulator
{
    // Enough for the calls that wait for missing topics. If those fill a shard, their delay ends early.
    private const int CallsMin = 60;

    public static SimulationResult Run(int seed, PlantedBug bug, int? nodes, bool keepsHistory)
    {
        var world = new World(seed, keepsHistory);
        var scenario = bug.FavorScenario(Scenario.Draw(world.Random, nodes)) with { Poisons = 0, IsTransactional = world.Chance(0.25) };
        scenario = scenario with { CallsInFlight = Math.Max(scenario.CallsInFlight, CallsMin) };
        // The checker needs every record and every result, so the faults that may discard them are left out.
        var faults = bug.FavorFaults(Faults.Draw(world.Random)) with
        {
            TrimEveryMs = 0, RecreateEveryMs = 0, CommandEveryMs = 0, CallLate = 0, CallHangs = 0, CallReturnsNothing = 0,
        };
        var isKeyed = world.Chance(0.5);
        var pipeline = BacklogWorkload.PipelineOf(isKeyed);
        var cluster = new Cluster(world, scenario, Simulator.SettingsOf(scenario, pipeline), faults, bug) { Sources = [], PipelineOf = _ => pipeline };
        var workload = new BacklogWorkload(world, cluster.Log, scenario, isKeyed);
        cluster.Sources = workload.Sources;
        var checker = new BacklogChecker(cluster);

        return Simulator.Judge(seed, cluster, () =>
        {
            var endMs = workload.WriteBacklog();
            if (world.Chance(0.5)) workload.PlanLive();
            cluster.Start();
            new Disturbances(cluster).Start(Simulator.FaultPhaseMs);
            world.Run(World.StartMs + Simulator.FaultPhaseMs);
            cluster.Heal();
            // The event-time windows of the live records stay open for minutes.
            world.Run(world.NowMs + 120_000);
            if (!Simulator.RunUntilIdle(world, cluster)) return false;
            cluster.Checkers.VerifyDelivery();
            checker.Verify(workload.Ordered, endMs + RecordAge.LiveMs);
            return true;
        });
    }
}
