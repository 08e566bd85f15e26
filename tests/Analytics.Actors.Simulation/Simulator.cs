using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Fetching;
using Analytics.Actors.Engine.Routing;

namespace Analytics.Actors.Simulation;

/// <summary>The records, pipeline and final checks of a run. The command line option of a workload is its name in lower case.</summary>
internal enum WorkloadKind
{
    Standard, Telemetry, Warm, Handlers, Forecasts, Liveness, Reliability, Sessions, Transactions, Backlog, Timestamps, Outages, Models, Mirrors, Uploads,
    Billing, Control, Tables,
}

internal enum Verdict { Right = 0, Crash = 3, WrongData = 4, NoProgress = 5 }

/// <summary>The result of one seed.</summary>
/// <param name="VirtualMs">The duration of the run in virtual time.</param>
internal sealed record SimulationResult(
    int Seed, Verdict Verdict, IReadOnlyList<Finding> Findings, ulong TraceHash, Scenario Scenario, Faults Faults, Checkers Checkers,
    IReadOnlyList<string> History, long VirtualMs, WorkloadKind Workload);

/// <summary>Runs one seed: a phase with faults, then a healing phase in which the cluster must become idle with all invariants intact.</summary>
internal static class Simulator
{
    internal const int FaultPhaseMs = 20_000;
    internal const int HealingLimitMs = 180_000;

    // One seed in this many has no faults.
    private const int CalmEvery = 24;

    public static SimulationResult Run(int seed, PlantedBug bug, int? nodes, bool keepsHistory = false) => bug.Workload switch
    {
        WorkloadKind.Telemetry => TelemetrySimulator.Run(seed, bug, nodes, keepsHistory),
        WorkloadKind.Warm => WarmSimulator.Run(seed, bug, nodes, keepsHistory),
        WorkloadKind.Handlers => HandlerSimulator.Run(seed, bug, nodes, keepsHistory),
        WorkloadKind.Forecasts => ForecastSimulator.Run(seed, bug, nodes, keepsHistory),
        WorkloadKind.Liveness => LivenessSimulator.Run(seed, bug, nodes, keepsHistory),
        WorkloadKind.Reliability => ReliabilitySimulator.Run(seed, bug, nodes, keepsHistory),
        WorkloadKind.Sessions => SessionSimulator.Run(seed, bug, nodes, keepsHistory),
        WorkloadKind.Backlog => BacklogSimulator.Run(seed, bug, nodes, keepsHistory),
        WorkloadKind.Timestamps => TimestampSimulator.Run(seed, bug, nodes, keepsHistory),
        WorkloadKind.Outages => OutageSimulator.Run(seed, bug, nodes, keepsHistory),
        WorkloadKind.Models => ModelSimulator.Run(seed, bug, nodes, keepsHistory),
        WorkloadKind.Mirrors => MirrorSimulator.Run(seed, bug, nodes, keepsHistory),
        WorkloadKind.Uploads => UploadSimulator.Run(seed, bug, nodes, keepsHistory),
        WorkloadKind.Control => ControlSimulator.Run(seed, bug, nodes, keepsHistory),
        WorkloadKind.Tables => TableSimulator.Run(seed, bug, nodes, keepsHistory),
        WorkloadKind.Billing => BillingSimulator.Run(seed, bug, nodes, keepsHistory),
        _ => RunStandard(seed, bug, nodes, keepsHistory),
    };

    private static SimulationResult RunStandard(int seed, PlantedBug bug, int? nodes, bool keepsHistory)
    {
        var world = new World(seed, keepsHistory);
        var scenario = bug.FavorScenario(Scenario.Draw(world.Random, nodes)) with { IsTransactional = seed % 4 == 3 };
        var faults = bug.FavorFaults(Faults.Draw(world.Random));
        if (seed % CalmEvery == 5) (scenario, faults) = (scenario with { IsCalm = true, Poisons = 0, Fetching = FetchLimits.Default }, Faults.None);
        if (bug.Workload == WorkloadKind.Transactions)
        {
            // Retention and re-creation of an output topic are documented limits. One seed in five has nodes without the option.
            faults = faults with { TrimEveryMs = 0, RecreateEveryMs = 0, ForeignTransactionEveryMs = seed % 3 == 0 ? 1_500 : 0 };
            scenario = scenario with { ExactlyOnceShare = seed % 5 == 0 ? 0.6 : 1 };
        }

        var settings = SettingsOf(scenario, Workload.Draw(world.Random));
        var cluster = new Cluster(world, scenario, settings, faults, bug)
        {
            Sources = Workload.Sources(settings), Wanted = scenario.IsCalm ? [.. Enumerable.Range(0, scenario.Nodes)] : null,
        };
        var workload = new Workload(world, cluster.Log, settings, scenario.Stations, scenario.IsTransactional);
        return Judge(seed, cluster, () =>
        {
            cluster.Start();
            new Disturbances(cluster).Start(FaultPhaseMs);
            if (seed % 3 == 1 && !faults.RestoresBackup) world.After(world.Between(3_000, FaultPhaseMs - 4_000), () => cluster.Reshard(workload));
            workload.Plan(scenario.Records, scenario.Poisons, FaultPhaseMs - 2_000);
            world.Run(World.StartMs + FaultPhaseMs);
            cluster.Heal();
            var isIdle = RunUntilIdle(world, cluster);
            cluster.Checkers.Verify(workload, isIdle);
            return isIdle;
        });
    }

    internal static ShardSettings SettingsOf(Scenario scenario, PipelineConfiguration pipeline) => new()
    {
        Pipeline = pipeline,
        Group = "sim",
        ShardCount = scenario.Shards,
        StoreId = "5eed5eed5eed",
        DetailedEvents = true,
        SingleRejectionsMax = scenario.Shards % 2,
        EnvelopeBytesMax = scenario.EnvelopeBytesMax,
        CallsInFlight = scenario.CallsInFlight,
        BusyCallsOf = _ => scenario.BusyCalls,
        CallBytes = 2 * scenario.OutboxBytesMax,
        WriteAheadCheckpoints = scenario.WriteAheadCheckpoints,
        OutboxBytesMax = scenario.OutboxBytesMax,
        OpenBatchBytesMax = scenario.OpenBatchBytesMax,
        Entities = scenario.Entities,
        PassivateAfterMs = scenario.PassivateAfterMs,
        RetainedStationsMax = scenario.RetainedStationsMax,
        MailboxMessages = scenario.MailboxMessages,
        PartitionCounts = PartitionCounts,
        ReportsLogEnds = true,
    };

    /// <summary>Executes a run and derives its verdict from the findings.</summary>
    /// <param name="run">Returns true if the cluster became idle.</param>
    internal static SimulationResult Judge(int seed, Cluster cluster, Func<bool> run)
    {
        var (world, faults) = (cluster.World, cluster.Faults);
        Verdict verdict;
        try
        {
            verdict = run() ? Verdict.Right : Verdict.NoProgress;
            if (cluster.Checkers.Findings.Any(finding => finding.Text != NotIdle)) verdict = Verdict.WrongData;
        }
        catch (Exception failure)
        {
            verdict = Verdict.Crash;
            cluster.Checkers.Report(new Finding(failure.ToString()));
        }

        return new SimulationResult(seed, verdict, cluster.Checkers.Findings, world.TraceHash, cluster.Scenario, faults, cluster.Checkers, world.History,
            world.NowMs - World.StartMs, cluster.Bug.Workload);
    }

    internal static readonly Dictionary<string, int> PartitionCounts = new() { [Workload.FirstOutput] = 2, [Workload.SecondOutput] = 1,
        [BillingWorkload.OrderedOutput] = 3,
        [Workload.ThirdOutput] = 1, [Workload.EchoOutput] = 1, [Workload.WatchOutput] = 1, [Workload.SpanOutput] = 2, ["MODULE-OUTPUT-TALLY"] = 1,
        ["MODULE-OUTPUT-REVISE"] = 2, ["MODULE-OUTPUT-BOTH"] = 2, ["sim.dead-letters"] = 2 };

    internal const string NotIdle = "the cluster did not become idle";

    // Once the cluster is idle, every node stops gracefully.
    internal static bool RunUntilIdle(World world, Cluster cluster)
    {
        if (!AwaitIdle(world, cluster, HealingLimitMs)) return false;
        cluster.Stop();
        for (var waitedMs = 0; !cluster.IsStopped; waitedMs += 500)
        {
            if (waitedMs > 20_000) return Fail(cluster);
            world.Run(world.NowMs + 500);
        }

        // A late run may still be on its way.
        for (var waitedMs = 0; waitedMs < 5_000 && cluster.Checkers.Buffers.Holders.Any(); waitedMs += 500) world.Run(world.NowMs + 500);
        cluster.Checkers.Buffers.Verify(cluster.Checkers.Report);
        cluster.Checkers.Fetches.VerifySharing();
        return true;
    }

    /// <summary>Waits for several seconds without pending work, because messages in flight can wake the cluster.</summary>
    internal static bool AwaitIdle(World world, Cluster cluster, long limitMs, int quietMs = 8_000)
    {
        var limit = world.NowMs + limitMs;
        for (var idleMs = 0; idleMs < quietMs; idleMs = cluster.PendingWork.Any() ? 0 : idleMs + 500)
        {
            if (world.NowMs >= limit) return Fail(cluster);
            world.Run(world.NowMs + 500);
        }

        return true;
    }

    /// <param name="awaited">Describes what the workload waited for in addition to <see cref="Cluster.PendingWork"/>.</param>
    internal static bool Fail(Cluster cluster, IEnumerable<string>? awaited = null)
    {
        var pending = cluster.PendingWork.Concat(awaited ?? []).ToList();
        cluster.Checkers.Report(
            new Finding(NotIdle,
                pending.Select(line => line.Split(' ')).Where(words => words.Length > 2 && words[1] == "shard").Select(words => "shard " + words[2]).Distinct()
                    .ToArray()));
        foreach (var line in pending) cluster.World.Note("pending: " + line);
        return false;
    }
}
