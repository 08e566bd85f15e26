using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Shards.Outages;
using Analytics.Actors.Engine.Suspensions;
using Analytics.Actors.Tests.Core.Pipeline;

namespace Analytics.Actors.Tests.Engine.Suspensions;

/// <summary>Hosts a supervisor on virtual time, and plays its pool and one shard.</summary>
internal sealed class SupervisorBench : ISupervisorHost
{
    private static readonly DataQuality NoTopics = new()
    {
        AvailableTopics = [], MissingTopics = [], FailedTopics = [], TotalTopics = 0, AgeSeconds = [], Overwritten = [],
    };

    private readonly ModuleConfiguration module;
    private readonly Dictionary<CallId, string> stations = [];
    private readonly Queue<HeldCallsRequested> requests = new();

    public SupervisorBench(string options = "\"retries\": 0")
    {
        module = PipelineFiles.Valid(SmallPipelines.OneModule(options)).Modules["m"];
        Supervisor = new ModuleSupervisor("here", this);
    }

    public ModuleSupervisor Supervisor { get; }
    public int Renewals { get; private set; }
    public long NowMs { get; private set; }

    /// <summary>The outcomes that the shard has received, as "station kind".</summary>
    public List<string> Outcomes { get; } = [];
    public List<NodeMessage> Messages { get; } = [];
    public List<ModuleCall> Canceled { get; } = [];
    public List<SupervisorEvent> Events { get; } = [];
    public List<(long AtMs, ModuleCall Call)> Started { get; } = [];

    /// <summary>The shard's response to a request.</summary>
    public Func<ProbeKind, ModuleCall?> Offer { get; set; } = _ => null;
    public bool IsPaused { get; set; }
    public bool HasShard { get; set; } = true;
    public bool HasWorked { get; set; } = true;

    /// <summary>If set, the outcome with which each probe returns at once.</summary>
    public CallOutcome? ProbeOutcome { get; set; }

    public bool IsSuspended => Supervisor.Outages(NowMs).Any(outage => outage.IsSuspended);

    // A record after 1,000 ms is ahead of the clock.
    public ModuleCall NewCall(string station, long recordMs = 100, bool hasWorked = true)
    {
        var id = new CallId(new ShardId(0), new Epoch(1), stations.Count + 1, 1);
        stations[id] = station;
        return new ModuleCall(id, module, new ModuleInput(station, Math.Min(recordMs, 1_000), [], NoTopics)) { RecordMs = recordMs, HasWorked = hasWorked };
    }

    public ModuleCall Begin(string station, long recordMs = 100, bool hasWorked = true, bool isRepeat = false)
    {
        var call = NewCall(station, recordMs, hasWorked) with { IsRepeat = isRepeat };
        Supervisor["m"].Admit(call).ShouldBeTrue();
        return call;
    }

    public void End(ModuleCall call, CallOutcome outcome, bool releases = true) => Supervisor["m"].Returned(call, outcome, releases, NowMs);

    public void Fail(params string[] failing)
    {
        foreach (var station in failing) End(Begin(station), CoreNode.Error("down"));
    }

    /// <summary>Fails calls that have had their one repetition.</summary>
    public void FailAgain(params string[] failing)
    {
        foreach (var station in failing) End(Begin(station, isRepeat: true), CoreNode.Error("down"));
    }

    public void Advance(long ms)
    {
        for (var untilMs = NowMs + ms; NowMs < untilMs;)
        {
            NowMs += 10;
            var started = Started.Count;
            Supervisor.TimePassed(NowMs);
            while (requests.TryDequeue(out var request) && HasShard)
            {
                var offer = request.Probe is { } kind ? Offer(kind) : null;
                Supervisor.Handle(new ReportHeldCalls(new ShardId(0), module, IsPaused, HasWorked, OthersWork: true, offer), NowMs);
            }

            if (ProbeOutcome is { } outcome && Started.Count > started) End(Started[^1].Call, outcome);
        }
    }

    public void Post(NodeMessage message)
    {
        Messages.Add(message);
        if (message is CallReturned returned) Outcomes.Add($"{stations[returned.Call]} {returned.Outcome.Kind}");
        if (message is HeldCallsRequested request) requests.Enqueue(request);
    }

    public void Run(ModuleCall call) => Started.Add((NowMs, call));

    public void Withdraw(string module)
    {
    }

    public void Cancel(IReadOnlySet<ModuleCall> calls) => Canceled.AddRange(calls);

    public void Renew(string module) => Renewals++;

    public void WakeAt(long dueMs)
    {
    }

    public void Report(SupervisorEvent happened) => Events.Add(happened);
}
