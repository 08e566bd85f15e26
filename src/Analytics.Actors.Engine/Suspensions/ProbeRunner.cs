using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Engine.Suspensions;

/// <summary>Runs the probes of one module, one at a time. A probe is a copy of a call, and its shard knows nothing about it.</summary>
/// <remarks>Invariant: until a probe has returned or timed out, no other call of its station starts. For a batch handler, that applies to its shard.</remarks>
internal sealed class ProbeRunner(ISupervisorHost host)
{
    // A record with a wrong future timestamp must not remain the control forever.
    private const long ControlLifetimeMs = 60_000;
    private const int HarmlessMax = 1_000, WitnessEvery = 3;

    // The calls whose probe has had an inconclusive success. If every probe needed two calls, a throttled service would always reject the second one.
    private readonly HashSet<CallId> harmless = [];
    private readonly List<ModuleCall> delayed = [];
    private (ModuleCall Copy, ModuleCall Original)? running;
    private (CallId Call, ReadOnlyMemory<byte> State, CallOutcome Outcome)? kept;

    // The successful call with the newest record. If it succeeds again, the failures of older or equal records are their own fault.
    private (ModuleCall Call, long TimeMs)? control;

    // The last call with an inconclusive success. If only harmful inputs are held, no other probe can show that the module works.
    private ModuleCall? witness;
    private int offers;

    public bool IsRunning => running is not null;

    /// <summary>The call that <see cref="RunControl"/> repeats, or null.</summary>
    public ModuleCall? Control => control?.Call;

    public bool HasSucceededFor(long recordMs) => control?.Call.RecordMs >= recordMs;

    public void Succeeded(ModuleCall call, long nowMs)
    {
        var isOlder = control?.Call.RecordMs > call.RecordMs;
        var isControlExpired = nowMs - control?.TimeMs > ControlLifetimeMs;
        if (!isOlder || isControlExpired) control = (call, nowMs);
        witness = null;
    }

    public void SucceededInconclusively(ModuleCall call)
    {
        if (witness?.RecordMs > call.RecordMs) return;
        witness = call;
        offers = 0;
    }

    /// <summary>Returns the outcome of a call that has already succeeded as a probe. A throttled service might reject its repetition forever.</summary>
    public CallOutcome? OutcomeOf(ModuleCall call)
    {
        if (kept is not var (id, state, outcome)) return null;
        if (id != IdOf(call)) return null;
        // An operator may have reset the private state since the probe began.
        return state.Span.SequenceEqual(call.Input.State.Span) ? outcome : null;
    }

    /// <summary>Repeats the control call, unless it must wait for another call of its station.</summary>
    public void RunControl(IEnumerable<ModuleCall> others)
    {
        if (IsRunning || control is not var (call, _)) return;
        var mustWait = others.Any(other => Overlap(other, call));
        if (!mustWait) Start(call);
    }

    /// <summary>Probes a suspended module with the call that a shard has offered, or now and then with the last inconclusive success.</summary>
    public void RunOffer(ModuleCall offer, IEnumerable<ModuleCall> others)
    {
        var isWitnessDue = offers % WitnessEvery == 0;
        offers++;
        Start(isWitnessDue && witness is { } call && !others.Any(other => Overlap(other, call)) ? call : offer);
    }

    private void Start(ModuleCall call)
    {
        // Without an id, the probe is not canceled together with the calls of its shard.
        running = (call with { Id = default, IsProbe = true, IsHarmless = harmless.Contains(IdOf(call)), TraceParents = [] }, call);
        host.Run(running.Value.Copy);
    }

    /// <summary>Starts the running probe again after an inconclusive success. Returns false for any other call.</summary>
    public bool TryRepeat(ModuleCall call)
    {
        if (running is not var (copy, original) || !ReferenceEquals(copy, call)) return false;
        if (harmless.Count == HarmlessMax) harmless.Clear();
        harmless.Add(IdOf(original));
        Start(original);
        return true;
    }

    /// <summary>Returns the call that the probe has copied, or null if the probe was given up.</summary>
    public ModuleCall? End(ModuleCall probe, in CallOutcome outcome)
    {
        if (running is not var (copy, original) || !ReferenceEquals(copy, probe)) return null;
        if (outcome.IsSuccess) kept = (IdOf(original), original.Input.State, outcome);
        var hasControlFailed = !outcome.IsSuccess && ReferenceEquals(original, control?.Call);
        Reset(keepsControl: !hasControlFailed);
        return original;
    }

    /// <summary>Stops waiting for the running probe.</summary>
    public void Reset(bool keepsControl = false)
    {
        if (!keepsControl) control = null;
        running = null;
        delayed.ForEach(host.Run);
        delayed.Clear();
    }

    /// <summary>Returns true if the call must wait for the running probe. It is then started later.</summary>
    public bool TryDelay(ModuleCall call)
    {
        if (running is not { } probe || !Overlap(probe.Original, call)) return false;
        delayed.Add(call);
        return true;
    }

    public void Abandon(Predicate<ModuleCall> isAbandoned) => delayed.RemoveAll(isAbandoned);

    private static CallId IdOf(ModuleCall call) => call.Id with { Attempt = 0 };

    private static bool Overlap(ModuleCall one, ModuleCall other) =>
        one.Module.HandlerOf is null ? one.Input.Station == other.Input.Station : one.Id.Shard == other.Id.Shard;
}
