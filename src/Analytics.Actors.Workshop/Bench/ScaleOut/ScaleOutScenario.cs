using System.Globalization;

namespace Analytics.Actors.Workshop.Bench.ScaleOut;

/// <summary>
/// Measures how work divides over nodes and threads. All nodes share this machine, so the scenario measures CPU time and bytes instead of elapsed time.
/// The speed-up that it reports is a projection for machines that give each node, or each thread, its own processors.
/// </summary>
internal sealed class ScaleOutScenario : IBenchScenario
{
    private const double ThreadsGoal = 6, KeyedGoal = 3.5, FetchedGoal = 1.1;
    private const int GoalNodes = 4, ThreadsShown = 6;

    public string Name => "scale-out";

    public string Description => "CPU time and fetched bytes of 1, 2 and 4 nodes and of a node's threads, with the projected speed-up.";

    public IEnumerable<string> CaseNames => ScaleOutCase.All.SelectMany(one => (string[])[one.Family, one.Name]).Distinct();

    public async Task<IReadOnlyList<BenchFigure>> RunAsync(BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
    {
        var cases = ScaleOutCase.Select(options);
        if (cases.Count == 0) return [];
        DescribeMethod(options, progress);
        var runs = cases.ToDictionary(one => one, _ => new List<ScaleOutRun>());
        // CPU times and byte counts vary little, and one run of all cases takes minutes.
        for (var number = 1; number <= (options.GivenRuns ?? 1); number++)
        {
            foreach (var one in cases)
            {
                runs[one].Add(await ScaleOutRun.MeasureAsync(one, options, progress, cancellation).ConfigureAwait(false));
                Report(one, runs[one][^1], progress);
            }
        }

        return [.. cases.SelectMany(one => Figures(one, runs[one], one.Nodes > 1 ? runs.GetValueOrDefault(one with { Nodes = 1 }) : null))];
    }

    /// <param name="alone">The runs of the same case with one node, or null if there are none to compare with.</param>
    internal IEnumerable<BenchFigure> Figures(ScaleOutCase one, List<ScaleOutRun> runs, List<ScaleOutRun>? alone)
    {
        // Every node fetches and splits an unkeyed topic, so only the keyed case can divide all of its work.
        var hasGoal = one.Nodes == GoalNodes && one.IsKeyed;
        yield return Figure("CPU of all nodes", runs.Select(run => run.Nodes.Sum(node => node.Seconds) * 1e6 / run.Records), "us/record");
        if (one.Nodes > 1) yield return Figure("CPU of the busiest node", runs.Select(run => run.BusiestSeconds * 1e6 / run.Records), "us/record");
        if (alone is not null)
        {
            yield return Figure(
                "projected speed-up", alone.Zip(runs, (single, run) => single.BusiestSeconds / run.BusiestSeconds), "x",
                hasGoal ? BenchGoal.AtLeast(KeyedGoal) : null);
        }

        if (one.Nodes == 1 && runs.All(run => run.Nodes[0].Threads.Count > 0))
        {
            yield return Figure(
                "node / busiest thread", runs.Select(run => run.Nodes[0].Seconds / run.Nodes[0].BusiestThreads.First().Seconds), "x",
                one.Processors is null ? null : BenchGoal.AtLeast(ThreadsGoal));
        }

        if (runs.All(run => run.FetchedRatio is not null))
            yield return Figure("bytes fetched / in topics", runs.Select(run => run.FetchedRatio!.Value), "x", hasGoal ? BenchGoal.AtMost(FetchedGoal) : null);

        BenchFigure Figure(string what, IEnumerable<double> values, string unit, BenchGoal? goal = null) =>
            Medians.Figure(Name, $"{one.Name}, {what}", [.. values], unit, goal);
    }

    private static void DescribeMethod(BenchOptions options, IBenchProgress progress)
    {
        progress.Report(string.Create(CultureInfo.InvariantCulture,
            $"{ScaleOutRun.RecordsOf(options):#,0} records of {ScaleOutWorkload.RecordBytes} bytes per case; every tenth calls a module. "
            + $"Store: {(options.PostgreSqlUrl is null ? "SQLite (use --postgres for PostgreSQL)" : "PostgreSQL")}."));
        progress.Report(string.Create(CultureInfo.InvariantCulture,
            $"Measuring starts after the shards have settled and the nodes have processed {ScaleOutRun.WarmUpRecordsOf(options):#,0} warm-up records."));
        progress.Report("The catch-up cases then stop the nodes, produce a backlog, and measure from the restart of the nodes.");
        if (options.BootstrapServers is null)
            progress.Report("The embedded broker retains 5 MB per partition, so records arrive in rounds, and a backlog is limited to one round.");
        else
            progress.Report("The other cases produce a backlog behind an open transaction, and measure from its commit.");
        progress.Report("The speed-up is a projection, not a measured throughput: the CPU time of one node alone / that of the busiest node.");
    }

    private static void Report(ScaleOutCase one, ScaleOutRun run, IBenchProgress progress)
    {
        progress.Report(string.Create(CultureInfo.InvariantCulture, $"{one.Name}: {run.Records:#,0} records ({run.Bytes / 1e6:#,0} MB) applied exactly once"));
        foreach (var (index, node) in run.Nodes.Index())
        {
            var fetched = node.BrokerBytes is { } bytes
                ? string.Create(CultureInfo.InvariantCulture, $"{bytes / 1e6:#,0} MB from Kafka")
                : "bytes not counted (install the program ss)";
            var threads = node.BusiestThreads.Take(one.Processors is null ? ThreadsShown : 3 * ThreadsShown)
                .Select(thread => string.Create(CultureInfo.InvariantCulture, $"{thread.Name} {thread.Seconds:0.00}"));
            progress.Report(string.Create(CultureInfo.InvariantCulture,
                $"  node {index + 1}: {node.Seconds:0.00} s CPU, {fetched}; busiest threads: {string.Join(", ", threads)}"));
        }
    }
}
