using System.Collections.Concurrent;
using System.Text;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Workers;
using Microsoft.Extensions.Logging.Abstractions;

namespace Analytics.Actors.Tests.Modules.Workers;

/// <summary>Runs the executor conformance suite with module code that blocks its thread.</summary>
public sealed class BlockedThreadTests() : ThreadExecutorTests(blocks: true);

/// <summary>Runs the executor conformance suite with module code that awaits and releases its thread.</summary>
public sealed class FreeThreadTests() : ThreadExecutorTests(blocks: false);

/// <summary>Runs the executor conformance suite on the threads of a pool.</summary>
public abstract class ThreadExecutorTests(bool blocks) : CallExecutorConformance
{
    private readonly ConcurrentDictionary<string, TaskCompletionSource<ModuleResult>> calls = new(StringComparer.Ordinal);

    private protected override IModule Module() => new ControlledModule(this, blocks);

    private protected override void Return(string station, string? json) =>
        calls[station].SetResult(json is null ? ModuleResult.Nothing : ModuleResult.FromJson(Encoding.UTF8.GetBytes(json)));

    private protected override void Raise(string station, string reason) => calls[station].SetException(new InvalidOperationException(reason));

    public override async Task DisposeAsync()
    {
        await base.DisposeAsync();
        foreach (var call in calls.Values) call.TrySetResult(ModuleResult.Nothing);
    }

    private sealed class ControlledModule(ThreadExecutorTests test, bool blocks) : IModule
    {
        public string Name => "m";

        public ValueTask<ModuleResult> CallAsync(ModuleInput input, CancellationToken cancellation)
        {
            var call = test.calls[input.Station] = new TaskCompletionSource<ModuleResult>(TaskCreationOptions.RunContinuationsAsynchronously);
            cancellation.Register(() => test.Cancelled.Add(input.Station));
            test.Begun.Add(input.Station);
            return blocks ? ValueTask.FromResult(call.Task.GetAwaiter().GetResult()) : new ValueTask<ModuleResult>(call.Task);
        }
    }
}

/// <summary>Runs the executor conformance suite on a module's worker processes.</summary>
public sealed class ProcessExecutorTests : CallExecutorConformance
{
    private readonly List<FakeWorker> workers = [];
    private WorkerGroup? group;

    private protected override IModule Module()
    {
        group = new WorkerGroup(
            new WorkerLimits(1, Capacity),
            listener =>
            {
                workers.Add(new FakeWorker(listener, Time) { OnStarted = station => Begun.Add(station), OnCancel = station => Cancelled.Add(station) });
                return workers[^1];
            },
            new WorkerLog("m", NullLogger.Instance, _ => { }, Time), Time, () => null);
        _ = group.LoadAsync();
        workers[0].Ready();
        return new ExecutorModule(group);
    }

    private protected override void Return(string station, string? json) => workers[^1].Complete(station, json);

    private protected override void Raise(string station, string reason) => workers[^1].Raise(station, reason);

    public override async Task DisposeAsync()
    {
        await base.DisposeAsync();
        if (group is null) return;
        var disposing = group.DisposeAsync().AsTask();
        workers[^1].End("ended");
        await disposing;
    }

    private sealed class ExecutorModule(ICallExecutor executor) : IExecutorModule
    {
        public string Name => "m";
        public ICallExecutor Executor => executor;

        public ValueTask<ModuleResult> CallAsync(ModuleInput input, CancellationToken cancellation) =>
            throw new InvalidOperationException("its calls run in its place");
    }
}
