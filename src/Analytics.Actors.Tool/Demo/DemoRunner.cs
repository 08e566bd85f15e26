using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Hosting;
using Analytics.Actors.Node.Http;
using Analytics.Actors.Node.Logging;
using Analytics.Actors.Node.Tuning;
using Analytics.Actors.Storage.Sqlite;
using Analytics.Actors.Tool.Demo.Fleet;
using Analytics.Actors.Tool.Demo.Ocpp;
using Analytics.Actors.Tool.Demo.Verification;
using Analytics.Actors.Tool.Terminal;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Tool.Demo;

/// <summary>
/// Runs the <c>demo</c> command: a broker (embedded or the user's), one or more nodes on SQLite, simulated or replayed station data, a live
/// view, and a final end-to-end check.
/// </summary>
internal sealed class DemoRunner(DemoOptions options, PipelineConfiguration pipeline, TextWriter output)
{
    private static readonly TimeSpan StopDeadline = TimeSpan.FromSeconds(30);
    internal static readonly TimeSpan StartLimit = TimeSpan.FromSeconds(120);

    // Charging orders wait one second for their window to close, and then for their module call.
    private const int IntervalIdlePolls = 30;

    // If an idle cluster differs from the ledger, the demo waits this many more polls for its own consumer before it reports the
    // differences.
    private const int ReconcilePolls = 100;
    internal static readonly TimeSpan PrepareLimit = TimeSpan.FromSeconds(10);

    private readonly OcppDemo? ocpp = options.IsOcpp ? new OcppDemo(options, pipeline, output) : null;

    /// <exception cref="BadArgumentsException">The pipeline lacks a topic that the simulated stations send to.</exception>
    public static void RequireSimulatedTopics(PipelineConfiguration pipeline, string file)
    {
        if (ScheduleTopics.All.Except(pipeline.SourceTopics.Select(topic => topic.Name)).FirstOrDefault() is { } missing)
            throw new BadArgumentsException(
                $"Cannot run the demo: {file} does not declare the topic {missing}, which the simulated stations need. Run the demo in an empty folder.");
    }

    /// <summary>Runs the demo. Returns the exit code 0 if all checks passed, and otherwise 1.</summary>
    public async Task<int> RunAsync(CancellationToken cancellation)
    {
        await using var preload = options.Nodes == 1 ? new LibraryPreload() : null;
        var directory = options.Keep ?? Path.Combine(Path.GetTempPath(), "analytics-demo-" + Guid.NewGuid().ToString("N")[..8]);
        Directory.CreateDirectory(directory);
        try
        {
            return await RunAsync(directory, cancellation).ConfigureAwait(false);
        }
        finally
        {
            if (options.Keep is null) Directory.Delete(directory, true);
        }
    }

    private async Task<int> RunAsync(string directory, CancellationToken cancellation)
    {
        using var logging = LoggingSetup.Create(
            new LogOptions { Level = LogLevel.Information, File = Path.Combine(directory, "node.log") }, TextWriter.Null,
            isTerminal: false);
        await using var broker = options.BootstrapServers is { } servers
            ? await DemoBroker.ConnectAsync(servers, pipeline, options.Nodes, output.WriteLine, cancellation).ConfigureAwait(false)
            : DemoBroker.StartEmbedded(pipeline, options.Nodes);
        if (!broker.IsEmbedded)
        {
            await output.WriteLineAsync($"brokers {options.BootstrapServers}  group {broker.Group}  topics {broker.TopicPrefix}*")
                .ConfigureAwait(false);
        }

        await using var store = new SqliteCheckpointStore(Path.Combine(directory, "demo.db"));
        await using var cluster = await ClusterAsync(directory, broker, store, logging, cancellation).ConfigureAwait(false);
        if (options.Nodes == 1) await output.WriteLineAsync(cluster.Addresses).ConfigureAwait(false);
        var exitCode = await (ocpp?.RunAsync(broker, cluster, cancellation)
            ?? RunStationsAsync(broker, cluster, cancellation)).ConfigureAwait(false);
        if (options.Keep is not null) await output.WriteLineAsync($"kept: {directory}").ConfigureAwait(false);
        return exitCode;
    }

    private async Task<int> RunStationsAsync(DemoBroker broker, IDemoCluster cluster, CancellationToken cancellation)
    {
        var sources = broker.SourcePartitions.Keys.ToHashSet(StringComparer.Ordinal);
        var ledger = new DemoLedger(broker.Pipeline, broker.Shards) { IsExactlyOnce = options.IsExactlyOnce, Injected = options.Faults };
        await using var view = new DemoView(cluster, ledger.Progress, broker.Pipeline, options.Duration);
        if (options.Records is null) await output.WriteLineAsync("Some records are invalid on purpose, so dead letters are expected.").ConfigureAwait(false);
        await output.WriteLineAsync($"The first {DemoReport.SteadyFromSecond} s are warm-up. Their latency is reported separately.").ConfigureAwait(false);
        view.Show();
        await cluster.StartAsync(cancellation).ConfigureAwait(false);
        if (options.Nodes > 1) await output.WriteLineAsync(cluster.Addresses).ConfigureAwait(false);

        var readBack = new DemoReadBack(ledger, broker.Topics.DeadLetters);
        await using var reader = new DataConsumer(broker.Kafka, $"{broker.Group}.read-back", readBack);
        foreach (var partition in broker.OutputPartitions) await reader.Assign(partition, 0).ConfigureAwait(false);

        using var producer = new StationProducer(broker.Kafka, topic => broker.SourcePartitions[topic]);
        await producer.PrepareAsync(sources, PrepareLimit).ConfigureAwait(false);
        using var feed = new DemoFeed(producer, ledger, broker.IsEmbedded ? _ => cluster.AppliedEventsAsync(sources) : null)
        {
            TopicPrefix = broker.TopicPrefix,
        };
        ledger.SteadyFromMs = DemoFeed.NowMs + DemoReport.SteadyFromSecond * 1_000;
        view.Phase = "running";
        var begun = Stopwatch.StartNew();
        var stall = await ProduceAsync(feed, broker.Shards, begun, cluster, cancellation).ConfigureAwait(false);
        var seconds = begun.Elapsed.TotalSeconds;
        view.Phase = "draining";
        stall ??= await DrainAsync(cluster, producer, ledger, sources).ConfigureAwait(false);
        List<LedgerCheck> further = [new("all pending work finished", stall is null, stall ?? "")];

        var checksums = await cluster.ChecksumsAsync().ConfigureAwait(false);
        var counters = await cluster.ReadAsync().ConfigureAwait(false);
        var report = CustomModuleCheck.Apply(ledger.Report(checksums), pipeline, counters.Calls);
        var unfinished = await cluster.StopAsync().ConfigureAwait(false);
        further.Add(new LedgerCheck(
            options.Nodes == 1 ? "the node shut down gracefully" : "the nodes shut down gracefully", unfinished.Count == 0,
            string.Join("; ", unfinished.Union(cluster.Ended))));
        further.Add(new LedgerCheck(
            "all uploads and dead letters were readable", readBack.Failures.Count == 0, string.Join("; ", readBack.Failures)));
        further.Add(new LedgerCheck(
            "no record was lost before reaching its shard", counters.Missing == 0, $"{counters.Missing} missing"));
        further.Add(new LedgerCheck(
            "late results occurred only with timed-out batches", ledger.LateOutcomes == 0 || counters.BatchesTimedOut > 0,
            $"{ledger.LateOutcomes} late, {counters.BatchesTimedOut} timed out"));
        await view.DisposeAsync().ConfigureAwait(false);

        report = report with
        {
            Calls = counters.Calls.Values.Sum(),
            Results = counters.Calls.Where(call => call.Key.Outcome == "result").Sum(call => call.Value),
            BatchesWhole = counters.BatchesWhole,
            BatchesCompleted = counters.BatchesCompleted,
            BatchesTimedOut = counters.BatchesTimedOut,
            Seconds = Math.Round(seconds, 3),
            Checks = [.. report.Checks, .. further],
        };
        await output.WriteLineAsync(Screen.Fit(report.ToText(isBrief: Screen.Width is not null), Screen.Width)).ConfigureAwait(false);
        if (options.Report is { } file) await File.WriteAllTextAsync(file, report.ToJson(), CancellationToken.None).ConfigureAwait(false);
        return report.ExitCode;
    }

    // A single node runs in the demo's process. Several nodes run as child processes of the same program.
    private async Task<IDemoCluster> ClusterAsync(
        string directory, DemoBroker broker, SqliteCheckpointStore store, ILoggerFactory logging, CancellationToken cancellation)
    {
        var pipelineFile = Path.GetFullPath(Path.Combine(directory, "pipeline.json"));
        await File.WriteAllTextAsync(pipelineFile, broker.Pipeline.Text, cancellation).ConfigureAwait(false);
        List<string> files = [];
        for (var number = 1; number <= options.Nodes; number++)
        {
            files.Add(Path.Combine(directory, $"demo-{number}.json"));
            await File.WriteAllTextAsync(files[^1], Configuration(number, directory, pipelineFile, broker).ToJsonString(), cancellation)
                .ConfigureAwait(false);
        }

        if (options.Nodes > 1)
        {
            await store.OpenAsync(broker.Group, broker.Shards, cancellation).ConfigureAwait(false);
            return new DemoNodeProcesses(files, broker.Shards, store, StopDeadline * 2);
        }

        var plan = NodePlan.Of(NodeConfiguration.Read(files[0], new Dictionary<string, string>(), []));
        var dependencies = plan.Dependencies(store, logging);
        var node = new NodeHost(plan.Options, ocpp?.RecordInputs(dependencies) ?? dependencies);
        var server = new NodeServer(node, logging);
        await server.StartAsync(cancellation).ConfigureAwait(false);
        return new DemoNode(node, server);
    }

    private JsonObject Configuration(int number, string directory, string pipelineFile, DemoBroker broker)
    {
        JsonObject Listening(int usual, int? chosen = null) =>
            new() { ["host"] = "127.0.0.1", ["port"] = number == 1 ? chosen ?? usual : 0, ["orAnyPort"] = chosen is null };
        return new JsonObject
        {
            ["group"] = broker.Group,
            ["nodeId"] = $"demo-{number}",
            ["pipeline"] = pipelineFile,
            ["kafka"] = new JsonObject
            {
                ["bootstrapServers"] = broker.Kafka.BootstrapServers,
                ["exactlyOnce"] = options.IsExactlyOnce,
                ["consumer"] = new JsonObject(
                    broker.Kafka.Consumer.Select(option => KeyValuePair.Create(option.Key, (JsonNode?)option.Value))),
            },
            ["shards"] = broker.Shards,
            ["store"] = new JsonObject { ["path"] = Path.Combine(directory, "demo.db") },
            ["code"] = new JsonObject
            {
                ["folders"] = JsonSerializer.SerializeToNode(options.Code.Folders),
                ["pythons"] = JsonSerializer.SerializeToNode(options.Code.Pythons),
                ["variables"] = JsonSerializer.SerializeToNode(options.Code.Variables),
            },
            ["http"] = Listening(DemoOptions.DefaultPort, options.Port),
            ["metrics"] = Listening(8001),
            ["grpc"] = Listening(50051),
            ["log"] = new JsonObject { ["file"] = Path.Combine(directory, $"demo-{number}.log"), ["format"] = "json" },
            ["stopDeadlineSeconds"] = StopDeadline.TotalSeconds,
        };
    }

    /// <summary>Sends the records. Returns null, or describes the work that has stalled.</summary>
    private async Task<string?> ProduceAsync(
        DemoFeed feed, int shards, Stopwatch begun, IDemoCluster cluster, CancellationToken cancellation)
    {
        try
        {
            if (options.Records is { } records)
                await ReplayAsync(records, feed, shards, begun, cluster, cancellation).ConfigureAwait(false);
            else await SimulateAsync(feed, shards, begun, cluster, cancellation).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // After Ctrl-C, the records produced so far are still checked.
        }
        catch (TimeoutException stalled)
        {
            return stalled.Message;
        }

        return null;
    }

    private async Task SimulateAsync(DemoFeed feed, int shards, Stopwatch begun, IDemoCluster cluster, CancellationToken cancellation)
    {
        var fleet = new StationFleet(new FleetOptions
        {
            StartMs = DemoFeed.NowMs,
            Stations = options.Stations,
            Seed = options.Seed,
            RecordsPerSecond = options.Rate,
            TimeZone = pipeline.TimeZone,
            BadRecordEveryMs = Math.Clamp((long)(options.Duration.TotalMilliseconds / 32), 100, 1_000),
        });
        while (begun.Elapsed < options.Duration && !cluster.HasFailed)
        {
            foreach (var record in fleet.Next(DemoFeed.NowMs, 2_000))
            {
                await feed.SendAsync(record, shards, cancellation).ConfigureAwait(false);
                await feed.ThrottleAsync(cancellation).ConfigureAwait(false);
                if (begun.Elapsed >= options.Duration) break;
            }

            await Task.Delay(5, cancellation).ConfigureAwait(false);
        }
    }

    private async Task ReplayAsync(
        IEnumerable<DueRecord> records, DemoFeed feed, int shards, Stopwatch begun, IDemoCluster cluster, CancellationToken cancellation)
    {
        foreach (var (due, record) in records)
        {
            if (due > begun.Elapsed) await Task.Delay(due - begun.Elapsed, cancellation).ConfigureAwait(false);
            if (begun.Elapsed >= options.Duration || cluster.HasFailed) return;
            // Replayed stations send their week of history on this topic, all at the same time.
            await feed.SendAsync(record.Topic == ScheduleTopics.RealtimeData ? record.InBurst() : record, shards, cancellation)
                .ConfigureAwait(false);
            await feed.ThrottleAsync(cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Waits until the cluster is idle. Returns null then, or describes the work that has stalled.</summary>
    private async Task<string?> DrainAsync(IDemoCluster cluster, StationProducer producer, DemoLedger ledger, IReadOnlySet<string> sources)
    {
        // A module with an interval trigger always has more calls and uploads, so only batches and lag show the work that records have
        // caused.
        var isEndless = pipeline.Modules.Values.Any(module => module is { Enabled: true, IntervalMs: not null });
        var idlePolls = isEndless ? IntervalIdlePolls : cluster.IdlePolls;
        try
        {
            DemoFeed.Flush(producer);
            var monitor = new StallMonitor(TimeProvider.System);
            while (monitor.IdlePolls < idlePolls + ReconcilePolls)
            {
                var applied = await cluster.AppliedEventsAsync(sources).ConfigureAwait(false);
                var read = ledger.Progress();
                if (isEndless) monitor.Observe(applied, DescribeBacklog(await cluster.ReadAsync().ConfigureAwait(false)));
                else monitor.Observe(
                    applied + read.UploadsRead + read.DeadLettersRead, await cluster.PendingWorkAsync().ConfigureAwait(false));
                if (monitor.IdlePolls >= idlePolls && ledger.IsReconciled(await cluster.ChecksumsAsync().ConfigureAwait(false))) break;
                await Task.Delay(100, CancellationToken.None).ConfigureAwait(false);
            }

            return null;
        }
        catch (TimeoutException stalled)
        {
            return stalled.Message;
        }
    }

    private static string DescribeBacklog(DemoActivity activity)
    {
        var batches = activity.OpenBatchesByModule.Values.Sum();
        var lag = activity.LagByTopic.Values.Sum();
        return batches + lag == 0 ? "" : $"{batches} open batches, lag of {lag} records";
    }
}
