using System.Text.Json.Nodes;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Node.Hosting;

namespace Analytics.Actors.Node.Http.Monitoring;

/// <summary>Describes a module's batch handler on one node. The objects of several nodes can be merged by adding them up.</summary>
internal static class HandlerView
{
    public static JsonObject Of(IModuleAccess node, ModuleConfiguration handler, (int Running, int Waiting) load)
    {
        var ended = node.Observer.Metrics.Calls;
        var code = node.Modules.All.GetValueOrDefault(handler.Name);
        var calls = new JsonObject();
        foreach (var outcome in (string[])["result", "nothing", "error", "timeout"])
            calls[outcome] = ended.GetValueOrDefault((handler.Name, outcome));
        return new JsonObject
        {
            ["code"] = handler.Code?.ToString(),
            ["versions"] = new JsonObject(ModuleVersions.Of(code).Select(version => KeyValuePair.Create(version, (JsonNode?)1))),
            ["processes"] = (code as PythonModule)?.Workers.Status.Processes.Count,
            ["memory_bytes"] = (code as PythonModule)?.Workers.MemoryBytes,
            ["call_seconds"] = Math.Round(node.Observer.Metrics.CallSecondsByModule.GetValueOrDefault(handler.Name), 6),
            ["calls"] = calls,
            ["current"] = WorkViews.CallsOfVersions(node, handler.Name, ModuleVersions.Of(code)),
            ["calls_running"] = load.Running,
            ["calls_waiting"] = load.Waiting,
            ["problems"] = WorkViews.Problem(node, handler) is { } problem ? new JsonObject { [node.Options.NodeId] = problem } : [],
        };
    }
}
