using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Suspensions;
using Analytics.Actors.Node.LogEvents;
using Analytics.Actors.Node.Metrics;
using Analytics.Actors.Node.Modules;
using Analytics.Actors.Node.Workers;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Hosting.Calls;

/// <summary>Holds the loaded code of the modules in a node's pipeline.</summary>
internal sealed class NodeModules(ModuleLoader loader, NodeDependencies dependencies, ILogger logger) : IAsyncDisposable
{
    private volatile IReadOnlyDictionary<string, IModule> all = new Dictionary<string, IModule>();
    private volatile PipelineConfiguration? pipeline;

    /// <summary>The modules of the most recently activated pipeline, by name.</summary>
    public IReadOnlyDictionary<string, IModule> All => all;

    /// <summary>Returns whether the node has the module's code.</summary>
    public bool IsInstalled(string module) =>
        all.TryGetValue(module, out var code) ? code is not MissingModule : dependencies.Modules.ContainsKey(module);

    /// <summary>Returns the version of a module that has declared code, joined with that of its batch handler. Null if there is none.</summary>
    public string? VersionOf(string module)
    {
        var declared = pipeline?.Modules.GetValueOrDefault(module);
        var versions = new[] { declared, declared?.Handler }.Where(code => code?.Code is not null)
            .Select(code => ModuleVersions.NewestOf(all.GetValueOrDefault(code!.Name))).ToList();
        return versions.Count == 0 || versions.Contains(null) ? null : string.Join('+', versions);
    }

    public IEnumerable<ModuleReading> Read(IReadOnlyList<ModuleOutage> outages) =>
        from module in pipeline?.Callables ?? []
        let workers = (all.GetValueOrDefault(module.Name) as PythonModule)?.Workers
        let outage = outages.FirstOrDefault(one => one.Module == module.Name)
        select new ModuleReading(module.Name, outage, workers is null ? null : () => workers.MemoryBytes);

    /// <summary>Returns the enabled modules that declare no code and are not installed on the node. They produce no results.</summary>
    public IReadOnlyList<string> WithoutCode(PipelineConfiguration of) =>
        [.. of.Modules.Values.Where(module => module is { Enabled: true, Code: null } && !IsInstalled(module.Name)).Select(module => module.Name)];

    /// <summary>
    /// Activates a pipeline. Code that the pipeline declares takes precedence over an installed module with the same name.
    /// </summary>
    public IReadOnlyDictionary<string, IModule> Use(PipelineConfiguration next)
    {
        var found = (dependencies.ModulesOf?.Invoke(next) ?? dependencies.Modules)
            .ToDictionary(entry => entry.Key, entry => ModuleVersions.WithVersion(entry.Value), StringComparer.Ordinal);
        // A new instance would count as new code.
        var hasSameTables = pipeline is not null && ModuleLoader.IsSame(pipeline.CodeTables, next.CodeTables);
        foreach (var (name, builtIn) in all)
            if (hasSameTables && builtIn is SampleModule && found.GetValueOrDefault(name) is SampleModule) found[name] = builtIn;
        foreach (var (name, problem) in Mismatches(next)) found[name] = new MissingModule(name, problem);
        foreach (var (name, module) in loader.Use(next)) found[name] = module;
        pipeline = next;
        all = found;
        foreach (var name in WithoutCode(next))
            logger.ModuleWithoutCode(name, CallOutcome.NoCode);
        return found;
    }

    /// <summary>Checks whether this node can load the code that a pipeline declares.</summary>
    /// <returns>The modules that cannot be loaded, each with the reason.</returns>
    public async Task<IReadOnlyList<(string Module, string Problem)>> CheckAsync(string text, bool prepares)
    {
        if (PipelineReader.Read(System.Text.Encoding.UTF8.GetBytes(text), "the file").Configuration is not { } given) return [];
        List<(string, string)> problems =
        [
            .. given.Handlers.Where(handler => handler.Code is null && !dependencies.Modules.ContainsKey(handler.Name))
                .Select(handler => (handler.Name, CallOutcome.NoHandler)),
            .. Mismatches(given),
        ];
        return [.. await loader.CheckAsync(given, prepares && problems.Count == 0).ConfigureAwait(false), .. problems];
    }

    /// <summary>Reloads a module's code from its file. Calls that start afterwards use the new code.</summary>
    /// <returns>The reason for a failure, or null on success.</returns>
    public async Task<string?> ReloadAsync(string module, string by, SupervisedPool pool)
    {
        var problem = await loader.ReloadAsync(module).ConfigureAwait(false);
        logger.ModuleReloaded(module, by, problem is null ? "" : $" The reload failed, and the module is unchanged: {problem}");
        // Use the most recently activated pipeline, because a configuration change may be in progress.
        if (problem is null) pool.Use(() => Use(pipeline!));
        return problem;
    }

    public ValueTask DisposeAsync() => loader.DisposeAsync();

    // The loader checks the modules that have "code". These are the built-in modules and those that the application has registered.
    private IEnumerable<(string Module, string Problem)> Mismatches(PipelineConfiguration of)
    {
        foreach (var declared in of.Modules.Values.Where(module => module is { Enabled: true, Code: null }))
        {
            if (dependencies.Modules.GetValueOrDefault(declared.Name) is { } code && VectorizedCode.Mismatch(declared, code) is { } problem)
                yield return (declared.Name, problem);
        }
    }
}
