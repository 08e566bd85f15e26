using System.Collections.Concurrent;
using System.Text.Json;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Modules;
using Analytics.Actors.Node.Offline;
using Analytics.Actors.Node.Tracing;

namespace Analytics.Actors.Node.Testing;

/// <summary>
/// Runs recorded records through a pipeline in virtual time, without Kafka or a database. Use it in module tests to check the inputs that a module
/// receives and the uploads that it produces. The input has the formats of <c>analytics trace</c>: lines of the form <c>{"topic": ..., "timestamp":
/// MS, "value": ...}</c>, the output of <c>analytics records</c> or <c>kcat -J</c>, or plain record values.
/// </summary>
public sealed class PipelineRun
{
    private static readonly JsonDocumentOptions Deep = new() { MaxDepth = 256 };

    private readonly ConcurrentQueue<(string Module, ModuleInput Input)> calls = new();
    private readonly List<(string Module, JsonElement Value)> uploads = [];
    private readonly List<(string Module, JsonElement Value)> results = [];
    private readonly List<(string Module, string Station, string Reason)> noResults = [];
    private readonly ConcurrentDictionary<(string Module, string Station), JsonElement> states = new();

    private PipelineRun()
    {
    }

    /// <summary>Processes all records and then advances virtual time by 60 seconds, so that the timers and deadlines in that period fire.</summary>
    /// <param name="pipelineFile">The path of the pipeline file. Module code that the pipeline references is loaded from the <c>modules</c> folder
    /// next to the file.</param>
    /// <param name="modules">Module instances to run. Each one replaces any other module of the same name.</param>
    /// <exception cref="BadArgumentsException">The pipeline is invalid. The message gives the location of the error.</exception>
    /// <exception cref="TraceInputException">A line of the records is invalid.</exception>
    public static Task<PipelineRun> OfAsync(string pipelineFile, string records, params IReadOnlyList<IModule> modules) =>
        OfAsync(pipelineFile, records, modules, []);

    /// <inheritdoc cref="OfAsync(string, string, IReadOnlyList{IModule})" />
    /// <param name="pipelineFile">The path of the pipeline file.</param>
    /// <param name="records">The records, one per line.</param>
    /// <param name="modules">Module instances to run. Each one replaces any other module of the same name.</param>
    /// <param name="handlers">Batch handler instances to run. Each one replaces the handler that the pipeline declares for its module.</param>
    public static async Task<PipelineRun> OfAsync(string pipelineFile, string records, IReadOnlyList<IModule> modules, IReadOnlyList<IBatchHandler> handlers)
    {
        var pipeline = InputFiles.Pipeline(pipelineFile);
        await using var loaded = LocalModules.Load(pipeline, CodeOptions.Beside(pipelineFile), Console.Error);
        var all = new Dictionary<string, IModule>(loaded.ByName, StringComparer.Ordinal);
        foreach (var module in modules)
        {
            if (pipeline.Modules.GetValueOrDefault(module.Name) is { } declared
                && Workers.VectorizedCode.Mismatch(declared.MaxStations > 0, module) is { } mismatch)
                throw new ModuleLoadException($"Cannot run module {module.Name}: {mismatch}.");
        }

        foreach (var module in modules.Concat(handlers.Select(handler => new HandlerModule(handler))))
            all[module.Name] = ModuleVersions.WithVersion(module);
        return Run(pipeline, all, "records", records);
    }

    /// <summary>Returns the inputs that the module was called with, in call order.</summary>
    public IReadOnlyList<ModuleInput> InputsOf(string module) => [.. calls.Where(call => call.Module == module).Select(call => call.Input)];

    /// <summary>Returns the module's per-station results in upload order. For a module with a batch handler, these are the handler's inputs.</summary>
    public IReadOnlyList<JsonElement> ResultsOf(string module) => [.. results.Where(result => result.Module == module).Select(result => result.Value)];

    /// <summary>Returns the batches that the module's batch handler was called with, in call order. Each retry repeats its batch.</summary>
    public IReadOnlyList<BatchResults> HandlerCallsOf(string module) => [.. InputsOf($"{module}.handler").Select(HandlerModule.Read)];

    /// <summary>Returns the uploads that would be written to the module's output topic, in order.</summary>
    public IReadOnlyList<JsonElement> UploadsOf(string module) => [.. uploads.Where(upload => upload.Module == module).Select(upload => upload.Value)];

    /// <summary>Returns the module's calls that ended with <see cref="ModuleResult.NoResult"/>, in call order.</summary>
    public IReadOnlyList<(string Station, string Reason)> NoResultsOf(string module) =>
        [.. noResults.Where(call => call.Module == module).Select(call => (call.Station, call.Reason))];

    /// <summary>
    /// Returns the private state that the module's last successful call left for the station, or null if there is none. For the state that each call
    /// received, read <see cref="ModuleInput.State"/> from <see cref="InputsOf"/>.
    /// </summary>
    public JsonElement? StateOf(string module, string station) =>
        states.TryGetValue((module, station), out var state) && state.GetPropertyCount() > 0 ? state : null;

    internal static PipelineRun Run(
        PipelineConfiguration pipeline, IReadOnlyDictionary<string, IModule> modules, string file, string records, string? topic = null,
        long extraMs = 0)
    {
        var run = new PipelineRun();
        using var effects = new StringWriter();
        TraceFile.Run(pipeline, modules.ToDictionary(entry => entry.Key, IModule (entry) => new Recorder(entry.Key, entry.Value, run)), file, records,
            effects, topic: topic, settleMs: OfflineRunner.SettleMs + extraMs);
        var lines = effects.ToString().Split('\n', StringSplitOptions.RemoveEmptyEntries);
        foreach (var line in lines.Where(line => line.StartsWith("{\"event\":\"nothing\"", StringComparison.Ordinal)))
        {
            var call = JsonElement.Parse(line);
            run.noResults.Add((call.GetProperty("module").GetString()!, call.GetProperty("station").GetString()!, call.GetProperty("reason").GetString()!));
        }

        HashSet<(string Module, string? Batch, int Revision)> handled = [];
        foreach (var line in lines)
        {
            if (line.StartsWith("{\"event\":\"upload\"", StringComparison.Ordinal)) run.AddUpload(JsonElement.Parse(line, Deep));
            if (!line.StartsWith("{\"event\":\"handler\"", StringComparison.Ordinal)) continue;
            var call = JsonElement.Parse(line, Deep);
            var module = call.GetProperty("module").GetString()!;
            if (handled.Add((module, call.GetProperty("batch").GetString(), call.GetProperty("revision").GetInt32())))
                run.results.AddRange(call.GetProperty("results").EnumerateArray().Select(result => (module, result)));
        }

        return run;
    }

    private void AddUpload(JsonElement effect)
    {
        var value = effect.GetProperty("value");
        var isCustom = effect.TryGetProperty("handler", out var name);
        if (!isCustom && !value.TryGetProperty("module", out name)) return;
        var module = name.GetString()!;
        uploads.Add((module, value));
        if (isCustom) return;
        if (value.TryGetProperty("stations", out var stations) || value.TryGetProperty("results", out stations))
            results.AddRange(stations.EnumerateArray().Select(result => (module, result)));
        else results.Add((module, value.GetProperty("output")));
    }

    private sealed class Recorder(string name, IModule module, PipelineRun run) : IModule
    {
        public string Name => name;

        public async ValueTask<ModuleResult> CallAsync(ModuleInput input, CancellationToken cancellation)
        {
            run.calls.Enqueue((name, input));
            var result = await module.CallAsync(input, cancellation).ConfigureAwait(false);
            if (!result.State.IsEmpty && CallOutcome.Of(result).Kind != CallOutcomeKind.Error)
                run.states[(name, input.Station)] = JsonElement.Parse(result.State.Span);
            return result;
        }
    }
}
