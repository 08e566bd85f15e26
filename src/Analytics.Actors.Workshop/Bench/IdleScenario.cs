using System.Diagnostics;
using System.Globalization;
using System.Text.Json.Nodes;
using Analytics.Actors.Workshop.Bench.Workloads;

namespace Analytics.Actors.Workshop.Bench;

/// <summary>
/// Measures the CPU usage (as a share of one core) and the memory of an idle node. The node has 64 shards and 100,000 passivated stations,
/// and receives no records.
/// </summary>
internal sealed class IdleScenario : IBenchScenario
{
    private const int DefaultStations = 100_000;
    private const double DefaultSeconds = 20;
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100), StartTimeout = TimeSpan.FromSeconds(90),
        Settled = TimeSpan.FromSeconds(120);

    // Use the client library's default fetch wait and the product's heartbeat interval, and not the shorter values that speed up an
    // embedded broker's rebalances. Otherwise, the scenario would measure how often the broker is polled.
    private static readonly string[] ForEmbeddedBrokers = ["fetch.wait.max.ms", "heartbeat.interval.ms"];

    public string Name => "idle";

    public string Description => "CPU and memory use of an idle node with 100,000 passivated stations.";

    public async Task<IReadOnlyList<BenchFigure>> RunAsync(BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
    {
        var stations = options.Stations ?? DefaultStations;
        await using var broker = await BenchBroker.StartAsync(options, progress, cancellation).ConfigureAwait(false);
        var workload = new FreshWorkload(new ScaleWorkload(stations));
        progress.Report($"loading and checkpointing {stations:#,0} stations");
        var log = await broker.WriteAsync(workload, stations, cancellation).ConfigureAwait(false);
        await using var node = new BenchNode();
        await node.StartAsync(broker, workload.Pipeline(keyed: true), cancellation, Settings(broker)).ConfigureAwait(false);
        await node.ConsumeAllAsync(log, cancellation).ConfigureAwait(false);
        await node.StopAsync(cancellation).ConfigureAwait(false);

        // Measure a freshly started process, in which all stations are only in the store.
        await node.KillAsync().ConfigureAwait(false);
        await node.RestartAsync(cancellation).ConfigureAwait(false);
        await AwaitShardsAsync(node, stations, cancellation).ConfigureAwait(false);
        await Task.Delay(Settled, cancellation).ConfigureAwait(false);
        List<double> shares = [], bytes = [];
        for (var run = 1; run <= options.Runs; run++)
        {
            var time = Stopwatch.StartNew();
            var before = node.Process.ProcessorSeconds();
            await Task.Delay(TimeSpan.FromSeconds(options.Seconds ?? DefaultSeconds), cancellation).ConfigureAwait(false);
            shares.Add((node.Process.ProcessorSeconds() - before) / time.Elapsed.TotalSeconds * 100);
            bytes.Add(node.Process.ResidentBytes() / 1e6);
            progress.Report(string.Create(
                CultureInfo.InvariantCulture, $"{Runs.Label(run, options)}: {shares[^1]:0.00} % of a core, {bytes[^1]:0} MB"));
        }

        return
        [
            Medians.Figure(Name, "processor, of one core", shares, "%", BenchGoal.AtMost(1)),
            Medians.Figure(Name, "memory", bytes, "MB", BenchGoal.AtMost(300)),
        ];
    }

    private static JsonObject Settings(BenchBroker broker) => new()
    {
        ["kafka"] = new JsonObject
        {
            ["bootstrapServers"] = broker.Kafka.BootstrapServers,
            ["consumer"] = new JsonObject(broker.Kafka.Consumer.Where(option => !ForEmbeddedBrokers.Contains(option.Key)).Select(
                option => KeyValuePair.Create(option.Key, (JsonNode?)option.Value))
                .Append(KeyValuePair.Create("fetch.wait.max.ms", (JsonNode?)"500"))),
        },
    };

    private static async Task AwaitShardsAsync(BenchNode node, int stations, CancellationToken cancellation)
    {
        var waited = Stopwatch.StartNew();
        var counted = 0L;
        var running = 0;
        while (counted < stations || running < node.Shards)
        {
            if (waited.Elapsed > StartTimeout)
                throw new BenchFailedException(
                    $"The node did not start in time. It has {running} running shards and {counted} of {stations} stations.");
            await Task.Delay(PollInterval, cancellation).ConfigureAwait(false);
            var own = await node.RunningShardsAsync(cancellation).ConfigureAwait(false);
            running = own.Count;
            counted = own.Sum(shard => shard.Stations ?? 0);
        }
    }
}
