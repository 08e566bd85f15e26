using System.Diagnostics;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Modules.Workers;

namespace Analytics.Actors.Node.Offline;

/// <summary>Selects and runs the modules of an offline run.</summary>
internal static class OfflineModules
{
    /// <summary>
    /// Returns the pipeline in which only these modules and the enabled modules whose results or items they read are enabled, without needless batch handlers.
    /// </summary>
    /// <param name="withDependencies">False if the inputs are already complete, so that no other module has to run.</param>
    public static PipelineConfiguration Only(PipelineConfiguration pipeline, IReadOnlyCollection<string> modules, bool withDependencies = true)
    {
        var needed = withDependencies ? WithDependencies(pipeline, modules) : [.. modules];

        var selected = new OrderedDictionary<string, ModuleConfiguration>(StringComparer.Ordinal);
        foreach (var (name, module) in pipeline.Modules) selected.Add(name, module with { Enabled = needed.Contains(name) });
        return WithoutHandlers(pipeline with { Modules = selected }, modules);
    }

    /// <summary>Returns these modules, and the enabled modules whose results or items reach them directly or indirectly.</summary>
    /// <param name="isFollowed">Selects the topics whose writers count. The default is all.</param>
    public static HashSet<string> WithDependencies(PipelineConfiguration pipeline, IEnumerable<string> modules, Func<string, bool>? isFollowed = null)
    {
        var needed = modules.ToHashSet(StringComparer.Ordinal);
        for (var open = new Stack<string>(needed); open.TryPop(out var name);)
        {
            foreach (var source in pipeline.Modules[name].Topics.Where(isFollowed ?? (_ => true)).SelectMany(topic => pipeline.Topics[topic].Writers))
                if (pipeline.Modules[source].Enabled && needed.Add(source)) open.Push(source);
        }
        return needed;
    }

    /// <summary>Returns true if an enabled module reads this module's results or items. The reader can be the module itself.</summary>
    public static bool HasReader(PipelineConfiguration pipeline, string module) =>
        pipeline.Modules.Values.Any(reader => reader.Enabled && reader.Topics.Any(topic => pipeline.Topics[topic].Writers.Contains(module)));

    /// <summary>Returns the pipeline with one module disabled, so that its code is not loaded.</summary>
    public static PipelineConfiguration Without(PipelineConfiguration pipeline, string name) => pipeline with
    {
        Modules = new OrderedDictionary<string, ModuleConfiguration>(pipeline.Modules, StringComparer.Ordinal)
        {
            [name] = pipeline.Modules[name] with { Enabled = false },
        },
    };

    /// <summary>
    /// Removes the batch handlers, which may have side effects. A dependency keeps its handler if its uploads are read back as inputs of other modules.
    /// </summary>
    /// <param name="wanted">The modules whose results the command needs.</param>
    private static PipelineConfiguration WithoutHandlers(PipelineConfiguration pipeline, IReadOnlyCollection<string> wanted)
    {
        var readBack = pipeline.SourceTopics.Select(topic => topic.OutputOf).OfType<string>().Except(wanted).ToHashSet(StringComparer.Ordinal);
        var modules = new OrderedDictionary<string, ModuleConfiguration>(StringComparer.Ordinal);
        foreach (var (name, module) in pipeline.Modules)
            modules.Add(name, readBack.Contains(name) ? module : module with { Handler = null, Batch = module.Batch with { HasHandler = false } });
        return pipeline with { Modules = modules };
    }

    /// <summary>Runs one attempt of a call and waits for its outcome, at most for the module's call timeout.</summary>
    /// <exception cref="OperationCanceledException"><paramref name="cancellation"/> ended the wait.</exception>
    public static CallOutcome Run(IReadOnlyDictionary<string, IModule> modules, ModuleCall call, CancellationToken cancellation = default)
    {
        if (!modules.TryGetValue(call.Module.Name, out var module)) return CallOutcome.WithoutCodeFor(call);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var token = stop.Token;
        // Worker processes enforce the timeout themselves, and do not count the time that loading takes. Other code may block its thread forever.
        var hasOwnTimeout = module is IExecutorModule;
        try
        {
            var running = hasOwnTimeout ? module.CallAsync(call.Input, token).AsTask() : Task.Run(() => module.CallAsync(call.Input, token).AsTask(), token);
            var limitMs = hasOwnTimeout || Debugger.IsAttached ? Timeout.Infinite : (int)Math.Min(call.Module.CallTimeoutMs, int.MaxValue);
            if (Task.WaitAny([running], limitMs, cancellation) >= 0) return ModuleErrors.Outcome(running.GetAwaiter().GetResult());
            stop.Cancel();
            return TimedOut(call);
        }
        catch (Exception failure)
        {
            cancellation.ThrowIfCancellationRequested();
            return failure is ModuleCallException && failure.Message == TimedOut(call).Reason ? TimedOut(call) : ModuleErrors.Outcome(failure);
        }
    }

    private static CallOutcome TimedOut(ModuleCall call) => new(CallOutcomeKind.Timeout, default, $"timed out after {call.Module.CallTimeoutMs} ms");
}
