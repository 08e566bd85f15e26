using System.Diagnostics;
using Analytics.Actors.Integration.Sites;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Tests;
using Xunit.Abstractions;

namespace Analytics.Actors.Integration.Performance;

/// <summary>
/// Measures a failover to a second site with 50,000 stations in 64 partitions, from the backup file to the first new upload. Each station sends its own
/// record every 10 s, and the mirror has five minutes of records, all of which the switch reads.
/// </summary>
[Collection(TwoKafkasTests.Name)]
[Trait(Suite.Trait, Suite.Performance)]
public class RecoveryBenchmark(TwoKafkas kafka, ITestOutputHelper output)
{
    private const int Stations = 50_000, StepMs = 10_000, EarlierRounds = 12, ProcessedRounds = 2, LaterRounds = 16;

    [RealKafkaFact]
    public Task From_a_backup_to_the_first_upload_at_the_second_site() => Comparison.RunAsync(output, _ => MeasureAsync(), isNew: true);

    private async Task<Figure[]> MeasureAsync()
    {
        using var job = new CountingJob
        {
            Store = await SharedPostgreSql.CreateDatabaseAsync(), Gateways = Stations, StationsPerGateway = 1, Partitions = 64, Shards = 16, StepMs = StepMs,
            Age = TimeSpan.FromMilliseconds((ProcessedRounds + LaterRounds) * StepMs),
        };
        await job.CreateTopicsAsync(kafka.A, kafka.B);
        var siteA = job.Configure(kafka.A.Bootstrap);
        var node = job.Start("a", siteA);
        job.Send(kafka.A, 1, ProcessedRounds);
        await UntilUploadsAsync(job, kafka.A, ProcessedRounds * Stations, node);
        await job.RunAsync($"store backup --config {siteA} > backup");
        await node.EndAsync(Signal.Kill);
        job.Send(kafka.B, 1 - EarlierRounds, ProcessedRounds + LaterRounds);
        job.Store = await SharedPostgreSql.CreateDatabaseAsync();
        var siteB = job.Configure(kafka.B.Bootstrap);

        var clock = Stopwatch.StartNew();
        await job.RunAsync($"store restore --config {siteB} < backup");
        var restored = clock.Elapsed;
        var report = await job.SwitchAsync(kafka.B);
        var switched = clock.Elapsed;
        node = job.Start("b", siteB);
        // The outboxes of the backup may repeat old uploads first.
        await Wait.UntilAsync(async () => (await job.ResultsAsync(kafka.B)).Exists(result => result.Round > ProcessedRounds), Waiting.Timeout, node.Process.State);
        var uploaded = clock.Elapsed;

        output.WriteLine(report);
        report.ShouldNotContain("Warning");
        await UntilUploadsAsync(job, kafka.B, Stations, node);
        await node.EndAsync(Signal.Kill);
        (await job.ResultsAsync(kafka.B)).Where(result => result.Count != result.Round).Take(5).ShouldBeEmpty();
        return
        [
            new Figure("recovery: restore, s", restored.TotalSeconds),
            new Figure("recovery: switch, s", (switched - restored).TotalSeconds, "< 15"),
            new Figure("recovery: from the backup to the first new upload, s", uploaded.TotalSeconds, "< 120"),
        ];
    }

    // Reading the uploads would take CPU time from the node.
    private static async Task UntilUploadsAsync(CountingJob job, KafkaServer server, long count, SiteNode node)
    {
        await node.ReadyAsync();
        using var admin = new KafkaAdmin(server.Bootstrap);
        await Wait.UntilAsync(async () => await CountAsync() >= count, TimeSpan.FromMinutes(10), node.Process.State);

        async Task<long> CountAsync() =>
            (await Task.WhenAll(Enumerable.Range(0, admin.Topics()[job.Output]).Select(partition => admin.RangeAsync(job.Output, partition)))).Sum(log => log.End);
    }
}
