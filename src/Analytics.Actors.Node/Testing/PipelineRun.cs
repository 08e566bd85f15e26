using System.Collections.Concurrent;
using System.Text.Json;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Modules;
using Analytics.Actors.Node.Tracing;

namespace Analytics.Actors.Node.Testing;

/// <summary>
/// Recorded records through a pipeline on virtual time, without Kafka and database, for tests of modules: what they are called
/// with, and what is uploaded. Lines are those of <c>analytics trace</c>:
/// <c>{"topic": ..., "timestamp": MS, "value": ...}</c>, what <c>analytics records</c> and <c>kcat -J</c> write, or values.
/// </summary>
public sealed class PipelineRun
{
    // What waits for time is done then.
    private const long SettleMs = 60_000;

    private readonly ConcurrentQueue<(string Module, ModuleInput Input)> calls = new();
    private readonly List<(string Module, JsonElement Value)> uploads = [];

    private PipelineRun()
    {
    }

    /// <summary>Runs all records; then so much time passes, so that whatever waits for time is done.</summary>
    /// <param name="pipelineFile">The pipeline; modules whose code it names are found in the folder <c>modules</c> beside it.</param>
    /// <param name="modules">Run under their names in place of others.</param>
    /// <exception cref="BadArgumentsException">The pipeline is wrong; the message says where.</exception>
    /// <exception cref="TraceInputException">A line is none.</exception>
    public static async Task<PipelineRun> OfAsync(string pipelineFile, string records, params IReadOnlyList<IModule> modules)
    {
        var pipeline = Files.Pipeline(pipelineFile);
        await using var loaded = LocalModules.Load(pipeline, CodeOptions.Beside(pipelineFile), Console.Error);
        var all = new Dictionary<string, IModule>(loaded.ByName, StringComparer.Ordinal);
        foreach (var module in modules) all[module.Name] = module;
        return Run(pipeline, all, "records", records);
    }

    /// <summary>The inputs of a module's calls, in their order.</summary>
    public IReadOnlyList<ModuleInput> InputsOf(string module) => [.. calls.Where(call => call.Module == module).Select(call => call.Input)];

    /// <summary>Its results, a station each, in the order of the uploads.</summary>
    public IReadOnlyList<JsonElement> ResultsOf(string module) =>
        [.. UploadsOf(module)
            .SelectMany(upload => upload.TryGetProperty("stations", out var stations) || upload.TryGetProperty("results", out stations)
                ? [.. stations.EnumerateArray()]
                : new[] { upload.GetProperty("output") })];

    /// <summary>What goes to its output topic, in order.</summary>
    public IReadOnlyList<JsonElement> UploadsOf(string module) => [.. uploads.Where(upload => upload.Module == module).Select(upload => upload.Value)];

    internal static PipelineRun Run(
        PipelineConfiguration pipeline, IReadOnlyDictionary<string, IModule> modules, string file, string records, string? topic = null)
    {
        var run = new PipelineRun();
        using var effects = new StringWriter();
        TraceFile.Run(pipeline, modules.ToDictionary(entry => entry.Key, IModule (entry) => new Recorder(entry.Key, entry.Value, run.calls)), file, records,
            effects, topic: topic, settleMs: SettleMs);
        foreach (var line in effects.ToString().Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Where(line => line.StartsWith("{\"event\":\"upload\"", StringComparison.Ordinal)))
        {
            using var effect = JsonDocument.Parse(line);
            var value = effect.RootElement.GetProperty("value").Clone();
            if (value.TryGetProperty("module", out var module)) run.uploads.Add((module.GetString()!, value));
        }

        return run;
    }

    private sealed class Recorder(string name, IModule module, ConcurrentQueue<(string Module, ModuleInput Input)> calls) : IModule
    {
        public string Name => name;

        public ValueTask<ModuleResult> CallAsync(ModuleInput input, CancellationToken cancellation)
        {
            calls.Enqueue((name, input));
            return module.CallAsync(input, cancellation);
        }
    }
}
