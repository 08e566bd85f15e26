using System.Globalization;

namespace Analytics.Actors.Workshop.Bench;

/// <summary>
/// Measures a node that consumes the same records with and without keying by station. The runs alternate with baseline loops that use only the Kafka
/// client library.
/// </summary>
internal sealed class KeyingComparison
{
    private readonly List<RawOutcome> consume = [], forward = [];
    private readonly List<NodeOutcome> keyed = [], unkeyed = [];

    /// <param name="read">Runs a node with the given pipeline that consumes the log.</param>
    /// <param name="uncounted">The number of initial records to exclude from the measurement.</param>
    public static async Task<KeyingComparison> MeasureAsync(
        BenchOptions options, IBenchProgress progress, BenchBroker broker, BenchLog log, Func<bool, string> pipeline, Func<string, Task<NodeOutcome>> read,
        int uncounted,
        CancellationToken cancellation)
    {
        var both = new KeyingComparison();
        var hop = await broker.AddTopicAsync("raw-hop", cancellation).ConfigureAwait(false);
        var records = (int)log.Records;
        for (var run = options.FirstRun; run <= options.Runs; run++)
        {
            var raw = await Runs.RawAsync(() => broker.Raw.Consume(log.Partitions, records, cancellation, uncounted)).ConfigureAwait(false);
            var ours = await read(pipeline(true)).ConfigureAwait(false);
            var rawHop = await Runs.RawAsync(
                () => broker.Raw.ConsumeProduceConsume(log.Partitions, hop, key => broker.PartitionOf(key), records, cancellation)).ConfigureAwait(false);
            var routed = await read(pipeline(false)).ConfigureAwait(false);
            progress.Report(string.Create(CultureInfo.InvariantCulture,
                $"{Runs.Label(run, options)}: baseline {Runs.Rate(raw):#,0}/s, keyed {Runs.Rate(ours):#,0}/s (startup {ours.StartSeconds:0.0} s); "
                + $"repartitioning baseline {Runs.Rate(rawHop):#,0}/s, not keyed {Runs.Rate(routed):#,0}/s (startup {routed.StartSeconds:0.0} s)"));
            if (run == 0) continue;
            both.consume.Add(raw);
            both.keyed.Add(ours);
            both.forward.Add(rawHop);
            both.unkeyed.Add(routed);
        }

        return both;
    }

    public IReadOnlyList<BenchFigure> Keyed(string scenario, BenchGoal? goal = null) =>
    [
        Medians.Figure(scenario, "keyed", [.. keyed.Select(Runs.Rate)], "records/s", [.. consume.Select(Runs.Rate)], goal),
        Medians.Figure(scenario, "keyed, processor", [.. keyed.Select(Runs.Microseconds)], "us/record", [.. consume.Select(Runs.Microseconds)]),
    ];

    public IReadOnlyList<BenchFigure> NotKeyed(string scenario, BenchGoal? goal = null, BenchGoal? ofConsume = null) =>
    [
        Medians.Figure(scenario, "not keyed", [.. unkeyed.Select(Runs.Rate)], "records/s", [.. forward.Select(Runs.Rate)], goal),
        Medians.Figure(scenario, "not keyed, against consume", [.. unkeyed.Select(Runs.Rate)], "records/s", [.. consume.Select(Runs.Rate)], ofConsume),
        Medians.Figure(scenario, "not keyed, processor", [.. unkeyed.Select(Runs.Microseconds)], "us/record", [.. forward.Select(Runs.Microseconds)]),
    ];
}
