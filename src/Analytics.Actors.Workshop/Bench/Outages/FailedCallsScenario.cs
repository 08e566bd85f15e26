using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Node.Http;
using Analytics.Actors.Node.Http.Administration;
using Analytics.Actors.Workshop.Bench.History;
using Analytics.Actors.Workshop.Bench.Nodes;
using Npgsql;
using static System.FormattableString;

namespace Analytics.Actors.Workshop.Bench.Outages;

/// <summary>Measures the memory and the store while a Python module fails for a fifth of the stations, far beyond its budget. Then it replays.</summary>
internal sealed class FailedCallsScenario : IBenchScenario
{
    private const string Topic = "METERS";
    private const int Shards = 16, DefaultStations = 5_000, DefaultCalls = 100_000, FailingEvery = 5, Quarters = 4;

    // The budget holds about a quarter of the calls.
    private const int BudgetPerCall = 160;

    private const string Pipeline = """
        {
          "timeZone": "Z",
          "topics": { "METERS": { "envelope": "list", "window": 24, "fields": ["kw"], "start": "earliest" } },
          "modules": { "peak": { "topics": ["METERS"], "code": "python:peak:peak", "retries": 0, "maxPause": 0 } }
        }
        """;

    public string Name => "failed-calls";

    public string Description => "Memory and the size of the store during 100,000 failed calls, and the speed of a replay.";

    public async Task<IReadOnlyList<BenchFigure>> RunAsync(BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
    {
        var stations = options.Stations ?? DefaultStations;
        var failingPerRecord = (stations + FailingEvery - 1) / FailingEvery;
        var records = Math.Max(1, (options.Records ?? DefaultCalls) / failingPerRecord / Quarters);
        var failing = (long)records * failingPerRecord;
        var code = Directory.CreateTempSubdirectory("analytics-bench-");
        try
        {
            await using var database = await BenchDatabase.CreateAsync(options.PostgreSqlUrl, cancellation).ConfigureAwait(false);
            await using var broker = await BenchBroker.StartAsync(options, progress, cancellation, Shards).ConfigureAwait(false);
            var partitions = await broker.AddTopicAsync(Topic, cancellation).ConfigureAwait(false);
            await broker.AddOutputAsync("peak", cancellation).ConfigureAwait(false);
            var files = new NodeFiles(broker.Kafka, $"{broker.GroupPrefix}-failed", Shards, broker.Translate(Pipeline))
            {
                CodeFolder = code.FullName, FailedCallBytes = Quarters * failing * BudgetPerCall,
            };
            await broker.AddGroupAsync(files.Group, () => Task.CompletedTask, cancellation).ConfigureAwait(false);
            await WriteModuleAsync(code, $"int(station_id[1:]) % {FailingEvery}", cancellation).ConfigureAwait(false);
            await using var node = new DefaultNode();
            await node.StartAsync(files, database.StoreSettings, options.Program, cancellation).ConfigureAwait(false);

            List<BenchFigure> figures = [];
            using var feed = new BenchFeed(broker.Kafka);
            for (var sent = 1; sent <= Quarters * records; sent++)
            {
                var items = Enumerable.Range(0, stations).Select(station => new { stationId = Invariant($"S{station}"), kw = ((station + sent) % 900) / 10.0 });
                feed.Send(partitions[sent % partitions.Count], [], JsonSerializer.SerializeToUtf8Bytes(items));
                await OutageScenario.AwaitAsync($"{sent} batches", async () =>
                    (long)(await node.RequestAsync("api/v1/counters", null, cancellation).ConfigureAwait(false))["batches_completed"]! >= sent, cancellation)
                    .ConfigureAwait(false);
                if (sent % records != 0) continue;
                var share = Invariant($"{100 * sent / records / Quarters}%");
                progress.Report($"{share} of the calls have failed");
                figures.Add(Figure($"memory after {share}", node.Process.ResidentBytes() / 1e6, "MB"));
                figures.Add(Figure($"store after {share}", await StoreBytesAsync(database.StoreSettings, cancellation).ConfigureAwait(false) / 1e6, "MB"));
            }

            figures.Add(Figure("budget", files.FailedCallBytes!.Value / 1e6, "MB"));
            return [.. figures, .. await ReplayAsync(node, code, Quarters * failing, cancellation).ConfigureAwait(false)];
        }
        finally
        {
            code.Delete(recursive: true);
        }
    }

    private async Task<BenchFigure[]> ReplayAsync(DefaultNode node, DirectoryInfo code, long failed, CancellationToken cancellation)
    {
        List<CallGroupView> groups = [];
        await OutageScenario.AwaitAsync($"exactly {failed} counted calls", async () =>
        {
            groups = ApiJson.Read<List<CallGroupView>>(await node.RequestAsync("api/v1/dead-letters/groups", null, cancellation).ConfigureAwait(false));
            return groups.Sum(group => group.Calls) == failed;
        }, cancellation).ConfigureAwait(false);
        var kept = groups.Where(group => group.Reason == DeadLetter.CallFailed).Sum(group => group.Calls);

        await WriteModuleAsync(code, "True", cancellation).ConfigureAwait(false);
        var command = new JsonObject { ["module"] = "peak", ["by"] = "bench" };
        await node.RequestAsync("api/v1/modules/reload", command, cancellation).ConfigureAwait(false);
        var time = Stopwatch.StartNew();
        var receipt = ApiJson.Read<ReceiptView>(await node.RequestAsync("api/v1/dead-letters/replay", command, cancellation).ConfigureAwait(false));
        if (receipt.Done.Count != kept) throw new BenchFailedException($"The replay has restored {receipt.Done.Count} of {kept} calls.");
        return
        [
            Figure("kept calls", kept, "calls"), Figure("replay", kept / time.Elapsed.TotalSeconds, "calls/s"),
            Figure("memory after the replay", node.Process.ResidentBytes() / 1e6, "MB"),
        ];
    }

    private static Task WriteModuleAsync(DirectoryInfo code, string condition, CancellationToken cancellation) => File.WriteAllTextAsync(
        Path.Combine(code.FullName, "peak.py"), $$"""
            def peak(station_id, module_input):
                assert {{condition}}, "no tariff"
                return {"fields": len(module_input)}
            """, cancellation);

    // PostgreSQL reuses the space of deleted rows only after a vacuum, and the benchmark is too short for the automatic one.
    private static async Task<long> StoreBytesAsync(JsonObject store, CancellationToken cancellation)
    {
        if (store["path"] is { } path) return new FileInfo($"{path}").Length;
        await using var connections = NpgsqlDataSource.Create($"{store["url"]}");
        await using var vacuum = connections.CreateCommand("VACUUM dead_letter");
        await vacuum.ExecuteNonQueryAsync(cancellation).ConfigureAwait(false);
        await using var size = connections.CreateCommand("SELECT pg_total_relation_size('dead_letter')");
        return (long)(await size.ExecuteScalarAsync(cancellation).ConfigureAwait(false))!;
    }

    private BenchFigure Figure(string variant, double value, string unit) => Medians.Figure(Name, variant, [value], unit);
}
