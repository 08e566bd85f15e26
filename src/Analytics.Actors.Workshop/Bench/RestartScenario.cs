using System.Diagnostics;
using System.Globalization;
using Analytics.Actors.Workshop.Bench.Workloads;

namespace Analytics.Actors.Workshop.Bench;

/// <summary>
/// Kills a node (kill -9), restarts it, and measures the time until it applies its first record and until every shard has applied one, for several
/// station counts. These times include the group's shard assignment. The slowest takeover is reported separately.
/// </summary>
internal sealed class RestartScenario : IBenchScenario
{
    // The goal applies to the installed program.
    private const double GoalSeconds = 1.2;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20), StartTimeout = TimeSpan.FromSeconds(120);
    private static readonly int[] Sizes = [1_000, 100_000, 1_000_000];

    public string Name => "restart";

    public string Description => "Time from restarting a killed node to its first applied record, by station count.";

    public async Task<IReadOnlyList<BenchFigure>> RunAsync(BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
    {
        var sizes = Runs.Sizes(Sizes, options);
        var runs = sizes.ToDictionary(size => size, _ => new List<Run>());
        for (var run = 1; run <= options.Runs; run++)
        {
            foreach (var size in sizes)
            {
                var one = await RunAsync(size, options, progress, cancellation).ConfigureAwait(false);
                progress.Report(string.Create(
                    CultureInfo.InvariantCulture,
                    $"{Runs.Label(run, options)}, {size:#,0} stations: first record after {one.First:0.00} s, all shards after {one.All:0.00} s; "
                    + $"slowest takeover {one.Takeover * 1_000:0} ms"));
                runs[size].Add(one);
            }
        }

        return
        [
            .. sizes.SelectMany(size => (IEnumerable<BenchFigure>)
            [
                Medians.Figure(
                    Name, Variant(size, "first record"), [.. runs[size].Select(one => one.First)], "s", [.. runs[sizes[0]].Select(one => one.First)],
                    options.Program is null ? null : BenchGoal.AtMost(GoalSeconds)),
                Medians.Figure(Name, Variant(size, "all shards"), [.. runs[size].Select(one => one.All)], "s", [.. runs[sizes[0]].Select(one => one.All)]),
                Medians.Figure(
                    Name, Variant(size, "slowest takeover"), [.. runs[size].Select(one => one.Takeover * 1_000)], "ms",
                    [.. runs[sizes[0]].Select(one => one.Takeover * 1_000)]),
            ]),
        ];
    }

    private static string Variant(int size, string what) => string.Create(CultureInfo.InvariantCulture, $"{size:#,0} stations, {what}");

    private static async Task<Run> RunAsync(int stations, BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
    {
        await using var broker = await BenchBroker.StartAsync(options, progress, cancellation).ConfigureAwait(false);
        var workload = new FreshWorkload(new ScaleWorkload(stations));
        var log = await broker.WriteAsync(workload, stations, cancellation).ConfigureAwait(false);
        await using var node = new BenchNode();
        await node.StartAsync(broker, workload.Pipeline(keyed: true), cancellation, BenchNode.HighStationLimit()).ConfigureAwait(false);
        await node.ConsumeAllAsync(log, cancellation).ConfigureAwait(false);
        // After a graceful stop, all consumed records are in a checkpoint, however long a million stations take. Anything that the node applies afterwards
        // is new.
        await node.StopAsync(cancellation).ConfigureAwait(false);
        await node.RestartAsync(cancellation).ConfigureAwait(false);
        await node.AwaitShardsAsync(cancellation).ConfigureAwait(false);
        await node.KillAsync().ConfigureAwait(false);

        // Produce one more record to every non-empty partition. These records wait for the node.
        HashSet<int> shards = [];
        using (var feed = new BenchFeed(broker.Kafka))
        {
            for (var number = 0L; number < stations && shards.Count < broker.Partitions; number++)
            {
                var record = workload.At(number);
                if (!shards.Add(broker.PartitionOf(record.Key))) continue;
                await feed.SendAsync(log.Add(record), record, null, cancellation).ConfigureAwait(false);
            }

            feed.Finish();
        }

        var time = await node.StartProcessAsync(options.Program, cancellation).ConfigureAwait(false);
        var first = await AppliedAsync(node, applied => applied > 0, time, cancellation).ConfigureAwait(false);
        var all = await AppliedAsync(node, applied => applied >= shards.Count, time, cancellation).ConfigureAwait(false);
        await node.CheckAsync(log, cancellation).ConfigureAwait(false);
        var events = (await node.GetAsync("events?limit=1000", cancellation).ConfigureAwait(false))!.AsArray();
        var takeovers = events.Where(one => (string?)one!["kind"] == "takenOver" && one["duration_ms"] is not null)
            .TakeLast(broker.Partitions).Select(one => (double)one!["duration_ms"]! / 1_000).ToList();
        return new Run(first, all, takeovers.Count == 0 ? 0 : takeovers.Max());
    }

    private static async Task<double> AppliedAsync(BenchNode node, Func<long, bool> isEnough, Stopwatch time, CancellationToken cancellation)
    {
        while (true)
        {
            if (await node.PollAsync(cancellation).ConfigureAwait(false) is { } counters && isEnough(counters.Applied)) return time.Elapsed.TotalSeconds;
            if (time.Elapsed > StartTimeout)
                throw new BenchFailedException(
                    $"The node did not apply the waiting records within {StartTimeout.TotalSeconds:0} s of starting. Last output: {node.Process.LastLine}");
            await Task.Delay(PollInterval, cancellation).ConfigureAwait(false);
        }
    }

    private sealed record Run(double First, double All, double Takeover);
}
