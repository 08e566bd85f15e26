using System.Diagnostics;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Node.Http.Contract;
using Analytics.Actors.Workshop.Bench.Arrivals;
using Analytics.Actors.Workshop.Bench.History;
using Analytics.Actors.Workshop.Bench.Nodes;
using Analytics.Actors.Workshop.Bench.Workloads;
using static System.FormattableString;

namespace Analytics.Actors.Workshop.Bench.Control;

/// <summary>Measures the time from a charger's reading through its site to its command, and the CPU time of a node whose timers are not due.</summary>
internal sealed class ControlScenario : IBenchScenario
{
    private const string Topic = "METERS";
    private const int Shards = 16, DefaultChargers = 10_000, ChargersPerSite = 20, DefaultTimers = 1_000_000, KeysPerRecord = 1_000;
    private const double ReportSeconds = 10, DefaultSeconds = 30, GoalMs = 100;

    private static readonly string Code = $"csharp:{Path.GetFileName(typeof(ControlScenario).Assembly.Location)}#{typeof(ControlScenario).Namespace}";

    private static readonly string ControlPipeline = $$"""
        {
          "topics": {
            "METERS": { "fields": ["site", "kw"], "start": "earliest" },
            "DEMAND": { "from": ["report"], "mode": "device", "device": "charger", "shape": { "kind": "devices", "member": "chargers" } },
            "LIMITS": { "from": ["share"], "fields": ["limitKw"] } },
          "modules": {
            "report": { "topics": ["METERS"], "code": "{{Code}}.{{nameof(DemandReport)}}", "batch": "none" },
            "share": { "topics": ["DEMAND"], "code": "{{Code}}.{{nameof(SiteShare)}}", "batch": "none" },
            "command": { "topics": ["LIMITS"], "code": "{{Code}}.{{nameof(ChargerCommand)}}", "batch": "none" } }
        }
        """;

    private static readonly string TimerPipeline = $$"""
        {
          "topics": { "METERS": { "envelope": "list", "fields": ["waits"], "start": "earliest" } },
          "modules": { "day": { "topics": ["METERS"], "code": "{{Code}}.{{nameof(DayTimer)}}", "batch": "none" } }
        }
        """;

    public string Name => "control";

    public string Description => "Latency from a reading through a site to its command, and CPU time with a million pending timers.";

    public async Task<IReadOnlyList<BenchFigure>> RunAsync(BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
    {
        List<(double Median, double Slow, double Cores)> loops = [];
        for (var run = options.FirstRun; run <= options.Runs; run++)
        {
            var loop = await LoopAsync(options, progress, cancellation).ConfigureAwait(false);
            progress.Report(Invariant($"{Runs.Label(run, options)}: median {loop.Median:0.0} ms"));
            if (run > 0) loops.Add(loop);
        }
        var withTimers = await IdleAsync(options, waits: true, progress, cancellation).ConfigureAwait(false);
        var without = await IdleAsync(options, waits: false, progress, cancellation).ConfigureAwait(false);
        return
        [
            Medians.Figure(Name, "reading to command, p50", [.. loops.Select(loop => loop.Median)], "ms", BenchGoal.AtMost(GoalMs)),
            Medians.Figure(Name, "reading to command, p99", [.. loops.Select(loop => loop.Slow)], "ms"),
            Medians.Figure(Name, "CPU time under load", [.. loops.Select(loop => loop.Cores)], "cores"),
            Medians.Figure(Name, "CPU time with pending timers", [withTimers], "cores"),
            Medians.Figure(Name, "CPU time with the same keys and no timers", [without], "cores"),
        ];
    }

    private static async Task<(double Median, double Slow, double Cores)> LoopAsync(
        BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
    {
        var chargers = options.Stations ?? DefaultChargers;
        var seconds = options.Seconds ?? DefaultSeconds;
        await using var database = await BenchDatabase.CreateAsync(options.PostgreSqlUrl, cancellation).ConfigureAwait(false);
        await using var broker = await BenchBroker.StartAsync(options, progress, cancellation, Shards).ConfigureAwait(false);
        var partitions = await broker.AddTopicAsync(Topic, cancellation).ConfigureAwait(false);
        await broker.AddOutputAsync("report", cancellation).ConfigureAwait(false);
        await broker.AddOutputAsync("share", cancellation).ConfigureAwait(false);
        var commands = await broker.AddOutputAsync("command", cancellation).ConfigureAwait(false);
        var times = new ResultTimes();
        Dictionary<string, int> received = [];
        await using var watcher = await TopicWatcher.StartAsync(broker, commands, Receive, cancellation).ConfigureAwait(false);
        await using var node = new DefaultNode();
        await StartAsync(node, broker, ControlPipeline, database, options, cancellation).ConfigureAwait(false);

        using var feed = new BenchFeed(broker.Kafka, ("linger.ms", "5"));
        await feed.PrepareAsync([partitions[0].Topic]).ConfigureAwait(false);
        // The names of the readings in each partition, by offset.
        var names = partitions.ToDictionary(partition => partition, _ => new List<string>());
        var sent = 0;
        // The first half lets the runtime optimize the code, and gives each charger its timer.
        await feed.PaceAsync(chargers / ReportSeconds, seconds, Next, null, cancellation).ConfigureAwait(false);
        var (before, time) = (node.Process.ProcessorSeconds(), Stopwatch.StartNew());
        await feed.PaceAsync(chargers / ReportSeconds, seconds, Next, NoteDue, cancellation).ConfigureAwait(false);
        var cores = (node.Process.ProcessorSeconds() - before) / time.Elapsed.TotalSeconds;
        feed.Finish();
        await times.ReachAsync(null, sent, TimeSpan.FromSeconds(30), cancellation).ConfigureAwait(false);
        var sorted = times.Milliseconds().Order().ToList();
        return (sorted[sorted.Count / 2], sorted[sorted.Count * 99 / 100], cores);

        // Each reading changes the charger's demand and no other limit, so it causes exactly one command.
        (TopicPartition, WorkloadRecord) Next()
        {
            var (round, number) = Math.DivRem(sent++, chargers);
            var reading = new { stationId = Invariant($"C{number}"), site = Invariant($"S{number % Math.Max(1, chargers / ChargersPerSite)}"), kw = round % 2 };
            var key = Encoding.UTF8.GetBytes(reading.stationId);
            var partition = partitions[broker.PartitionOf(key)];
            lock (names) names[partition].Add(Invariant($"{reading.stationId}/{round}"));
            return (partition, new WorkloadRecord(Topic, key, 0, JsonSerializer.SerializeToUtf8Bytes(reading)));
        }

        void NoteDue(TopicPartition partition, long offset, long dueAt)
        {
            lock (names) times.Due(names[partition][(int)offset], dueAt);
        }

        void Receive(TopicPartition partition, long offset, byte[]? key, long at)
        {
            var charger = Encoding.UTF8.GetString(key ?? []);
            var round = received.GetValueOrDefault(charger);
            received[charger] = round + 1;
            times.Arrived(Invariant($"{charger}/{round}"), at);
        }
    }

    // Returns the CPU time per second of a node that has called the module once for each key.
    private static async Task<double> IdleAsync(BenchOptions options, bool waits, IBenchProgress progress, CancellationToken cancellation)
    {
        var keys = options.Records ?? DefaultTimers;
        var duration = TimeSpan.FromSeconds(options.Seconds ?? DefaultSeconds);
        await using var database = await BenchDatabase.CreateAsync(options.PostgreSqlUrl, cancellation).ConfigureAwait(false);
        await using var broker = await BenchBroker.StartAsync(options, progress, cancellation, Shards).ConfigureAwait(false);
        var partitions = await broker.AddTopicAsync(Topic, cancellation).ConfigureAwait(false);
        await broker.AddOutputAsync("day", cancellation).ConfigureAwait(false);
        await using var node = new DefaultNode();
        await StartAsync(node, broker, TimerPipeline, database, options, cancellation).ConfigureAwait(false);
        using var feed = new BenchFeed(broker.Kafka);
        foreach (var numbers in Enumerable.Range(0, keys).Chunk(KeysPerRecord))
        {
            var items = numbers.Select(number => new { stationId = Invariant($"K{number}"), waits });
            feed.Send(partitions[numbers[0] / KeysPerRecord % partitions.Count], [], JsonSerializer.SerializeToUtf8Bytes(items));
            // The embedded broker keeps only the last few megabytes of a partition.
            await AwaitCallsAsync(numbers[0] - (50 * KeysPerRecord)).ConfigureAwait(false);
        }
        await AwaitCallsAsync(keys).ConfigureAwait(false);
        progress.Report(Invariant($"{keys:N0} keys {(waits ? "have a timer" : "have no timer")}"));

        // The last checkpoints and passivations belong to the load.
        await Task.Delay(duration, cancellation).ConfigureAwait(false);
        var before = node.Process.ProcessorSeconds();
        await Task.Delay(duration, cancellation).ConfigureAwait(false);
        return (node.Process.ProcessorSeconds() - before) / duration.TotalSeconds;

        Task AwaitCallsAsync(int calls) => BenchWait.UntilAsync(Invariant($"{calls} calls"), async () =>
            (await node.GetAsync(ApiRoutes.Modules.List, cancellation).ConfigureAwait(false))[0].Calls["nothing"] >= calls,
                cancellation);
    }

    private static async Task StartAsync(
        DefaultNode node, BenchBroker broker, string pipeline, BenchDatabase database, BenchOptions options, CancellationToken cancellation)
    {
        var files = new NodeFiles(broker.Kafka, $"{broker.GroupPrefix}-control", Shards, broker.Translate(pipeline)) { CodeFolder = AppContext.BaseDirectory };
        await broker.AddGroupAsync(files.Group, () => Task.CompletedTask, cancellation).ConfigureAwait(false);
        await node.StartAsync(files, database.StoreSettings, options.Program, cancellation).ConfigureAwait(false);
    }
}
