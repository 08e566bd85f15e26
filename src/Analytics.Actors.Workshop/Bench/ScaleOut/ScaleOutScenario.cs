using System.Globalization;

namespace Analytics.Actors.Workshop.Bench.ScaleOut;

/// <summary>
/// Measures how work divides over nodes and threads. All nodes share this machine, so only a model that waits shows a speed-up in elapsed time. The other
/// speed-ups are projections from CPU time, for machines that give each node, or each thread, its own processors.
/// </summary>
internal sealed class ScaleOutScenario : IBenchScenario
{
    private const double ThreadsGoal = 6, KeyedGoal = 3.5, FetchedGoal = 1.1, ModelGoal = 3.6, MainGoal = 3, DatabaseGoal = 1.3;
    private const int GoalNodes = 4, ThreadsShown = 6;

    public string Name => "scale-out";

    public string Description => "Speed-up, CPU time and database work of 1, 2 and 4 nodes, for the main job and for records of single stations.";

    public IEnumerable<string> CaseNames => ScaleOutCase.All.SelectMany(one => (string[])[one.Family, one.Name]).Distinct();

    public async Task<IReadOnlyList<BenchFigure>> RunAsync(BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
    {
        var cases = ScaleOutCase.Select(options).ToLookup(one => one.IsMainJob);
        if (cases.Contains(true) && options.PostgreSqlUrl is not null)
            progress.Report("The rows and the WAL of the main job end with the last upload. They are too low for a run of less than a minute.");
        var main = await MeasureAsync(cases[true], options, MainJobFigures, async one =>
        {
            var run = await MainJobRun.MeasureAsync(one, options, progress, cancellation).ConfigureAwait(false);
            progress.Report(string.Create(
                CultureInfo.InvariantCulture, $"{one.Name}: {run.Events:#,0} station events in {run.Seconds:0.0} s with {run.Commits:#,0} commits"));
            return run;
        }).ConfigureAwait(false);
        if (cases.Contains(false)) DescribeMethod(options, progress);
        var others = await MeasureAsync(cases[false], options, Figures, async one =>
        {
            var run = await ScaleOutRun.MeasureAsync(one, options, progress, cancellation).ConfigureAwait(false);
            Report(one, run, progress);
            return run;
        }).ConfigureAwait(false);
        return [.. main, .. others];
    }

    /// <param name="alone">The runs of the same case with one node, or null if there are none to compare with.</param>
    internal IEnumerable<BenchFigure> MainJobFigures(ScaleOutCase one, List<MainJobRun> runs, List<MainJobRun>? alone)
    {
        var hasModel = one.Family == ScaleOutCase.Model;
        BenchFigure?[] figures =
        [
            Figure("elapsed", runs.Select(run => (double?)run.Seconds), "s"),
            hasModel ? Ratio("measured speed-up", run => 1 / run.Seconds, BenchGoal.AtLeast(ModelGoal))
                : Ratio("projected speed-up", run => 1 / run.NodeSeconds.Max(), BenchGoal.AtLeast(MainGoal)),
            PerEvent("CPU of all nodes", run => run.NodeSeconds.Sum() * 1e6, "us"),
            Figure("commits", runs.Select(run => (double?)run.Commits / run.Batches), "commits/batch"),
            PerEvent("rows", run => run.Database?.Rows, "rows"),
            PerEvent("WAL", run => run.Database?.WalBytes, "bytes"),
            PerEvent("CPU of PostgreSQL", run => run.Database?.ProcessorSeconds * 1e6, "us"),
            Ratio("CPU of PostgreSQL / one node", run => run.Database?.ProcessorSeconds, hasModel ? null : BenchGoal.AtMost(DatabaseGoal)),
        ];
        return figures.OfType<BenchFigure>();

        BenchFigure? PerEvent(string what, Func<MainJobRun, double?> total, string unit) =>
            Figure(what, runs.Select(run => total(run) / run.Events), $"{unit}/event");

        BenchFigure? Ratio(string what, Func<MainJobRun, double?> value, BenchGoal? goal) =>
            Figure(what, runs.Zip(alone ?? [], (run, single) => value(run) / value(single)), "x", one.Nodes == GoalNodes ? goal : null);

        BenchFigure? Figure(string what, IEnumerable<double?> values, string unit, BenchGoal? goal = null) =>
            values.OfType<double>().Where(double.IsFinite).ToList() is [_, ..] known ? Medians.Figure(Name, $"{one.Name}, {what}", known, unit, goal) : null;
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

    private static async Task<IEnumerable<BenchFigure>> MeasureAsync<TRun>(
        IEnumerable<ScaleOutCase> cases, BenchOptions options, Func<ScaleOutCase, List<TRun>, List<TRun>?, IEnumerable<BenchFigure>> figures,
        Func<ScaleOutCase, Task<TRun>> measure)
    {
        var runs = cases.ToDictionary(one => one, _ => new List<TRun>());
        // One run of all cases takes minutes.
        for (var number = 1; number <= (options.GivenRuns ?? 1); number++)
            foreach (var (one, own) in runs) own.Add(await measure(one).ConfigureAwait(false));
        return runs.Keys.SelectMany(one => figures(one, runs[one], one.Nodes > 1 ? runs.GetValueOrDefault(one with { Nodes = 1 }) : null));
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
