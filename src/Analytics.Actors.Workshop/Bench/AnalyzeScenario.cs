using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Text;
using Analytics.Actors.Node.Http.Engine.Protocol;
using Analytics.Actors.Workshop.Bench.Workloads;
using Grpc.Net.Client;

namespace Analytics.Actors.Workshop.Bench;

/// <summary>
/// Measures the overhead of gRPC module calls at an open-loop load of 1,000 calls per second. Each call uses the current windows of its station. The
/// overhead is the time from send to response, minus the module's own run time.
/// </summary>
internal sealed class AnalyzeScenario : IBenchScenario
{
    private const int DefaultStations = 1_000, PerSecond = 1_000, FirstCalls = 500, GoalMs = 5;
    private const double DefaultSeconds = 10, SettleSeconds = 5;
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(1);

    public string Name => "analyze";

    public string Description => "Overhead of gRPC module calls at 1,000 calls/s.";

    public async Task<IReadOnlyList<BenchFigure>> RunAsync(BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
    {
        await using var broker = await BenchBroker.StartAsync(options, progress, cancellation).ConfigureAwait(false);
        var workload = new ScaleWorkload(options.Stations ?? DefaultStations);
        var log = await broker.WriteAsync(new FreshWorkload(workload), options.Stations ?? DefaultStations, cancellation).ConfigureAwait(false);
        await broker.AddOutputAsync(Echo.ModuleName, cancellation).ConfigureAwait(false);
        await using var node = new BenchNode();
        await node.StartAsync(broker, BenchPipelines.WithEcho(workload.Pipeline(keyed: false), workload.Topics[0]), cancellation).ConfigureAwait(false);
        await node.ConsumeAllAsync(log, cancellation).ConfigureAwait(false);
        using var channel = GrpcChannel.ForAddress(node.GrpcAddress);
        var engine = new AnalyticsEngine.AnalyticsEngineClient(channel);
        // Sequential warm-up calls, until the code path is JIT-compiled.
        var first = new AnalyzeRequest { Module = Echo.ModuleName, Station = Encoding.UTF8.GetString(workload.At(0).Key) };
        for (var number = 0; number < FirstCalls; number++) await engine.AnalyzeAsync(first, cancellationToken: cancellation).ConfigureAwait(false);
        await PaceAsync(engine, workload, SettleSeconds, cancellation).ConfigureAwait(false);
        List<double> medians = [], highest = [], rates = [];
        for (var run = 1; run <= options.Runs; run++)
        {
            var (overheads, perSecond) = await PaceAsync(engine, workload, options.Seconds ?? DefaultSeconds, cancellation).ConfigureAwait(false);
            medians.Add(overheads[overheads.Count / 2]);
            highest.Add(overheads[(int)(overheads.Count * 0.99)]);
            rates.Add(perSecond);
            progress.Report(string.Create(
                CultureInfo.InvariantCulture,
                $"{Runs.Label(run, options)}: {perSecond:#,0} calls/s, overhead p50 {medians[^1]:0.0} ms, p99 {highest[^1]:0.0} ms"));
        }

        return
        [
            Medians.Figure(Name, "p50", medians, "ms"), Medians.Figure(Name, "p99", highest, "ms", BenchGoal.AtMost(GoalMs)),
            Medians.Figure(Name, "load", rates, "calls/s"),
        ];
    }

    // Each call starts when it is due, regardless of how long earlier calls take.
    private static async Task<(IReadOnlyList<double> Overheads, double PerSecond)> PaceAsync(
        AnalyticsEngine.AnalyticsEngineClient engine, ScaleWorkload workload, double seconds, CancellationToken cancellation)
    {
        var total = (int)(PerSecond * seconds);
        var overheads = new ConcurrentBag<double>();
        List<Task> calls = new(total);
        var begun = Stopwatch.GetTimestamp();
        while (calls.Count < total)
        {
            for (var due = Math.Min(total, (int)(Stopwatch.GetElapsedTime(begun).TotalSeconds * PerSecond)); calls.Count < due;)
                calls.Add(CallAsync(calls.Count));
            Thread.Sleep(Tick);
        }

        await Task.WhenAll(calls).ConfigureAwait(false);
        return ([.. overheads.Order()], total / Stopwatch.GetElapsedTime(begun).TotalSeconds);

        async Task CallAsync(int number)
        {
            var sentAt = Stopwatch.GetTimestamp();
            var request = new AnalyzeRequest { Module = Echo.ModuleName, Station = Encoding.UTF8.GetString(workload.At(number).Key), AsJson = true };
            var response = await engine.AnalyzeAsync(request, cancellationToken: cancellation).ConfigureAwait(false);
            if (response.Outcome != Outcome.Result)
                throw new BenchFailedException($"The call for station {request.Station} had the outcome {response.Outcome}: {response.Reason}");
            overheads.Add(Stopwatch.GetElapsedTime(sentAt).TotalMilliseconds - response.Milliseconds);
        }
    }
}
