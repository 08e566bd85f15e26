using System.Net;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Storage.PostgreSql;
using Analytics.Actors.Workshop.Bench.History;
using Analytics.Actors.Workshop.Bench.Nodes;
using Analytics.Actors.Workshop.Bench.Peers;
using Analytics.Actors.Workshop.Bench.Workloads;
using static System.FormattableString;

namespace Analytics.Actors.Workshop.Bench.Live;

/// <summary>One run of a case of <c>bench live</c>, on new topics and with empty state.</summary>
internal sealed class LiveCase(string name, BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
{
    private const int DefaultStations = 5_000, DefaultSeconds = 40, Window = 24, Shards = 16;
    private const double Tolerance = 1e-9;

    private readonly ListWorkload workload = new(options.Stations ?? DefaultStations, Window, new WorkloadOptions());
    private IReadOnlyList<TopicPartition> input = [], means = [], fees = [];

    /// <param name="roundTrip">The time that is added to each round trip to the database.</param>
    public async Task<List<LiveValue>> MeasureNodesAsync(TimeSpan roundTrip)
    {
        await using var broker = await BenchBroker.StartAsync(options, progress, cancellation, LiveRun.Partitions).ConfigureAwait(false);
        await AddTopicsAsync(broker).ConfigureAwait(false);
        await using var database = await BenchDatabase.CreateAsync(options.PostgreSqlUrl, cancellation).ConfigureAwait(false);
        var address = PostgreSqlAddress.Parse((string)database.StoreSettings["url"]!);
        using var proxy = roundTrip > TimeSpan.Zero ? new DelayProxy(address.FirstServer, roundTrip) : null;
        if (proxy is not null) address.Settings.Host = Invariant($"{IPAddress.Loopback}:{proxy.Port}");

        var group = $"{broker.GroupPrefix}-live";
        await broker.AddGroupAsync(group, () => Task.CompletedTask, cancellation).ConfigureAwait(false);
        var pipeline = broker.Translate(workload.PipelineWith("python:main_job:mean", "python:main_job:fee"));
        var files = new NodeFiles(broker.Kafka, group, Shards, pipeline) { CodeFolder = JavaJobs.SourceFolder, IsExactlyOnce = broker.IsExactlyOnce };
        await using var cluster = new NodeCluster(files, new JsonObject { ["url"] = address.Settings.ConnectionString }, options.Program);
        var (values, error) = await MeasureAsync(broker, cluster).ConfigureAwait(false);
        return error is null ? values : throw new BenchFailedException(error);
    }

    /// <param name="settings">Settings of Kafka Streams in the form KEY=VALUE.</param>
    public async Task<List<LiveValue>> MeasureStreamsAsync(JavaJobs java, IReadOnlyList<string> settings)
    {
        await using var broker = await BenchBroker.StartAsync(options, progress, cancellation, LiveRun.Partitions).ConfigureAwait(false);
        await AddTopicsAsync(broker).ConfigureAwait(false);
        var application = new StreamsApplication(java, "Batches", broker, input[0].Topic, [.. means, .. fees], progress);
        await using var cluster = new StreamsCluster(application, settings);
        var (values, error) = await MeasureAsync(broker, cluster).ConfigureAwait(false);
        // With at-least-once processing, a crash can add a value to its window twice.
        if (error is not null) Report(error);
        return values;
    }

    private async Task AddTopicsAsync(BenchBroker broker)
    {
        input = await broker.AddTopicAsync(ListWorkload.Topic, cancellation).ConfigureAwait(false);
        means = await broker.AddOutputAsync(ListWorkload.Mean, cancellation).ConfigureAwait(false);
        fees = await broker.AddOutputAsync(ListWorkload.Fee, cancellation).ConfigureAwait(false);
    }

    private async Task<(List<LiveValue> Values, string? Error)> MeasureAsync(BenchBroker broker, ILiveCluster cluster)
    {
        await using var traffic = new LiveTraffic(broker, workload, input, fees, cluster);
        var run = new LiveRun(cluster, traffic, TimeSpan.FromSeconds(options.Seconds ?? DefaultSeconds), Report, cancellation);
        var values = await run.MeasureAsync(options.WarmUp).ConfigureAwait(false);
        var (sum, expected) = (traffic.UploadedSum, traffic.ExpectedSum);
        var isRight = Math.Abs(sum - expected) <= expected * Tolerance;
        return (values, isRight ? null : Invariant($"The results do not match the input: their sum is {sum:0.##} instead of {expected:0.##}."));
    }

    private void Report(string line) => progress.Report($"{name}: {line}");
}
