using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Node.Workers;

namespace Analytics.Actors.Node.Offline;

/// <summary>
/// Runs the calls of a vectorized module that one message has started as a group, and keeps each outcome until the observer asks for it. The observer
/// still sees one call at a time, in the same order.
/// </summary>
/// <param name="effects">The effects of the message that the runner is handling.</param>
internal sealed class OfflineGroups(IReadOnlyList<NodeEffect> effects)
{
    private readonly Dictionary<ModuleCall, CallOutcome> outcomes = new(ReferenceEqualityComparer.Instance);

    /// <summary>Returns the outcome of one attempt of a call.</summary>
    /// <param name="willRun">Tells whether the observer will also run another call of the same module. If null, it runs all of them.</param>
    /// <exception cref="OperationCanceledException"><paramref name="cancellation"/> ended the wait.</exception>
    public CallOutcome Run(IReadOnlyDictionary<string, IModule> modules, ModuleCall call, CancellationToken cancellation, Predicate<ModuleCall>? willRun = null)
    {
        if (call.Module.MaxStations == 0 || !modules.TryGetValue(call.Module.Name, out var module)) return OfflineModules.Run(modules, call, cancellation);
        if (outcomes.Remove(call, out var known)) return known;
        var later = effects.OfType<BeginCall>().Select(begin => begin.Call).SkipWhile(other => !ReferenceEquals(other, call)).Skip(1);
        List<ModuleCall> group = [call, .. later.Where(other => other.Module.Name == call.Module.Name && willRun?.Invoke(other) != false)];
        if (group.Count == 1) return OfflineModules.Run(modules, call, cancellation);
        foreach (var (member, outcome) in RunAll(module, group, cancellation)) outcomes[member] = outcome;
        outcomes.Remove(call, out known);
        return known;
    }

    private static List<(ModuleCall Call, CallOutcome Outcome)> RunAll(IModule module, List<ModuleCall> calls, CancellationToken cancellation)
    {
        using var threads = module is IExecutorModule ? null : new CallThreads("offline", 1, _ => module, TimeProvider.System);
        var executor = threads ?? ((IExecutorModule)module).Executor;
        var finished = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        List<(ModuleCall, CallOutcome)> returned = [];
        // An executor reports the calls of a vectorized module under its lock.
        executor.Enqueue(calls, (call, report) =>
        {
            if (report.Outcome is not { } outcome) return;
            // Measured time must not reach the output of an offline run.
            returned.Add((call, outcome with { DurationUs = 0 }));
            if (returned.Count == calls.Count) finished.SetResult();
        });
        try
        {
            finished.Task.Wait(cancellation);
        }
        catch (OperationCanceledException)
        {
            executor.Drop(calls.ToHashSet<ModuleCall>(ReferenceEqualityComparer.Instance).Contains);
            throw;
        }

        return returned;
    }
}
