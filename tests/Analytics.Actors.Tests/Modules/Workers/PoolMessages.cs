using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Modules.Workers;

namespace Analytics.Actors.Tests.Modules.Workers;

internal static class PoolMessages
{
    /// <summary>Passes the reports of a pool on as messages for a shard, without a supervisor.</summary>
    public static Action<ModuleCall, CallReport> To(Action<NodeMessage> receive) => (call, report) =>
        receive(report.Outcome is { } outcome ? new CallReturned(call.Id, outcome, report.IsReleased) : new CallReleased(call.Id));
}
