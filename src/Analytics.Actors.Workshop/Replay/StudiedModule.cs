using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Windows.Shaping;
using Analytics.Actors.Modules.Code;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Modules;
using Microsoft.Extensions.Logging.Abstractions;

namespace Analytics.Actors.Workshop.Replay;

/// <summary>
/// Loads a module from the pipeline file and calls it for an evaluation in worker processes, as a node does. The caller can override the module's
/// settings.
/// </summary>
internal sealed class StudiedModule : IAsyncDisposable
{
    // Evaluations resume from any earlier result, so the private state travels with the result in this field.
    private const string StateField = "_state";

    private readonly ModuleLoader loader;
    private readonly IModule module;
    private readonly string name;

    /// <param name="settings">Replaces the settings in the file.</param>
    /// <exception cref="BadArgumentsException">The file declares no code for this module.</exception>
    public StudiedModule(string pipelineFile, string name, JsonObject? settings = null)
    {
        var reading = ConfigurationFile.ReadPipeline(pipelineFile);
        if (reading.Configuration?.Modules.GetValueOrDefault(name) is not { Code: not null } declared)
            throw new BadArgumentsException(
                reading.Problems.Count > 0 ? reading.Problems[0].ToString() : $"{pipelineFile} does not declare a module {name} with a \"code\" key.");
        var studied = declared with { Enabled = true, Settings = settings?.ToJsonString() ?? declared.Settings };
        this.name = name;
        loader = new ModuleLoader(
            NodeConfiguration.CodeFor(pipelineFile), _ => new WorkerLimits(Environment.ProcessorCount, 1), NullLogger.Instance, _ => { }, TimeProvider.System);
        module = loader.Use(reading.Configuration with { Modules = new Dictionary<string, ModuleConfiguration> { [name] = studied } })[name];
    }

    /// <summary>Calls the module with these input fields. If they include the fields of an earlier result, the call continues from its state.</summary>
    /// <param name="isLearning">True if the module may have no result yet. The returned object then has only the state.</param>
    public Task<JsonNode> CallAsync(string station, DateTime time, JsonObject inputFields, CancellationToken cancellation, bool isLearning = false)
    {
        var state = inputFields.Remove(StateField, out var carried) ? Encoding.UTF8.GetBytes((string)carried!) : null;
        var input = InputOf(station, time, [new TopicFragment("STUDY", JsonFragment.Parse(Encoding.UTF8.GetBytes(inputFields.ToJsonString())))]);
        return CallAsync(new ModuleInput(station, input.TimeMs, input.Fragments, input.Quality) { State = state }, cancellation, isLearning);
    }

    /// <exception cref="BadArgumentsException">The module returned no result.</exception>
    public async Task<JsonNode> CallAsync(ModuleInput input, CancellationToken cancellation, bool isLearning = false)
    {
        try
        {
            var result = await module.CallAsync(input, cancellation).ConfigureAwait(false);
            if (result.IsNothing && !isLearning)
                throw new BadArgumentsException($"Module {name} returned no result for station {input.Station}: {result.Reason ?? "it gave no reason"}.");
            var fields = result.IsNothing ? new JsonObject() : JsonNode.Parse(result.Json.Span)!;
            if ((result.State.IsEmpty ? input.State : result.State) is { IsEmpty: false } state) fields[StateField] = Encoding.UTF8.GetString(state.Span);
            return fields;
        }
        catch (Exception failure) when (failure is ModuleCallException or ModuleLoadException)
        {
            throw new BadArgumentsException($"{name}: {failure.Message}");
        }
    }

    /// <summary>Builds an input from these windows, all of which count as available and complete.</summary>
    public static ModuleInput InputOf(string station, DateTime time, IReadOnlyList<TopicFragment> fragments) => new(
        station, new DateTimeOffset(time, TimeSpan.Zero).ToUnixTimeMilliseconds(), fragments,
        new DataQuality
        {
            AvailableTopics = [.. fragments.Select(fragment => fragment.Topic)],
            MissingTopics = [],
            FailedTopics = [],
            TotalTopics = fragments.Count,
            AgeSeconds = [],
            Overwritten = [],
        });

    /// <summary>Formats a time as the platforms write it.</summary>
    public static string TimeText(DateTime time) => time.ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture);

    public ValueTask DisposeAsync() => loader.DisposeAsync();
}
