using System.Collections.Concurrent;
using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Stations;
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
    private readonly List<(string Module, (string Station, string Reason) Call)> noResults = [];
    private readonly ConcurrentDictionary<(string Module, string Station), JsonElement> states = new();
    private readonly ConcurrentDictionary<ModuleInput, Exception> exceptions = new();
    private readonly List<CallFailure> failures = [];
    private readonly List<JsonElement> deadLetters = [];
    private readonly PipelineConfiguration pipeline;
    private readonly HashSet<string> withoutCode = [];
    private readonly HashSet<CallFailure> expected = [];

    private PipelineRun(PipelineConfiguration pipeline) => this.pipeline = pipeline;

    /// <summary>Gets the dead letters, each with a <c>reason</c> and a <c>detail</c>. For failed module calls, see <see cref="FailuresOf"/>.</summary>
    public IReadOnlyList<JsonElement> DeadLetters => deadLetters;

    /// <summary>Processes all records and then advances virtual time by 60 seconds, so that the timers and deadlines in that period fire.</summary>
    /// <remarks>After a failed call, the queries throw <see cref="InvalidOperationException"/>, unless the test has expected the failure by calling
    /// <see cref="FailuresOf"/> first. A query for a module that is not declared, or that has no code, throws <see cref="ArgumentException"/>.</remarks>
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
        var run = new PipelineRun(pipeline);
        // The code of a replaced module need not have been built.
        var toLoad = pipeline.Modules.ToDictionary(
            entry => entry.Key, entry => modules.Any(given => given.Name == entry.Key) ? entry.Value with { Code = null } : entry.Value);
        await using var loaded = LocalModules.Load(pipeline with { Modules = toLoad }, CodeOptions.Beside(pipelineFile), Console.Error);
        var all = new Dictionary<string, IModule>(loaded.ByName, StringComparer.Ordinal);
        foreach (var module in modules)
        {
            if (pipeline.Modules.GetValueOrDefault(module.Name) is { } declared
                && ModuleDeclaration.Mismatch(module, declared, pipeline) is { } mismatch)
                throw new ModuleLoadException($"Cannot run module {module.Name}: {mismatch}.");
        }

        foreach (var module in modules.Concat(handlers.Select(handler => new HandlerModule(handler))))
        {
            run.CheckName(module.Name);
            all[module.Name] = ModuleVersions.WithVersion(module, loaded.CreateLog(module.Name));
        }

        run.withoutCode.UnionWith(pipeline.Modules.Values.Where(module => module.Enabled).Select(module => module.Name).Except(all.Keys));
        ModuleDeclaration.Announce(all, pipeline);
        run.Process(all, records);
        return run;
    }

    /// <summary>Returns this run if it has no failed call and no dead letter.</summary>
    /// <exception cref="InvalidOperationException">Describes the first failure, and has the module's exception as its inner exception.</exception>
    public PipelineRun EnsureSuccess()
    {
        if (failures is [var failure, ..]) throw new InvalidOperationException(failure.ToString(), failure.Exception);
        if (deadLetters is [var deadLetter, ..]) throw new InvalidOperationException($"The run has a dead letter: {deadLetter}");
        return this;
    }

    /// <summary>Returns the failed calls of the module and of its batch handler, in call order, and marks them as expected.</summary>
    public IReadOnlyList<CallFailure> FailuresOf(string module)
    {
        CheckName(module);
        var found = failures.FindAll(failure => failure.Module == module || failure.Module == HandlerModule.NameFor(module));
        expected.UnionWith(found);
        return found;
    }

    /// <summary>Returns the inputs that the module was called with, in call order.</summary>
    public IReadOnlyList<ModuleInput> InputsOf(string module) => Select(calls, module);

    /// <summary>Returns the module's per-station results in upload order. For a module with a batch handler, these are the handler's inputs.</summary>
    public IReadOnlyList<JsonElement> ResultsOf(string module) => Select(results, module);

    /// <summary>Returns the batches that the module's batch handler was called with, in call order. Each retry repeats its batch.</summary>
    public IReadOnlyList<BatchResults> HandlerCallsOf(string module) => [.. InputsOf(HandlerModule.NameFor(module)).Select(HandlerModule.Read)];

    /// <summary>Returns the uploads that would be written to the module's output topic, in order.</summary>
    public IReadOnlyList<JsonElement> UploadsOf(string module) => Select(uploads, module);

    /// <summary>Returns the module's calls that ended with <see cref="ModuleResult.NoResult"/>, in call order.</summary>
    public IReadOnlyList<(string Station, string Reason)> NoResultsOf(string module) => Select(noResults, module);

    /// <summary>
    /// Returns the private state that the module's last successful call left for the station, or null if there is none. For the state that each call
    /// received, read <see cref="ModuleInput.State"/> from <see cref="InputsOf"/>.
    /// </summary>
    public JsonElement? StateOf(string module, string station)
    {
        CheckQuery(module);
        return states.TryGetValue((module, station), out var state) && state.GetPropertyCount() > 0 ? state : null;
    }

    private List<T> Select<T>(IEnumerable<(string Module, T Value)> entries, string module)
    {
        CheckQuery(module);
        var found = entries.Where(entry => entry.Module == module).Select(entry => entry.Value).ToList();
        // The records can supply the outcomes of a module without code.
        if (found.Count == 0 && withoutCode.Contains(module))
            throw new ArgumentException($"Module {module} has no code in this run. Pass it to OfAsync", nameof(module));
        return found;
    }

    private void CheckName(string module)
    {
        var names = pipeline.Modules.Keys.Concat(pipeline.Handlers.Select(handler => handler.Name)).ToList();
        if (!names.Contains(module))
            throw new ArgumentException($"The pipeline does not declare \"{module}\"{NearestName.Suggest(module, names)}", nameof(module));
    }

    private void CheckQuery(string module)
    {
        CheckName(module);
        if (failures.Find(failure => !expected.Contains(failure)) is { } unexpected)
            throw new InvalidOperationException($"{unexpected}\nIf the test expects this failure, call FailuresOf first.", unexpected.Exception);
    }

    private void Process(Dictionary<string, IModule> modules, string records)
    {
        using var effects = new StringWriter();
        var recorders = modules.ToDictionary(entry => entry.Key, IModule (entry) => new Recorder(entry.Key, entry.Value, this));
        TraceFile.Run(pipeline, recorders, "records", records, effects, settleMs: OfflineRunner.SettleMs, decorate: trace => new FailureObserver(trace, this));
        var lines = effects.ToString().Split('\n', StringSplitOptions.RemoveEmptyEntries);
        foreach (var line in lines.Where(line => line.StartsWith("{\"event\":\"nothing\"", StringComparison.Ordinal)))
        {
            var call = JsonElement.Parse(line);
            noResults.Add((call.GetProperty("module").GetString()!, (call.GetProperty("station").GetString()!, call.GetProperty("reason").GetString()!)));
        }

        HashSet<(string Module, string? Batch, int Revision)> handled = [];
        foreach (var line in lines)
        {
            if (line.StartsWith("{\"event\":\"upload\"", StringComparison.Ordinal)) AddUpload(JsonElement.Parse(line, Deep));
            if (line.StartsWith("{\"event\":\"dead-letter\"", StringComparison.Ordinal)) deadLetters.Add(JsonElement.Parse(line));
            if (!line.StartsWith("{\"event\":\"handler\"", StringComparison.Ordinal)) continue;
            var call = JsonElement.Parse(line, Deep);
            var module = call.GetProperty("module").GetString()!;
            if (handled.Add((module, call.GetProperty("batch").GetString(), call.GetProperty("revision").GetInt32())))
                results.AddRange(call.GetProperty("results").EnumerateArray().Select(result => (module, result)));
        }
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

    private sealed class FailureObserver(IOfflineObserver trace, PipelineRun run) : IOfflineObserver
    {
        public CallOutcome? OnCall(OfflineRunner runner, ModuleCall call)
        {
            var outcome = trace.OnCall(runner, call);
            run.exceptions.TryRemove(call.Input, out var exception);
            if (outcome is not { IsSuccess: false } failed || AttemptPolicy.IsRetried(call.Module, call.Id.Attempt, failed)) return outcome;
            run.failures.Add(new CallFailure(call.Module.Name, call.Input.Station, failed.Reason, exception));
            return outcome;
        }

        public void OnEvent(OfflineRunner runner, ShardEvent happened) => trace.OnEvent(runner, happened);

        public void OnRecord(in LogRecord record) => trace.OnRecord(record);
    }

    private sealed class Recorder(string name, IModule module, PipelineRun run) : IModule
    {
        public string Name => name;

        public async ValueTask<ModuleResult> CallAsync(ModuleInput input, CancellationToken cancellation)
        {
            run.calls.Enqueue((name, input));
            ModuleResult result;
            try
            {
                result = await module.CallAsync(input, cancellation).ConfigureAwait(false);
            }
            catch (Exception failure) when (!cancellation.IsCancellationRequested)
            {
                run.exceptions[input] = failure;
                throw;
            }

            if (!result.State.IsEmpty && CallOutcome.Of(result).Kind != CallOutcomeKind.Error)
                run.states[(name, input.Station)] = JsonElement.Parse(result.State.Span);
            return result;
        }
    }
}
