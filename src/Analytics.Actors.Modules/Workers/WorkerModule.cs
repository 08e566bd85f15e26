using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Modules.Workers.Healing;

namespace Analytics.Actors.Modules.Workers;

/// <summary>A module whose calls run in dedicated worker processes.</summary>
internal class WorkerModule : IExecutorModule, IRenewable, IAsyncDisposable
{
    private readonly ModuleConfiguration module;

    public WorkerModule(ModuleConfiguration module, Func<WorkerGroup, IWorker> start, WorkerLimits limits, WorkerLog log, TimeProvider time)
    {
        this.module = module;
        Log = log;
        Workers = new WorkerGroup(limits, _ => start(Workers!), log, time, () => WorkerProcess.MemoryShare, isVectorized: module.MaxStations > 0);
    }

    public WorkerLog Log { get; }

    public string Name => module.Name;

    public WorkerGroup Workers { get; }

    ICallExecutor IExecutorModule.Executor => Workers;

    public ValueTask<ModuleResult> CallAsync(ModuleInput input, CancellationToken cancellation) =>
        CallAsync(new ModuleCall(default, module, input), cancellation);

    public ValueTask<ModuleResult> CallAsync(ModuleCall call, CancellationToken cancellation)
    {
        var result = new TaskCompletionSource<ModuleResult>(TaskCreationOptions.RunContinuationsAsynchronously);
        Workers.Enqueue([call], (_, report) =>
        {
            if (report.Outcome is not { } outcome) return;
            if (outcome.IsSuccess) result.TrySetResult(ResultOf(outcome));
            else result.TrySetException(outcome.Kind == CallOutcomeKind.Deferred ? ModuleCallException.Replaced() : new ModuleCallException(outcome.Reason));
        });
        return new ValueTask<ModuleResult>(WaitForResultAsync());

        async Task<ModuleResult> WaitForResultAsync()
        {
            await using var dropping = cancellation.Register(() => Workers.Drop(other => ReferenceEquals(other, call))).ConfigureAwait(false);
            return await result.Task.WaitAsync(cancellation).ConfigureAwait(false);
        }
    }

    public void Renew() => Workers.Renew();

    public ValueTask DisposeAsync() => Workers.DisposeAsync();

    private static ModuleResult ResultOf(in CallOutcome outcome)
    {
        var result = outcome.Kind == CallOutcomeKind.Nothing ? ModuleResult.NoResult(outcome.Reason) : ModuleResult.FromJson(outcome.Json);
        return result.WithState(outcome.State) with { Version = outcome.Version, Effects = outcome.Effects };
    }
}

/// <summary>The exception for a call that has failed in a worker process or outside the module's code. The message is the whole error.</summary>
internal sealed class ModuleCallException(string message) : Exception(message)
{
    public static ModuleCallException Replaced() => new("the module was reloaded before the call started. Repeat the call");
}
