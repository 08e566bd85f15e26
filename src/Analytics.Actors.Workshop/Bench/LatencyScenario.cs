using System.Diagnostics;
using System.Globalization;
using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Workshop.Bench.Arrivals;
using Analytics.Actors.Workshop.Bench.Workloads;

namespace Analytics.Actors.Workshop.Bench;

/// <summary>
/// Measures the cost and the latency of a result, with a no-op module and exactly-once processing. It first processes a backlog at maximum
/// speed. It then applies an open-loop load of 3,000 records per second, or one fifth of the maximum if that is lower. The baseline is the
/// Kafka client library alone, forwarding each record at the same load.
/// </summary>
/// <remarks>An embedded broker scans all record batches of a partition for each batch that it returns, and an open-loop load creates one
/// batch per record. The broker's CPU usage therefore grows with the data that it holds until it saturates, so a run consists of several
/// short intervals, each with a new broker. A real broker receives a separate request for each partition, so single records spread over
/// many partitions load it more than the system under test.</remarks>
internal sealed class LatencyScenario : IBenchScenario
{
    private const int WarmRecords = 1_000;
    private const int DefaultRecords = 300_000, DefaultStations = 1_000, EmbeddedPartitions = 64, Partitions = 8;
    private const double DefaultSeconds = 15, IntervalSeconds = 5, SettleSeconds = 2, Share = 0.2, LeastPerSecond = 100,
        MostPerSecond = 3_000;
    private const double GoalMs = 30, GoalPerSecond = 60_000, GoalMicroseconds = 20;

    // The time that a record waits in the feed counts as latency. This is Kafka's default linger.
    private static readonly (string, string) Linger = ("linger.ms", "5");
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(60);
    private static readonly (string Name, double Share)[] Quantiles = [("p50", 0.5), ("p99", 0.99), ("p99.9", 0.999)];

    public string Name => "latency";

    public string Description => "Upload throughput, CPU time per upload, and latency from record to upload.";

    public async Task<IReadOnlyList<BenchFigure>> RunAsync(BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
    {
        List<(string Variant, Run Run)> runs = [];
        await using var node = new BenchNode();
        for (var run = options.FirstRun; run <= options.Runs; run++)
        {
            foreach (var (variant, isKeyed) in ((string, bool)[])[("keyed", true), ("not keyed", false)])
            {
                var one = await RunAsync(node, isKeyed, options, progress, cancellation).ConfigureAwait(false);
                progress.Report(string.Create(
                    CultureInfo.InvariantCulture,
                    $"{Runs.Label(run, options)}, {variant}: maximum {one.Maximum:#,0} uploads/s, {one.Microseconds:0.0} us each; at {one.PerSecond:#,0}/s "
                    + $"{string.Join(", ", Quantiles.Select(quantile => $"{quantile.Name} {one.Ours[quantile.Name]:0.0} ms"))}; "
                    + $"baseline p99 {one.Raw["p99"]:0.0} ms"));
                if (run > 0) runs.Add((variant, one));
            }
        }

        return [.. runs.GroupBy(entry => entry.Variant, entry => entry.Run).SelectMany(group => Figures(group.Key, [.. group]))];
    }

    private IEnumerable<BenchFigure> Figures(string variant, IReadOnlyList<Run> runs) =>
    [
        .. Quantiles.Select(quantile => Medians.Figure(
            Name, $"{variant}, {quantile.Name}", [.. runs.Select(run => run.Ours[quantile.Name])], "ms",
            [.. runs.Select(run => run.Raw[quantile.Name])],
            quantile.Name == "p99" ? BenchGoal.AtMost(GoalMs) : null)),
        Medians.Figure(Name, $"{variant}, load", [.. runs.Select(run => run.PerSecond)], "records/s", [.. runs.Select(run => run.Maximum)]),
        Medians.Figure(Name, $"{variant}, maximum", [.. runs.Select(run => run.Maximum)], "uploads/s", BenchGoal.AtLeast(GoalPerSecond)),
        Medians.Figure(Name, $"{variant}, processor", [.. runs.Select(run => run.Microseconds)], "us", BenchGoal.AtMost(GoalMicroseconds)),
    ];

    private static async Task<Run> RunAsync(
        BenchNode node, bool isKeyed, BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
    {
        var (maximum, microseconds) = await MaximumAsync(node, isKeyed, options, progress, cancellation).ConfigureAwait(false);
        var perSecond = Math.Clamp(maximum * Share, LeastPerSecond, MostPerSecond);
        List<double> ours = [], raw = [];
        for (var left = options.Seconds ?? DefaultSeconds; left > 0; left -= IntervalSeconds)
        {
            await IntervalAsync(node, isKeyed, perSecond, Math.Min(left, IntervalSeconds), options, progress, ours, raw, cancellation)
                .ConfigureAwait(false);
        }

        return new Run(maximum, microseconds, perSecond, AtQuantiles(ours), AtQuantiles(raw));
    }

    private static async Task IntervalAsync(
        BenchNode node, bool isKeyed, double perSecond, double seconds, BenchOptions options, IBenchProgress progress, List<double> ours,
        List<double> raw,
        CancellationToken cancellation)
    {
        await using var setup = await Setup.StartAsync(node, isKeyed, WarmRecords, options, progress, cancellation).ConfigureAwait(false);
        var broker = setup.Broker;
        var workload = setup.Workload;
        var log = setup.Log;
        var arrivals = setup.Arrivals;
        var number = (long)WarmRecords;
        await node.ConsumeAllAsync(log, cancellation).ConfigureAwait(false);
        await arrivals.ReachAsync(node, number, MaxWait, cancellation).ConfigureAwait(false);

        using (var feed = new BenchFeed(broker.Kafka, Linger))
        {
            (TopicPartition, WorkloadRecord) Next()
            {
                var record = workload.At(number++);
                return (log.Add(record), record);
            }

            void Sent(TopicPartition partition, long offset, long dueAt) =>
                arrivals.Due(string.Create(CultureInfo.InvariantCulture, $"{partition.Topic}:{partition.Partition}:{offset}"), dueAt);
            await feed.PaceAsync(perSecond, Math.Min(SettleSeconds, seconds), Next, null, cancellation).ConfigureAwait(false);
            await feed.PaceAsync(perSecond, seconds, Next, Sent, cancellation).ConfigureAwait(false);
            feed.Finish();
        }

        await arrivals.ReachAsync(node, number, MaxWait, cancellation).ConfigureAwait(false);
        await node.CheckAsync(log, cancellation).ConfigureAwait(false);
        var repeated = arrivals.Repeated;
        if (repeated > 0 || arrivals.Count != number)
            throw new BenchFailedException($"{number} records resulted in {arrivals.Count} uploads, with {repeated} duplicates.");
        await node.StopAsync(cancellation).ConfigureAwait(false);
        ours.AddRange(arrivals.Milliseconds());
        raw.AddRange(await RawAsync(broker, workload, perSecond, seconds, cancellation).ConfigureAwait(false));
    }

    /// <summary>Returns the quantiles of the latencies.</summary>
    private static Dictionary<string, double> AtQuantiles(IEnumerable<double> milliseconds)
    {
        var sorted = milliseconds.Order().ToList();
        return Quantiles.ToDictionary(
            quantile => quantile.Name,
            quantile => sorted[Math.Clamp((int)Math.Ceiling(quantile.Share * sorted.Count) - 1, 0, sorted.Count - 1)]);
    }

    // Measures a backlog at maximum speed.
    private static async Task<(double PerSecond, double Microseconds)> MaximumAsync(
        BenchNode node, bool isKeyed, BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
    {
        var number = options.Records ?? DefaultRecords;
        await using var setup = await Setup.StartAsync(node, isKeyed, number, options, progress, cancellation).ConfigureAwait(false);
        var read = await node.ConsumeAllAsync(setup.Log, cancellation).ConfigureAwait(false);
        await setup.Arrivals.ReachAsync(node, number, MaxWait, cancellation).ConfigureAwait(false);
        var processorSeconds = node.Process.ProcessorSeconds() - read.ProcessorSecondsBefore;
        await node.StopAsync(cancellation).ConfigureAwait(false);
        return (number / Stopwatch.GetElapsedTime(
            setup.Arrivals.FirstAt, setup.Arrivals.LastAt).TotalSeconds, processorSeconds * 1e6 / number);
    }

    // The baseline takes the node's path through the brokers, from the source to the uploads, without any processing.
    private static async Task<IReadOnlyList<double>> RawAsync(
        BenchBroker broker, Workload workload, double perSecond, double seconds, CancellationToken cancellation)
    {
        var arrivals = new ResultTimes();
        var source = await broker.AddTopicAsync("raw-source", cancellation).ConfigureAwait(false);
        var uploads = await broker.AddTopicAsync("raw-uploads", cancellation).ConfigureAwait(false);
        using var chain = new BenchFeed(broker.Kafka, Linger);
        await chain.PrepareAsync([uploads[0].Topic]).ConfigureAwait(false);
        await using var passing = await TopicWatcher.StartAsync(broker, source, (partition, offset, _, _) =>
        {
            var key = Encoding.UTF8.GetBytes(Key(partition, offset));
            chain.Send(uploads[broker.PartitionOf(key)], key, ForwardedValue);
        }, cancellation).ConfigureAwait(false);
        await using var watched = await TopicWatcher.StartAsync(
            broker, uploads, (_, _, key, at) => arrivals.Arrived(Encoding.UTF8.GetString(key ?? []), at), cancellation)
            .ConfigureAwait(false);

        using var feed = new BenchFeed(broker.Kafka, Linger);
        var number = 0L;
        (TopicPartition, WorkloadRecord) Next()
        {
            var record = workload.At(number++);
            return (source[broker.PartitionOf(record.Key)], record);
        }

        static string Key(TopicPartition partition, long offset) =>
            string.Create(CultureInfo.InvariantCulture, $"{partition.Partition}:{offset}");
        await feed.PaceAsync(perSecond, Math.Min(SettleSeconds, seconds), Next, null, cancellation).ConfigureAwait(false);
        await feed.PaceAsync(
            perSecond, seconds, Next, (partition, offset, dueAt) => arrivals.Due(Key(partition, offset), dueAt), cancellation)
            .ConfigureAwait(false);
        feed.Finish();
        await arrivals.ReachAsync(null, number, MaxWait, cancellation).ConfigureAwait(false);
        chain.Finish();
        return arrivals.Milliseconds();
    }

    // About the size of the upload for a small record.
    private static readonly byte[] ForwardedValue = new byte[200];

    /// <summary>A broker with records, a node that consumes them, and a consumer of the node's uploads.</summary>
    private sealed record Setup(BenchBroker Broker, ScaleWorkload Workload, BenchLog Log, ResultTimes Arrivals, TopicWatcher Watched)
        : IAsyncDisposable
    {
        public static async Task<Setup> StartAsync(
            BenchNode node, bool isKeyed, int records, BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
        {
            var workload = new ScaleWorkload(options.Stations ?? DefaultStations);
            var broker = await BenchBroker.StartAsync(
                options, progress, cancellation, options.BootstrapServers is null ? EmbeddedPartitions : Partitions).ConfigureAwait(false);
            TopicWatcher? watched = null;
            try
            {
                var log = await broker.WriteAsync(new FreshWorkload(workload), records, cancellation).ConfigureAwait(false);
                var uploads = await broker.AddOutputAsync(Echo.ModuleName, cancellation).ConfigureAwait(false);
                var arrivals = new ResultTimes();
                watched = await TopicWatcher.StartAsync(
                    broker, uploads, (_, _, key, at) => arrivals.Arrived(Encoding.UTF8.GetString(key ?? []), at), cancellation)
                    .ConfigureAwait(false);
                await node.StartAsync(broker, BenchPipelines.WithEcho(workload.Pipeline(isKeyed), workload.Topics[0]), cancellation)
                    .ConfigureAwait(false);
                return new Setup(broker, workload, log, arrivals, watched);
            }
            catch
            {
                if (watched is not null) await watched.DisposeAsync().ConfigureAwait(false);
                await broker.DisposeAsync().ConfigureAwait(false);
                throw;
            }
        }

        public async ValueTask DisposeAsync()
        {
            await Watched.DisposeAsync().ConfigureAwait(false);
            await Broker.DisposeAsync().ConfigureAwait(false);
        }
    }

    private sealed record Run(
        double Maximum, double Microseconds, double PerSecond, IReadOnlyDictionary<string, double> Ours,
        IReadOnlyDictionary<string, double> Raw);
}
