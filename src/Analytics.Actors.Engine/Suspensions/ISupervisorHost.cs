using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Nodes;

namespace Analytics.Actors.Engine.Suspensions;

/// <summary>Executes the decisions of a <see cref="ModuleSupervisor"/>. No method may call the supervisor back before it returns.</summary>
internal interface ISupervisorHost
{
    /// <summary>Delivers a message to the executor of its shard, or to all executors.</summary>
    void Post(NodeMessage message);

    /// <summary>Runs a probe, or a call that has waited for a probe.</summary>
    void Run(ModuleCall call);

    /// <summary>Ends the module's queued calls with <see cref="CallOutcome.Deferred"/>, except probes.</summary>
    void Withdraw(string module);

    /// <summary>Drops or cancels calls whose outcomes are no longer needed.</summary>
    void Cancel(IReadOnlySet<ModuleCall> calls);

    /// <summary>Tries the next calls in a new process or instance. The host limits how often it starts one.</summary>
    void Renew(string module);

    /// <summary>Requests <see cref="ModuleSupervisor.TimePassed"/> at this time or earlier.</summary>
    void WakeAt(long dueMs);

    void Report(SupervisorEvent happened);
}

internal closed record SupervisorEvent(string Module);

internal sealed record SuspensionBegan(string Module, string Error) : SupervisorEvent(Module);

internal sealed record SuspensionEnded(string Module, SuspensionEnd Cause, long DurationMs) : SupervisorEvent(Module);

internal enum SuspensionEnd
{
    Success,
    MaxPause,

    /// <summary>The module has never had a result, so it may not pause the others.</summary>
    NeverWorked,
    Skipped,

    /// <summary>The other nodes no longer report the failures on which the suspension rested, or the node has no shards.</summary>
    NoEvidence,
}

/// <summary>The state of a module that is suspended, or whose recent calls have all failed.</summary>
/// <param name="ForMs">The time since the suspension or the first of those failures.</param>
/// <param name="PausedMs">How long the suspension has paused reading.</param>
internal sealed record ModuleOutage(string Module, bool IsSuspended, long ForMs, string LastError, long PausedMs, long FailedCalls);
