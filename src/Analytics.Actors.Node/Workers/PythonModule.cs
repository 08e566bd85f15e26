using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Workers.Healing;

namespace Analytics.Actors.Node.Workers;

/// <summary>The resolved interpreter, location and settings of a Python module.</summary>
/// <param name="Interpreter">The path of the Python executable.</param>
/// <param name="Folder">The root folder for imports.</param>
/// <param name="Settings">A JSON object that may contain secrets, or null if there are no settings.</param>
/// <param name="Tables">The pipeline's code tables. A declared setting that has the name of a table and no value receives that table.</param>
internal sealed record PythonCode(string Interpreter, string Folder, string? Settings, IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>> Tables)
{
    /// <summary>The paths of the module's data files, by their names in the pipeline.</summary>
    public IReadOnlyDictionary<string, string> Files { get; init; } = new Dictionary<string, string>();

    /// <summary>The part of the version that comes from the pipeline. It contains no secrets.</summary>
    public string Declaration { get; init; } = "";

    /// <summary>The <see cref="LoadedCode.Sources"/> to run instead of the files, or null.</summary>
    public IReadOnlyDictionary<string, string>? Sources { get; init; }
}

/// <summary>A Python module. Its calls run in dedicated worker processes.</summary>
internal sealed class PythonModule : IExecutorModule, IRenewable, IAsyncDisposable
{
    private const string Replaced = "the module was reloaded before the call started. Repeat the call";

    private readonly ModuleConfiguration module;

    public PythonModule(ModuleConfiguration module, PythonCode code, WorkerLimits limits, WorkerLog log, TimeProvider time)
    {
        this.module = module;
        Workers = new WorkerGroup(
            limits, listener => new WorkerProcess(Start(code.Interpreter, limits), Define(code, limits.Threads), listener, module.Arrays),
            log, time, () => WorkerProcess.MemoryShare, isVectorized: module.MaxStations > 0);
    }

    public string Name => module.Name;

    public WorkerGroup Workers { get; }

    ICallExecutor IExecutorModule.Executor => Workers;

    public ValueTask<ModuleResult> CallAsync(ModuleInput input, CancellationToken cancellation) =>
        CallAsync(new ModuleCall(default, module, input), cancellation);

    public ValueTask<ModuleResult> CallAsync(ModuleCall call, CancellationToken cancellation)
    {
        var result = new TaskCompletionSource<ModuleResult>(TaskCreationOptions.RunContinuationsAsynchronously);
        Workers.Enqueue([call], (_, report) =>
        {
            if (report.Outcome is not { } outcome) return;
            if (outcome.IsSuccess) result.TrySetResult(ResultOf(outcome));
            else result.TrySetException(new ModuleCallException(outcome.Kind == CallOutcomeKind.Deferred ? Replaced : outcome.Reason));
        });
        return new ValueTask<ModuleResult>(WaitForResultAsync());

        async Task<ModuleResult> WaitForResultAsync()
        {
            await using var dropping = cancellation.Register(() => Workers.Drop(other => ReferenceEquals(other, call))).ConfigureAwait(false);
            return await result.Task.WaitAsync(cancellation).ConfigureAwait(false);
        }
    }

    public void Renew() => Workers.Renew();

    public ValueTask DisposeAsync() => Workers.DisposeAsync();

    private static ModuleResult ResultOf(in CallOutcome outcome)
    {
        var result = outcome.Kind == CallOutcomeKind.Nothing ? ModuleResult.NoResult(outcome.Reason) : ModuleResult.FromJson(outcome.Json);
        return (outcome.State.IsEmpty ? result : result.WithState(outcome.State)) with { Version = outcome.Version };
    }

    private byte[] Define(PythonCode code, int threads) => System.Text.Encoding.UTF8.GetBytes(new JsonObject
    {
        ["place"] = module.Code!.Location,
        ["name"] = module.Code.Name,
        ["folders"] = new JsonArray(code.Folder),
        ["settings"] = code.Settings is { } settings ? JsonNode.Parse(settings) : null,
        ["tables"] = JsonSerializer.SerializeToNode(code.Tables),
        ["isHandler"] = module.HandlerOf is not null,
        ["sharesSettings"] = module.SharesSettings,
        ["sharesFile"] = module.SharesFile,
        ["threads"] = threads,
        ["numpy"] = module.UsesNumPy,
        ["vectorized"] = module.MaxStations > 0,
        ["files"] = JsonSerializer.SerializeToNode(code.Files),
        ["declaration"] = code.Declaration,
        ["sources"] = JsonSerializer.SerializeToNode(code.Sources ?? Workers.PinnedSources),
        ["stateBytesMax"] = ModuleResult.StateBytesMax,
    }.ToJsonString());

    private ProcessStartInfo Start(string interpreter, WorkerLimits limits)
    {
        string[] descriptors = limits.Terminal is not { } terminal ? [] : [$"{terminal.Input}", $"{terminal.Output}"];
        // As an argument, the module name appears in process listings.
        var start = new ProcessStartInfo(interpreter, [Path.Combine(AppContext.BaseDirectory, "python", "analytics_worker.py"), Name, .. descriptors])
        {
            RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true, UseShellExecute = false,
        };
        NodeVariables.WithoutNodeVariables(start);
        if (limits.IsRehearsal) start.Environment["ANALYTICS_REHEARSAL"] = "1";
        return start;
    }
}

/// <summary>The exception for a failed call of a Python module. The message is the first line of the error.</summary>
internal sealed class ModuleCallException(string message) : Exception(message);
