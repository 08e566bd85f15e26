using System.Diagnostics;
using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Kafka;
using Analytics.Actors.Workshop.Bench.Workloads;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Workshop.Bench.History;

/// <summary>
/// Measures how fast a node stores a backlog of uploads in its result history, and how long the HTTP route takes for 90 days of hourly
/// results. The results pass through the whole path: Kafka, the stream, the shard region, the actors and the journal.
/// </summary>
internal sealed class HistoryScenario : IBenchScenario
{
    private const int DefaultResults = 30_000, DefaultStations = 1_000, StationsPerUpload = 1_000, Partitions = 64,
        Hours = (90 * 24) - 1, Queries = 9;
    private const double SqliteGoal = 1_000, PostgreSqlGoal = 5_000, QueryGoalMs = 200;
    private const string QueriedStation = "queried";

    private static readonly TimeSpan StallLimit = TimeSpan.FromSeconds(60), PollInterval = TimeSpan.FromMilliseconds(50);

    // With its station id, a result has about 400 bytes.
    private static readonly string Forecast = string.Join(',', Enumerable.Range(0, 48).Select(period => $"{100 + period}.{10 + period}"));

    public string Name => "history";

    public string Description => "Results stored per second in the result history, and the time to query 90 days.";

    public async Task<IReadOnlyList<BenchFigure>> RunAsync(BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
    {
        List<(string Name, string? Url, double Goal)> variants = [("SQLite", null, SqliteGoal)];
        if (options.PostgreSqlUrl is { } url) variants.Add(("PostgreSQL", url, PostgreSqlGoal));
        else progress.Report("Pass --postgres URL to measure PostgreSQL too.");

        var stations = options.Stations ?? DefaultStations;
        var rounds = Math.Clamp((options.Records ?? DefaultResults) / stations, 2, Hours);
        await using var broker = await BenchBroker.StartAsync(options, progress, cancellation, Partitions).ConfigureAwait(false);
        var pipeline = await PrepareAsync(broker, stations, rounds, cancellation).ConfigureAwait(false);
        await using var node = new BenchNode();
        List<BenchFigure> figures = [];
        foreach (var (name, address, goal) in variants)
        {
            List<Run> runs = [];
            for (var run = options.FirstRun; run <= options.Runs; run++)
            {
                await using var database = await BenchDatabase.CreateAsync(address, cancellation).ConfigureAwait(false);
                var one = await RunAsync(node, broker, pipeline, database, ((long)stations * rounds) + Hours, cancellation)
                    .ConfigureAwait(false);
                progress.Report(string.Create(
                    CultureInfo.InvariantCulture,
                    $"{Runs.Label(run, options)}, {name}: {one.PerSecond:#,0} results/s, {one.Microseconds:0} us of CPU time each, "
                    + $"query {one.QueryMs:0.0} ms"));
                if (run > 0) runs.Add(one);
            }

            figures.Add(Medians.Figure(
                Name, $"{name}, stored", [.. runs.Select(run => run.PerSecond)], "results/s", BenchGoal.AtLeast(goal)));
            figures.Add(Medians.Figure(Name, $"{name}, CPU time of the node", [.. runs.Select(run => run.Microseconds)], "us/result"));
            figures.Add(Medians.Figure(
                Name, $"{name}, query of 90 days", [.. runs.Select(run => run.QueryMs)], "ms", BenchGoal.AtMost(QueryGoalMs)));
        }

        return figures;
    }

    /// <summary>Creates the topics, writes the uploads that every run stores, and returns the pipeline.</summary>
    private static async Task<string> PrepareAsync(BenchBroker broker, int stations, int rounds, CancellationToken cancellation)
    {
        var workload = new ScaleWorkload(stations);
        await broker.AddTopicAsync(workload.Topics[0], cancellation).ConfigureAwait(false);
        var partitions = await broker.AddOutputAsync(Echo.ModuleName, cancellation).ConfigureAwait(false);
        var nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        var fleet = Enumerable.Range(0, stations).Select(Workload.StationId).Chunk(StationsPerUpload).ToList();
        var uploads = Enumerable.Range(0, Hours)
            .Select(hour => (TimeMs: nowMs - ((Hours - 1 - hour) * HourMs), Stations: (string[])[QueriedStation]))
            .Concat(Enumerable.Range(0, rounds)
                .SelectMany(round => fleet.Select(part => (TimeMs: nowMs - ((rounds - round) * HourMs), Stations: part))));
        string? refused = null;
        using var producer = new PartitionProducer(broker.Kafka);
        foreach (var (number, (timeMs, ids)) in uploads.Index())
        {
            // The queried station has its own partition, so that its long backlog does not hold up the results of the other stations.
            var index = number < Hours ? 0 : 1 + (number % (Partitions - 1));
            var partition = partitions[index];
            var origin = new Origin("bench", new ShardId(0), index, number).ToString();
            producer.Send(partition, null, Upload(number, timeMs, ids), [new(Header.Origin, Encoding.UTF8.GetBytes(origin))], nowMs, outcome =>
            {
                if (outcome.Result != SendResult.Sent) Volatile.Write(ref refused, outcome.Error);
            });
        }

        if (!producer.Flush(StallLimit) || refused is not null)
            throw new BenchFailedException($"Cannot produce the uploads: {refused ?? "the broker does not respond"}");
        if (broker.Raw.Count(partitions) != Hours + ((long)rounds * fleet.Count))
            throw new BenchFailedException("The broker has not kept all uploads. Lower --records, or pass --bootstrap.");
        return BenchPipelines.Edit(
            BenchPipelines.WithEcho(workload.Pipeline(keyed: true), workload.Topics[0]),
            root => root["modules"]![Echo.ModuleName]!["history"] = "90d");
    }

    private static byte[] Upload(int number, long timeMs, string[] stations) => Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $$"""
        {"batch_id":"METERS:0:{{number}}","module":"{{Echo.ModuleName}}","timestamp":{{timeMs / 1_000}},"record_timestamp":{{timeMs / 1_000}},"revision":1,
        "stations":[{{string.Join(',', stations.Select(station => $"{{\"powerKw\":[{Forecast}],\"station_id\":\"{station}\"}}"))}}]}
        """));

    private static async Task<Run> RunAsync(
        BenchNode node, BenchBroker broker, string pipeline, BenchDatabase database, long results, CancellationToken cancellation)
    {
        await node.StartAsync(broker, pipeline, cancellation, new JsonObject { ["store"] = database.StoreSettings }).ConfigureAwait(false);
        var first = await AwaitStoredAsync(node, database, 1, cancellation).ConfigureAwait(false);
        var time = Stopwatch.StartNew();
        var processorSeconds = node.Process.ProcessorSeconds();
        var measured = await AwaitStoredAsync(node, database, results, cancellation).ConfigureAwait(false) - first;
        var seconds = time.Elapsed.TotalSeconds;
        var used = node.Process.ProcessorSeconds() - processorSeconds;

        List<double> queriesMs = [];
        for (var query = 0; query < Queries; query++)
        {
            time.Restart();
            var page = await node.GetAsync($"stations/{QueriedStation}/history?limit=10000", cancellation).ConfigureAwait(false);
            queriesMs.Add(time.Elapsed.TotalMilliseconds);
            if (page?["results"]?.AsArray().Count is var count and not Hours)
                throw new BenchFailedException($"The query returned {count ?? 0} results instead of {Hours}.");
        }

        await node.StopAsync(cancellation).ConfigureAwait(false);
        if (await database.CountAsync(cancellation).ConfigureAwait(false) is var stored && stored != results)
            throw new BenchFailedException($"The journal has {stored} events instead of {results}.");
        if (measured == 0) throw new BenchFailedException("The run was too short to measure. Raise --records.");
        return new Run(measured / seconds, used * 1e6 / measured, Medians.Of(queriesMs));
    }

    private static async Task<long> AwaitStoredAsync(BenchNode node, BenchDatabase database, long results, CancellationToken cancellation)
    {
        var stored = 0L;
        var quiet = Stopwatch.StartNew();
        while (stored < results)
        {
            await Task.Delay(PollInterval, cancellation).ConfigureAwait(false);
            var now = await database.CountAsync(cancellation).ConfigureAwait(false);
            if (now > stored) quiet.Restart();
            if (quiet.Elapsed > StallLimit || node.Process.HasExited)
                throw new BenchFailedException($"The history stalled after {now} results. Last output: {node.Process.LastLine}");
            stored = now;
        }

        return stored;
    }

    /// <summary>The measurements of one run.</summary>
    private sealed record Run(double PerSecond, double Microseconds, double QueryMs);
}
