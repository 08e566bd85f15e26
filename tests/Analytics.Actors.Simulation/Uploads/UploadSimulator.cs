using Analytics.Actors.Engine.Routing;

namespace Analytics.Actors.Simulation;

/// <summary>Runs one seed with <see cref="UploadWorkload"/>, and with brokers that reject uploads for their size and for other reasons.</summary>
internal static class UploadSimulator
{
    // What the headers and the framing add to a value, roughly.
    private const int OverheadBytes = 300;

    public static SimulationResult Run(int seed, PlantedBug bug, int? nodes, bool keepsHistory)
    {
        var world = new World(seed, keepsHistory);
        var scenario = bug.FavorScenario(Scenario.Draw(world.Random, nodes)) with
        {
            Poisons = 0, RetainedStationsMax = 100_000, ExactlyOnceShare = world.Chance(0.3) ? 1 : 0,
        };
        // Every station has a result or an error, and every handler call has a payload or a dead letter.
        var faults = bug.FavorFaults(Faults.Draw(world.Random)) with
        {
            TrimEveryMs = 0, RecreateEveryMs = 0, CommandEveryMs = 0, RestoresBackup = false, CallReturnsNothing = 0, CallSlow = 0.15,
        };
        var cluster = new Cluster(world, scenario, WithKnownLimits(Simulator.SettingsOf(scenario, UploadWorkload.Pipeline), world), faults, bug)
        {
            Sources = UploadWorkload.Sources, PipelineOf = _ => UploadWorkload.Pipeline,
        };
        cluster.Network.ValueBytesMax = UploadWorkload.ValueBytesMax;
        return Simulator.Judge(seed, cluster, () =>
        {
            cluster.Start();
            new Disturbances(cluster).Start(Simulator.FaultPhaseMs);
            UploadWorkload.Plan(cluster);
            world.Run(World.StartMs + Simulator.FaultPhaseMs);
            cluster.Heal();
            if (!Simulator.RunUntilIdle(world, cluster)) return false;
            cluster.Checkers.VerifyDelivery();
            new CompletenessChecker(cluster).Verify();
            return true;
        });
    }

    // The nodes know no limit, the right one, or one that has since been lowered. Their producers may compress.
    private static ShardSettings WithKnownLimits(ShardSettings settings, World world)
    {
        if (world.Chance(0.4)) return settings;
        var limit = (world.Chance(0.5) ? 1 : 2) * (UploadWorkload.ValueBytesMax + OverheadBytes);
        return settings with
        {
            TopicBytesMax = settings.Pipeline.Modules.Values.ToDictionary(module => module.OutputTopic, _ => limit), CompressesOutputs = world.Chance(0.5),
        };
    }
}
