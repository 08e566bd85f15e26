using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Modules;

namespace Analytics.Actors.Node.Testing;

/// <summary>The pipeline and the modules of a <see cref="PipelineRun"/>. It works on threads of its own, because an offline run waits for each call.</summary>
internal sealed class RunSetup : IAsyncDisposable
{
    private readonly LocalModules loaded;

    private RunSetup(PipelineConfiguration pipeline, LocalModules loaded, IReadOnlyList<IModule> given)
    {
        Pipeline = pipeline;
        this.loaded = loaded;
        var all = new Dictionary<string, IModule>(loaded.ByName, StringComparer.Ordinal);
        foreach (var module in given) all[module.Name] = ModuleVersions.WithVersion(module, loaded.CreateLog(module.Name));
        WithoutCode = pipeline.Modules.Values.Where(module => module.Enabled).Select(module => module.Name).Except(all.Keys).ToHashSet();
        ModuleDeclaration.Announce(all, pipeline);
        Modules = all.ToDictionary(entry => entry.Key, entry => Log.Watch(entry.Key, entry.Value));
    }

    public PipelineConfiguration Pipeline { get; }

    public IReadOnlyDictionary<string, IModule> Modules { get; }

    public IReadOnlySet<string> WithoutCode { get; }

    public RunLog Log { get; } = new();

    /// <summary>Receives the trace.</summary>
    public StringWriter Effects { get; } = new();

    public static async Task<RunSetup> LoadAsync(string pipelineFile, IReadOnlyList<IModule> modules, IReadOnlyList<IBatchHandler> handlers)
    {
        var pipeline = InputFiles.Pipeline(pipelineFile);
        foreach (var module in modules)
        {
            if (pipeline.Modules.GetValueOrDefault(module.Name) is { } declared && ModuleDeclaration.Mismatch(module, declared, pipeline) is { } mismatch)
                throw new ModuleLoadException($"Cannot run module {module.Name}: {mismatch}.");
        }
        List<IModule> given = [.. modules, .. handlers.Select(handler => new HandlerModule(handler))];
        foreach (var module in given) CheckName(pipeline, module.Name);

        // The code of a replaced module need not have been built.
        var toLoad = pipeline.Modules.ToDictionary(
            entry => entry.Key, entry => modules.Any(module => module.Name == entry.Key) ? entry.Value with { Code = null } : entry.Value);
        var loaded = await Task.Run(() => LocalModules.Load(pipeline with { Modules = toLoad }, CodeOptions.Beside(pipelineFile), Console.Error))
            .ConfigureAwait(false);
        try
        {
            return new RunSetup(pipeline, loaded, given);
        }
        catch
        {
            await loaded.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    public static void CheckName(PipelineConfiguration pipeline, string module)
    {
        var names = pipeline.Modules.Keys.Concat(pipeline.Handlers.Select(handler => handler.Name)).ToList();
        if (!names.Contains(module))
            throw new ArgumentException($"The pipeline does not declare \"{module}\"{NearestName.Suggest(module, names)}", nameof(module));
    }

    /// <summary>Runs work that writes to <see cref="Effects"/>, and adds those effects to the log. Only one may run at a time.</summary>
    public Task RunAsync(Action work) => Task.Factory.StartNew(
        () =>
        {
            work();
            Log.Read(Effects.ToString());
            Effects.GetStringBuilder().Clear();
        },
        CancellationToken.None, TaskCreationOptions.LongRunning | TaskCreationOptions.RunContinuationsAsynchronously, TaskScheduler.Default);

    public ValueTask DisposeAsync() => loaded.DisposeAsync();
}
