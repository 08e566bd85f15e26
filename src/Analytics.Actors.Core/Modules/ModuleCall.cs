using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Core.Modules;

/// <summary>Identifies one attempt at a module call. The outcome of the attempt carries the same id.</summary>
internal readonly record struct CallId(ShardId Shard, Epoch Epoch, long Trigger, int Attempt);

/// <summary>A module call that the host must run in the module's pool.</summary>
internal sealed record ModuleCall(CallId Id, ModuleConfiguration Module, ModuleInput Input)
{
    /// <summary>The trace contexts of the records that triggered the call, newest last.</summary>
    public IReadOnlyList<string> TraceParents { get; init; } = [];
}
