using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Modules.Workers;

namespace Analytics.Actors.Node.Offline;

/// <summary>
/// Starts the ready calls of a module together, so that they run concurrently or as the groups of a vectorized module. It keeps each outcome until the
/// observer asks for it, so the observer still sees one call at a time, in the same order.
/// </summary>
/// <param name="ready">Returns the calls that the runner is passing to the observer.</param>
internal sealed class OfflineGroups(Func<IEnumerable<ModuleCall>> ready) : IDisposable
{
    private static readonly TimeSpan HangCheck = TimeSpan.FromSeconds(1);

    private readonly Dictionary<ModuleCall, StartedCall> started = new(ReferenceEqualityComparer.Instance);
    private readonly Dictionary<string, CallThreads> threads = [];

    /// <summary>Returns the number of concurrent calls of a C# module.</summary>
    public Func<ModuleConfiguration, int> ThreadCountOf { get; set; } = _ => 1;

    /// <summary>Returns the outcome of one attempt of a call.</summary>
    /// <param name="willRun">Tells whether the observer will also run another call of the same module. If null, it runs all of them.</param>
    /// <exception cref="OperationCanceledException"><paramref name="cancellation"/> ended the wait.</exception>
    public CallOutcome Run(IReadOnlyDictionary<string, IModule> modules, ModuleCall call, CancellationToken cancellation, Predicate<ModuleCall>? willRun = null)
    {
        if (!started.ContainsKey(call) && call.Module.HandlerOf is null && modules.TryGetValue(call.Module.Name, out var module) && IsConcurrent(module, call))
        {
            var later = ready().SkipWhile(other => !ReferenceEquals(other, call)).Skip(1);
            List<ModuleCall> group = [call, .. later.Where(other => other.Module.Name == call.Module.Name && willRun?.Invoke(other) != false)];
            if (group.Count > 1) Start(module, group);
        }
        if (!started.TryGetValue(call, out var running)) return OfflineModules.Run(modules, call, cancellation);
        while (!running.Task.Wait(HangCheck, cancellation))
        {
            // A pool whose threads all hang starts no further call, so its waiting calls run one at a time.
            if (running.Executor is CallThreads pool && pool.HangingIn(call.Module.Name) >= CallThreads.MaxBlocked) pool.Withdraw(_ => true);
        }

        started.Remove(call);
        if (running.Task.Result.Kind == CallOutcomeKind.Deferred) return OfflineModules.Run(modules, call, cancellation);
        // Measured time must not reach the output of an offline run.
        return running.Task.Result with { DurationUs = 0 };
    }

    /// <summary>Cancels the calls whose outcomes nobody has asked for.</summary>
    public void Dispose()
    {
        foreach (var executor in started.Values.Select(call => call.Executor).Distinct()) executor.Drop(started.ContainsKey);
        foreach (var pool in threads.Values) pool.Dispose();
    }

    // A pool of one thread would start another call beside a slow one.
    private bool IsConcurrent(IModule module, ModuleCall call) => module is IExecutorModule || call.Module.MaxStations > 0 || ThreadCountOf(call.Module) > 1;

    private void Start(IModule module, List<ModuleCall> calls)
    {
        var executor = (module as IExecutorModule)?.Executor ?? ThreadsOf(module, calls[0].Module);
        var group = new Dictionary<ModuleCall, StartedCall>(calls.Count, ReferenceEqualityComparer.Instance);
        foreach (var call in calls) started[call] = group[call] = new StartedCall(executor);
        executor.Enqueue(calls, (call, report) =>
        {
            if (report.Outcome is { } outcome) group[call].TrySetResult(outcome);
        });
    }

    private CallThreads ThreadsOf(IModule module, ModuleConfiguration configured)
    {
        if (threads.TryGetValue(configured.Name, out var known)) return known;
        return threads[configured.Name] = new CallThreads("offline", ThreadCountOf(configured), _ => module, TimeProvider.System);
    }

    private sealed class StartedCall(ICallExecutor executor) : TaskCompletionSource<CallOutcome>
    {
        public ICallExecutor Executor => executor;
    }
}
