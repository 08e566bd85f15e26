using System.Diagnostics;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Workshop.Bench.History;
using Analytics.Actors.Workshop.Bench.Peers;
using Analytics.Actors.Workshop.Bench.Workloads;

namespace Analytics.Actors.Workshop.Bench.ScaleOut;

/// <summary>One measured burst of the main job with Python modules, on new topics, a new store and new node processes.</summary>
/// <param name="Seconds">The time from the first record to the last upload.</param>
/// <param name="NodeSeconds">The CPU time of each node and its workers.</param>
/// <param name="Database">Null with SQLite.</param>
internal sealed record MainJobRun(long Batches, long Events, double Seconds, IReadOnlyList<double> NodeSeconds, long Commits, DatabaseUsage? Database)
{
    /// <summary>The wait of the model. It must match main_job.py.</summary>
    public const int ModelMs = 20;

    /// <summary>The workers of each module on each node. A fixed number gives the model the same capacity on every machine.</summary>
    public const int Workers = 2;

    private const int DefaultStations = 5_000, DefaultEvents = 400_000, DefaultSeconds = 50, ModelWarmUpRecords = 20, Window = 24, Partitions = 4, Shards = 16;

    private static readonly string[] Modules = [ListWorkload.Mean, ListWorkload.Fee];

    public static async Task<MainJobRun> MeasureAsync(ScaleOutCase measured, BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
    {
        await using var broker = await BenchBroker.StartAsync(options, progress, cancellation, Partitions).ConfigureAwait(false);
        await using var database = await BenchDatabase.CreateAsync(options.PostgreSqlUrl, cancellation).ConfigureAwait(false);
        var workload = new ListWorkload(options.Stations ?? DefaultStations, Window, new WorkloadOptions());
        var hasModel = measured.Family == ScaleOutCase.Model;
        var events = hasModel ? (int)((options.Seconds ?? DefaultSeconds) * 1_000 * Workers / ModelMs) : options.Records ?? DefaultEvents;
        var records = Math.Max(1, events / workload.GroupSize);
        // A short call should find its station in the store.
        var warmUp = !options.WarmUp ? 0 : hasModel ? ModelWarmUpRecords : Math.Max(records, workload.Stations / workload.GroupSize);
        var input = await broker.AddTopicAsync(ListWorkload.Topic, cancellation).ConfigureAwait(false);
        List<TopicPartition> outputs = [];
        foreach (var module in Modules) outputs.AddRange(await broker.AddOutputAsync(module, cancellation).ConfigureAwait(false));

        await using var cluster = new BenchCluster(measured.Nodes, new NodeLaunch(options.NodeBuild, Program: options.Program));
        var settings = new JsonObject
        {
            ["shards"] = Shards, ["store"] = database.StoreSettings, ["pools"] = new JsonObject { ["default"] = Workers },
            ["code"] = new JsonObject { ["folders"] = new JsonArray(JavaJobs.SourceFolder) },
        };
        var pipeline = workload.PipelineWith($"python:main_job:{(hasModel ? "slow_mean" : "mean")}", "python:main_job:fee");
        await cluster.FormAsync(broker, pipeline, settings, cancellation).ConfigureAwait(false);
        using var bursts = new MainJobBursts(broker, workload, input, outputs);
        await bursts.RunAsync(warmUp, cancellation).ConfigureAwait(false);

        MainJobRun? run = null;
        await using var meter = options.PostgreSqlUrl is null ? null : new DatabaseMeter((string)database.StoreSettings["url"]!, progress);
        var usage = meter is null ? null : await meter.MeasureAsync(BurstAsync, cancellation).ConfigureAwait(false);
        if (meter is null) await BurstAsync().ConfigureAwait(false);
        return run! with { Database = usage };

        double[] NodeSeconds() => [.. cluster.Processes.Select(node => node.ProcessorSeconds() + node.ChildProcessorSeconds())];

        async Task BurstAsync()
        {
            var commits = await cluster.CountCommitsAsync(cancellation).ConfigureAwait(false);
            var (before, time) = (NodeSeconds(), Stopwatch.StartNew());
            await bursts.RunAsync(records, cancellation).ConfigureAwait(false);
            run = new MainJobRun(
                Modules.Length * records, (long)records * workload.GroupSize, time.Elapsed.TotalSeconds,
                [.. NodeSeconds().Zip(before, (end, start) => end - start)],
                await cluster.CountCommitsAsync(cancellation).ConfigureAwait(false) - commits, null);
        }
    }
}
