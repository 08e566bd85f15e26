using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Shards.Outages;
using Analytics.Actors.Engine.Stations;
using Analytics.Actors.Engine.Suspensions;
using Analytics.Actors.Modules.Pool;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Node.Hosting.Rehearsals.Comparing;

namespace Analytics.Actors.Node.Hosting.Calls;

/// <summary>Runs the node's <see cref="ModuleSupervisor"/> between the threads of the shard executors and the <see cref="ModulePool"/>.</summary>
/// <remarks>The pool reports outcomes under its own locks. So this class never uses the pool under its lock, and leaves that work to its timer.</remarks>
internal sealed class SupervisedPool : ISupervisorHost, IDisposable
{
    private readonly Lock gate = new(), activating = new();
    private readonly ModuleSupervisor supervisor;
    private readonly Action<NodeMessage> post;
    private readonly Action<SupervisorEvent> report;
    private readonly TimeProvider time;
    private readonly long startedAt;
    private readonly ITimer timer;
    private List<Action> poolWork = [];
    private long timerDueMs = long.MaxValue;
    private bool isDisposed;

    /// <param name="createPool">Creates the pool with the receiver of its outcomes.</param>
    /// <param name="post">Posts a message to the shard executors. It must not block.</param>
    public SupervisedPool(
        string node, Func<Action<ModuleCall, CallReport>, ModulePool> createPool, Action<NodeMessage> post, Action<SupervisorEvent> report, TimeProvider time)
    {
        this.post = post;
        this.report = report;
        this.time = time;
        startedAt = time.GetTimestamp();
        supervisor = new ModuleSupervisor(node, this);
        timer = time.CreateTimer(_ => OnTimer(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        Pool = createPool(OnReport);
    }

    public ModulePool Pool { get; }

    public FailureSamples Failures { get; } = new();

    public required Func<bool> RunsAllShards { get; init; }

    /// <summary>The modules that are suspended, or whose recent calls have all failed.</summary>
    public IReadOnlyList<ModuleOutage> Outages
    {
        get { lock (gate) return supervisor.Outages(NowMs, RunsAllShards()); }
    }

    private long NowMs => (long)time.GetElapsedTime(startedAt).TotalMilliseconds;

    /// <summary>Starts the calls that the supervisor admits, and removes the others from the list.</summary>
    public void Begin(List<ModuleCall> calls)
    {
        var admitted = 0;
        lock (gate)
        {
            for (var index = 0; index < calls.Count; index++)
                if (supervisor[calls[index].Module.Name].Admit(calls[index])) calls[admitted++] = calls[index];
            WakeAt(NowMs + CallTimes.ReportMs);
        }

        calls.RemoveRange(admitted, calls.Count - admitted);
        Pool.Begin(calls);
    }

    public void Execute(SupervisorEffect effect)
    {
        lock (gate) supervisor.Handle(effect, NowMs);
    }

    /// <summary>Cancels the calls of a shard that the node has given up.</summary>
    public void Cancel(ShardId shard, Epoch epoch)
    {
        lock (gate) supervisor.Abandon(shard, epoch, NowMs);
        Pool.Cancel(shard, epoch);
    }

    /// <summary>Switches to other code. Activations run one at a time, because the pool must not keep code that a later one has retired.</summary>
    public void Use(Func<IReadOnlyDictionary<string, IModule>> activate)
    {
        lock (activating)
        {
            var replaced = Pool.Use(activate());
            lock (gate)
            {
                foreach (var module in replaced) supervisor[module].CodeReplaced(NowMs);
            }

            OnTimer();
        }
    }

    public CodeStatus StatusOf(string module)
    {
        lock (gate) return supervisor[module].Status;
    }

    public (long Count, long DurationUs) AttemptsOf(string module, string? version, CallOutcomeKind kind)
    {
        lock (gate) return supervisor[module].Attempts.Of(version, kind);
    }

    /// <inheritdoc cref="SupervisedModule.IsBusyWith"/>
    public bool IsBusyWith(string module, long recordMs)
    {
        lock (gate) return supervisor[module].IsBusyWith(recordMs);
    }

    /// <inheritdoc cref="SupervisedModule.Skip"/>
    public bool Skip(string module)
    {
        lock (gate) return supervisor[module].Skip(NowMs);
    }

    public void Dispose()
    {
        lock (gate) isDisposed = true;
        timer.Dispose();
        Pool.Dispose();
    }

    void ISupervisorHost.Post(NodeMessage message) => post(message);

    void ISupervisorHost.Report(SupervisorEvent happened) => report(happened);

    void ISupervisorHost.Run(ModuleCall call) => Schedule(() => Pool.Begin([call]));

    // Probes, replays and the calls of the API have no id.
    void ISupervisorHost.Withdraw(string module) => Schedule(() => Pool.Withdraw(call => call.Module.Name == module && call.Id != default));

    void ISupervisorHost.Cancel(IReadOnlySet<ModuleCall> calls) => Schedule(() => Pool.Cancel(calls.Contains));

    void ISupervisorHost.Renew(string module) => Schedule(() => Pool.Renew(module));

    void ISupervisorHost.WakeAt(long dueMs) => WakeAt(dueMs);

    private void Schedule(Action work)
    {
        poolWork.Add(work);
        WakeAt(0);
    }

    private void WakeAt(long dueMs)
    {
        if (dueMs >= timerDueMs || isDisposed) return;
        timerDueMs = dueMs;
        timer.Change(TimeSpan.FromMilliseconds(Math.Max(1, dueMs - NowMs)), Timeout.InfiniteTimeSpan);
    }

    private void OnTimer()
    {
        List<Action> due;
        lock (gate)
        {
            timerDueMs = long.MaxValue;
            supervisor.TimePassed(NowMs);
            if (supervisor.HasCalls) WakeAt(NowMs + CallTimes.ReportMs);
            (due, poolWork) = (poolWork, []);
        }

        foreach (var work in due) work();
        foreach (var (call, elapsed) in Pool.Running)
            if (call.Id != default && elapsed.TotalMilliseconds >= CallTimes.ReportMs) post(new CallRunning(call.Id, (long)elapsed.TotalMilliseconds));
    }

    private void OnReport(ModuleCall call, CallReport callReport)
    {
        if (callReport.Outcome is { Kind: CallOutcomeKind.Error or CallOutcomeKind.Timeout } failure
            && (call.IsProbe || !Retries.IsRetried(call.Module, call.Id.Attempt, failure)))
            Failures.Add(new FailureSample(call, ErrorGroup.IdOf(call.Module.Name, failure.Reason, call.Input.Station)));
        lock (gate)
        {
            if (callReport.Outcome is { } outcome) supervisor[call.Module.Name].Returned(call, outcome, callReport.IsReleased, NowMs);
            else supervisor[call.Module.Name].Released(call);
        }
    }
}
