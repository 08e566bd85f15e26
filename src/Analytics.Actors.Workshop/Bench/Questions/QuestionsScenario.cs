using System.Diagnostics;
using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Workshop.Bench.Arrivals;
using Analytics.Actors.Workshop.Bench.History;
using Analytics.Actors.Workshop.Bench.Workloads;

namespace Analytics.Actors.Workshop.Bench.Questions;

/// <summary>
/// Measures the questions of an application to the stations on another node, and their effect on the records. One node runs all shards in its own process.
/// Each run has an interval with records only, which is the baseline, and an interval with records and questions.
/// </summary>
internal sealed class QuestionsScenario : IBenchScenario
{
    private const int DefaultStations = 1_000, Partitions = 8;
    private const double DefaultSeconds = 10, RecordsPerSecond = 200, QuestionsPerSecond = 1_000;
    private const double QuestionGoalMs = 5, RecordGoalRatio = 1.2;

    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(60);

    public string Name => "questions";

    public string Description => "Latency of questions to stations on another node, and of records meanwhile.";

    public async Task<IReadOnlyList<BenchFigure>> RunAsync(BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
    {
        var workload = new ScaleWorkload(options.Stations ?? DefaultStations);
        await using var database = await BenchDatabase.CreateAsync(options.PostgreSqlUrl, cancellation).ConfigureAwait(false);
        await using var node = new BenchNode();
        await using var broker = await BenchBroker.StartAsync(options, progress, cancellation, Partitions).ConfigureAwait(false);
        var log = await broker.WriteAsync(new FreshWorkload(workload), workload.Stations, cancellation).ConfigureAwait(false);
        var uploads = await broker.AddOutputAsync(Echo.ModuleName, cancellation).ConfigureAwait(false);
        var arrivals = new ResultTimes();
        await using var watcher = await TopicWatcher.StartAsync(
            broker, uploads, (_, _, key, at) => arrivals.Arrived(Encoding.UTF8.GetString(key ?? []), at), cancellation).ConfigureAwait(false);

        var group = $"{broker.GroupPrefix}-questions";
        var pipeline = BenchPipelines.WithEcho(workload.Pipeline(keyed: true), workload.Topics[0]);
        var shared = new JsonObject { ["store"] = database.StoreSettings, ["cluster"] = new JsonObject { ["host"] = "127.0.0.1", ["port"] = 0 } };
        await broker.AddGroupAsync(group, node.EndAsync, cancellation).ConfigureAwait(false);
        await node.JoinAsync(broker, group, pipeline, shared, cancellation).ConfigureAwait(false);
        await arrivals.ReachAsync(node, log.Records, MaxWait, cancellation).ConfigureAwait(false);
        await using var application = await AskingApplication.StartAsync(broker, group, pipeline, shared, workload.Stations, cancellation)
            .ConfigureAwait(false);

        var traffic = new Traffic(broker, node, workload, log, arrivals, options.Seconds ?? DefaultSeconds);
        List<(Interval Quiet, Interval Asked, IReadOnlyList<double> Questions)> runs = [];
        for (var run = options.FirstRun; run <= options.Runs; run++)
        {
            // The embedded broker slows down as it fills, so the baseline takes turns to come first.
            var quiet = run % 2 == 0 ? await traffic.SendAsync(cancellation).ConfigureAwait(false) : null;
            var asking = application.AskAsync(QuestionsPerSecond, traffic.Seconds, cancellation);
            var asked = await traffic.SendAsync(cancellation).ConfigureAwait(false);
            var questions = await asking.ConfigureAwait(false);
            quiet ??= await traffic.SendAsync(cancellation).ConfigureAwait(false);
            progress.Report(string.Create(
                CultureInfo.InvariantCulture,
                $"{Runs.Label(run, options)}: question p50 {Medians.Of(questions):0.00} ms; record p50 {Medians.Of(asked.Records):0.0} ms, "
                + $"and {Medians.Of(quiet.Records):0.0} ms without questions"));
            if (run > 0) runs.Add((quiet, asked, questions));
        }

        await node.CheckAsync(log, cancellation).ConfigureAwait(false);
        return
        [
            Medians.Figure(Name, "question, p50", [.. runs.Select(run => Medians.Of(run.Questions))], "ms", BenchGoal.AtMost(QuestionGoalMs)),
            Medians.Figure(Name, "question, p99", [.. runs.Select(run => P99(run.Questions))], "ms"),
            Compare("record, p50", "ms", interval => Medians.Of(interval.Records), BenchGoal.RatioAtMost(RecordGoalRatio)),
            Compare("record, p99", "ms", interval => P99(interval.Records)),
            Compare("node's processor", "s", interval => interval.ProcessorSeconds),
        ];

        BenchFigure Compare(string variant, string unit, Func<Interval, double> measure, BenchGoal? goal = null) =>
            Medians.Figure(Name, variant, [.. runs.Select(run => measure(run.Asked))], unit, [.. runs.Select(run => measure(run.Quiet))], goal);
    }

    private static double P99(IReadOnlyList<double> values) => values.Order().ElementAt((int)Math.Ceiling(0.99 * values.Count) - 1);

    /// <param name="Records">The latency of each record, in milliseconds.</param>
    private sealed record Interval(IReadOnlyList<double> Records, double ProcessorSeconds);

    private sealed record Traffic(BenchBroker Broker, BenchNode Node, Workload Workload, BenchLog Log, ResultTimes Arrivals, double Seconds)
    {
        public async Task<Interval> SendAsync(CancellationToken cancellation)
        {
            var earlier = Arrivals.Milliseconds().Count;
            var processorSeconds = Node.Process.ProcessorSeconds();
            using (var feed = new BenchFeed(Broker.Kafka))
            {
                await feed.PrepareAsync([Log.Partitions[0].Topic]).ConfigureAwait(false);
                await feed.PaceAsync(RecordsPerSecond, Seconds, Next, Sent, cancellation).ConfigureAwait(false);
                feed.Finish();
            }

            await Arrivals.ReachAsync(Node, Log.Records, MaxWait, cancellation).ConfigureAwait(false);
            return new Interval([.. Arrivals.Milliseconds().Skip(earlier)], Node.Process.ProcessorSeconds() - processorSeconds);
        }

        private (TopicPartition, WorkloadRecord) Next()
        {
            var record = Workload.At(Log.Records);
            return (Log.Add(record), record);
        }

        // The latency starts at Kafka's acknowledgement, so that the timer of the feed does not dilute the ratio.
        private void Sent(TopicPartition partition, long offset, long dueAt) =>
            Arrivals.Due(string.Create(CultureInfo.InvariantCulture, $"{partition.Topic}:{partition.Partition}:{offset}"), Stopwatch.GetTimestamp());
    }
}
