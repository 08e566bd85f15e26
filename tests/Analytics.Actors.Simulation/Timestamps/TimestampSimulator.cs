using System.Text;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Checks the invariant <c>imperfect-timestamps</c>. One cluster gets the records live and without faults, and another one reads them as a backlog.
/// The offline runner is no reference here, because it shares the rules for timestamps with the nodes.
/// </summary>
internal static class TimestampSimulator
{
    // The live cluster needs this long to assign its shards.
    private const int LeadMs = 10_000;

    public static SimulationResult Run(int seed, PlantedBug bug, int? nodes, bool keepsHistory)
    {
        var world = new World(seed, keepsHistory);
        var scenario = bug.FavorScenario(Scenario.Draw(world.Random, nodes)) with { Poisons = 0 };
        // The checker needs every record and every result, so the faults that may discard them are left out.
        var faults = bug.FavorFaults(Faults.Draw(world.Random)) with
        {
            TrimEveryMs = 0, RecreateEveryMs = 0, CommandEveryMs = 0, CallLate = 0, CallHangs = 0, CallReturnsNothing = 0,
        };
        var workload = new TimestampWorkload(world, scenario.Records, mayApply: !faults.RestoresBackup);
        var backlog = new Observed(world, scenario, faults, bug, workload);
        var cluster = backlog.Cluster;
        return Simulator.Judge(seed, cluster, () =>
        {
            workload.WriteBacklog(cluster.Log);
            cluster.Start();
            new Disturbances(cluster).Start(Simulator.FaultPhaseMs);
            if (workload.ChangesLookup) ApplyDuringBacklog(cluster, world.Between(1, 10));
            world.Run(World.StartMs + Simulator.FaultPhaseMs);
            cluster.Heal();
            if (!Simulator.RunUntilIdle(world, cluster)) return false;
            cluster.Checkers.VerifyDelivery();
            VerifyNoRecordWasGivenUp(cluster);
            foreach (var finding in Compare(RunLive(seed, scenario, bug, workload), backlog, workload)) cluster.Checkers.Report(finding);
            return true;
        });
    }

    private static void VerifyNoRecordWasGivenUp(Cluster cluster)
    {
        var ended = cluster.Store.Timeline.OfType<Committed>().SelectMany(entry => entry.Events).OfType<BatchTimedOut>();
        foreach (var batch in ended.Where(batch => batch.Cause == SplitCause.SkippedRecord))
            cluster.Checkers.Report(new Finding($"batch {batch.BatchId} of {batch.Module} gave up a record that no shard has skipped", batch.Station));
    }

    private static void ApplyDuringBacklog(Cluster cluster, long calls) => cluster.Modules.Called += _ =>
    {
        if (--calls == 0) cluster.World.After(0, Apply);

        void Apply()
        {
            if (cluster.Store.IsDown) cluster.World.After(100, Apply);
            else cluster.Store.Apply();
        }
    };

    private static Observed RunLive(int seed, Scenario scenario, PlantedBug bug, TimestampWorkload workload)
    {
        var world = new World(seed, keepsHistory: false);
        // Small limits would turn the live traffic into a backlog.
        var roomy = scenario with { Nodes = 1, CallsInFlight = 10_000, OutboxBytesMax = 1 << 24, MailboxMessages = 10_000, Entities = 10_000 };
        var live = new Observed(world, roomy, Faults.None, bug.Fixed(), workload);
        live.Cluster.Start();
        // A multiple of the grid's period.
        const long StartMs = World.StartMs + (2 * LeadMs);
        foreach (var record in workload.Records)
            world.After(StartMs + record.ArrivalMs - world.NowMs, () => TimestampWorkload.Append(live.Cluster.Log, record, StartMs));
        world.Run(StartMs + workload.Records[^1].ArrivalMs + LeadMs);
        return live;
    }

    private static IEnumerable<Finding> Compare(Observed live, Observed backlog, TimestampWorkload workload)
    {
        foreach (var finding in live.Cluster.Checkers.Findings) yield return new Finding("live: " + finding.Text);
        foreach (var (station, call) in live.Calls.Except(backlog.Calls)) yield return new Finding($"only the live run called {call}", station);
        foreach (var (station, call) in backlog.Calls.Except(live.Calls)) yield return new Finding($"only the backlog called {call}", station);
        if (live.IsOutOfOrder && !backlog.IsOutOfOrder) yield return new Finding("only the live run raised RecordsOutOfOrder");
        if (backlog.IsOutOfOrder && !workload.HasLateProducer) yield return new Finding("the backlog raised RecordsOutOfOrder without a late producer");
        if (workload.HasLateTable && !backlog.LateTables.Remove(TimestampWorkload.Limits))
            yield return new Finding("the backlog raised no TableAfterHistory for the late table");
        foreach (var table in backlog.LateTables) yield return new Finding($"the backlog raised TableAfterHistory for {table}");
    }

    /// <summary>A cluster with the calls and the warnings that it has produced, including those that a crash has discarded.</summary>
    private sealed class Observed
    {
        private readonly TimestampWorkload workload;

        public Observed(World world, Scenario scenario, Faults faults, PlantedBug bug, TimestampWorkload workload)
        {
            this.workload = workload;
            Cluster = new Cluster(world, scenario, Simulator.SettingsOf(scenario, workload.PipelineOf(1)), faults, bug)
            {
                Sources = TimestampWorkload.Sources, PipelineOf = workload.PipelineOf,
            };
            Cluster.Modules.Called += Add;
            Cluster.Checkers.Raised += happened =>
            {
                IsOutOfOrder |= happened is RecordsOutOfOrder;
                if (happened is TableAfterHistory late) LateTables.Add(late.Table);
            };
        }

        public Cluster Cluster { get; }

        public HashSet<(string Station, string Text)> Calls { get; } = [];

        public HashSet<string> LateTables { get; } = [];

        public bool IsOutOfOrder { get; private set; }

        // No backlog can show what a table held before its compaction.
        private void Add(ModuleCall call)
        {
            var (module, station) = (call.Module.Name, call.Input.Station);
            if (module is "site" or "entries" && workload.ChangesLookup) return;
            string[] unknown = workload.HasLateTable ? ["times", "limit"] : ["times"];
            var values = call.Input.Names.Except(unknown).Order(StringComparer.Ordinal)
                .Select(name => $"{name}={Encoding.UTF8.GetString(call.Input.GetJson(name).Span)}");
            Calls.Add((station, $"{module} for {station} with {string.Join(' ', values)}"));
        }
    }
}
