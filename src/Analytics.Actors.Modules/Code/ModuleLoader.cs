using System.Text.Json;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Modules.Code.Archives;
using Analytics.Actors.Modules.Code.Assemblies;
using Analytics.Actors.Modules.Code.Isolation;
using Analytics.Actors.Modules.Code.Services;
using Analytics.Actors.Modules.Diagnostics;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Node.Modules;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Modules.Code;

/// <summary>
/// Loads the modules and batch handlers whose code a pipeline names. A module that is unchanged in a new pipeline version keeps running with its
/// existing worker processes.
/// </summary>
/// <param name="code">The code that the node allows.</param>
/// <param name="limitsOf">Returns the worker limits of a pool.</param>
/// <param name="warn">Receives warnings for operators.</param>
internal sealed class ModuleLoader(
    CodeOptions code, Func<string, WorkerLimits> limitsOf, ILogger logger, Action<string> warn, TimeProvider time) : IAsyncDisposable
{
    public const string WindowsAdvice =
        "Python modules do not run on Windows. Install WSL 2 with \"wsl --install\", and run analytics in its Linux distribution";

    private static readonly TimeSpan DisposeLimit = TimeSpan.FromSeconds(2);

    private readonly Lock gate = new();
    private readonly List<WorkerModule> retired = [];
    private readonly List<Task> unloading = [];
    private readonly Dictionary<string, PreparedModule> prepared = new(StringComparer.Ordinal);
    private Dictionary<string, (ModuleConfiguration Made, IModule Module)> modules = new(StringComparer.Ordinal);
    private IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>> codeTables = new Dictionary<string, IReadOnlyDictionary<string, string>>();

    /// <summary>Tests on another system set this property.</summary>
    internal bool IsWindows { get; init; } = OperatingSystem.IsWindows();

    /// <summary>True if C# code must survive in a child process before this process loads it.</summary>
    public bool Probes { get; init; }

    /// <inheritdoc cref="WorkerLog.LimitsOutput"/>
    public bool LimitsOutput { get; init; } = true;

    /// <summary>What the constructors of C# modules receive.</summary>
    public ModuleServices Services { get; init; } = ModuleServices.None;

    /// <summary>The unpacked archives. They are needed only for a pipeline with deployed code.</summary>
    public CodeCache? Archives { get; init; }

    /// <summary>Returns the <see cref="PythonCode.Sources"/> of a module.</summary>
    public Func<string, IReadOnlyDictionary<string, string>?>? SourcesOf { get; init; }

    /// <summary>Loads and returns the pipeline's enabled modules that have code. A module that cannot be loaded fails every call with the reason.</summary>
    public IReadOnlyDictionary<string, IModule> Use(PipelineConfiguration pipeline)
    {
        lock (gate)
        {
            // A retired module accepts no calls, so the replaced modules keep running while the new ones are created.
            List<IModule?> replaced = [];
            // Modules may have been created with the previous code tables.
            if (modules.Count > 0 && !IsSame(codeTables, pipeline.CodeTables))
            {
                replaced.AddRange(modules.Values.Select(entry => entry.Module));
                modules.Clear();
            }

            codeTables = pipeline.CodeTables;
            var earlier = modules;
            modules = new Dictionary<string, (ModuleConfiguration, IModule)>(StringComparer.Ordinal);
            foreach (var module in WithCode(pipeline))
            {
                var stays = earlier.Remove(module.Name, out var old) && old.Module is not MissingModule && IsSame(old.Made, module, old.Module);
                var ready = TakePrepared(module);
                modules[module.Name] = (module, stays ? old.Module : Begin(module, ready));
                replaced.Add(stays ? ready?.Take() : old.Module);
            }

            foreach (var gone in replaced.Concat(earlier.Values.Select(entry => entry.Module))) Retire(gone);
            return modules.ToDictionary(entry => entry.Key, entry => entry.Value.Module, StringComparer.Ordinal);
        }
    }

    /// <summary>Creates the log of a module that an application or a test provides.</summary>
    public WorkerLog CreateLog(string module) => CreateLog(module, warn);

    /// <summary>Checks that the modules of a pipeline can run on this node, by finding and loading their code.</summary>
    /// <param name="prepares">True if the pipeline is about to be applied. <see cref="Use"/> then runs the instances that have passed this check.</param>
    /// <returns>The modules that cannot be loaded, each with the reason.</returns>
    public async Task<IReadOnlyList<CodeProblem>> CheckAsync(PipelineConfiguration pipeline, bool prepares = false) =>
        (await LoadAllAsync(pipeline, prepares).ConfigureAwait(false)).Problems;

    /// <summary>Does the work of <see cref="CheckAsync(PipelineConfiguration, bool)"/>, and also returns the loaded code, which must not be called.</summary>
    public async Task<(IReadOnlyList<CodeProblem> Problems, IReadOnlyDictionary<string, IModule?> Modules)> LoadAllAsync(
        PipelineConfiguration pipeline, bool prepares)
    {
        if (prepares) DiscardPrepared(_ => true);
        var loaded = (await Task.WhenAll(WithCode(pipeline).Select(async module =>
            KeyValuePair.Create(module.Name, await CheckAsync(module, pipeline.CodeTables, prepares).ConfigureAwait(false)))).ConfigureAwait(false))
            .ToDictionary(StringComparer.Ordinal);
        List<CodeProblem> problems = [];
        foreach (var module in WithCode(pipeline))
        {
            var (made, problem) = loaded[module.Name];
            if (problem is not null) problems.Add(problem);
            else if (module is { SharesSettings: true, Handler: { } handler } && SharedSettings.Check(made, loaded[handler.Name].Module) is { } unused)
                problems.Add(new CodeProblem(module.Name, unused) { Fault = new(ModuleKey.Settings, unused) });
        }

        if (prepares && problems.Count > 0) DiscardPrepared(_ => true);
        return (problems, loaded.ToDictionary(entry => entry.Key, entry => entry.Value.Module, StringComparer.Ordinal));
    }

    /// <summary>Loads a module and its batch handler again, from their files or their deployed archive. Both change only if both load.</summary>
    /// <returns>Why the code cannot be loaded, or null if the next <see cref="Use"/> returns the new code.</returns>
    public async Task<string?> ReloadAsync(string name)
    {
        List<ModuleConfiguration> declared;
        lock (gate) declared = [.. modules.Values.Select(entry => entry.Made).Where(module => (module.HandlerOf ?? module.Name) == name)];
        if (declared.Count == 0) return "the module has no \"code\" in the pipeline, so there is nothing to reload";

        // The operator receives the reason for a failure. It must not affect the health of the code that still runs.
        var isLoaded = false;
        var loaded = await Task.WhenAll(declared.Select(module => LoadAsync(module, codeTables, text =>
        {
            if (isLoaded) warn(text);
        }))).ConfigureAwait(false);
        var problem = declared.Zip(loaded, (module, one) =>
                one.Problem is { } found ? $"{(module.HandlerOf is null ? "" : "batch handler: ")}{found.Problem}" : null)
            .FirstOrDefault(text => text is not null) ?? (loaded is [var first, var second] ? SharedSettings.Check(first.Module, second.Module) : null);
        if (problem is not null)
        {
            await Task.WhenAll(loaded.Select(one => CloseAsync(one.Module))).ConfigureAwait(false);
            return problem;
        }

        isLoaded = true;
        lock (gate)
        {
            foreach (var (module, made) in declared.Zip(loaded.Select(one => one.Module!)))
            {
                if (made is IVersionedModule versioned) logger.ModuleAssemblyLoaded(module.Name, versioned.Version);
                // Another version of the pipeline may have been applied in the meantime.
                var isCurrent = modules.TryGetValue(module.Name, out var now) && IsSame(now.Made, module, made);
                Retire(isCurrent ? now.Module : made);
                if (isCurrent) modules[module.Name] = (module, made);
            }
        }

        return null;
    }

    public async ValueTask DisposeAsync()
    {
        DiscardPrepared(_ => true);
        List<IModule> all;
        Task unloaded;
        lock (gate)
        {
            all = [.. retired, .. modules.Values.Select(entry => entry.Module)];
            unloaded = Task.WhenAll(unloading);
            retired.Clear();
            modules.Clear();
        }

        await Task.WhenAll(all.Select(CloseAsync).Append(WithinLimit(unloaded))).ConfigureAwait(false);
    }

    private static Task CloseAsync(IModule? module) => module switch
    {
        WorkerModule worker => worker.DisposeAsync().AsTask(),
        RenewableModule instances => WithinLimit(instances.RetireAsync()),
        _ => Task.CompletedTask,
    };

    private WorkerLog CreateLog(string module, Action<string> onWarning) => new(module, logger, onWarning, time) { LimitsOutput = LimitsOutput };

    // A call or the cleanup of a C# module may never end.
    private static Task<Task> WithinLimit(Task unloaded) => Task.WhenAny(unloaded, Task.Delay(DisposeLimit));

    // The folder becomes part of the declaration, so that another archive counts as other code.
    private IEnumerable<ModuleConfiguration> WithCode(PipelineConfiguration pipeline) =>
        from module in pipeline.Modules.Values.Concat(pipeline.Handlers)
        where module is { Enabled: true, Code: not null }
        let archive = pipeline.Deployment.ArchiveOf(module.HandlerOf ?? module.Name)
        select module with
        {
            Code = archive is null ? module.Code : module.Code! with { DeployedFolder = Archives!.FolderOf(archive) },
            Inputs = InputSchema.Of(pipeline, module),
        };

    public static bool IsSame(
        IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>> one, IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>> other) =>
        JsonSerializer.Serialize(one) == JsonSerializer.Serialize(other);

    // Compares the settings that a module's processes receive at startup. A typed input also depends on the declared fields.
    private static bool IsSame(ModuleConfiguration one, ModuleConfiguration other, IModule? made) =>
        (one.Code, one.Python, one.Settings, one.Pool) == (other.Code, other.Python, other.Settings, other.Pool) && one.Files.SequenceEqual(other.Files)
        && (one.SharesSettings, one.SharesFile) == (other.SharesSettings, other.SharesFile) && (one.MaxStations > 0) == (other.MaxStations > 0)
        && Equals(one.Arrays, other.Arrays) && (ModuleInstances.InputOf(made) is null || one.Inputs == other.Inputs);

    private async Task<(IModule? Module, CodeProblem? Problem)> CheckAsync(
        ModuleConfiguration module, IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>> tables, bool prepares)
    {
        IModule? running;
        lock (gate)
        {
            running = modules.TryGetValue(module.Name, out var known) && IsSame(known.Made, module, known.Module) && IsSame(codeTables, tables)
                && known.Module is RenewableModule or PythonModule { Workers.Status: { Failure: null, Version: not null } } ? known.Module : null;
        }

        if (running is not null)
        {
            try
            {
                // The module keeps running, but it needs its data files for another process or instance.
                if (module.Files.Count > 0) CodeFinder.FindDataFiles(module, CodeFinder.FindFile(module.Code!, code).File, code);
                return (running, null);
            }
            catch (ModuleLoadException wrong)
            {
                return (null, CodeProblem.Of(module.Name, wrong));
            }
        }

        var candidate = new PreparedModule(module, tables, warn);
        var (made, problem) = await LoadAsync(module, tables, candidate.Warn).ConfigureAwait(false);
        if (prepares && problem is null) Keep(candidate, made!);
        else await CloseAsync(made).ConfigureAwait(false);
        return (made, problem);
    }

    // The caller owns the module, even if there is a problem.
    private async Task<(IModule? Module, CodeProblem? Problem)> LoadAsync(
        ModuleConfiguration module, IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>> tables, Action<string> onWarning)
    {
        try
        {
            var made = await CreateAsync(module, tables, onWarning).ConfigureAwait(false);
            var failure = made is WorkerModule worker ? await worker.Workers.LoadAsync().ConfigureAwait(false) : null;
            return (made, failure is null ? null : new CodeProblem(module.Name, failure));
        }
        catch (ModuleLoadException wrong)
        {
            return (null, CodeProblem.Of(module.Name, wrong));
        }
    }

    private void Keep(PreparedModule candidate, IModule module)
    {
        candidate.Module = module;
        lock (gate)
        {
            DiscardPrepared(other => other.Declared.Name == candidate.Declared.Name);
            prepared[candidate.Declared.Name] = candidate;
            candidate.Expiry = time.CreateTimer(_ => DiscardPrepared(other => other == candidate), null, PreparedModule.Lifetime, Timeout.InfiniteTimeSpan);
        }
    }

    private PreparedModule? TakePrepared(ModuleConfiguration module)
    {
        if (!prepared.TryGetValue(module.Name, out var found)) return null;
        if (!IsSame(found.Declared, module, found.Module) || !IsSame(found.Tables, codeTables)) return null;
        prepared.Remove(module.Name);
        found.Expiry?.Dispose();
        return found;
    }

    private void DiscardPrepared(Func<PreparedModule, bool> matches)
    {
        lock (gate)
        {
            foreach (var unused in prepared.Values.Where(matches).ToList())
            {
                prepared.Remove(unused.Declared.Name);
                unused.Expiry?.Dispose();
                Retire(unused.Take());
            }
        }
    }

    private IModule Begin(ModuleConfiguration module, PreparedModule? ready)
    {
        try
        {
            var made = ready?.Start() ?? CreateAsync(module, codeTables, warn).GetAwaiter().GetResult();
            if (made is IVersionedModule loaded) logger.ModuleAssemblyLoaded(module.Name, loaded.Version);
            if (made is WorkerModule worker) _ = worker.Workers.LoadAsync();
            return made;
        }
        catch (ModuleLoadException wrong)
        {
            warn($"Module {module.Name} is not running: {wrong.Message}");
            return new MissingModule(module.Name, wrong.Message);
        }
    }

    private async Task<IModule> CreateAsync(
        ModuleConfiguration module, IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>> tables, Action<string> onWarning)
    {
        if (module.Code!.DeployedFolder is { } deployed) Archives?.Require(deployed);
        var (folder, file) = CodeFinder.FindFile(module.Code, code);
        var files = CodeFinder.FindDataFiles(module, file, code);
        var settings = CodeFinder.FillIn(module.Settings, code);
        var (limits, log) = (limitsOf(module.Pool), CreateLog(module.Name, onWarning));
        if (module.Code.Language == ModuleLanguage.Python)
        {
            if (IsWindows) throw new ModuleLoadException(WindowsAdvice);
            var python = new PythonCode(CodeFinder.FindPython(module.Python, code), folder, settings, tables)
            {
                Files = files, Declaration = ModuleVersions.Declaration(module), Sources = SourcesOf?.Invoke(module.Name), Variables = code.Variables,
            };
            return new PythonModule(module, python, limits, log, time);
        }

        var csharp = new CSharpCode(module.Name, file, module.Code.Name)
        {
            Folder = folder, IsDeployed = folder == module.Code.DeployedFolder, Inputs = module.Inputs!,
            Settings = settings, Tables = tables, Files = files, Declaration = ModuleVersions.Declaration(module),
            IsHandler = module.HandlerOf is not null, IsVectorized = module.MaxStations > 0, SharesSettings = module.SharesSettings,
        };
        var runsInWorker = limits.IsRehearsal && CSharpWorker.IsSupported && !ModuleAssembly.NeedsApplication(csharp, Services);
        if (!runsInWorker) return await ConstructAsync(module, csharp, Services with { Log = log }, onWarning).ConfigureAwait(false);
        // As in the node, all calls share one instance.
        var threads = limits.Calls;
        return new WorkerModule(module, workers => CSharpWorker.Start(csharp, threads, workers), new WorkerLimits(1, threads), log, time);
    }

    private async Task<RenewableModule> ConstructAsync(ModuleConfiguration module, CSharpCode csharp, ModuleServices services, Action<string> onWarning)
    {
        Task<VersionedModule>? creation = null;
        try
        {
            if (Probes && CSharpWorker.IsSupported) await CSharpWorker.ProbeAsync(csharp, time).ConfigureAwait(false);
            // A constructor that hangs cannot be stopped, so it gets a thread that can be abandoned.
            creation = Task.Factory.StartNew(() => ModuleVersions.Create(csharp, services), default, TaskCreationOptions.LongRunning, TaskScheduler.Default);
            var first = await creation.WaitAsync(WorkerGroup.StartLimit, time).ConfigureAwait(false);
            BackgroundExceptions.Catch(ModuleAssembly.ContextOf(first.Code), RenewableModule.Reporter(module.Name, onWarning, "in its background work"));
            var type = ModuleInstances.TypeOf(first.Code);
            if (StaleLibraries.Describe(first) is { } stale) first.Log?.Hint(stale);
            var callTimeout = TimeSpan.FromMilliseconds(module.CallTimeoutMs);
            return new RenewableModule(first, () => ModuleVersions.Create(csharp, services, type), callTimeout, onWarning, time);
        }
        catch (TimeoutException)
        {
            _ = creation?.ContinueWith(
                late => RetiredCode.UnloadAsync([late.Result.Code]), default, TaskContinuationOptions.OnlyOnRanToCompletion, TaskScheduler.Default);
            throw new ModuleLoadException($"the constructor of {csharp.TypeName} did not return within {WorkerGroup.StartLimit.TotalSeconds:0} s");
        }
    }

    private void Retire(IModule? module)
    {
        unloading.RemoveAll(task => task.IsCompleted);
        if (module is RenewableModule instances) unloading.Add(instances.RetireAsync());
        if (module is not WorkerModule worker) return;
        worker.Workers.Retire();
        retired.RemoveAll(gone => gone.Workers is { Status.Processes.Count: 0, Waiting.Count: 0 });
        retired.Add(worker);
    }
}

/// <summary>A placeholder for a module that could not be loaded. Every call fails with the reason.</summary>
internal sealed class MissingModule(string name, string reason) : SynchronousModule, IUnloadableModule
{
    public override string Name => name;
    public string Reason => reason;

    public override ModuleResult Call(ModuleInput input, CancellationToken cancellation) => throw new ModuleLoadException(reason);
}
