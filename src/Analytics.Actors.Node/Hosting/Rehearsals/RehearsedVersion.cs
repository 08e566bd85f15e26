using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Code.Services;
using Analytics.Actors.Modules.Pool;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Modules.Workers.Output;
using Analytics.Actors.Node.Hosting.Rehearsals.Comparing;
using Analytics.Actors.Node.Modules;
using Microsoft.Extensions.Logging.Abstractions;

namespace Analytics.Actors.Node.Hosting.Rehearsals;

/// <summary>Calls the modules of one pipeline version for a station.</summary>
internal interface IRehearsedVersion
{
    /// <summary>The modules that are called, in dependency order.</summary>
    IReadOnlyList<string> Modules { get; }

    /// <summary>True if a module is vectorized, so that the result of a station can depend on the stations that run with it.</summary>
    bool HasGroups { get; }

    /// <param name="rounds">How often each module is called. A call gets the private state of the previous one.</param>
    /// <param name="delaysRetries">False to retry a failed attempt at once.</param>
    Task<Dictionary<string, ModuleRun>> RunAsync(StoredStation station, int rounds, bool delaysRetries, CancellationToken cancellation);
}

/// <summary>
/// A private copy of the code of a pipeline version. Even the running version gets processes and instances of its own, so that a rehearsal changes no
/// variable of live code, occupies no live worker, and appears in no log or statistic.
/// </summary>
internal sealed class RehearsedVersion : IRehearsedVersion, IAsyncDisposable
{
    private const long RetryDelayMaxMs = 1_000;

    // Each of the two versions gets this fraction of a module's pool.
    private const int PoolShare = 4;

    private readonly NodeContext node;
    private readonly PipelineConfiguration pipeline;
    private readonly ModuleLoader loader;
    private readonly ModulePool pool;
    private readonly Dictionary<string, SemaphoreSlim> slots = new(StringComparer.Ordinal);
    private readonly Dictionary<string, GroupCollector> groups = new(StringComparer.Ordinal);
    private Dictionary<string, IModule> code = [];

    /// <param name="isRunning">True for the version that the node runs. The files in the node's folders may have changed since it was loaded.</param>
    public RehearsedVersion(NodeContext node, PipelineConfiguration pipeline, bool isRunning)
    {
        this.node = node;
        this.pipeline = pipeline;
        loader = new ModuleLoader(node.Options.Code, LimitsOf, NullLogger.Instance, _ => { }, node.Dependencies.Time)
        {
            Archives = node.Archives,
            Services = ModuleServices.None with { Application = node.Dependencies.Application },
            SourcesOf = name => isRunning ? (node.Modules.All.GetValueOrDefault(name) as PythonModule)?.Workers.Code?.Sources : null,
        };
        pool = new ModulePool(code, node.Options.Pools, (_, _) => { }) { Effects = new EffectCheck(() => pipeline, node.Options.MaxRecordBytes) };
        node.Archives.Hold(this, pipeline.Deployment);
    }

    public IReadOnlyList<string> Modules { get; private set; } = [];

    public bool HasGroups => Modules.Any(groups.ContainsKey);

    public IEnumerable<LibraryVersion> Libraries =>
        from module in Modules
        from library in (code.GetValueOrDefault(module) as PythonModule)?.Workers.Code?.Libraries ?? []
        select new LibraryVersion(node.Options.NodeId, module, library.Key, library.Value);

    public IEnumerable<ConversionLoss> Losses => code.Values.SelectMany(module => ModuleInstances.LogOf(module)?.Losses ?? []);

    /// <summary>The C# modules whose process has died. That process would have been the node.</summary>
    public List<CodeProblem> Crashes =>
    [
        .. from module in code.Values.OfType<WorkerModule>()
           where module is not PythonModule && module.Log.FirstDeath is not null
           select new CodeProblem(module.Name, $"the code would end the node. It was rehearsed in a separate process, and {module.Log.FirstDeath}"),
    ];

    /// <summary>Returns true if a module or batch handler has the version that the node runs.</summary>
    public bool IsRunning(string name) =>
        ModuleVersions.NewestOf(code.GetValueOrDefault(name)) == ModuleVersions.NewestOf(node.Modules.All.GetValueOrDefault(name));

    /// <summary>Loads these modules, and stops the others. Returns the modules that cannot be loaded, each with the reason.</summary>
    public async Task<List<CodeProblem>> LoadAsync(IEnumerable<string> names, bool withHandlers, CancellationToken cancellation)
    {
        var declared = pipeline.Modules.Values.IntersectBy(names, module => module.Name).Where(module => module.Enabled)
            .ToDictionary(module => module.Name, module => withHandlers ? module : module with { Handler = null });
        Modules = [.. pipeline.Plans.Of(declared.Values).Steps.Select(step => step.Module.Name).Where(declared.ContainsKey)];
        await node.Archives.FetchMissingAsync(pipeline.Deployment, cancellation).ConfigureAwait(false);
        // The constructor of a C# module can block.
        var loaded = await Task.Run(() => loader.Use(pipeline with { Modules = declared }), cancellation).ConfigureAwait(false);
        code = node.Modules.InstalledFor(pipeline, loader.CreateLog);
        List<CodeProblem> problems = [];
        foreach (var (name, module) in loaded)
        {
            code[name] = module;
            if (await LocalModules.LoadFailureAsync(module, cancellation).ConfigureAwait(false) is { } problem) problems.Add(new(name, problem));
        }

        foreach (var module in declared.Values)
        {
            var (processes, threads, _) = LimitsOf(module.Pool);
            if (module.MaxStations > 0) groups.TryAdd(module.Name, new GroupCollector(pool));
            else slots.TryAdd(module.Name, new SemaphoreSlim(processes * threads));
            if (module is not { SharesSettings: true, Handler: { } handler }) continue;
            if (SharedSettings.Check(code[module.Name], code[handler.Name]) is { } unused) problems.Add(new(module.Name, unused));
        }

        pool.Use(code);
        return problems;
    }

    public async Task<Dictionary<string, ModuleRun>> RunAsync(StoredStation station, int rounds, bool delaysRetries, CancellationToken cancellation)
    {
        var modules = Modules.Select(name => pipeline.Modules[name]).ToList();
        var nowMs = node.Dependencies.Time.GetUtcNow().ToUnixTimeMilliseconds();
        var copy = new StationCopy(station, pipeline, modules.SelectMany(module => module.Topics).Distinct(), nowMs);
        var runs = Modules.ToDictionary(name => name, _ => new ModuleRun());
        for (var round = 0; round < rounds; round++)
        {
            foreach (var module in modules)
            {
                var run = runs[module.Name];
                CallOutcome? outcome = null;
                if (run.Failure is null) outcome = await CallAsync(module, copy, delaysRetries, cancellation).ConfigureAwait(false);
                run.Add(outcome);
                copy.Apply(module, outcome);
            }
        }

        return runs;
    }

    public async ValueTask DisposeAsync()
    {
        pool.Dispose();
        await loader.DisposeAsync().ConfigureAwait(false);
        node.Archives.Hold(this, null);
    }

    private WorkerLimits LimitsOf(string name)
    {
        var live = node.Options.WorkersOf(name);
        var processes = Math.Max(1, live.Processes / PoolShare);
        var threads = Math.Clamp(live.Processes * live.Threads / PoolShare / processes, 1, live.Threads);
        return live with { Processes = processes, Threads = threads, IsRehearsal = true };
    }

    // Returns null if the module is skipped.
    private async Task<CallOutcome?> CallAsync(ModuleConfiguration module, StationCopy station, bool delaysRetries, CancellationToken cancellation)
    {
        ModuleInput? input;
        try
        {
            input = station.InputOf(module);
        }
        catch (ShapeException failure)
        {
            return new CallOutcome(CallOutcomeKind.Error, default, SettingSecrets.Mask(failure.Message));
        }

        if (input is null) return null;
        for (var attempt = 1; ; attempt++)
        {
            var outcome = await AttemptAsync(new ModuleCall(default, module, input) { Order = CallOrder.Replay }, cancellation).ConfigureAwait(false);
            if (RecordSize.OfOutcome(outcome.Json.Length) > node.Options.MaxRecordBytes)
                return new CallOutcome(CallOutcomeKind.Error, default, $"the result is {outcome.Json.Length} bytes, and fits into no record of maxRecordBytes");
            if (!Retries.IsRetried(module, attempt, outcome)) return WithDelays(outcome, input.Cause.TimeMs);
            var delayMs = delaysRetries ? Math.Min(RetryDelayMaxMs, Retries.RetryDelayMs(module, attempt, Random.Shared.NextDouble())) : 0;
            await Task.Delay(TimeSpan.FromMilliseconds(delayMs), cancellation).ConfigureAwait(false);
        }
    }

    // The delays of two versions can be compared, unlike their due times.
    private static CallOutcome WithDelays(CallOutcome outcome, long causeMs) => outcome.Effects is { Timers.Count: > 0 } effects
        ? outcome with { Effects = effects with { Timers = [.. effects.Timers.Select(timer => timer with { DueMs = timer.DueMs - causeMs })] } }
        : outcome;

    private async Task<CallOutcome> AttemptAsync(ModuleCall call, CancellationToken cancellation)
    {
        if (groups.TryGetValue(call.Module.Name, out var collector)) return await collector.RunAsync(call, cancellation).ConfigureAwait(false);
        await slots[call.Module.Name].WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            return (await pool.RunAsync([call], cancellation).ConfigureAwait(false))[0];
        }
        finally
        {
            slots[call.Module.Name].Release();
        }
    }
}
