using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Records;

namespace Analytics.Actors.Node.Offline;

/// <summary>
/// Receives the module calls and the events of an <see cref="OfflineRunner"/>. Each offline command implements this interface.
/// </summary>
internal interface IOfflineObserver
{
    /// <summary>Handles one attempt at a module call, usually with <see cref="OfflineModules.Run"/>.</summary>
    /// <returns>The outcome, or null if the observer supplies it later with <see cref="Engine.Nodes.VirtualTimeNode.Return"/>.</returns>
    CallOutcome? OnCall(OfflineRunner runner, ModuleCall call);

    /// <summary>Receives an event of a shard, such as an applied station event, an upload or a dead letter.</summary>
    void OnEvent(OfflineRunner runner, ShardEvent happened)
    {
    }

    /// <summary>Receives a source record before the runner applies it.</summary>
    void OnRecord(in LogRecord record)
    {
    }
}
