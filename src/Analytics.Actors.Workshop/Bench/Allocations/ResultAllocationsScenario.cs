using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Tool.Demo.Fleet;
using Analytics.Actors.Workshop.Bench.Workloads;

namespace Analytics.Actors.Workshop.Bench.Allocations;

/// <summary>
/// Measures the bytes that a node's whole process allocates per module result, from the fetch of the record to the acknowledgement of the upload.
/// Records arrive at a fixed rate, so the node takes as many checkpoints as it does in production. The bytes of the C# modules are reported
/// separately. Python modules allocate in their own processes.
/// </summary>
internal sealed class ResultAllocationsScenario : IBenchScenario
{
    private const int Shards = 16, EchoStations = 1_000, EchoPerSecond = 2_000, GoalBytes = 5_000;

    // Every simulated station pushes its week once per minute, so a minute contains each kind of record in its usual share.
    private const double EchoSeconds = 10, FleetSeconds = 60;

    // The warm-up lasts this share of the measurement. Code is compiled and queues reach their size during it.
    private const double WarmUpShare = 0.75;

    private static readonly string Folder = Path.Combine(AppContext.BaseDirectory, "cluster-config");

    public string Name => "result-allocations";

    public string Description => "Bytes that a node allocates per module result, apart from the modules' own.";

    public async Task<IReadOnlyList<BenchFigure>> RunAsync(BenchOptions options, IBenchProgress progress, CancellationToken cancellation) =>
    [
        .. await EchoAsync("empty C# module", inPython: false, options, progress, cancellation).ConfigureAwait(false),
        .. await EchoAsync("empty Python module", inPython: true, options, progress, cancellation).ConfigureAwait(false),
        .. await FleetAsync("default pipeline", options, progress, cancellation).ConfigureAwait(false),
    ];

    private async Task<BenchFigure[]> EchoAsync(string variant, bool inPython, BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
    {
        var folder = Directory.CreateTempSubdirectory("analytics-allocations-").FullName;
        try
        {
            await File.WriteAllTextAsync(Path.Combine(folder, "bench.py"), EchoWorkload.Python, cancellation).ConfigureAwait(false);
            var workload = new EchoWorkload(options.Stations ?? EchoStations);
            var pipeline = BenchPipelines.WithEcho(workload.Pipeline(keyed: false), EchoWorkload.Topic);
            if (inPython) pipeline = BenchPipelines.Edit(pipeline, root => root["modules"]![Echo.ModuleName]!["code"] = "python:bench:echo");
            await using var broker = await BenchBroker.StartAsync(options, progress, cancellation, Shards).ConfigureAwait(false);
            var partitions = await broker.AddTopicAsync(EchoWorkload.Topic, cancellation).ConfigureAwait(false);
            await broker.AddOutputAsync(Echo.ModuleName, cancellation).ConfigureAwait(false);
            await using var node = await StartAsync(broker, pipeline, folder, cancellation).ConfigureAwait(false);
            using var feed = new BenchFeed(broker.Kafka);
            await feed.PrepareAsync([partitions[0].Topic]).ConfigureAwait(false);
            var number = 0L;
            return await MeasureAsync(variant, node, options.Seconds ?? EchoSeconds, options, progress, cancellation, seconds => feed.PaceAsync(
                EchoPerSecond, seconds, () => workload.At(number++) is var record ? (partitions[broker.PartitionOf(record.Key)], record) : default, null,
                cancellation)).ConfigureAwait(false);
        }
        finally
        {
            Directory.Delete(folder, true);
        }
    }

    private async Task<BenchFigure[]> FleetAsync(string variant, BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
    {
        var text = await File.ReadAllTextAsync(Path.Combine(Folder, "pipeline.json"), cancellation).ConfigureAwait(false);
        var pipeline = JsonNode.Parse(text, null, new JsonDocumentOptions { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true })!;
        await using var broker = await BenchBroker.StartAsync(options, progress, cancellation, Shards).ConfigureAwait(false);
        Dictionary<string, IReadOnlyList<Core.TopicPartition>> topics = [];
        foreach (var (name, topic) in pipeline["topics"]!.AsObject())
        {
            topic!["start"] = "earliest";
            topics[name] = await broker.AddTopicAsync(name, cancellation).ConfigureAwait(false);
        }

        foreach (var (name, _) in pipeline["modules"]!.AsObject()) await broker.AddOutputAsync(name, cancellation).ConfigureAwait(false);
        await using var node = await StartAsync(broker, pipeline.ToJsonString(), Path.Combine(Folder, "modules"), cancellation).ConfigureAwait(false);
        using var feed = new BenchFeed(broker.Kafka);
        await feed.PrepareAsync(topics.Values.Select(partitions => partitions[0].Topic)).ConfigureAwait(false);
        var defaults = new FleetOptions { StartMs = NowMs(), BadRecordEveryMs = 0 };
        var fleet = new StationFleet(defaults with { Stations = options.Stations ?? defaults.Stations });
        return await MeasureAsync(variant, node, options.Seconds ?? FleetSeconds, options, progress, cancellation, SendAsync).ConfigureAwait(false);

        async Task SendAsync(double seconds)
        {
            for (var endMs = NowMs() + (seconds * 1_000); NowMs() < endMs; await Task.Delay(2, cancellation).ConfigureAwait(false))
            {
                foreach (var record in fleet.Next(NowMs()))
                {
                    var key = Encoding.UTF8.GetBytes(record.Key ?? "");
                    var sent = new WorkloadRecord(record.Topic, key, record.TimestampMs, record.Value);
                    await feed.SendAsync(topics[record.Topic][broker.PartitionOf(key)], sent, null, cancellation).ConfigureAwait(false);
                }
            }
        }
    }

    private static long NowMs() => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    private static async Task<BenchNode> StartAsync(BenchBroker broker, string pipeline, string codeFolder, CancellationToken cancellation)
    {
        var node = new BenchNode();
        try
        {
            var settings = new JsonObject { ["code"] = new JsonObject { ["folders"] = new JsonArray(codeFolder) } };
            await node.StartAsync(broker, pipeline, cancellation, settings).ConfigureAwait(false);
            await node.AwaitShardsAsync(cancellation).ConfigureAwait(false);
            return node;
        }
        catch
        {
            await node.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    // The counters are exact and the measurement is long, so one run is enough. The API is not polled during it, because responses allocate too.
    private async Task<BenchFigure[]> MeasureAsync(
        string variant, BenchNode node, double seconds, BenchOptions options, IBenchProgress progress, CancellationToken cancellation, Func<double, Task> send)
    {
        if (options.WarmUp) await send(seconds * WarmUpShare).ConfigureAwait(false);
        var before = await CountAsync(node, cancellation).ConfigureAwait(false);
        var start = await HeapReading.RequestAsync(node.Process, cancellation).ConfigureAwait(false);
        await send(seconds).ConfigureAwait(false);
        var heap = (await HeapReading.RequestAsync(node.Process, cancellation).ConfigureAwait(false)).Since(start);
        var after = await CountAsync(node, cancellation).ConfigureAwait(false);
        await node.StopAsync(cancellation).ConfigureAwait(false);
        double results = after.Results - before.Results;
        if (results == 0) throw new BenchFailedException($"The {variant} produced no result in {seconds} s. Increase --seconds.");
        progress.Report(string.Create(
            CultureInfo.InvariantCulture,
            $"{variant}: {results:#,0} results of {after.Calls - before.Calls:#,0} calls, {after.Checkpoints - before.Checkpoints:#,0} checkpoints, "
            + $"{heap.Bytes / 1e6:#,0} MB, {heap.ProcessorSeconds * 1e6 / results:#,0} µs of CPU time per result"));
        return
        [
            Medians.Figure(Name, $"{variant}: node", [(heap.Bytes - heap.ModuleBytes) / results], "bytes/result", BenchGoal.AtMost(GoalBytes)),
            Medians.Figure(Name, $"{variant}: C# modules", [heap.ModuleBytes / results], "bytes/result"),
            Medians.Figure(Name, $"{variant}: GC pauses", [100 * heap.PauseSeconds / heap.ProcessorSeconds], "% of CPU time"),
        ];
    }

    private static async Task<(long Results, long Calls, long Checkpoints)> CountAsync(BenchNode node, CancellationToken cancellation)
    {
        if (await node.GetAsync("modules?scope=node", cancellation).ConfigureAwait(false) is not JsonArray modules
            || await node.PollAsync(cancellation).ConfigureAwait(false) is not { } counters)
            throw new BenchFailedException($"The node does not respond. Last output: {node.Process.LastLine}");
        var calls = modules.SelectMany(module => module!["calls"]!.AsObject()).ToList();
        return (calls.Where(call => call.Key == "result").Sum(call => (long)call.Value!), calls.Sum(call => (long)call.Value!), counters.Checkpoints);
    }
}
