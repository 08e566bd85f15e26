using System.Globalization;
using System.Text.Unicode;
using Analytics.Actors.Workshop.Bench.Workloads;

namespace Analytics.Actors.Workshop.Bench;

/// <summary>
/// The ShuffleBench scenario. Records have 1,024 bytes, and one fifth of them match one of 1,000,000 consumers, each of which is a stateful station.
/// One tenth of the matches produce an output. The topic starts with a small record per consumer, so all consumers exist before the measurement
/// starts.
/// </summary>
internal sealed class ShuffleScenario : IBenchScenario
{
    private const int DefaultRecords = 180_000, DefaultStations = 1_000_000;
    private const int RecordsPerEvent = 5, RecordsPerOutput = 50;

    public string Name => "shuffle";

    public string Description => "ShuffleBench: 1,024-byte records, of which 20% match one of 1,000,000 consumers.";

    public async Task<IReadOnlyList<BenchFigure>> RunAsync(BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
    {
        var records = options.Records ?? DefaultRecords;
        var stations = options.Stations ?? DefaultStations;
        var workload = new Registered(stations, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - (records / 100));
        await using var broker = await BenchBroker.StartAsync(options, progress, cancellation).ConfigureAwait(false);
        progress.Report($"producing {records:#,0} records for {stations:#,0} consumers");
        var log = await broker.WriteAsync(
            workload, stations + records, cancellation, number => number < stations || (number - stations) % RecordsPerEvent == 0).ConfigureAwait(false);
        await broker.AddOutputAsync(ShuffleWorkload.Module, cancellation).ConfigureAwait(false);
        var outputs = (records + RecordsPerOutput - 1) / RecordsPerOutput;
        List<RawOutcome> raws = [];
        List<NodeOutcome> ours = [];
        await using var node = new BenchNode();
        for (var run = options.FirstRun; run <= options.Runs; run++)
        {
            var raw = await Runs.RawAsync(() => broker.Raw.Consume(log.Partitions, log.Records, cancellation, uncounted: stations)).ConfigureAwait(false);
            // The default limit of 10,000 stations per shard would evict some of them from memory.
            var outcome = await Runs.NodeAsync(
                node, broker, workload.Pipeline(keyed: true), log, cancellation, stations, outputs, BenchNode.HighStationLimit()).ConfigureAwait(false);
            progress.Report(string.Create(
                CultureInfo.InvariantCulture,
                $"{Runs.Label(run, options)}: baseline {Runs.Rate(raw):#,0}/s, node {Rate(outcome):#,0}/s, {outcome.ResidentBytes / 1e6:#,0} MB"));
            if (run == 0) continue;
            raws.Add(raw);
            ours.Add(outcome);
        }

        return
        [
            Medians.Figure(Name, "keyed", [.. ours.Select(Rate)], "records/s", [.. raws.Select(Runs.Rate)]),
            Medians.Figure(
                Name, "keyed, processor", [.. ours.Select(outcome => Runs.Microseconds(outcome) / RecordsPerEvent)], "us/record",
                [.. raws.Select(Runs.Microseconds)]),
            Medians.Figure(Name, "memory", [.. ours.Select(outcome => outcome.ResidentBytes / 1e6)], "MB"),
        ];
    }

    private static double Rate(NodeOutcome outcome) => Runs.Rate(outcome) * RecordsPerEvent;

    /// <summary>A workload that first creates each consumer with one record and then continues with the ShuffleBench records.</summary>
    private sealed class Registered(int stations, long startMs) : Workload(stations, new WorkloadOptions { StartMs = startMs })
    {
        private readonly ShuffleWorkload after = new(stations, new WorkloadOptions { StartMs = startMs });

        public override string Name => after.Name;

        public override IReadOnlyList<string> Topics => after.Topics;

        public override string Pipeline(bool keyed) => after.Pipeline(keyed);

        public override WorkloadRecord At(long number)
        {
            if (number >= Stations) return after.At(number - Stations);
            var station = (int)number;
            Utf8.TryWrite(
                Text, CultureInfo.InvariantCulture,
                $$"""{"matches":[{"stationId":"{{StationNumber(station)}}","number":{{number}},"output":false}]}""", out var length);
            return Record(ShuffleWorkload.Topic, StationId(station), Options.StartMs, Text[..length]);
        }
    }
}
