using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Workshop.Bench.History;
using Analytics.Actors.Workshop.Bench.Nodes;
using Analytics.Actors.Workshop.Bench.Wal;
using Npgsql;
using static System.FormattableString;

namespace Analytics.Actors.Workshop.Bench.Outages;

/// <summary>
/// Measures what the suspension of a Python module costs, and how soon its calls succeed after a fix. The module first loses a service, and is then
/// deployed with an error. One record per second lists a fifth of the stations.
/// </summary>
internal sealed class OutageScenario : IBenchScenario
{
    private const string Topic = "METERS";
    private const int Shards = 16, DefaultStations = 5_000, DefaultSeconds = 300, RecordsPerRound = 5;

    private const string Pipeline = """
        {
          "timeZone": "Z",
          "topics": { "METERS": { "envelope": "list", "window": 24, "fields": ["kw"], "start": "earliest" } },
          "modules": { "peak": { "topics": ["METERS"], "code": "python:peak:peak" } }
        }
        """;

    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(50), WaitLimit = TimeSpan.FromMinutes(15);

    // By then, the probes have reached their longest interval.
    private static readonly TimeSpan ShortOutage = TimeSpan.FromSeconds(17);

    public string Name => "outage";

    public string Description => "Memory, writes and CPU time while a Python module is suspended, and the time until it works again.";

    public async Task<IReadOnlyList<BenchFigure>> RunAsync(BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
    {
        var code = Directory.CreateTempSubdirectory("analytics-bench-");
        try
        {
            await using var database = await BenchDatabase.CreateAsync(options.PostgreSqlUrl, cancellation).ConfigureAwait(false);
            await using var connections = options.PostgreSqlUrl is null ? null : NpgsqlDataSource.Create((string)database.StoreSettings["url"]!);
            await using var broker = await BenchBroker.StartAsync(options, progress, cancellation, Shards).ConfigureAwait(false);
            var partitions = await broker.AddTopicAsync(Topic, cancellation).ConfigureAwait(false);
            await broker.AddOutputAsync("peak", cancellation).ConfigureAwait(false);
            var group = $"{broker.GroupPrefix}-outage";
            await broker.AddGroupAsync(group, () => Task.CompletedTask, cancellation).ConfigureAwait(false);
            await WriteModuleAsync(code, isBroken: false, cancellation).ConfigureAwait(false);
            await using var node = new DefaultNode();
            var files = new NodeFiles(broker.Kafka, group, Shards, broker.Translate(Pipeline)) { CodeFolder = code.FullName };
            await node.StartAsync(files, database.StoreSettings, options.Program, cancellation).ConfigureAwait(false);

            var stations = options.Stations ?? DefaultStations;
            double seconds = options.Seconds ?? DefaultSeconds;
            using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            var sending = SendAsync(broker, partitions, stations, stop.Token);
            List<BenchFigure> figures = [];
            try
            {
                await AwaitResultsAsync(node, 2L * stations, cancellation).ConfigureAwait(false);
                figures.Add(await MeasureReloadAsync(node, code, cancellation).ConfigureAwait(false));
                var wal = connections is null ? null : new WalMeter(connections);
                figures.AddRange(await MeasureOutageAsync(node, code, wal, seconds, progress, cancellation).ConfigureAwait(false));
            }
            finally
            {
                await stop.CancelAsync().ConfigureAwait(false);
                await sending.ConfigureAwait(false);
            }

            await RequireAllResultsAsync(node, await sending.ConfigureAwait(false), cancellation).ConfigureAwait(false);
            return [.. figures, await MeasureIdleAsync(node, seconds / 10, cancellation).ConfigureAwait(false)];
        }
        finally
        {
            code.Delete(recursive: true);
        }
    }

    private async Task<BenchFigure> MeasureReloadAsync(DefaultNode node, DirectoryInfo code, CancellationToken cancellation)
    {
        Task ReloadAsync() => node.RequestAsync("api/v1/modules/reload", new JsonObject { ["module"] = "peak", ["by"] = "bench" }, cancellation);
        await WriteModuleAsync(code, isBroken: true, cancellation).ConfigureAwait(false);
        await ReloadAsync().ConfigureAwait(false);
        await Task.Delay(ShortOutage, cancellation).ConfigureAwait(false);
        await WriteModuleAsync(code, isBroken: false, cancellation).ConfigureAwait(false);
        var seconds = await TimeRecoveryAsync(node, ReloadAsync, cancellation).ConfigureAwait(false);
        return Figure("first success after a reload", seconds, "s") with { Goal = BenchGoal.AtMost(2) };
    }

    private async Task<List<BenchFigure>> MeasureOutageAsync(
        DefaultNode node, DirectoryInfo code, WalMeter? wal, double seconds, IBenchProgress progress, CancellationToken cancellation)
    {
        var flag = Path.Combine(code.FullName, "down");
        await File.WriteAllTextAsync(flag, "", cancellation).ConfigureAwait(false);
        List<(double Memory, double Written, double Cpu)> readings = [];
        for (var third = 0; third <= 3; third++)
        {
            if (third > 0) await Task.Delay(TimeSpan.FromSeconds(seconds / 3), cancellation).ConfigureAwait(false);
            var cpu = CpuSecondsOf(node);
            var written = wal is not null ? await wal.ServerBytesAsync(cancellation).ConfigureAwait(false)
                : (long)(await node.RequestAsync("api/v1/counters", null, cancellation).ConfigureAwait(false))["checkpoint_bytes"]!;
            readings.Add((node.Process.ResidentBytes() / 1e6, written / 1e6, cpu));
            progress.Report(Invariant($"Suspended for {third * seconds / 3:0} s: {readings[^1].Memory:0} MB of memory"));
        }

        var recovery = await TimeRecoveryAsync(node, () => Task.Run(() => File.Delete(flag), cancellation), cancellation).ConfigureAwait(false);
        var writes = wal is null ? "checkpoint bytes" : "WAL";
        return
        [
            Figure("first success after the service returns", recovery, "s") with { Goal = BenchGoal.AtMost(12) },
            Figure("memory before the outage", readings[0].Memory, "MB"),
            Figure("memory after two thirds", readings[2].Memory, "MB"),
            Figure("memory at the end", readings[3].Memory, "MB"),
            Figure($"{writes}, first third", readings[1].Written - readings[0].Written, "MB"),
            Figure($"{writes}, last third", readings[3].Written - readings[2].Written, "MB"),
            Figure("CPU time of the node and its workers, last third", 100 * (readings[3].Cpu - readings[2].Cpu) / (seconds / 3), "% of a core"),
        ];
    }

    // The baseline for the CPU time during the suspension. The first half lets the node settle after its backlog.
    private async Task<BenchFigure> MeasureIdleAsync(DefaultNode node, double seconds, CancellationToken cancellation)
    {
        var half = TimeSpan.FromSeconds(seconds / 2);
        await Task.Delay(half, cancellation).ConfigureAwait(false);
        var before = CpuSecondsOf(node);
        await Task.Delay(half, cancellation).ConfigureAwait(false);
        return Figure("CPU time without records or an outage", 100 * (CpuSecondsOf(node) - before) / half.TotalSeconds, "% of a core");
    }

    private static double CpuSecondsOf(DefaultNode node) => node.Process.ProcessorSeconds() + node.Process.ChildProcessorSeconds();

    private static Task WriteModuleAsync(DirectoryInfo code, bool isBroken, CancellationToken cancellation) => File.WriteAllTextAsync(
        Path.Combine(code.FullName, "peak.py"), $$"""
            import os

            def peak(station_id, module_input):
                if {{(isBroken ? "True" : "False")}} or os.path.exists(os.path.join(os.path.dirname(__file__), "down")):
                    raise ConnectionError("the service is down")
                kw = module_input["kw"]
                return {"peak": max(kw) if isinstance(kw, list) else kw}

            """, cancellation);

    private static async Task<double> TimeRecoveryAsync(DefaultNode node, Func<Task> fix, CancellationToken cancellation)
    {
        var before = await ResultsAsync(node, cancellation).ConfigureAwait(false);
        var time = Stopwatch.StartNew();
        await fix().ConfigureAwait(false);
        // The first result is that of the probe.
        await AwaitResultsAsync(node, before + 2, cancellation).ConfigureAwait(false);
        return time.Elapsed.TotalSeconds;
    }

    private static async Task<long> ResultsAsync(DefaultNode node, CancellationToken cancellation) =>
        (long)(await node.RequestAsync("api/v1/modules", null, cancellation).ConfigureAwait(false))[0]!["calls"]!["result"]!;

    private static Task AwaitResultsAsync(DefaultNode node, long count, CancellationToken cancellation) =>
        AwaitAsync($"{count} results", async () => await ResultsAsync(node, cancellation).ConfigureAwait(false) >= count, cancellation);

    private static async Task RequireAllResultsAsync(DefaultNode node, long records, CancellationToken cancellation)
    {
        async Task<long> CountAsync(string name) =>
            (long)(await node.RequestAsync("api/v1/counters", null, cancellation).ConfigureAwait(false))[name]!;
        async Task<bool> HasEndedAsync() => await CountAsync("batches_timed_out").ConfigureAwait(false) is > 0 and var late
            ? throw new BenchFailedException($"{late} batches have reached their deadline.")
            : await CountAsync("batches_completed").ConfigureAwait(false) >= records;
        await AwaitAsync($"{records} batches", HasEndedAsync, cancellation).ConfigureAwait(false);
        if (await ResultsAsync(node, cancellation).ConfigureAwait(false) is var results && results < await CountAsync("answers").ConfigureAwait(false))
            throw new BenchFailedException($"Only {results} calls have had a result.");
    }

    internal static async Task AwaitAsync(string what, Func<Task<bool>> isDone, CancellationToken cancellation)
    {
        for (var waited = Stopwatch.StartNew(); !await isDone().ConfigureAwait(false); await Task.Delay(Poll, cancellation).ConfigureAwait(false))
            if (waited.Elapsed > WaitLimit) throw new BenchFailedException($"The node did not reach {what} within {WaitLimit.TotalMinutes:0} minutes.");
    }

    // Returns the number of records.
    private static async Task<long> SendAsync(BenchBroker broker, IReadOnlyList<TopicPartition> partitions, int stations, CancellationToken stop)
    {
        using var feed = new BenchFeed(broker.Kafka);
        var sent = 0L;
        for (; !stop.IsCancellationRequested; sent++)
        {
            var items = Enumerable.Range(0, stations).Where(station => station % RecordsPerRound == sent % RecordsPerRound)
                .Select(station => new { stationId = Invariant($"S{station}"), kw = ((station + sent) % 900) / 10.0 });
            feed.Send(partitions[(int)(sent % partitions.Count)], [], JsonSerializer.SerializeToUtf8Bytes(items));
            await Task.Delay(TimeSpan.FromSeconds(1), CancellationToken.None).ConfigureAwait(false);
        }

        feed.Finish();
        return sent;
    }

    private BenchFigure Figure(string variant, double value, string unit) => Medians.Figure(Name, variant, [value], unit);
}
