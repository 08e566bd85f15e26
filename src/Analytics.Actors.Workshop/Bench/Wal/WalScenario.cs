using System.Diagnostics;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.Demo;
using Analytics.Actors.Tool.Demo.Fleet;
using Analytics.Actors.Workshop.Bench.History;
using Analytics.Actors.Workshop.Bench.Nodes;
using Npgsql;

namespace Analytics.Actors.Workshop.Bench.Wal;

/// <summary>
/// Measures the WAL that one node writes to PostgreSQL per record, with the shipped pipeline and the demo's traffic. It runs once, on an
/// embedded broker. A busy machine commits less often and therefore writes less, so the commit rate is part of the result.
/// </summary>
internal sealed class WalScenario : IBenchScenario
{
    private const int DefaultStations = 200, DefaultRate = 500, DefaultSeconds = 60, RecordsPerStep = 2_000;
    private const double GoalBytes = 2_500;

    // The demo has four shards per node, and a node has 16 by default.
    private const int DemoNodes = 4;

    // The warm-up covers the burst in which all stations send their first records.
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(20), ReadInterval = TimeSpan.FromSeconds(
        5), Step = TimeSpan.FromMilliseconds(5);

    public string Name => "wal";

    public string Description => "PostgreSQL WAL per record by table, with the shipped pipeline and the demo's traffic.";

    public async Task<IReadOnlyList<BenchFigure>> RunAsync(BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
    {
        if (options.PostgreSqlUrl is not { } url)
        {
            progress.Report("Skipped. Pass --postgres URL with a server that nothing else writes to.");
            return [];
        }

        var stations = options.Stations ?? DefaultStations;
        var seconds = options.Seconds ?? DefaultSeconds;
        var pipeline = InputFiles.Pipeline(InputFiles.ShippedPipeline);
        var fleet = new FleetOptions
        {
            StartMs = 0, Stations = stations, RecordsPerSecond = (options.Records / seconds) ?? DefaultRate, TimeZone = pipeline.TimeZone,
        };
        await using var database = await BenchDatabase.CreateAsync(url, cancellation).ConfigureAwait(false);
        await using var connections = NpgsqlDataSource.Create((string)database.StoreSettings["url"]!);
        await using var broker = DemoBroker.StartEmbedded(pipeline, DemoNodes);
        var meter = new WalMeter(connections);
        List<BenchFigure> figures;
        await using (var node = new DefaultNode())
        {
            var files = new NodeFiles(broker.Kafka, broker.Group, broker.Shards, broker.Pipeline.Text);
            await node.StartAsync(files, database.StoreSettings, options.Program, cancellation).ConfigureAwait(false);
            using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            var sending = SendAsync(broker, fleet, stop.Token);
            try
            {
                await Task.Delay(options.WarmUp ? WarmUp : TimeSpan.Zero, cancellation).ConfigureAwait(false);
                figures = await MeasureAsync(node, meter, TimeSpan.FromSeconds(seconds), progress, cancellation).ConfigureAwait(false);
            }
            finally
            {
                await stop.CancelAsync().ConfigureAwait(false);
                await sending.ConfigureAwait(false);
            }
        }

        // The node has released its shards, so their change logs are empty.
        return [.. figures, Figure("stored state", (double)await meter.StationBytesAsync(cancellation).ConfigureAwait(false) / stations, "bytes/station")];
    }

    private async Task<List<BenchFigure>> MeasureAsync(
        DefaultNode node, WalMeter meter, TimeSpan duration, IBenchProgress progress, CancellationToken cancellation)
    {
        if (await meter.StartAsync(cancellation).ConfigureAwait(false) is { } refusal)
            progress.Report($"Measuring only the total, because the extension pg_walinspect is not available: {refusal}");
        var before = await node.CommitDurationsAsync(cancellation).ConfigureAwait(false);
        var first = await node.CountAsync(cancellation).ConfigureAwait(false);
        var last = first;
        var time = Stopwatch.StartNew();
        var seconds = 0.0;
        while (time.Elapsed < duration)
        {
            await Task.Delay(duration < ReadInterval ? duration : ReadInterval, cancellation).ConfigureAwait(false);
            last = await node.CountAsync(cancellation).ConfigureAwait(false);
            seconds = time.Elapsed.TotalSeconds;
            await meter.ReadAsync(cancellation).ConfigureAwait(false);
        }

        double records = last.Records - first.Records;
        if (records == 0) throw new BenchFailedException("The node has read no records. Raise --seconds.");
        List<BenchFigure> figures = [Figure("WAL", meter.Bytes / records, "bytes/record") with { Goal = BenchGoal.AtMost(GoalBytes) }];
        if (meter.BytesByTable.Count > 0)
        {
            figures.Add(Figure("WAL without page images", (meter.Bytes - meter.ImageBytes) / records, "bytes/record"));
            var tables = meter.BytesByTable.Where(table => table.Value >= records).OrderByDescending(table => table.Value).ToList();
            figures.AddRange(tables.Select(table => Figure($"WAL, {table.Key}", table.Value / records, "bytes/record")));
            figures.Add(Figure("WAL, commits and other", (meter.Bytes - tables.Sum(table => table.Value)) / records, "bytes/record"));
            figures.Add(Figure("full-page images in the above", meter.ImageBytes / records, "bytes/record"));
            figures.Add(Figure("rows written", meter.Rows / records, "rows/record"));
        }

        var after = await node.CommitDurationsAsync(cancellation).ConfigureAwait(false);
        var buckets = after.Buckets.Select(
            (bucket, index) => (bucket.Limit, Count: bucket.Count - before.Buckets.ElementAtOrDefault(index).Count)).ToList();
        var commits = buckets[^1].Count;
        return
        [
            .. figures,
            Figure("input", records / seconds, "records/s"),
            Figure("output", (last.Uploads - first.Uploads) / seconds, "uploads/s"),
            Figure("commits", (last.Commits - first.Commits) / seconds, "commits/s"),
            Figure("commit duration, mean", (after.Seconds - before.Seconds) * 1e3 / commits, "ms"),
            Figure("commit duration, p99 at most", buckets.First(bucket => bucket.Count >= 0.99 * commits).Limit * 1e3, "ms"),
            Figure("CPU time of the node", (last.ProcessorSeconds - first.ProcessorSeconds) * 1e6 / records, "us/record"),
        ];
    }

    private static async Task SendAsync(DemoBroker broker, FleetOptions options, CancellationToken stop)
    {
        using var producer = new StationProducer(broker.Kafka, topic => broker.SourcePartitions[topic]);
        await producer.PrepareAsync(broker.SourcePartitions.Keys, DemoRunner.PrepareLimit).ConfigureAwait(false);
        var fleet = new StationFleet(options with { StartMs = DemoFeed.NowMs });
        string? refusal = null;
        void OnOutcome(int partition, SendOutcome outcome)
        {
            if (outcome.Result != SendResult.Sent) Volatile.Write(ref refusal, outcome.Error ?? outcome.Result.ToString());
        }

        while (!stop.IsCancellationRequested)
        {
            foreach (var record in fleet.Next(DemoFeed.NowMs, RecordsPerStep)) producer.Send(record, OnOutcome);
            if (Volatile.Read(ref refusal) is { } reason) throw new BenchFailedException($"Cannot produce the records: {reason}");
            await Task.Delay(Step, CancellationToken.None).ConfigureAwait(false);
        }
    }

    private BenchFigure Figure(string variant, double value, string unit) => Medians.Figure(Name, variant, [value], unit);
}
