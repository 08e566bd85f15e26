using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Modules;
using Analytics.Actors.Workshop.Bench.Workloads;

namespace Analytics.Actors.Workshop.Bench;

/// <summary>
/// Measures the overhead of Python calls. It reports the calls per second of an empty function through the whole node, compared with the same
/// function in C#. Each call has its own record, a 1 KB input and an upload. It also reports the latency of a single call as the node sees it.
/// </summary>
internal sealed class PythonScenario : IBenchScenario
{
    private const int DefaultRecords = 100_000, DefaultStations = 1_000, Single = 5_000;
    private const string Topic = EchoWorkload.Topic;
    private const double GoalPerSecond = 40_000, GoalMs = 1;

    public string Name => "python";

    public string Description => "Calls to an empty Python function, compared with the same function in C#.";

    public async Task<IReadOnlyList<BenchFigure>> RunAsync(BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
    {
        var folder = Directory.CreateTempSubdirectory("analytics-python-").FullName;
        try
        {
            await File.WriteAllTextAsync(Path.Combine(folder, "bench.py"), EchoWorkload.Python, cancellation).ConfigureAwait(false);
            List<double> python = [], csharp = [], milliseconds = [];
            var records = options.Records ?? DefaultRecords;
            var workload = new EchoWorkload(options.Stations ?? DefaultStations);
            await using var broker = await BenchBroker.StartAsync(options, progress, cancellation).ConfigureAwait(false);
            progress.Report($"producing {records:#,0} records");
            var log = await broker.WriteAsync(new FreshWorkload(workload), records, cancellation).ConfigureAwait(false);
            await broker.AddOutputAsync(Echo.ModuleName, cancellation).ConfigureAwait(false);
            await using var node = new BenchNode();
            for (var run = options.FirstRun; run <= options.Runs; run++)
            {
                var echo = BenchPipelines.WithEcho(workload.Pipeline(keyed: true), Topic);
                var csharpRate = await RateAsync(node, broker, log, echo, folder, cancellation).ConfigureAwait(false);
                var pythonRate = await RateAsync(
                    node, broker, log, BenchPipelines.Edit(echo, root => root["modules"]![Echo.ModuleName]!["code"] = "python:bench:echo"), folder,
                    cancellation).ConfigureAwait(false);
                var median = await SingleAsync(folder, workload, cancellation).ConfigureAwait(false);
                progress.Report(string.Create(
                    CultureInfo.InvariantCulture,
                    $"{Runs.Label(run, options)}: Python {pythonRate:#,0} calls/s, C# {csharpRate:#,0}/s; one call {median:0.000} ms"));
                if (run == 0) continue;
                csharp.Add(csharpRate);
                python.Add(pythonRate);
                milliseconds.Add(median);
            }

            return
            [
                Medians.Figure(Name, "through the node", python, "calls/s", csharp, BenchGoal.AtLeast(GoalPerSecond)),
                Medians.Figure(Name, "one call", milliseconds, "ms", BenchGoal.AtMost(GoalMs)),
            ];
        }
        finally
        {
            Directory.Delete(folder, true);
        }
    }

    // Measures from the end of the first fifth of the uploads to the last upload.
    private static async Task<double> RateAsync(
        BenchNode node, BenchBroker broker, BenchLog log, string pipeline, string folder, CancellationToken cancellation)
    {
        await node.StartAsync(
            broker, pipeline, cancellation, new JsonObject { ["code"] = new JsonObject { ["folders"] = new JsonArray(folder) } }).ConfigureAwait(false);
        BenchNode.NodeProgress first = default, last = default;
        for (var waited = Stopwatch.StartNew(); last.Uploads < log.Records;)
        {
            if (waited.Elapsed > TimeSpan.FromMinutes(2))
                throw new BenchFailedException($"Only {last.Uploads} of {log.Records} calls returned a result within {waited.Elapsed.TotalSeconds:0} s.");
            await Task.Delay(20, cancellation).ConfigureAwait(false);
            last = await node.PollAsync(cancellation).ConfigureAwait(false) ?? last;
            if (first.Uploads < log.Records / 5) first = last;
        }

        await node.CheckAsync(log, cancellation).ConfigureAwait(false);
        await node.StopAsync(cancellation).ConfigureAwait(false);
        return (last.Uploads - first.Uploads) / Stopwatch.GetElapsedTime(first.At, last.At).TotalSeconds;
    }

    // Measures sequential calls without a node.
    private static async Task<double> SingleAsync(string folder, EchoWorkload workload, CancellationToken cancellation)
    {
        var pipeline = Path.Combine(folder, "pipeline.json");
        var echo = BenchPipelines.WithEcho(workload.Pipeline(keyed: true), Topic);
        var inPython = BenchPipelines.Edit(echo, root => root["modules"]![Echo.ModuleName]!["code"] = "python:bench:echo");
        await File.WriteAllTextAsync(pipeline, inPython, cancellation).ConfigureAwait(false);
        Directory.CreateDirectory(Path.Combine(folder, "modules"));
        File.Copy(Path.Combine(folder, "bench.py"), Path.Combine(folder, "modules", "bench.py"), true);
        await using var modules = LocalModules.Load(InputFiles.Pipeline(pipeline), CodeOptions.Beside(pipeline), TextWriter.Null);
        var input = new ModuleInput("1", 0, [], new Core.Modules.DataQuality
        {
            AvailableTopics = [Topic], MissingTopics = [], FailedTopics = [], TotalTopics = 1, AgeSeconds = [],
            Overwritten = [new string('x', EchoWorkload.Bytes)],
        });
        List<double> took = [];
        for (var call = 0; call < Single; call++)
        {
            var begun = Stopwatch.GetTimestamp();
            _ = await modules.ByName[Echo.ModuleName].CallAsync(input, cancellation).ConfigureAwait(false);
            took.Add(Stopwatch.GetElapsedTime(begun).TotalMilliseconds);
        }

        took.Sort();
        return took[took.Count / 2];
    }
}
