using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Shards;

namespace Analytics.Actors.Simulation;

/// <summary>One cluster that runs the outage workload, with or without its outages.</summary>
internal sealed class OutageRun : IPooledModules
{
    private const string Down = "outage";

    private readonly OutageWorkload workload;
    private readonly IReadOnlyList<Outage> outages;

    // The stations or batches that have begun to fail since the last success of a module in a process, and the calls that an outage has failed.
    private readonly Dictionary<(string Process, string Module), HashSet<string>> failing = [];
    private readonly Dictionary<(string Process, CallId Call), ModuleCall> failed = [];
    private readonly HashSet<(string Module, string Station)> lost = [];

    // When each process has first called a module, or has last renewed its workers.
    private readonly Dictionary<(SimulatedProcess Process, string Module), long> loadedMs = [];

    public OutageRun(World world, Scenario scenario, Faults faults, PlantedBug bug, OutageWorkload workload, IReadOnlyList<Outage> outages, long budget)
    {
        (this.workload, this.outages) = (workload, outages);
        Cluster = new Cluster(world, scenario, Simulator.SettingsOf(scenario, workload.Pipeline) with { FailedCallBytesMax = budget }, faults, bug)
        {
            Sources = [OutageWorkload.Source], PipelineOf = _ => workload.Pipeline, CreatePool = process => new SimulatedPool(process, this),
        };
    }

    public Cluster Cluster { get; }

    public int[] PoolSizes => [2, 4, 100];

    /// <summary>The number of calls that an outage has failed for good.</summary>
    public int LostCalls { get; private set; }

    /// <summary>The first call that was lost although three stations had failed in its process.</summary>
    public string? WronglyLost { get; private set; }

    /// <summary>The committed live uploads as text, without their times.</summary>
    public List<string> Uploads =>
    [
        .. from checkpoint in Checkpoints
           from entry in checkpoint.OutboxAdded
           where entry.Destination.Topic.StartsWith("MODULE-OUTPUT", StringComparison.Ordinal) && !FailureOracle.IsRecomputed(entry)
           let fields = JsonElement.Parse(entry.Value).EnumerateObject().Where(one => one.Name is "batch_id" or "stations" or "failed" or "missing")
           select $"{entry.Destination.Topic} {string.Join(' ', fields)}",
    ];

    public List<string> States =>
    [
        .. from row in Checkpoints.SelectMany(checkpoint => checkpoint.Entities)
           where row is { Kind: EntityKind.Window, State: not null } && ModuleStateRows.ModuleOf(row.Key) is not null
           group row by StationRows.StationOf(row.Key) into rows
           select $"state of {rows.Key} {Encoding.UTF8.GetString(ModuleStateRows.Read(rows.Last())!.Value.Json)}",
    ];

    /// <summary>True if the process has crashed during the isolated attempt of a call, which fails that call.</summary>
    public bool HasCrashedCalls => Checkpoints.SelectMany(checkpoint => checkpoint.DeadLettersAdded)
        .Any(deadLetter => $"{deadLetter.Reason}".Contains("the process terminated", StringComparison.Ordinal));

    public IEnumerable<ShardCheckpoint> Checkpoints => Cluster.Store.Timeline.OfType<Committed>().Select(committed => committed.Checkpoint);

    public void Start()
    {
        Cluster.Start();
        workload.Plan(Cluster);
        foreach (var outage in outages.Where(outage => outage.IsDeployed))
        {
            foreach (var atMs in (long[])[outage.FromMs, outage.UntilMs]) Cluster.World.After(atMs, () => OnAllNodes(pool => pool.Reload(outage.Module)));
        }
    }

    public void OnAllNodes(Action<SimulatedPool> act)
    {
        foreach (var process in Cluster.Alive.ToList()) process.Post(() => act(process.Pool!));
    }

    public long DurationOf(ModuleCall call, in CallOutcome outcome) => outcome.IsSuccess && IsLagging(call) ? 900 : Cluster.World.Between(1, 20);

    public (CallOutcome Outcome, long? StopsAfterMs) OutcomeOf(SimulatedProcess process, ModuleCall call)
    {
        var nowMs = Cluster.World.NowMs - World.StartMs;
        loadedMs.TryAdd((process, call.Module.Name), nowMs);
        var kind = outages.FirstOrDefault(outage => outage.Module == call.Module.Name && outage.FromMs <= nowMs && outage.Kind switch
        {
            OutageKind.StaleWorkers => loadedMs[(process, call.Module.Name)] < outage.UntilMs,
            _ when nowMs >= outage.UntilMs => false,
            OutageKind.NewerRecords => OutageWorkload.SeqOf(call) * OutageWorkload.StepMs >= outage.FromMs,
            OutageKind.SomeStations => call.Input.Station[^1] % 3 == 0,
            OutageKind.Flaky => Cluster.World.Chance(0.4),
            _ => true,
        })?.Kind;
        return kind switch
        {
            null => (workload.OutcomeOf(call), 0),
            OutageKind.StaleWorkers when SucceedsInOwnInstance(call) => (workload.OutcomeOf(call) with { IsInconclusive = true }, 0),
            OutageKind.SomeStations or OutageKind.Flaky => (new CallOutcome(CallOutcomeKind.Error, default, "partial outage"), 0),
            OutageKind.ServiceHangs => (new CallOutcome(CallOutcomeKind.Timeout, default, Down), Cluster.World.Between(1, 500)),
            OutageKind.DeployedHangs => (new CallOutcome(CallOutcomeKind.Timeout, default, Down), null),
            _ => (new CallOutcome(CallOutcomeKind.Error, default, Down) { IsUnloadable = kind == OutageKind.Unloadable }, 0),
        };
    }

    public void Observe(SimulatedProcess process, ModuleCall call, CallOutcome outcome)
    {
        var stations = failing.GetValueOrDefault((process.Name, call.Module.Name)) ?? (failing[(process.Name, call.Module.Name)] = []);
        if (outcome is { IsSuccess: true, IsInconclusive: false }) stations.Clear();
        if (outcome.Reason != Down) return;
        failed[(process.Name, call.Id)] = call;
        // A real pool cancels the calls of a shard that it has given up.
        if (!call.IsProbe && process.Executors.Find(call.Id.Shard)?.Epoch != call.Id.Epoch) return;
        if (workload.IsEvidence(call) && !lost.Contains((call.Module.Name, call.Input.Station))) stations.Add(call.Input.Station);
    }

    public void Observe(SimulatedProcess process, NodeMessage message)
    {
        if (message is not CallReturned { Outcome: { Reason: Down, Kind: not CallOutcomeKind.Deferred } outcome } returned) return;
        var call = failed[(process.Name, returned.Call)];
        if ((outcome.Kind == CallOutcomeKind.Error && returned.Call.Attempt <= call.Module.Retries) || !workload.OutcomeOf(call).IsSuccess) return;
        LostCalls++;
        if (LostCalls == 1 && failing[(process.Name, call.Module.Name)].Count >= 3) WronglyLost = $"{call.Module.Name} of {call.Input.Station}";
        lost.Add((call.Module.Name, call.Input.Station));
    }

    public void Renew(SimulatedProcess process, string module) => loadedMs[(process, module)] = Cluster.World.NowMs - World.StartMs;

    // An input that has failed before can be mistaken for the one that broke the workers.
    private bool SucceedsInOwnInstance(ModuleCall call)
    {
        var mayHaveFailed = call.IsProbe || call.IsRepeat;
        return mayHaveFailed && !call.IsHarmless && workload.OutcomeOf(call).IsSuccess && Cluster.World.Chance(0.5);
    }

    private bool IsLagging(ModuleCall call) => call.Module.Name == OutageWorkload.First && call.Input.Station == workload.Stations[0] && outages.Any(
        outage => outage.Kind == OutageKind.NewerRecords && outage.FromMs - (OutageWorkload.SeqOf(call) * OutageWorkload.StepMs) is > 0 and < 4_000);
}
