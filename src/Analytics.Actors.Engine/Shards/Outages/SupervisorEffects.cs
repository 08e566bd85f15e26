using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Engine.Shards.Outages;

/// <summary>An effect that the host passes to the process's <c>ModuleSupervisor</c>.</summary>
internal closed record SupervisorEffect(string ModuleName) : NodeEffect;

/// <param name="IsPaused">True if the shard has reached a limit that pauses reading.</param>
/// <param name="HasWorked">True if a call of the module has ever succeeded in the shard.</param>
/// <param name="OthersWork">True if a call of another module has.</param>
/// <param name="Offer">A copy of a pending call, if a probe was requested and the shard has a suitable call.</param>
internal sealed record ReportHeldCalls(
    ShardId Shard, ModuleConfiguration Module, bool IsPaused, bool HasWorked, bool OthersWork, ModuleCall? Offer) : SupervisorEffect(Module.Name);

internal sealed record ReportEvidence(FailureEvidence Evidence) : SupervisorEffect(Evidence.Module)
{
    /// <summary>Returns this effect, and one for each module and batch handler that waits for the failing module.</summary>
    public IEnumerable<SupervisorEffect> WithDependents(PipelineConfiguration pipeline)
    {
        yield return this;
        foreach (var module in pipeline.Plans.OfModule(ModuleName).Steps.Select(step => step.Module))
        {
            if (module.Name != ModuleName) yield return new ReportFailingDependency(module.Name);
            if (module.Handler is { } handler) yield return new ReportFailingDependency(handler.Name);
        }
    }
}

/// <summary>A node holds back calls of a dependency, so their stations cannot yet show whether this module has an outage too.</summary>
/// <remarks>Evidence for no station counts too, because the held calls only begin to run then.</remarks>
internal sealed record ReportFailingDependency(string ModuleName) : SupervisorEffect(ModuleName);

internal enum ProbeKind
{
    /// <summary>The oldest pending call. Its result is kept.</summary>
    Oldest,

    /// <summary>The newest pending input that has not been offered yet. It succeeds if only the older records are bad.</summary>
    Newest,
}
