using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.LogEvents;
using Analytics.Actors.Node.Modules;
using Analytics.Actors.Node.Workers;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Hosting.Calls;

/// <summary>Holds the loaded code of the modules in a node's pipeline.</summary>
internal sealed class NodeModules(ModuleLoader loader, NodeDependencies parts, ILogger logger) : IAsyncDisposable
{
    private volatile IReadOnlyDictionary<string, IModule> all = new Dictionary<string, IModule>();
    private volatile PipelineConfiguration? pipeline;

    /// <summary>By name, of the pipeline that was taken up last.</summary>
    public IReadOnlyDictionary<string, IModule> All => all;

    /// <summary>The node has the module's code.</summary>
    public bool IsInstalled(string module) => all.TryGetValue(module, out var code) ? code is not MissingModule : parts.Modules.ContainsKey(module);

    /// <summary>Enabled modules that name no code and that the node has none for: they answer nothing.</summary>
    public IReadOnlyList<string> WithoutCode(PipelineConfiguration of) =>
        [.. of.Modules.Values.Where(module => module is { Enabled: true, Code: null } && !IsInstalled(module.Name)).Select(module => module.Name)];

    /// <summary>Takes up a pipeline. Code that it names comes before what the node has under the same name.</summary>
    public IReadOnlyDictionary<string, IModule> Use(PipelineConfiguration next)
    {
        var found = (parts.ModulesOf?.Invoke(next) ?? parts.Modules)
            .ToDictionary(entry => entry.Key, entry => ModuleVersions.WithVersion(entry.Value), StringComparer.Ordinal);
        foreach (var (name, problem) in Mismatches(next)) found[name] = new MissingModule(name, problem);
        foreach (var (name, module) in loader.Use(next)) found[name] = module;
        (pipeline, all) = (next, found);
        foreach (var name in WithoutCode(next))
            logger.ModuleWithoutCode(name, CallOutcome.NoCode);
        return found;
    }

    /// <summary>Looks whether the modules whose code a pipeline names can be loaded here.</summary>
    /// <returns>Module, and why it cannot be.</returns>
    public async Task<IReadOnlyList<(string Module, string Problem)>> CheckAsync(string text, bool prepares)
    {
        if (PipelineReader.Read(System.Text.Encoding.UTF8.GetBytes(text), "the file").Configuration is not { } given) return [];
        List<(string, string)> problems =
        [
            .. given.Handlers.Where(handler => handler.Code is null && !parts.Modules.ContainsKey(handler.Name))
                .Select(handler => (handler.Name, CallOutcome.NoHandler)),
            .. Mismatches(given),
        ];
        return [.. await loader.CheckAsync(given, prepares && problems.Count == 0).ConfigureAwait(false), .. problems];
    }

    /// <summary>Takes up the code of a module as its file has it now, for calls that begin from now on.</summary>
    /// <returns>Why that cannot be done; null: it is.</returns>
    public async Task<string?> ReloadAsync(string module, string by, ModulePool pool)
    {
        var problem = await loader.ReloadAsync(module).ConfigureAwait(false);
        logger.ModuleReloaded(module, by, problem is null ? "" : $" The reload failed, and the module is unchanged: {problem}");
        // Of the pipeline that was taken up last: another one may be on its way.
        if (problem is null) pool.Use(Use(pipeline!));
        return problem;
    }

    public ValueTask DisposeAsync() => loader.DisposeAsync();

    // The loader checks the modules that have "code". These are the built-in modules and those that the application has registered.
    private IEnumerable<(string Module, string Problem)> Mismatches(PipelineConfiguration of)
    {
        foreach (var declared in of.Modules.Values.Where(module => module is { Enabled: true, Code: null }))
        {
            if (parts.Modules.GetValueOrDefault(declared.Name) is { } code && VectorizedCode.Mismatch(declared, code) is { } problem)
                yield return (declared.Name, problem);
        }
    }
}
