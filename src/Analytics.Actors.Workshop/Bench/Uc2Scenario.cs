using System.Globalization;
using Analytics.Actors.Workshop.Bench.Workloads;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Workshop.Bench;

/// <summary>
/// Theodolite's UC2 benchmark. Each sensor sends one value per second, and a module computes six statistics per sensor and minute. The minutes are
/// event-time windows, so every run gives the same results at any speed.
/// </summary>
internal sealed class Uc2Scenario : IBenchScenario
{
    private const int DefaultRecords = 1_800_000, DefaultStations = 2_500, AgeMinutes = 5;

    public string Name => "uc2";

    public string Description => "Theodolite UC2: six statistics per sensor over one-minute tumbling windows.";

    public async Task<IReadOnlyList<BenchFigure>> RunAsync(BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
    {
        var records = options.Records ?? DefaultRecords;
        var stations = options.Stations ?? DefaultStations;
        // The last values begin a minute, and are too old for the real time to close it. That minute stays open for 65 s after the backlog.
        var lastMinuteMs = ((DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() / MinuteMs) - AgeMinutes) * MinuteMs;
        var workload = Uc2Workload.EndingAt(lastMinuteMs, stations, records);
        await using var broker = await BenchBroker.StartAsync(options, progress, cancellation).ConfigureAwait(false);
        progress.Report($"producing {records:#,0} records for {stations:#,0} sensors");
        var log = await broker.WriteAsync(workload, records, cancellation).ConfigureAwait(false);
        await broker.AddOutputAsync(Uc2Workload.Module, cancellation).ConfigureAwait(false);
        var minutes = Enumerable.Range(0, stations).Sum(
            station => (workload.At(records - stations + station).TimestampMs / MinuteMs) - (workload.At(station).TimestampMs / MinuteMs));
        List<RawOutcome> raws = [];
        List<NodeOutcome> ours = [];
        await using var node = new BenchNode();
        for (var run = options.FirstRun; run <= options.Runs; run++)
        {
            var raw = await Runs.RawAsync(() => broker.Raw.Consume(log.Partitions, records, cancellation)).ConfigureAwait(false);
            var outcome = await Runs.NodeAsync(node, broker, workload.Pipeline(keyed: true), log, cancellation, uploads: minutes).ConfigureAwait(false);
            progress.Report(string.Create(
                CultureInfo.InvariantCulture,
                $"{Runs.Label(run, options)}: baseline {Runs.Rate(raw):#,0}/s, node {Runs.Rate(outcome):#,0}/s, {minutes:#,0} results"));
            if (run <= 0) continue;
            raws.Add(raw);
            ours.Add(outcome);
        }

        return
        [
            Medians.Figure(Name, "keyed", [.. ours.Select(Runs.Rate)], "records/s", [.. raws.Select(Runs.Rate)]),
            Medians.Figure(Name, "keyed, processor", [.. ours.Select(Runs.Microseconds)], "us/record", [.. raws.Select(Runs.Microseconds)]),
        ];
    }
}
