using Analytics.Actors.Workshop.Bench.Workloads;

namespace Analytics.Actors.Workshop.Bench;

/// <summary>
/// Measures the mixed station workload from Kafka into the stations' windows, with checkpoints, both keyed by station and unkeyed. The baselines are
/// loops that consume the same records with only the Kafka client library.
/// </summary>
internal sealed class MixScenario : IBenchScenario
{
    // The most records that the embedded broker retains, given that the fullest of 64 partitions holds 1.5 times the mean.
    private const int DefaultRecords = 600_000, DefaultStations = 1_000;
    private const double KeyedGoal = 0.8, NotKeyedGoal = 0.8, OfConsumeGoal = 0.7;

    public string Name => "mix";

    public string Description => "Throughput of the mixed workload, keyed and unkeyed, compared with the plain Kafka client.";

    public async Task<IReadOnlyList<BenchFigure>> RunAsync(BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
    {
        var records = options.Records ?? DefaultRecords;
        var stations = options.Stations ?? DefaultStations;
        // The first records are not measured. The node is still taking over shards and creating stations, and the baseline waits for its first fetches.
        var uncounted = records / 5;
        await using var broker = await BenchBroker.StartAsync(options, progress, cancellation).ConfigureAwait(false);
        var pace = new MixWorkload(stations, new WorkloadOptions { StartMs = 0 });
        var workload = new MixWorkload(stations, new WorkloadOptions { StartMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - pace.TimeOf(records) });
        progress.Report($"producing {records:#,0} records for {stations:#,0} stations");
        var log = await broker.WriteAsync(workload, records, cancellation).ConfigureAwait(false);
        await using var node = new BenchNode();
        var both = await KeyingComparison.MeasureAsync(
            options, progress, broker, log, workload.Pipeline, pipeline =>
                Runs.NodeAsync(node, broker, pipeline, log, cancellation, uncounted), uncounted, cancellation).ConfigureAwait(false);
        return [
            .. both.Keyed(Name, BenchGoal.RatioAtLeast(KeyedGoal)),
            .. both.NotKeyed(Name, BenchGoal.RatioAtLeast(NotKeyedGoal), BenchGoal.RatioAtLeast(OfConsumeGoal))];
    }
}
