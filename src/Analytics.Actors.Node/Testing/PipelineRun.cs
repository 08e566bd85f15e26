using System.Text.Json;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Offline;
using Analytics.Actors.Node.Tracing;

namespace Analytics.Actors.Node.Testing;

/// <summary>
/// Runs recorded records through a pipeline in virtual time, without Kafka or a database. Use it in module tests to check the inputs that a module
/// receives and the uploads that it produces. The input has the formats of <c>analytics trace</c>: lines of the form <c>{"topic": ..., "timestamp":
/// MS, "value": ...}</c>, the output of <c>analytics records</c> or <c>kcat -J</c>, or plain record values.
/// </summary>
public class PipelineRun
{
    private readonly PipelineConfiguration pipeline;
    private readonly IReadOnlySet<string> withoutCode;
    private readonly RunLog log;
    private readonly HashSet<CallFailure> expected = [];

    private protected PipelineRun(RunSetup setup) => (pipeline, withoutCode, log) = (setup.Pipeline, setup.WithoutCode, setup.Log);

    /// <summary>Gets the dead letters, each with a <c>reason</c> and a <c>detail</c>. For failed module calls, see <see cref="FailuresOf"/>.</summary>
    public IReadOnlyList<JsonElement> DeadLetters => [.. log.DeadLetters];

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
        var setup = await RunSetup.LoadAsync(pipelineFile, modules, handlers).ConfigureAwait(false);
        await using var disposal = setup.ConfigureAwait(false);
        await setup.RunAsync(() =>
            TraceFile.Run(setup.Pipeline, setup.Modules, "records", records, setup.Effects, settleMs: OfflineRunner.SettleMs, decorate: setup.Log.Watch))
            .ConfigureAwait(false);
        return new PipelineRun(setup);
    }

    /// <summary>Starts a run that the test drives step by step. Its virtual time moves only with those steps.</summary>
    /// <param name="pipelineFile">The path of the pipeline file. Its module code is loaded from the <c>modules</c> folder next to it.</param>
    /// <param name="modules">Module instances to run. Each one replaces any other module of the same name.</param>
    /// <exception cref="BadArgumentsException">The pipeline is invalid. The message gives the location of the error.</exception>
    public static Task<PipelineSteps> StartAsync(string pipelineFile, params IReadOnlyList<IModule> modules) => StartAsync(pipelineFile, modules, []);

    /// <inheritdoc cref="StartAsync(string, IReadOnlyList{IModule})" />
    /// <param name="pipelineFile">The path of the pipeline file.</param>
    /// <param name="modules">Module instances to run. Each one replaces any other module of the same name.</param>
    /// <param name="handlers">Batch handler instances to run. Each one replaces the handler that the pipeline declares for its module.</param>
    public static async Task<PipelineSteps> StartAsync(string pipelineFile, IReadOnlyList<IModule> modules, IReadOnlyList<IBatchHandler> handlers) =>
        new(await RunSetup.LoadAsync(pipelineFile, modules, handlers).ConfigureAwait(false));

    /// <summary>Returns this run if it has no failed call and no dead letter.</summary>
    /// <exception cref="InvalidOperationException">Describes the first failure, and has the module's exception as its inner exception.</exception>
    public PipelineRun EnsureSuccess()
    {
        if (log.Failures.TryPeek(out var failure)) throw new InvalidOperationException(failure.ToString(), failure.Exception);
        if (log.DeadLetters.TryPeek(out var deadLetter)) throw new InvalidOperationException($"The run has a dead letter: {deadLetter}");
        return this;
    }

    /// <summary>Returns the failed calls of the module and of its batch handler, in call order, and marks them as expected.</summary>
    public IReadOnlyList<CallFailure> FailuresOf(string module)
    {
        RunSetup.CheckName(pipeline, module);
        var found = log.Failures.Where(failure => failure.Module == module || failure.Module == HandlerModule.NameFor(module)).ToList();
        expected.UnionWith(found);
        return found;
    }

    /// <summary>Returns the inputs that the module was called with, in call order.</summary>
    public IReadOnlyList<ModuleInput> InputsOf(string module) => Select(log.Calls, module);

    /// <summary>Returns the module's per-station results in upload order. For a module with a batch handler, these are the handler's inputs.</summary>
    public IReadOnlyList<JsonElement> ResultsOf(string module) => Select(log.Results, module);

    /// <summary>Returns the batches that the module's batch handler was called with, in call order. Each retry repeats its batch.</summary>
    public IReadOnlyList<BatchResults> HandlerCallsOf(string module) => [.. InputsOf(HandlerModule.NameFor(module)).Select(HandlerModule.Read)];

    /// <summary>Returns the uploads that would be written to the module's output topic, in order.</summary>
    public IReadOnlyList<JsonElement> UploadsOf(string module) => Select(log.Uploads, module);

    /// <summary>Returns the module's calls that ended with <see cref="ModuleResult.NoResult"/>, in call order.</summary>
    public IReadOnlyList<(string Station, string Reason)> NoResultsOf(string module) => Select(log.NoResults, module);

    /// <summary>
    /// Returns the private state that the module's last successful call left for the station, or null if there is none. For the state that each call
    /// received, read <see cref="ModuleInput.State"/> from <see cref="InputsOf"/>.
    /// </summary>
    public JsonElement? StateOf(string module, string station)
    {
        CheckQuery(module);
        return log.States.TryGetValue((module, station), out var state) && state.GetPropertyCount() > 0 ? state : null;
    }

    /// <summary>Returns the items that the module's successful calls have sent, in order.</summary>
    public IReadOnlyList<(string Topic, string Key, JsonElement Item)> ItemsOf(string module) => Select(log.Items, module);

    /// <summary>Returns the due times of the module's pending timers for the station, by name.</summary>
    public IReadOnlyDictionary<string, DateTimeOffset> TimersOf(string module, string station)
    {
        CheckQuery(module);
        return log.Timers.Where(timer => timer.Key.Module == module && timer.Key.Station == station)
            .ToDictionary(timer => timer.Key.Name, timer => timer.Value);
    }

    private List<T> Select<T>(IEnumerable<(string Module, T Value)> entries, string module)
    {
        CheckQuery(module);
        var found = entries.Where(entry => entry.Module == module).Select(entry => entry.Value).ToList();
        // The records can supply the outcomes of a module without code.
        if (found.Count == 0 && withoutCode.Contains(module))
            throw new ArgumentException($"Module {module} has no code in this run. Pass it to OfAsync or StartAsync", nameof(module));
        return found;
    }

    private void CheckQuery(string module)
    {
        RunSetup.CheckName(pipeline, module);
        if (log.Failures.FirstOrDefault(failure => !expected.Contains(failure)) is { } unexpected)
            throw new InvalidOperationException($"{unexpected}\nIf the test expects this failure, call FailuresOf first.", unexpected.Exception);
    }
}
