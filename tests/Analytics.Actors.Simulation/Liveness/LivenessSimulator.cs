namespace Analytics.Actors.Simulation;

/// <summary>Runs one seed with the liveness workload. The run continues long after its faults, until every idle timer has fired.</summary>
internal static class LivenessSimulator
{
    // The longest grace time after a broker outage also covers the restarts.
    private const int RecoveryMs = 35_000;
    private const int PollMs = 500;

    public static SimulationResult Run(int seed, PlantedBug bug, int? nodes, bool keepsHistory)
    {
        var world = new World(seed, keepsHistory);
        var scenario = bug.FavorScenario(Scenario.Draw(world.Random, nodes)) with { Poisons = 0, CallsInFlight = world.Random.Next(3, 13) };
        // The checker needs every record, every result and exact clocks, so the faults that affect them are left out.
        var faults = bug.FavorFaults(Faults.Draw(world.Random)) with
        {
            TrimEveryMs = 0, RecreateEveryMs = 0, CommandEveryMs = 0, CallFails = 0, CallLate = 0, CallHangs = 0, CallReturnsNothing = 0,
            RestoresBackup = false,
            ClockJumpEveryMs = 0, ClockSkewMs = 0,
        };
        var isKeyed = world.Chance(0.5);
        var pipeline = LivenessWorkload.PipelineOf(isKeyed);
        var cluster = new Cluster(world, scenario, Simulator.SettingsOf(scenario, pipeline), faults, bug) { Sources = [], PipelineOf = _ => pipeline };
        var workload = new LivenessWorkload(world, cluster.Log, isKeyed ? scenario.Shards : 2, isKeyed);
        cluster.Sources = workload.Sources;
        const int RecoveredMs = Simulator.FaultPhaseMs + RecoveryMs;
        var checker = new LivenessChecker(cluster, workload, World.StartMs + RecoveredMs);
        return Simulator.Judge(seed, cluster, () =>
        {
            cluster.Start();
            new Disturbances(cluster).Start(Simulator.FaultPhaseMs);
            workload.Plan(backlogMs: RecoveredMs + (int)world.Between(0, 20_000));
            world.Run(World.StartMs + Simulator.FaultPhaseMs);
            cluster.Heal();
            world.Run(World.StartMs + RecoveredMs);
            for (var limitMs = world.NowMs + Simulator.HealingLimitMs; checker.Verify() || cluster.PendingWork.Any(); world.Run(world.NowMs + PollMs))
            {
                if (cluster.Checkers.Findings.Count > 0) return true;
                if (world.NowMs >= limitMs) return Simulator.Fail(cluster);
            }

            if (!Simulator.RunUntilIdle(world, cluster)) return false;
            cluster.Checkers.VerifyDelivery();
            return true;
        });
    }
}
