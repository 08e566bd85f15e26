using System.Text.Json.Serialization;
using Analytics.Actors.Charging;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Suspensions;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Code.Archives;
using Analytics.Actors.Modules.Code.Assemblies;
using Analytics.Actors.Modules.Diagnostics;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Node.Metrics;
using Analytics.Actors.Node.Modules;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Hosting.Calls;

/// <summary>The version of a module on a node, and the version that another pipeline would give it.</summary>
/// <param name="From">Null if the node has not loaded the module.</param>
internal sealed record VersionChange(string Module, string? From, string To)
{
    public bool IsChanged => From != To;

    /// <summary>True if the node has called the running code, and no call has succeeded.</summary>
    [JsonPropertyName("doubtful")]
    public bool IsDoubtful { get; init; }
}

/// <summary>The result of loading the code of a pipeline on one node.</summary>
internal sealed record CodeCheck(IReadOnlyList<CodeProblem> Problems, IReadOnlyList<VersionChange> Versions)
{
    public static readonly CodeCheck Empty = new([], []);

    /// <summary>The native libraries of the code that the node uses only after a restart.</summary>
    public IReadOnlyList<string> StaleLibraries { get; init; } = [];
}

/// <summary>Holds the loaded code of the modules in a node's pipeline.</summary>
internal sealed class NodeModules(ModuleLoader loader, CodeCache archives, NodeDependencies dependencies, ILogger logger) : IAsyncDisposable
{
    private volatile IReadOnlyDictionary<string, IModule> all = new Dictionary<string, IModule>();
    private volatile PipelineConfiguration? pipeline;

    /// <summary>The modules of the most recently activated pipeline, by name.</summary>
    public IReadOnlyDictionary<string, IModule> All => all;

    /// <summary>Returns whether the node has the module's code.</summary>
    public bool IsInstalled(string module) =>
        all.TryGetValue(module, out var code) ? code is not MissingModule : dependencies.Modules.ContainsKey(module);

    /// <summary>Returns whether the code comes from the application that embeds the node.</summary>
    public bool IsRegistered(ModuleConfiguration module) =>
        module.Code is null && dependencies.Application is not null && dependencies.Modules.GetValueOrDefault(module.Name) is not (null or SampleModule);

    /// <summary>Returns the version of a module that has declared code, joined with that of its batch handler. Null if there is none.</summary>
    public string? VersionOf(string module) => Join(pipeline?.Modules.GetValueOrDefault(module), name => ModuleVersions.NewestOf(all.GetValueOrDefault(name)));

    public IEnumerable<ModuleReading> Read(IReadOnlyList<ModuleOutage> outages) =>
        from module in pipeline?.Callables ?? []
        let workers = (all.GetValueOrDefault(module.Name) as PythonModule)?.Workers
        let outage = outages.FirstOrDefault(one => one.Module == module.Name)
        let isRolledBack = pipeline!.Deployment.Notices.Any(notice => notice.Module == module.Name)
        select new ModuleReading(module.Name, outage, workers is null ? null : () => workers.MemoryBytes, isRolledBack);

    /// <summary>Completes when every Python module has loaded or has failed to load.</summary>
    public Task LoadedAsync() => Task.WhenAll(all.Values.OfType<PythonModule>().Select(python => python.Workers.LoadAsync()));

    /// <summary>Returns the enabled modules that declare no code and are not installed on the node. They produce no results.</summary>
    public IReadOnlyList<string> WithoutCode(PipelineConfiguration of) =>
        [.. of.Modules.Values.Where(module => module is { Enabled: true, Code: null } && !IsInstalled(module.Name)).Select(module => module.Name)];

    /// <summary>Returns the built-in modules and those that the application has registered.</summary>
    public Dictionary<string, IModule> InstalledFor(PipelineConfiguration of, Func<string, WorkerLog> logOf) =>
        (dependencies.ModulesOf?.Invoke(of) ?? dependencies.Modules)
        .ToDictionary(entry => entry.Key, entry => ModuleVersions.WithVersion(entry.Value, logOf(entry.Key)), StringComparer.Ordinal);

    /// <summary>Returns the problems of the modules and batch handlers that declare no code.</summary>
    public List<CodeProblem> CheckInstalled(PipelineConfiguration of) =>
    [
        .. of.Handlers.Where(handler => handler.Code is null && !dependencies.Modules.ContainsKey(handler.Name))
            .Select(handler => new CodeProblem(handler.Name, CallOutcome.NoHandler)),
        .. Mismatches(of),
    ];

    /// <summary>
    /// Activates a pipeline. Code that the pipeline declares takes precedence over an installed module with the same name.
    /// </summary>
    public IReadOnlyDictionary<string, IModule> Use(PipelineConfiguration next)
    {
        var found = InstalledFor(next, loader.CreateLog);
        // A new instance would count as new code.
        var hasSameTables = pipeline is not null && ModuleLoader.IsSame(pipeline.CodeTables, next.CodeTables);
        foreach (var (name, builtIn) in all)
            if (hasSameTables && builtIn is SampleModule && found.GetValueOrDefault(name) is SampleModule) found[name] = builtIn;
        foreach (var (name, problem) in Mismatches(next)) found[name] = new MissingModule(name, problem);
        foreach (var (name, module) in loader.Use(next)) found[name] = module;
        ModuleDeclaration.Announce(found, next);
        archives.Activate(next.Deployment);
        pipeline = next;
        all = found;
        foreach (var name in WithoutCode(next))
            logger.ModuleWithoutCode(name, CallOutcome.NoCode);
        return found;
    }

    /// <summary>Checks whether this node can load the code that a pipeline declares.</summary>
    /// <param name="prepares">True if the pipeline is about to be applied. The node then keeps the loaded modules for that version.</param>
    public async Task<CodeCheck> CheckAsync(string text, Deployment deployment, bool prepares, CancellationToken cancellation)
    {
        if (ChargingPipeline.Read(System.Text.Encoding.UTF8.GetBytes(text), "the file").Configuration is not { } given) return CodeCheck.Empty;
        await archives.FetchAsync(deployment, cancellation).ConfigureAwait(false);
        var problems = CheckInstalled(given);
        var loaded = await loader.LoadAllAsync(given with { Deployment = deployment }, prepares && problems.Count == 0).ConfigureAwait(false);
        return new CodeCheck([.. loaded.Problems, .. problems],
        [
            .. from module in given.Modules.Values
               let next = Join(module, name => ModuleVersions.NewestOf(loaded.Modules.GetValueOrDefault(name)))
               where next is not null
               select new VersionChange(module.Name, RunningVersionOf(module.Name), next),
        ])
        {
            StaleLibraries = [.. loaded.Modules.Values.SelectMany(StaleLibraries.Of).Distinct()],
        };
    }

    /// <summary>Removes unused copies of deployed code, and loads the modules whose code could not be unpacked before.</summary>
    public async Task MaintainAsync(SupervisedPool? pool, CancellationToken cancellation)
    {
        if (await archives.MaintainAsync(cancellation).ConfigureAwait(false)) pool?.Use(() => Use(pipeline!));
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

    public async ValueTask DisposeAsync()
    {
        await loader.DisposeAsync().ConfigureAwait(false);
        archives.Dispose();
    }

    private static string? Join(ModuleConfiguration? declared, Func<string, string?> versionOf)
    {
        var versions = new[] { declared, declared?.Handler }.Where(code => code?.Code is not null).Select(code => versionOf(code!.Name)).ToList();
        return versions.Count == 0 || versions.Contains(null) ? null : string.Join('+', versions);
    }

    private string? RunningVersionOf(string module) => VersionOf(module)
        ?? (pipeline?.Modules.GetValueOrDefault(module) is { Enabled: true, Code: null } declared && declared.Handler?.Code is null && IsInstalled(module)
            ? "built-in" : null);

    // The loader checks the modules that have "code". These are the built-in modules and those that the application has registered.
    private IEnumerable<CodeProblem> Mismatches(PipelineConfiguration of)
    {
        foreach (var declared in of.Modules.Values.Where(module => module is { Enabled: true, Code: null }))
        {
            if (dependencies.Modules.GetValueOrDefault(declared.Name) is { } code && ModuleDeclaration.Mismatch(code, declared, of) is { } problem)
                yield return new CodeProblem(declared.Name, problem);
        }
    }
}
