using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Modules.Workers.Healing;

namespace Analytics.Actors.Modules.Pool;

/// <summary>
/// Runs module calls outside the threads of the shard executors, which all share this pool. Each module has a call executor: its own worker
/// processes or the threads of its pool. Outcomes and call counts are handled the same way for all of them.
/// </summary>
internal sealed class ModulePool : IDisposable
{
    // Every shard executor calls Begin on its own thread.
    [ThreadStatic]
    private static (HashSet<string> Begun, List<ModuleCall> OfModule)? scratch;

    private readonly Lock gate = new();
    private readonly Dictionary<string, CallThreads> pools = new(StringComparer.Ordinal);
    private readonly IReadOnlyDictionary<string, int> limits;
    private readonly Action<ModuleCall, CallReport> report;
    private readonly Action<string, TimeSpan, CallOutcomeKind>? finished;
    private readonly TimeProvider time;
    private readonly Action<ModuleCall, CallReport> onCompleted;
    private readonly CallGatherer? gatherer;
    private volatile IReadOnlyDictionary<string, IModule> modules;
    private IReadOnlyList<ICallExecutor> executors;
    private bool isDisposed;

    /// <param name="limits">The maximum concurrent calls per pool. An unlisted pool uses the limit of "default".</param>
    /// <param name="report">Receives the outcomes. It runs on the executors' threads and blocks them while it runs.</param>
    /// <param name="finished">Receives the module, duration and outcome of each call.</param>
    /// <param name="areShardsIdle">Set if the node has several shard executors. Returns true if none of them has work.</param>
    public ModulePool(
        IReadOnlyDictionary<string, IModule> modules, IReadOnlyDictionary<string, int> limits,
        Action<ModuleCall, CallReport> report, Action<string, TimeSpan, CallOutcomeKind>? finished = null, TimeProvider? time = null,
        Func<bool>? areShardsIdle = null)
    {
        this.modules = modules;
        this.limits = limits;
        this.report = report;
        this.finished = finished;
        this.time = time ?? TimeProvider.System;
        onCompleted = OnCompleted;
        gatherer = areShardsIdle is null ? null : new CallGatherer(Start, areShardsIdle, this.time);
        executors = [.. ExecutorsOf(modules)];
    }

    /// <summary>Replaces the modules for all calls that start afterwards. Returns the names of those whose code has changed.</summary>
    public IReadOnlyList<string> Use(IReadOnlyDictionary<string, IModule> others)
    {
        gatherer?.Flush();
        lock (gate)
        {
            List<string> replaced = [.. modules.Keys.Where(name => others.TryGetValue(name, out var code) && !ModuleInstances.AreSame(code, modules[name]))];
            modules = others;
            // The running calls of replaced modules continue on their existing executors.
            executors = [.. executors.Where(executor => executor.Running.Count + executor.Waiting.Count > 0).Union(ExecutorsOf(others)).Union(pools.Values)];
            return replaced;
        }
    }

    /// <inheritdoc cref="CallThreads.CodeEntered"/>
    public Action? CodeEntered { get; init; }

    /// <summary>Checks the timers and items of each call, unless it is null.</summary>
    public EffectCheck? Effects { get; init; }

    /// <summary>The number of running calls.</summary>
    public int RunningCount => Executors().Sum(executor => executor.Running.Count);

    /// <summary>The calls that have timed out but whose code is still running.</summary>
    public IReadOnlyList<(string Module, string Station, double Seconds)> Stuck =>
    [
        .. Executors().SelectMany(executor => executor.Running).Where(call => call.IsTimedOut)
            .Select(call => (call.Call.Module.Name, call.Call.Input.Station, call.Elapsed(time).TotalSeconds)),
    ];

    /// <summary>The calls whose code is running within its timeout, each with its time so far. A vectorized call has the time of its group.</summary>
    public IEnumerable<(ModuleCall Call, TimeSpan Elapsed)> Running =>
        Executors().SelectMany(executor => executor.Running).Where(call => !call.IsTimedOut).Select(call => (call.Call, call.Elapsed(time)));

    /// <summary>The number of running and queued calls per module.</summary>
    public IReadOnlyDictionary<string, (int Running, int Waiting)> Load
    {
        get
        {
            var load = new Dictionary<string, (int Running, int Waiting)>(StringComparer.Ordinal);
            foreach (var executor in Executors())
            {
                foreach (var (module, count) in executor.Running.CountBy(call => call.Call.Module.Name)) Add(module, count, 0);
                foreach (var (module, count) in executor.Waiting) Add(module, 0, count);
            }

            foreach (var (module, count) in gatherer?.Waiting ?? []) Add(module, 0, count);
            return load;

            void Add(string module, int running, int waiting) =>
                load[module] = load.GetValueOrDefault(module) is var known ? (known.Running + running, known.Waiting + waiting) : default;
        }
    }

    /// <summary>Starts the calls, preserving their order within each module.</summary>
    public void Begin(IReadOnlyList<ModuleCall> calls)
    {
        var (begun, ofModule) = scratch ??= ([], []);
        begun.Clear();
        for (var first = 0; first < calls.Count; first++)
        {
            var module = calls[first].Module;
            if (!begun.Add(module.Name)) continue;
            try
            {
                for (var index = first; index < calls.Count; index++)
                    if (calls[index].Module.Name == module.Name) ofModule.Add(calls[index]);
                if (gatherer is not null && module.MaxStations > 1) gatherer.Add(module, ofModule);
                else Start(ofModule);
            }
            finally
            {
                ofModule.Clear();
            }
        }
    }

    /// <inheritdoc cref="IRenewable.Renew"/>
    public void Renew(string module) => (modules.GetValueOrDefault(module) as IRenewable)?.Renew();

    /// <inheritdoc cref="CallThreads.HangingIn"/>
    public int HangingIn(ModuleConfiguration module) => (ExecutorOf(module) as CallThreads)?.HangingIn(module.Name) ?? 0;

    /// <summary>Runs one attempt at each of these calls of one module. They belong to no shard, and count in no statistic.</summary>
    public async Task<CallOutcome[]> RunAsync(IReadOnlyList<ModuleCall> calls, CancellationToken cancellation)
    {
        var outcomes = new Dictionary<ModuleCall, TaskCompletionSource<CallOutcome>>(ReferenceEqualityComparer.Instance);
        foreach (var call in calls) outcomes.Add(call, new(TaskCreationOptions.RunContinuationsAsynchronously));
        ExecutorOf(calls[0].Module)?.Enqueue(calls, (call, callReport) =>
        {
            if (WithVersion(call, Checked(call, callReport)).Outcome is { } outcome) outcomes[call].TrySetResult(outcome);
        });
        try
        {
            return await Task.WhenAll(calls.Select(call => outcomes[call].Task)).WaitAsync(cancellation).ConfigureAwait(false);
        }
        finally
        {
            if (cancellation.IsCancellationRequested) Cancel(outcomes.ContainsKey);
        }
    }

    /// <summary>Signals that a shard executor has run out of work. See <see cref="CallGatherer"/>.</summary>
    public void ShardsIdle() => gatherer?.ExecutorIdle();

    /// <summary>Cancels a shard's calls. Queued calls are dropped, and running calls receive a cancellation request.</summary>
    public void Cancel(Core.ShardId shard, Core.Epoch epoch) => Cancel(call => call.Id.Shard == shard && call.Id.Epoch == epoch);

    public void Cancel(Predicate<ModuleCall> unwanted)
    {
        gatherer?.Drop(unwanted);
        foreach (var executor in Executors()) executor.Drop(unwanted);
    }

    /// <inheritdoc cref="ICallExecutor.Withdraw"/>
    public void Withdraw(Predicate<ModuleCall> matches)
    {
        gatherer?.Flush();
        foreach (var executor in Executors()) executor.Withdraw(matches);
    }

    /// <summary>Stops the thread pools. Worker processes stop when their modules are disposed.</summary>
    public void Dispose()
    {
        gatherer?.Dispose();
        lock (gate) isDisposed = true;
        foreach (var pool in pools.Values) pool.Dispose();
    }

    private static IEnumerable<ICallExecutor> ExecutorsOf(IReadOnlyDictionary<string, IModule> modules) =>
        modules.Values.OfType<IExecutorModule>().Select(module => module.Executor);

    private IReadOnlyList<ICallExecutor> Executors()
    {
        lock (gate) return executors;
    }

    private void Start(IReadOnlyList<ModuleCall> ofOneModule) => ExecutorOf(ofOneModule[0].Module)?.Enqueue(ofOneModule, onCompleted);

    // Returns null after disposal, when no call may start.
    private ICallExecutor? ExecutorOf(ModuleConfiguration module)
    {
        if (modules.GetValueOrDefault(module.Name) is IExecutorModule placed) return placed.Executor;
        lock (gate)
        {
            if (isDisposed) return null;
            if (pools.TryGetValue(module.Pool, out var pool)) return pool;
            var limit = limits.TryGetValue(module.Pool, out var given)
                ? given : limits.GetValueOrDefault("default", Environment.ProcessorCount);
            pools.Add(module.Pool, pool = new CallThreads(module.Pool, limit, name => modules.GetValueOrDefault(name), time) { CodeEntered = CodeEntered });
            executors = [.. executors, pool];
            return pool;
        }
    }

    private CallReport Checked(ModuleCall call, in CallReport ended) =>
        ended.Outcome is { Effects.IsEmpty: false } outcome && Effects is { } check ? ended with { Outcome = check.Apply(call, outcome) } : ended;

    private void OnCompleted(ModuleCall call, CallReport callReport)
    {
        callReport = Checked(call, callReport);
        if (callReport.Outcome is { Kind: not CallOutcomeKind.Deferred } outcome) finished?.Invoke(call.Module.Name, callReport.Took, outcome.Kind);
        report(call, WithVersion(call, callReport));
    }

    // The supervisor repeats the calls that fail with replaced code, so a failure that counts has the current version.
    private CallReport WithVersion(ModuleCall call, in CallReport ended) => ended.Outcome is { Kind: CallOutcomeKind.Error or CallOutcomeKind.Timeout } failure
        ? ended with { Outcome = failure with { Version = ModuleVersions.NewestOf(modules.GetValueOrDefault(call.Module.Name)) } } : ended;
}
