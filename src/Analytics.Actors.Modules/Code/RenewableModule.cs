using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Modules.Workers.Healing;
using Analytics.Actors.Node.Modules;

namespace Analytics.Actors.Modules.Code;

/// <summary>A C# module that the node has constructed, and can therefore construct again. See <see cref="Renewal"/>.</summary>
/// <param name="create">Creates another instance of the loaded type, so an assembly that has changed on disk stays unused.</param>
/// <param name="callTimeout">The time for which a replaced instance may still have calls.</param>
internal sealed class RenewableModule(VersionedModule first, Func<VersionedModule> create, TimeSpan callTimeout, Action<string> warn, TimeProvider time)
    : IVersionedModule, IInstanceSource, IRenewable
{
    private readonly Lock gate = new();
    private readonly Renewal renewal = new(time);
    private readonly FirstFailures firstFailures = new(time);
    private readonly HarmfulInputs harmful = new();
    private readonly HashSet<VersionedModule> replaced = [];

    // The instances that each run one harmful input.
    private readonly HashSet<VersionedModule> isolated = [];
    private readonly TaskCompletionSource idle = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile VersionedModule current = first;
    private volatile VersionedModule? candidate;
    private int callsLeft, failures;
    private Task? unloading;

    // The running calls and constructors, plus one until the module is retired. It never rises from zero.
    private int users = 1;

    // A constructor or a call of the candidate may hang, so neither holds back the next candidate for longer than this.
    private (long At, TimeSpan Limit) busy;

    public string Name => current.Name;
    public IModule Code => current.Code;
    public string Version => current.Version;
    public WorkerLog? Log => current.Log;
    public IReadOnlyList<string> UnusedSettings => current.UnusedSettings;

    public async ValueTask<ModuleResult> CallAsync(ModuleInput input, CancellationToken cancellation)
    {
        if (!TryEnter()) throw ModuleCallException.Replaced();
        try
        {
            return await current.CallAsync(input, cancellation).ConfigureAwait(false);
        }
        finally
        {
            Exit();
        }
    }

    public bool TryEnter()
    {
        while (Volatile.Read(ref users) is > 0 and var count)
            if (Interlocked.CompareExchange(ref users, count + 1, count) == count) return true;
        return false;
    }

    public void Exit()
    {
        if (Interlocked.Decrement(ref users) == 0) idle.SetResult();
    }

    public void Renew()
    {
        lock (gate)
        {
            if (callsLeft > 0 || time.GetElapsedTime(busy.At) < busy.Limit || !renewal.TryBegin() || !TryEnter()) return;
            busy = (time.GetTimestamp(), WorkerGroup.StartLimit);
        }

        // A constructor may block.
        new Thread(Load) { IsBackground = true, Name = "module-renewal" }.Start();
    }

    /// <summary>Disposes all instances and unloads the code after the last call. Even a stuck call delays that, because it may use native memory.</summary>
    public Task RetireAsync()
    {
        lock (gate) return unloading ??= UnloadAsync();
    }

    public IModule Take(ScheduledCall call)
    {
        if (harmful.Contains(call) && TryCreate() is { } own)
        {
            lock (gate) isolated.Add(own);
            return own;
        }

        // A replayed call has failed before, so it is no test of a new instance.
        if (candidate is null || call.Call.IsReplay) return current;
        lock (gate)
        {
            if (callsLeft == 0) return current;
            if (callsLeft == Renewal.TrialCalls && renewal.TryPassOver(call.Call)) return current;
            callsLeft--;
            busy = (time.GetTimestamp(), callTimeout);
            return candidate;
        }
    }

    public bool IsShared(IModule instance) => instance == current || instance == candidate;

    public void Returned(IModule instance, ScheduledCall call, bool isSuccess)
    {
        var isHealthy = candidate is null && !firstFailures.HasAny;
        var isRoutine = isSuccess && isHealthy && instance == current;
        if (isRoutine) return;
        lock (gate)
        {
            if (instance == current) CurrentReturned(call, isSuccess);
            else if (instance == candidate) CandidateReturned(call.Call, isSuccess);
            else if (instance is VersionedModule own && isolated.Remove(own)) Discard(own);
        }
    }

    private void CurrentReturned(ScheduledCall call, bool isSuccess)
    {
        if (!isSuccess)
        {
            firstFailures.Failed(call);
            return;
        }

        firstFailures.Succeeded(call);
        if (candidate is not null) SetCandidate(null);
    }

    private void CandidateReturned(ModuleCall call, bool isSuccess)
    {
        if (!isSuccess)
        {
            if (failures == 0) renewal.OpeningFailed(call);
            failures++;
            if (failures == Renewal.TrialCalls) SetCandidate(null);
            return;
        }

        (current, candidate) = (candidate!, current);
        renewal.Succeeded();
        harmful.Replaced(firstFailures);
        warn($"A call of module {Name} has succeeded in a new instance (version {Version}), which replaces the failing instance.");
        SetCandidate(null);
    }

    private void Load()
    {
        var begunAt = time.GetTimestamp();
        var created = TryCreate();
        lock (gate)
        {
            renewal.Loaded(time.GetElapsedTime(begunAt));
            SetCandidate(created);
        }

        Exit();
    }

    private VersionedModule? TryCreate()
    {
        try
        {
            return create();
        }
        catch (ModuleLoadException failure)
        {
            warn($"Module {Name} cannot create another instance, and continues with its running instance. Cause: {failure.Message}");
            return null;
        }
    }

    private void Discard(VersionedModule unused)
    {
        if (replaced.Add(unused)) _ = DisposeLaterAsync(unused);
    }

    private void SetCandidate(VersionedModule? next)
    {
        if (candidate is { } unused) Discard(unused);
        candidate = next;
        failures = 0;
        busy = default;
        callsLeft = next is null ? 0 : Renewal.TrialCalls;
    }

    // A long outage creates many instances, whose connections must not accumulate.
    private async Task DisposeLaterAsync(VersionedModule unused)
    {
        await idle.Task.WaitAsync(callTimeout, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (gate)
            if (idle.Task.IsCompleted || !replaced.Remove(unused)) return;
        await RetiredCode.DisposeAsync(unused.Code, Reporter(Name, warn), Log).ConfigureAwait(false);
    }

    private async Task UnloadAsync()
    {
        Exit();
        await idle.Task.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        List<IModule> instances;
        lock (gate) instances = [.. replaced.Union([current, candidate ?? current]).Select(instance => instance.Code)];
        await RetiredCode.UnloadAsync(instances, Reporter(Name, warn), Log).ConfigureAwait(false);
    }

    /// <summary>The delegate lives as long as the load context, so a reference to an instance would prevent the unloading.</summary>
    public static Action<Exception> Reporter(string name, Action<string> warn, string where = "during or after its disposal") =>
        failure => warn($"An instance of module {name} has failed {where}: {ModuleErrors.Outcome(failure).Reason}");
}
