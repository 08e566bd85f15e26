using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Shards;

namespace Analytics.Actors.Simulation;

/// <summary>Runs one seed with the telemetry workload.</summary>
internal static class TelemetrySimulator
{
    public static SimulationResult Run(int seed, PlantedBug bug, int? nodes, bool keepsHistory)
    {
        var world = new World(seed, keepsHistory);
        var scenario = bug.FavorScenario(Scenario.Draw(world.Random, nodes)) with { Poisons = 0, IsTransactional = world.Chance(0.25) };
        // The checker needs every record and the result of every call, so the faults that may discard them are left out.
        var faults = bug.FavorFaults(Faults.Draw(world.Random)) with
        {
            TrimEveryMs = 0, RecreateEveryMs = 0, CommandEveryMs = 0, CallFails = 0, CallLate = 0, CallHangs = 0, CallReturnsNothing = 0,
        };
        var reshards = !faults.RestoresBackup && world.Chance(0.35);
        var isKeyed = !reshards && world.Chance(0.4);
        var settings = Simulator.SettingsOf(scenario, TelemetryPipeline.Of(1, isKeyed));
        var cluster = new Cluster(world, scenario, settings, faults, bug) { Sources = [], PipelineOf = version => TelemetryPipeline.Of(version, isKeyed) };
        var workload = new TelemetryWorkload(world, cluster.Log, isKeyed ? scenario.Shards : 2, scenario.IsTransactional);
        cluster.Sources = workload.Sources;
        return Simulator.Judge(seed, cluster, () =>
        {
            cluster.Start();
            new Disturbances(cluster).Start(Simulator.FaultPhaseMs);
            if (reshards) world.After(world.Between(3_000, Simulator.FaultPhaseMs - 4_000), cluster.Reshard);
            workload.Plan();
            world.Run(World.StartMs + Simulator.FaultPhaseMs);
            cluster.Heal();
            if (!RunUntilApplied(world, cluster)) return Simulator.Fail(cluster, UnappliedWork(cluster));
            VerifyStationCount(cluster);
            workload.Finish();
            RunUntilClosed(world, cluster);
            if (!Simulator.RunUntilIdle(world, cluster)) return false;
            cluster.Checkers.VerifyDelivery();
            new TelemetryChecker(cluster, workload, cluster.Checkers.Report).Verify();
            return true;
        });
    }

    // Runs until every record has reached its station or has become a dead letter.
    private static bool RunUntilApplied(World world, Cluster cluster)
    {
        for (var limitMs = world.NowMs + Simulator.HealingLimitMs; world.NowMs < limitMs; world.Run(world.NowMs + 250))
            if (!cluster.PendingWork.Any() && !UnappliedWork(cluster).Any()) return true;
        return false;
    }

    // The periods that have waited for a key close one by one, as the timer fires. The limit is below one period, so no later period closes.
    private static void RunUntilClosed(World world, Cluster cluster)
    {
        const long LimitMs = 40_000, StepMs = 2_000;
        for (var untilMs = world.NowMs + LimitMs; world.NowMs < untilMs; world.Run(world.NowMs + StepMs))
            if (TelemetryChecker.HasClosedAll(cluster.Store)) return;
    }

    private static IEnumerable<string> UnappliedWork(Cluster cluster)
    {
        var running = cluster.Alive.SelectMany(process => process.Executors.Running).Count();
        if (running != cluster.Settings.ShardCount) yield return $"{running} of {cluster.Settings.ShardCount} shards are running";
        foreach (var process in cluster.Alive)
        {
            foreach (var shard in process.Executors.Running)
                if (DescribeWait(shard) is { } wait) yield return $"{process.Name}: shard {shard.Id} {wait}";
        }

        foreach (var row in WindowRows(cluster).Where(IsDeviceRow))
            if (DescribeWait(WindowState.Parser.ParseFrom(row.State)) is { } wait) yield return $"device row {row.Key.Replace('\u001F', '/')} {wait}";
    }

    private static string? DescribeWait(WindowState device) => device switch
    {
        { Lookup.Held.Count: > 0 and var count } => $"holds {count} items without a lookup entry",
        { Charger.Unsynchronized.Count: > 0 and var count } => $"holds {count} messages without a clock offset",
        { Charger.LastRecord: not null } => "holds back a session or a warning",
        _ => null,
    };

    private static string? DescribeWait(Shard shard)
    {
        if (shard.IsDirty || shard.IsCommitting) return "has uncommitted changes";
        return shard.Outputs.IsWaiting || shard.Outputs.Outbox.Count > 0 ? "has unacknowledged outputs" : null;
    }

    private static void VerifyStationCount(Cluster cluster)
    {
        var stored = WindowRows(cluster).Where(row => !IsDeviceRow(row)).Select(row => StationRows.StationOf(row.Key)).Distinct().Count();
        var counted = cluster.Alive.SelectMany(process => process.Executors.Running).Sum(shard => shard.StationCount);
        if (counted != stored) cluster.Checkers.Report(new Finding($"the shards count {counted} stations, and the store has windows of {stored}"));
    }

    private static bool IsDeviceRow(EntityState row) =>
        row.Key.EndsWith("#lookup", StringComparison.Ordinal) || row.Key.EndsWith("#ocpp", StringComparison.Ordinal);

    private static IEnumerable<EntityState> WindowRows(Cluster cluster) =>
        cluster.Store.Timeline.OfType<Committed>().SelectMany(entry => entry.Checkpoint.Entities).Where(row => row.Kind == EntityKind.Window)
            .GroupBy(row => row.Key).Select(versions => versions.Last()).Where(row => row.State is not null);
}
