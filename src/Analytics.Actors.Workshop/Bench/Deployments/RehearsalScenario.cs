using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Tool.Cli;
using Analytics.Actors.Workshop.Bench.History;
using Analytics.Actors.Workshop.Bench.Nodes;
using static System.FormattableString;

namespace Analytics.Actors.Workshop.Bench.Deployments;

/// <summary>Measures <c>modules deploy --dry-run</c> for a Python model whose calls use 5 ms of CPU time.</summary>
internal sealed class RehearsalScenario : IBenchScenario
{
    private const int Shards = 16, StationsMax = 1_000, GoalSeconds = 30;

    private const string Pipeline = """
        {
          "timeZone": "Z",
          "topics": { "METERS": { "envelope": "list", "fields": ["kw"], "start": "earliest" } },
          "modules": { "model": { "topics": ["METERS"], "code": "python:model:forecast" } }
        }
        """;

    public string Name => "rehearsal";

    public string Description => "The duration of a rehearsal of 1,000 stations with a model of 5 ms.";

    public async Task<IReadOnlyList<BenchFigure>> RunAsync(BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
    {
        var stations = options.Stations ?? StationsMax;
        var project = Directory.CreateTempSubdirectory("analytics-bench-");
        try
        {
            await using var database = await BenchDatabase.CreateAsync(options.PostgreSqlUrl, cancellation).ConfigureAwait(false);
            await using var broker = await BenchBroker.StartAsync(options, progress, cancellation, Shards).ConfigureAwait(false);
            var partitions = await broker.AddTopicAsync("METERS", cancellation).ConfigureAwait(false);
            await broker.AddOutputAsync("model", cancellation).ConfigureAwait(false);
            var (code, file) = (project.CreateSubdirectory("modules").FullName, Path.Combine(project.FullName, "pipeline.json"));
            var files =
                new NodeFiles(broker.Kafka, $"{broker.GroupPrefix}-rehearsal", Shards, broker.Translate(Pipeline)) { CodeFolder = code, Deploys = true };
            await broker.AddGroupAsync(files.Group, () => Task.CompletedTask, cancellation).ConfigureAwait(false);
            await File.WriteAllTextAsync(file, files.Pipeline, cancellation).ConfigureAwait(false);
            await WriteModelAsync(code, "1", cancellation).ConfigureAwait(false);
            await using var node = new DefaultNode();
            await node.StartAsync(files, database.StoreSettings, options.Program, cancellation).ConfigureAwait(false);

            using var feed = new BenchFeed(broker.Kafka);
            var records = Enumerable.Range(0, stations).Chunk(StationsMax).ToList();
            foreach (var items in records.Select(numbers =>
                numbers.Select(number => new { stationId = Invariant($"S{number}"), kw = Enumerable.Range(1, 168) })))
                feed.Send(partitions[0], [], JsonSerializer.SerializeToUtf8Bytes(items));
            await BenchWait.UntilAsync(
                "the live calls", async () => (await node.CountAsync(cancellation).ConfigureAwait(false)).Uploads >= records.Count, cancellation)
                .ConfigureAwait(false);

            await WriteModelAsync(code, "1.1", cancellation).ConfigureAwait(false);
            List<double> seconds = [];
            for (var run = 1; run <= options.Runs; run++)
            {
                progress.Report($"run {run} of {options.Runs}");
                seconds.Add(await RehearseAsync(node, file, Math.Min(stations, StationsMax), cancellation).ConfigureAwait(false));
            }

            return [Medians.Figure(Name, "dry run", seconds, "s") with { Goal = BenchGoal.AtMost(GoalSeconds) }];
        }
        finally
        {
            project.Delete(recursive: true);
        }
    }

    private static async Task<double> RehearseAsync(DefaultNode node, string file, int stations, CancellationToken cancellation)
    {
        await using StringWriter output = new(), error = new();
        string[] arguments = ["modules", "deploy", file, "--dry-run", "--strict", "--json", "--address", $"{node.Address}"];
        var time = Stopwatch.StartNew();
        var exitCode = await CommandRoot.RunAsync(arguments, new CliContext(TimeProvider.System, false), output, error, cancellation).ConfigureAwait(false);
        cancellation.ThrowIfCancellationRequested();
        return exitCode == 0 && (int)JsonNode.Parse($"{output}")!["rehearsal"]!["modules"]![0]!["compared"]! == stations ? time.Elapsed.TotalSeconds
            : throw new BenchFailedException($"The rehearsal has not passed for all {stations} stations: {output}{error}");
    }

    private static Task WriteModelAsync(string folder, string factor, CancellationToken cancellation) => File.WriteAllTextAsync(
        Path.Combine(folder, "model.py"), $$"""
            import time

            def forecast(station_id, module_input, state):
                end = time.thread_time() + 0.005
                while time.thread_time() < end:
                    pass
                state["calls"] = state.get("calls", 0) + 1
                return {"forecastKw": [{{factor}} * kw for kw in module_input["kw"][-24:]]}
            """, cancellation);
}
