using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Stations;
using Analytics.Actors.Engine.Suspensions;

namespace Analytics.Actors.Simulation;

/// <summary>The module pool of one process. It hosts a production <see cref="ModuleSupervisor"/>, and has a few workers per module.</summary>
internal sealed class SimulatedPool : ISupervisorHost
{
    private readonly SimulatedProcess process;
    private readonly IPooledModules run;
    private readonly OrderedChannel messages;
    private readonly int workers;
    private readonly Dictionary<string, CallQueue<QueuedCall>> queues = [];
    private readonly List<ModuleCall> running = [];
    private long wakeMs = long.MaxValue;

    public SimulatedPool(SimulatedProcess process, IPooledModules run)
    {
        (this.process, this.run) = (process, run);
        messages = new OrderedChannel(World);
        workers = World.Random.GetItems(run.PoolSizes, 1)[0];
        Supervisor = new ModuleSupervisor(process.Name, this);
    }

    public ModuleSupervisor Supervisor { get; }

    private World World => process.Cluster.World;

    private Checkers Checkers => process.Cluster.Checkers;

    public void Begin(ModuleCall call)
    {
        if (Supervisor[call.Module.Name].Admit(call)) Enqueue(call);
    }

    public void Abandon(AbandonShard abandon)
    {
        Supervisor.Abandon(abandon.Shard, abandon.Epoch, World.NowMs);
        RemoveQueued(call => call.Id.Shard == abandon.Shard && call.Id.Epoch == abandon.Epoch);
    }

    /// <summary>Starts new workers. The running calls keep the previous code, and the queued calls return to their shards.</summary>
    public void Reload(string module)
    {
        foreach (var call in running.Where(call => call.Module.Name == module).ToList()) Vacate(call);
        EndQueued(call => call.Module.Name == module);
        if (!process.Cluster.Bug.IgnoresReloads) Supervisor[module].CodeReplaced(World.NowMs);
    }

    public void Post(NodeMessage message)
    {
        run.Observe(process, message);
        messages.After(World.Between(0, 2), () => process.Handle(message));
    }

    public void Run(ModuleCall call) => process.PostSoon(() => Enqueue(call));

    public void Withdraw(string module) => process.PostSoon(() => EndQueued(call => call.Module.Name == module && !call.IsProbe));

    public void Cancel(IReadOnlySet<ModuleCall> calls) => RemoveQueued(calls.Contains);

    public void Renew(string module)
    {
        if (!process.Cluster.Bug.KeepsWorkers) run.Renew(process, module);
    }

    public void WakeAt(long dueMs)
    {
        if (dueMs >= wakeMs) return;
        wakeMs = dueMs;
        World.After(Math.Max(1, dueMs - World.NowMs), () => process.Post(() =>
        {
            if (wakeMs != dueMs) return;
            wakeMs = long.MaxValue;
            Supervisor.TimePassed(World.NowMs);
        }));
    }

    public void Report(SupervisorEvent happened) => World.Note($"{process.Name}: {happened}");

    private void Enqueue(ModuleCall call)
    {
        queues.TryAdd(call.Module.Name, new());
        queues[call.Module.Name].Add(new QueuedCall(call));
        Dispatch();
    }

    private void EndQueued(Predicate<ModuleCall> matches)
    {
        foreach (var call in RemoveQueued(matches)) Supervisor[call.Module.Name].Returned(call, CallOutcome.Deferred, true, World.NowMs);
    }

    private List<ModuleCall> RemoveQueued(Predicate<ModuleCall> matches) =>
        [.. queues.Values.SelectMany(queue => queue.RemoveAll(queued => matches(queued.Call))).Select(queued => queued.Call)];

    private void Dispatch()
    {
        foreach (var (module, queue) in queues)
        {
            while (running.Count(other => other.Module.Name == module) < workers && queue.Take() is { Call: var call })
            {
                running.Add(call);
                Start(call);
            }
        }
    }

    private void Start(ModuleCall call)
    {
        if (!call.IsProbe) Checkers.CallBegins(process, call);
        var (outcome, stopsAfterMs) = run.OutcomeOf(process, call);
        World.Log(() => $"{process.Name} shard {call.Id.Shard}: {call.Module.Name} of {call.Input.Station} is {(call.IsProbe ? "probed" : "called")}, "
            + $"record {call.RecordMs - World.StartMs}, attempt {call.Id.Attempt}: {outcome.Kind} {outcome.Reason}");
        var isTimeout = outcome.Kind == CallOutcomeKind.Timeout;
        var takesMs = isTimeout ? call.Module.CallTimeoutMs : run.DurationOf(call, outcome);
        for (var elapsedMs = CallTimes.ReportMs; elapsedMs < takesMs && !call.IsProbe; elapsedMs += CallTimes.ReportMs)
        {
            var report = new CallRunning(call.Id, elapsedMs);
            World.After(elapsedMs, () => process.Handle(report));
        }

        World.After(takesMs, () => process.Post(() =>
        {
            run.Observe(process, call, outcome);
            if (!isTimeout) Vacate(call);
            var isInconclusive = outcome.IsInconclusive && !process.Cluster.Bug.TrustsOwnInstances;
            var reported = outcome with { DurationMs = takesMs / run.GroupSize, IsInconclusive = isInconclusive };
            Supervisor[call.Module.Name].Returned(call, reported, !isTimeout, World.NowMs);
            // A pool replaces a worker that does not stop.
            if (isTimeout) World.After(stopsAfterMs ?? 100, () => process.Post(() => Stop(call, isReleased: stopsAfterMs is not null)));
            Dispatch();
        }));
    }

    private void Stop(ModuleCall call, bool isReleased)
    {
        Vacate(call);
        if (isReleased) Supervisor[call.Module.Name].Released(call);
        Dispatch();
    }

    private void Vacate(ModuleCall call)
    {
        if (running.RemoveAll(other => ReferenceEquals(other, call)) > 0 && !call.IsProbe) Checkers.CallEnds(process, call);
    }
}
