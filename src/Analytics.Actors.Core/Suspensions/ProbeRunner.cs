using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Shards.Outages;

namespace Analytics.Actors.Core.Suspensions;

/// <summary>Runs the probes of one module, one at a time. A probe is a copy of a call, and its shard knows nothing about it.</summary>
/// <remarks>Invariant: until a probe has returned or timed out, no other call of its station starts. For a batch handler, that applies to its shard.</remarks>
internal sealed class ProbeRunner(ISupervisorHost host)
{
    // A record with a wrong future timestamp must not remain the control forever.
    private const long ControlLifetimeMs = 60_000;

    private readonly List<ModuleCall> delayed = [];
    private (ModuleCall Copy, ModuleCall Original, ProbeKind Kind)? running;
    private (CallId Call, CallOutcome Outcome)? kept;
    private long controlMs;

    public bool IsRunning => running is not null;

    /// <summary>The successful call with the newest record. If it succeeds again, the failures of older or equal records are their own fault.</summary>
    public ModuleCall? Control { get; set; }

    /// <summary>The timestamp of the newest record whose failures the control can refute.</summary>
    public long ControlRecordMs { get; private set; }

    public static bool Overlap(ModuleCall one, ModuleCall other) =>
        one.Module.HandlerOf is null ? one.Input.Station == other.Input.Station : one.Id.Shard == other.Id.Shard;

    public void Start(ModuleCall call, ProbeKind kind)
    {
        // Without an id, the probe is not canceled together with the calls of its shard.
        running = (call with { Id = default, IsProbe = true, TraceParents = [] }, call, kind);
        host.Run(running.Value.Copy);
    }

    /// <summary>Returns the call that the probe has copied, or null if the probe was given up.</summary>
    public (ModuleCall Call, ProbeKind Kind)? End(ModuleCall probe, in CallOutcome outcome)
    {
        if (running is not var (copy, original, kind) || !ReferenceEquals(copy, probe)) return null;
        // A coalescing module can replace the input of a pending call.
        if (kind == ProbeKind.Oldest && outcome.IsSuccess && (original.Module.HandlerOf is not null || original.Module.Coalesce == CoalescePolicy.Every))
            kept = (original.Id, outcome);
        GiveUp();
        return (original, kind);
    }

    /// <summary>Stops waiting for the running probe.</summary>
    public void GiveUp()
    {
        running = null;
        delayed.ForEach(host.Run);
        delayed.Clear();
    }

    /// <summary>Returns the outcome of the call if it has already run as a probe.</summary>
    public CallOutcome? TakeOutcome(ModuleCall call)
    {
        if (kept is not { } probed || probed.Call with { Attempt = call.Id.Attempt } != call.Id) return null;
        kept = null;
        return probed.Outcome;
    }

    /// <summary>Returns true if the call must wait for the running probe. It is then started later.</summary>
    public bool TryDelay(ModuleCall call)
    {
        if (running is not { } probe || !Overlap(probe.Original, call)) return false;
        delayed.Add(call);
        return true;
    }

    public void Abandon(Predicate<ModuleCall> isAbandoned) => delayed.RemoveAll(isAbandoned);

    public void Succeeded(ModuleCall call, long recordMs, long nowMs)
    {
        if (Control is null || recordMs >= ControlRecordMs || nowMs - controlMs > ControlLifetimeMs)
            (Control, ControlRecordMs, controlMs) = (call, recordMs, nowMs);
    }
}
