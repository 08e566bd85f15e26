using System.Text.Json.Nodes;
using Analytics.Actors.Tool.Demo.Fleet;
using Analytics.Actors.Workshop.Bench.Workloads;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Workshop.Bench;

/// <summary>
/// Measures hourly pushes of 69.7 KB from Kafka into grids, both keyed by station and unkeyed. Each push builds an input for a module that checks its
/// size, and produces an upload. The baselines are loops that consume the same records with only the Kafka client library.
/// </summary>
internal sealed class PushesScenario : IBenchScenario
{
    // The most records that the embedded broker retains, given that the fullest of 64 partitions holds 1.5 times the mean.
    private const int DefaultRecords = 2_400, DefaultStations = 1_200;

    public string Name => "pushes";

    public string Description => "Throughput of hourly pushes of 70 KB, keyed and unkeyed, each with a module input and an upload.";

    public async Task<IReadOnlyList<BenchFigure>> RunAsync(BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
    {
        var records = options.Records ?? DefaultRecords;
        var stations = options.Stations ?? DefaultStations;
        var uncounted = records / 5;
        await using var broker = await BenchBroker.StartAsync(options, progress, cancellation).ConfigureAwait(false);
        var workload = new Pushes(stations, records);
        progress.Report($"producing {records:#,0} pushes for {stations:#,0} stations");
        var log = await broker.WriteAsync(workload, records, cancellation).ConfigureAwait(false);
        await broker.AddOutputAsync(GridReader.ModuleName, cancellation).ConfigureAwait(false);
        await using var node = new BenchNode();
        var both = await KeyingComparison.MeasureAsync(
            options, progress, broker, log, workload.Pipeline, pipeline =>
                Runs.NodeAsync(node, broker, pipeline, log, cancellation, uncounted, uploads: log.Records), uncounted, cancellation).ConfigureAwait(false);
        return [.. both.Keyed(Name), .. both.NotKeyed(Name)];
    }

    /// <summary>A workload of only the hourly pushes.</summary>
    private sealed class Pushes(int stations, long records)
        : Workload(stations, new WorkloadOptions { StartMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - (((records / stations) + 1) * HourMs) })
    {
        private GridWorkload? grid;

        public override string Name => "pushes";

        public override IReadOnlyList<string> Topics { get; } = [ScheduleTopics.RealtimeData];

        private GridWorkload Grid => grid ??= new GridWorkload(Stations, Options);

        public override WorkloadRecord At(long number) => Grid.Push((int)(number % Stations), number / Stations);

        public override string Pipeline(bool keyed) => BenchPipelines.Edit(Grid.Pipeline(keyed), root =>
        {
            var topics = root["topics"]!.AsObject();
            foreach (var other in topics.Select(topic => topic.Key).Except(Topics).ToList()) topics.Remove(other);
            root["modules"] = new JsonObject
            {
                [GridReader.ModuleName] = new JsonObject { ["topics"] = new JsonArray(Topics[0]), ["batch"] = "none", ["onIncomplete"] = "wait" },
            };
        });
    }
}
