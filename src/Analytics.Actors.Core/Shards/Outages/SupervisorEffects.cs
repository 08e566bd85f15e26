using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Core.Shards.Outages;

/// <summary>An effect that the host passes to the process's <c>ModuleSupervisor</c>.</summary>
internal abstract record SupervisorEffect(string ModuleName) : NodeEffect;

/// <param name="IsPaused">True if the shard has reached a limit that pauses reading.</param>
/// <param name="HasWorked">True if a call of the module has ever succeeded in the shard.</param>
/// <param name="OthersWork">True if a call of another module has.</param>
/// <param name="Offer">A copy of a pending call, if a probe was requested and the shard has a suitable call.</param>
internal sealed record ReportHeldCalls(
    ShardId Shard, ModuleConfiguration Module, bool IsPaused, bool HasWorked, bool OthersWork, ModuleCall? Offer) : SupervisorEffect(Module.Name);

internal sealed record ReportEvidence(FailureEvidence Evidence) : SupervisorEffect(Evidence.Module);

internal enum ProbeKind
{
    /// <summary>The oldest pending call. Its result is kept.</summary>
    Oldest,

    /// <summary>The newest pending input that has not been offered yet. It succeeds if only the older records are bad.</summary>
    Newest,
}
