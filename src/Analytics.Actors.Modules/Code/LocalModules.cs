using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Modules.Code.Services;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Node.Modules;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Modules.Code;

/// <summary>
/// Loads a pipeline's modules for a CLI command that runs them locally. It provides the built-in modules and finds other code as a node
/// would. The user who runs the command could run that code anyway.
/// </summary>
internal sealed class LocalModules : IAsyncDisposable
{
    private readonly ModuleLoader loader;
    private readonly ILoggerFactory logging;

    private LocalModules(ModuleLoader loader, ILoggerFactory logging, IReadOnlyDictionary<string, IModule> byName)
    {
        this.loader = loader;
        this.logging = logging;
        ByName = byName;
    }

    public IReadOnlyDictionary<string, IModule> ByName { get; }

    /// <inheritdoc cref="ModuleLoader.CreateLog(string)"/>
    public WorkerLog CreateLog(string module) => loader.CreateLog(module);

    /// <param name="error">Receives the modules' output and warnings.</param>
    /// <param name="limitsOf">Returns the worker limits of a pool. If null, each module gets one process of its pool.</param>
    /// <param name="warn">Receives the warnings instead of <paramref name="error"/>.</param>
    public static LocalModules Load(
        PipelineConfiguration pipeline, CodeOptions code, TextWriter error, Func<string, WorkerLimits>? limitsOf = null,
        Action<string>? warn = null)
    {
        var logging = LoggerFactory.Create(builder => builder.AddProvider(new PlainLog(error)));
        var loader = new ModuleLoader(
            code, limitsOf ?? (pool => code.WorkersOf(pool) with { Processes = 1, MemoryBytes = null }), logging.CreateLogger("modules"),
            warn ?? error.WriteLine, TimeProvider.System) { Services = new ModuleServices(logging), LimitsOutput = false };
        var catalog = ModuleCatalog.WithBuiltIns(pipeline.CodeTables);
        var modules = catalog.Names.ToDictionary(name => name, name => catalog.Find(name)!, StringComparer.Ordinal);
        foreach (var (name, module) in loader.Use(pipeline)) modules[name] = module;
        return new LocalModules(loader, logging, modules);
    }

    /// <summary>Loads the modules with all processes of their pools, for a command that runs many calls.</summary>
    public static LocalModules LoadForMany(PipelineConfiguration pipeline, CodeOptions code, TextWriter error, Action<string>? warn = null) =>
        Load(pipeline, code, error, pool => code.WorkersOf(pool) with { MemoryBytes = null }, warn);

    /// <summary>
    /// Waits until a module's code has loaded, and returns null. Otherwise it returns the reason, which includes a load that takes too
    /// long.
    /// </summary>
    public static Task<string?> LoadFailureAsync(IModule module, CancellationToken cancellation) => module switch
    {
        MissingModule missing => Task.FromResult<string?>(missing.Reason),
        // The worker group ends a process that does not load in time, and retries only a few times after a crash, so this wait needs no
        // timeout.
        WorkerModule worker => worker.Workers.LoadAsync().WaitAsync(cancellation),
        _ => Task.FromResult<string?>(null),
    };

    /// <summary>
    /// Waits until the Python modules have loaded, and returns the functions and plain classes that have, or lack, the parameter <c>state</c>.
    /// Other code is in neither set, because any of its calls can return a state.
    /// </summary>
    public async Task<(HashSet<string> Stateful, HashSet<string> Stateless)> FindStateUseAsync(CancellationToken cancellation)
    {
        var stateful = new HashSet<string>(StringComparer.Ordinal);
        var stateless = new HashSet<string>(StringComparer.Ordinal);
        foreach (var python in ByName.Values.OfType<PythonModule>())
        {
            await LoadFailureAsync(python, cancellation).ConfigureAwait(false);
            if (python.Workers.Code is { } code) (code.TakesState || code.TakesCall ? stateful : stateless).Add(python.Name);
        }

        foreach (var (name, module) in ByName)
            if (ModuleInstances.AdapterOf(module)?.KeepsState is { } keepsState) (keepsState ? stateful : stateless).Add(name);
        return (stateful, stateless);
    }

    public async ValueTask DisposeAsync()
    {
        await loader.DisposeAsync().ConfigureAwait(false);
        logging.Dispose();
    }
}
