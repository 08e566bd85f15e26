using System.Globalization;
using System.Text.Json;
using Analytics.Actors.Workshop.Bench.Workloads;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Workshop.Bench;

/// <summary>
/// Measures the CPU time per OCPP MeterValues frame from Kafka into the hourly grid, with checkpoints. The baseline is the plain consume
/// loop, which also reads every JSON token of each frame.
/// </summary>
internal sealed class OcppScenario : IBenchScenario
{
    // The fullest partition must stay below the 5 MB that the embedded broker retains.
    private const int DefaultRecords = 200_000, DefaultStations = 200;
    private const double Goal = 2.5;

    public string Name => "ocpp";

    public string Description => "CPU time per OCPP MeterValues frame, compared with consuming it and reading its JSON tokens.";

    public async Task<IReadOnlyList<BenchFigure>> RunAsync(BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
    {
        var records = options.Records ?? DefaultRecords;
        var stations = options.Stations ?? DefaultStations;
        // The first frames are not measured, because the node is still taking over shards and creating stations.
        var uncounted = records / 5;
        var spanMs = new OcppWorkload(stations).TimeOf(records);
        var workload = new OcppWorkload(
            stations, new WorkloadOptions { StartMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - spanMs });
        await using var broker = await BenchBroker.StartAsync(options, progress, cancellation).ConfigureAwait(false);
        progress.Report($"producing {records:#,0} frames for {stations:#,0} chargers");
        var log = await broker.WriteAsync(workload, records, cancellation).ConfigureAwait(false);
        await using var node = new BenchNode();
        List<double> baselines = [], keyed = [], notKeyed = [];
        for (var run = options.FirstRun; run <= options.Runs; run++)
        {
            var raw = await Runs.RawAsync(() => broker.Raw.Consume(log.Partitions, records, cancellation, uncounted, ReadTokens))
                .ConfigureAwait(false);
            var baseline = Runs.Microseconds(raw);
            var withKey = await MeasureAsync(isKeyed: true).ConfigureAwait(false);
            var withoutKey = await MeasureAsync(isKeyed: false).ConfigureAwait(false);
            progress.Report(string.Create(CultureInfo.InvariantCulture,
                $"{Runs.Label(run, options)}: baseline {baseline:0.00} us, keyed {withKey:0.00} us, not keyed {withoutKey:0.00} us per frame"));
            if (run <= 0) continue;
            baselines.Add(baseline);
            keyed.Add(withKey);
            notKeyed.Add(withoutKey);
        }

        return
        [
            Medians.Figure(Name, "keyed, processor", keyed, "us/frame", baselines, BenchGoal.RatioAtMost(Goal)),
            Medians.Figure(Name, "not keyed, processor", notKeyed, "us/frame", baselines, BenchGoal.RatioAtMost(Goal)),
        ];

        async Task<double> MeasureAsync(bool isKeyed)
        {
            await node.StartAsync(broker, workload.Pipeline(isKeyed), cancellation).ConfigureAwait(false);
            var outcome = await node.ConsumeAllAsync(log, cancellation, uncounted).ConfigureAwait(false);
            if (spanMs > 4 * HourMs) await CheckGridAsync(node, cancellation).ConfigureAwait(false);
            await node.StopAsync(cancellation).ConfigureAwait(false);
            return Runs.Microseconds(outcome);
        }
    }

    private static void ReadTokens(byte[]? frame)
    {
        var reader = new Utf8JsonReader(frame);
        var tokens = 0;
        while (reader.Read()) tokens++;
        if (tokens == 0) throw new BenchFailedException("The baseline consumed an empty frame.");
    }

    // The newest closed hour may lack its last minute, so the hour before it is checked.
    private static async Task CheckGridAsync(BenchNode node, CancellationToken cancellation)
    {
        var id = Workload.StationId(0);
        var station = await node.GetAsync($"stations/{id}", cancellation).ConfigureAwait(false);
        var hour = station?["windows"]?[OcppWorkload.View]?["input"]?["outputPowerPerGunAvg"]?.AsArray()[^2];
        for (var gun = 0; gun < OcppWorkload.Guns; gun++)
        {
            var actual = (double?)hour?[gun];
            var expected = OcppWorkload.AverageKw(0, gun);
            if (actual is not { } kw || Math.Abs(kw - expected) > OcppWorkload.NoiseWh / 1_000.0)
                throw new BenchFailedException(
                    $"Connector {gun + 1} of charger {id} charged {expected} kW, but its grid has {hour?[gun]?.ToString() ?? "no value"}.");
        }
    }
}
