using System.Globalization;
using Analytics.Actors.Workshop.Bench.Nodes;
using Analytics.Actors.Workshop.Bench.Wal;

namespace Analytics.Actors.Workshop.Bench.Fleet;

/// <summary>The metrics of the node and the resources that it has used, at one time.</summary>
/// <param name="Metrics">The lines of the Prometheus text format.</param>
internal sealed record FleetReading(DateTimeOffset Time, double NodeSeconds, double WorkerSeconds, long WalBytes, string[] Metrics)
{
    /// <summary>The full-page images in the WAL since the first reading of the run, or null if the server cannot report them.</summary>
    public long? ImageBytes { get; init; }

    public double ProcessorSeconds => NodeSeconds + WorkerSeconds;

    public double Frames => Sum("fetched_records_total", FleetTraffic.Topic);

    public double Calls => Sum("call_seconds_count");

    public double Forecasts => Sum("call_seconds_count", "module=\"load_prediction\"");

    /// <summary>The records that Kafka has acknowledged.</summary>
    public double Uploads => Sum("produce_seconds_count");

    /// <summary>The unprocessed frames, the pending calls, and the uploads that the result history has not stored.</summary>
    public double PendingWork => Sum("lag_records") + Sum("owed_calls") + Sum("history_lag_records");

    public bool HasHistory => Sum("history_results_total") > 0;

    /// <summary>The series that show a failed call, a dead letter or a lost record. Any of them makes the run invalid.</summary>
    private IEnumerable<string> Failures => ((string[])["errors_total", "history_errors_total", "dead_letters_total", "missing_records_total", "gaps_total"])
        .SelectMany(SeriesOf).Where(line => ValueOf(line) > 0);

    public static async Task<FleetReading> TakeAsync(DefaultNode node, WalMeter meter, TimeSpan delay, CancellationToken cancellation)
    {
        await Task.Delay(delay, cancellation).ConfigureAwait(false);
        var metrics = await node.MetricsAsync(cancellation).ConfigureAwait(false);
        var reading = new FleetReading(
            DateTimeOffset.UtcNow, node.Process.ProcessorSeconds(), node.Process.ChildProcessorSeconds(),
            await meter.ServerBytesAsync(cancellation).ConfigureAwait(false), metrics.Split('\n'));
        return reading.Failures.Any() ? throw new BenchFailedException($"The node reports failures: {string.Join("; ", reading.Failures)}") : reading;
    }

    private static double ValueOf(string line) => double.Parse(line.AsSpan(line.LastIndexOf(' ') + 1), CultureInfo.InvariantCulture);

    private IEnumerable<string> SeriesOf(string name) => Metrics.Where(line => line.StartsWith($"data_analysis_{name}", StringComparison.Ordinal));

    private double Sum(string name, string label = "") => SeriesOf(name).Where(line => line.Contains(label, StringComparison.Ordinal)).Sum(ValueOf);
}
