using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Workers;
using Analytics.Actors.Node.Workers.Healing;

namespace Analytics.Actors.Node.Modules;

/// <summary>A C# module that the node has constructed, and can therefore construct again. See <see cref="Renewal"/>.</summary>
/// <param name="create">Creates another instance of the loaded type, so an assembly that has changed on disk stays unused.</param>
/// <param name="callTimeout">The time for which a replaced instance may still have calls.</param>
internal sealed class RenewableModule(VersionedModule first, Func<VersionedModule> create, TimeSpan callTimeout, Action<string> warn, TimeProvider time)
    : IVersionedModule, IInstanceSource, IRenewable
{
    private readonly Lock gate = new();
    private readonly Renewal renewal = new(time);
    private volatile VersionedModule current = first;
    private volatile VersionedModule? candidate;
    private int callsLeft, failures;

    // A constructor or a call of the candidate may hang, so neither holds back the next candidate for longer than this.
    private (long At, TimeSpan Limit) busy;

    public string Name => current.Name;
    public IModule Code => current.Code;
    public string Version => current.Version;
    public IReadOnlyList<string> UnusedSettings => current.UnusedSettings;

    public ValueTask<ModuleResult> CallAsync(ModuleInput input, CancellationToken cancellation) => current.CallAsync(input, cancellation);

    public void Renew()
    {
        lock (gate)
        {
            if (callsLeft > 0 || time.GetElapsedTime(busy.At) < busy.Limit || !renewal.TryBegin()) return;
            busy = (time.GetTimestamp(), WorkerGroup.StartLimit);
        }

        // A constructor may block.
        new Thread(Load) { IsBackground = true, Name = "module-renewal" }.Start();
    }

    /// <summary>Disposes the instance in the background, because the module's code may block.</summary>
    public void Close() => _ = Task.Run(() => DisposeLaterAsync(current, TimeSpan.Zero));

    public IModule Take()
    {
        if (candidate is null) return current;
        lock (gate)
        {
            if (callsLeft == 0) return current;
            callsLeft--;
            busy = (time.GetTimestamp(), callTimeout);
            return candidate;
        }
    }

    public void Returned(IModule instance, bool isSuccess)
    {
        if (candidate is null) return;
        lock (gate)
        {
            var isCandidate = candidate == instance;
            if (isCandidate && isSuccess)
            {
                (current, candidate) = (candidate!, current);
                renewal.Succeeded();
                warn($"A call of module {Name} has succeeded in a new instance (version {Version}), which replaces the failing instance.");
            }

            if (isSuccess ? instance == current : isCandidate && ++failures == Renewal.TrialCalls) SetCandidate(null);
        }
    }

    private void Load()
    {
        var begunAt = time.GetTimestamp();
        VersionedModule? created = null;
        try
        {
            created = create();
        }
        catch (ModuleLoadException failure)
        {
            warn($"Module {Name} cannot create another instance, and continues with its running instance. Cause: {failure.Message}");
        }

        lock (gate)
        {
            renewal.Loaded(time.GetElapsedTime(begunAt));
            SetCandidate(created);
        }
    }

    private void SetCandidate(VersionedModule? next)
    {
        if (candidate is { } unused) _ = DisposeLaterAsync(unused, callTimeout);
        candidate = next;
        failures = 0;
        busy = default;
        callsLeft = next is null ? 0 : Renewal.TrialCalls;
    }

    // A long outage creates many instances, whose connections must not accumulate.
    private async Task DisposeLaterAsync(VersionedModule unused, TimeSpan delay)
    {
        var instance = (unused.Code as HandlerModule)?.Handler ?? (object)unused.Code;
        if (instance is not (IDisposable or IAsyncDisposable)) return;
        await Task.Delay(delay, time).ConfigureAwait(false);
        try
        {
            if (instance is IAsyncDisposable asynchronous) await asynchronous.DisposeAsync().ConfigureAwait(false);
            else await Task.Factory.StartNew(((IDisposable)instance).Dispose, default, TaskCreationOptions.LongRunning, TaskScheduler.Default)
                .ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            warn($"Cannot dispose a replaced instance of module {Name}: {failure.Message}");
        }
    }
}
