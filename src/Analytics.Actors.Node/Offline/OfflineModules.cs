using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Workers;

namespace Analytics.Actors.Node.Offline;

/// <summary>Selects and runs the modules of an offline run.</summary>
internal static class OfflineModules
{
    /// <summary>Returns the pipeline in which only these modules and the enabled modules whose results they read are enabled.</summary>
    public static PipelineConfiguration Only(PipelineConfiguration pipeline, IEnumerable<string> modules)
    {
        var needed = modules.ToHashSet(StringComparer.Ordinal);
        for (var open = new Stack<string>(needed); open.TryPop(out var name);)
        {
            foreach (var topic in pipeline.Modules[name].Topics)
                if (pipeline.Topics[topic].OutputOf is { } source && pipeline.Modules[source].Enabled && needed.Add(source)) open.Push(source);
        }

        var selected = new OrderedDictionary<string, ModuleConfiguration>(StringComparer.Ordinal);
        foreach (var (name, module) in pipeline.Modules) selected.Add(name, module with { Enabled = needed.Contains(name) });
        return pipeline with { Modules = selected };
    }

    /// <summary>Runs one attempt of a call and waits for its outcome.</summary>
    public static CallOutcome Run(IReadOnlyDictionary<string, IModule> modules, ModuleCall call)
    {
        if (!modules.TryGetValue(call.Module.Name, out var module)) return CallOutcome.WithoutCode;
        try
        {
            return CallOutcome.Of(module.CallAsync(call.Input, CancellationToken.None).AsTask().GetAwaiter().GetResult());
        }
        catch (Exception failure)
        {
            return ModuleErrors.Outcome(failure);
        }
    }
}
