using System.Diagnostics;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Charging;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Tests;
using Xunit.Abstractions;
using TopicReader = Analytics.Actors.Integration.Support.TopicReader;

namespace Analytics.Actors.Integration;

/// <summary>Fresh records of one topic do not wait behind a large backlog in another topic, and the backlog keeps draining.</summary>
public class FairnessTests(ITestOutputHelper log)
{
    private const string Backlog = "BACKLOG";
    private const string Fresh = "FRESH";
    private const string FreshModule = "fresh_module";
    private const string BacklogModule = "backlog_module";
    private const int BacklogRecords = 1_000_000;

    // The embedded broker retains 5 MB per partition.
    private const int BacklogPartitions = 40;
    private const int BacklogStations = 500;
    private const int StationsPerRecord = 5;
    private const long BacklogEvents = (long)BacklogRecords * StationsPerRecord;
    private const int FreshStations = 50;
    private static readonly TimeSpan FreshLimit = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan SlowFreshLimit = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan FreshEvery = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan Alone = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Together = TimeSpan.FromSeconds(6);

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(180);

    [Fact]
    [Trait(Tier.Trait, Tier.Gate)]
    public async Task A_fresh_record_overtakes_most_of_a_backlog()
    {
        var pipeline = Pipeline(calls: true);
        using var folder = new TestFolder();
        using var broker = EmbeddedBroker.Start(1, Topics(pipeline));
        await FillAsync(broker.BootstrapServers);
        using var producer = new SourceProducer(broker.BootstrapServers, TestNode.Partitions);
        // The record is sent before the node starts. If it were sent later, the result would depend on how much the consumer has prefetched by then.
        await producer.SendAsync(Fresh, null, """{"stationId":"fresh"}""");

        // The fresh module reads the backlog's progress during its own call, so the result does not depend on how often the test polls.
        var backlogCalls = 0L;
        var overtaken = new TaskCompletionSource<long>(TaskCreationOptions.RunContinuationsAsynchronously);
        var modules = new Dictionary<string, IModule>
        {
            [BacklogModule] = new Echo(BacklogModule, () => Interlocked.Increment(ref backlogCalls)),
            [FreshModule] = new Echo(FreshModule, () => overtaken.TrySetResult(Interlocked.Read(ref backlogCalls))),
        };
        await using var node = await TestNode.StartAsync(TestNode.Options(broker.BootstrapServers, folder.File("node.db"), 16), pipeline, modules);
        var before = await overtaken.Task.EventuallyAsync(() => $"the call of the fresh record\n{string.Join('\n', node.Log.Lines)}");

        log.WriteLine($"{before} of {BacklogEvents} backlog calls ran before the call of the fresh record");
        before.ShouldBeLessThan(BacklogEvents / 2);
        await Wait.UntilAsync(() => Interlocked.Read(ref backlogCalls) > before, Limit, () => "the backlog continues to drain");
    }

    /// <param name="calls">Whether every record of the backlog also triggers a module.</param>
    [Theory]
    [Trait(Suite.Trait, Suite.Timing)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Fresh_records_are_applied_in_time_despite_a_backlog_of_a_million_records(bool calls)
    {
        var (worst, together, alone) = await MeasureAsync(Pipeline(calls), calls);

        worst.ShouldBeLessThanOrEqualTo(LimitAt(alone));
        together.ShouldBeGreaterThan(alone / 3);
    }

    private static PipelineConfiguration Pipeline(bool calls) =>
        ChargingPipeline.Read(Encoding.UTF8.GetBytes($$"""
            {
              "topics": {
                "{{Backlog}}": { "envelope": "list", "start": "earliest", "triggers": {{(calls ? "true" : "false")}} },
                "{{Fresh}}": { "start": "earliest" }
              },
              "modules": {
                "{{FreshModule}}": { "topics": ["{{Fresh}}"] },
                "{{BacklogModule}}": { "topics": ["{{Backlog}}"], "batch": "none", "trigger": { "event": true, "interval": "1h" } }
              }
            }
            """), "fair.json").Configuration.ShouldNotBeNull();

    // The limit scales with the machine's speed, because a starved record would wait for most of the backlog. The limit is capped because with calls the
    // backlog takes minutes on any machine, and a record that waits only for the data in flight to the shards must also fail.
    private static TimeSpan LimitAt(double eventsPerSecond) =>
        TimeSpan.FromSeconds(Math.Clamp(BacklogEvents / 4 / Math.Max(1, eventsPerSecond), FreshLimit.TotalSeconds, SlowFreshLimit.TotalSeconds));

    /// <summary>
    /// Returns the latency of the slowest fresh record, and the backlog's throughput in station events per second with and without fresh records.
    /// </summary>
    private async Task<(TimeSpan Worst, double Together, double Alone)> MeasureAsync(PipelineConfiguration pipeline, bool calls)
    {
        using var folder = new TestFolder();
        using var broker = EmbeddedBroker.Start(1, Topics(pipeline));
        await FillAsync(broker.BootstrapServers);
        await using var reader = await TopicReader.StartAsync(
            broker.BootstrapServers, Enumerable.Repeat(KeyValuePair.Create(pipeline.Modules[FreshModule].OutputTopic, TestNode.Partitions), 1));
        using var producer = new SourceProducer(broker.BootstrapServers, TestNode.Partitions);
        var options = TestNode.Options(broker.BootstrapServers, folder.File("node.db"), 16);
        await using var node =
            await TestNode.StartAsync(options, pipeline, new[] { FreshModule, BacklogModule }.ToDictionary(name => name, IModule (name) => new Echo(name)));

        await Wait.UntilAsync(async () => await AppliedAsync(node, Backlog) > 0, Limit, () => "the backlog begins to flow");
        using var measured = new PeriodicTimer(Alone);
        var alone = await RateAsync(node, async () => await measured.WaitForNextTickAsync());
        List<Task<Acknowledged>> sent = [];
        List<TimeSpan> applied = [];
        using var ended = new CancellationTokenSource();
        var watching = WatchAsync(node, applied, ended.Token);
        var together = await RateAsync(node, async () =>
        {
            using var timer = new PeriodicTimer(FreshEvery);
            // A fast node could drain the backlog early, so fresh records are sent only while a tenth of the backlog remains.
            for (var flow = Stopwatch.StartNew(); flow.Elapsed < Together && await AppliedAsync(node, Backlog) < BacklogEvents * 9 / 10
                && await timer.WaitForNextTickAsync();)
                sent.Add(producer.SendAsync(Fresh, null, $$"""{"stationId":"fresh-{{sent.Count % FreshStations}}"}"""));
        });
        sent.Count.ShouldBeGreaterThanOrEqualTo(5, "the backlog lasted for some fresh records");
        var records = await Task.WhenAll(sent).EventuallyAsync();
        Dictionary<string, long> uploads = [];
        await Wait.UntilAsync(
            () =>
            {
                uploads = Uploads(reader);
                return records.All(record => uploads.ContainsKey(record.BatchId));
            },
            Limit, () => $"{uploads.Count} uploads\n{string.Join('\n', node.Log.Lines)}");
        await ended.CancelAsync();
        await watching;
        // The n-th record counts as applied when n records are applied. No record waited longer than the longest of these delays.
        var delays = records.Select((record, index) => applied[index] - Stopwatch.GetElapsedTime(0, record.AckTicks)).Order().ToList();
        var uploaded = records.Select(record => Stopwatch.GetElapsedTime(record.AckTicks, uploads[record.BatchId])).Order().ToList();
        log.WriteLine(string.Create(CultureInfo.InvariantCulture,
            $"{(calls ? "with" : "without")} calls: backlog {alone:0} parts/s alone, {together:0} beside fresh records; {delays.Count} fresh records, from "
                + $"acknowledgement to state at most {delays[^1].TotalMilliseconds:0} ms, to upload p50 {uploaded[uploaded.Count / 2].TotalMilliseconds:0}, "
                + $"at most {uploaded[^1].TotalMilliseconds:0} ms"));
        (await node.Host.StopAsync()).ShouldBeEmpty();
        // With calls, the two checkpoints before the upload also hold the backlog's results, so the time until a record is applied is used instead.
        return (calls ? delays[^1] : uploaded[^1], together, alone);
    }

    // Records when each successive fresh record was applied, on the same clock as the acknowledgements.
    private static async Task WatchAsync(TestNode node, List<TimeSpan> applied, CancellationToken cancellation)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        var isEnding = false;
        while (true)
        {
            var count = await AppliedAsync(node, Fresh);
            while (applied.Count < count) applied.Add(Stopwatch.GetElapsedTime(0));
            if (isEnding) return;
            try
            {
                await timer.WaitForNextTickAsync(cancellation);
            }
            catch (OperationCanceledException)
            {
                isEnding = true;
            }
        }
    }

    private static Dictionary<string, int> Topics(PipelineConfiguration pipeline) => new(StringComparer.Ordinal)
    {
        [$"{TestNode.Group}.dead-letters"] = 1,
        [$"{TestNode.Group}.replays"] = 1,
        [Backlog] = BacklogPartitions,
        [Fresh] = TestNode.Partitions,
        [pipeline.Modules[FreshModule].OutputTopic] = TestNode.Partitions,
        [pipeline.Modules[BacklogModule].OutputTopic] = TestNode.Partitions,
    };

    private static async Task FillAsync(string bootstrap)
    {
        using var producer = new PartitionProducer(KafkaClientOptions.ForEmbeddedBroker(bootstrap) with
        {
            Producer = new Dictionary<string, string> { ["linger.ms"] = "100", ["batch.num.messages"] = "10000", ["queue.buffering.max.messages"] = "2000000" },
        });
        var left = BacklogRecords;
        var filled = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        for (var number = 0; number < BacklogRecords; number++)
        {
            var items = Enumerable.Range(0, StationsPerRecord).Select(station => $$"""{"stationId":"{{station}}.{{number % BacklogStations}}"}""");
            var value = Encoding.UTF8.GetBytes($"[{string.Join(',', items)}]");
            producer.Send(new Core.TopicPartition(Backlog, number % BacklogPartitions), null, value, [], 1_700_000_000_000 + number, outcome =>
            {
                if (outcome.Result != SendResult.Sent) filled.TrySetException(new InvalidOperationException(outcome.Error));
                else if (Interlocked.Decrement(ref left) == 0) filled.TrySetResult();
            });
        }

        await filled.Task.EventuallyAsync();
    }

    private static async Task<long> AppliedAsync(TestNode node, string topic) => (await node.AppliedAsync()).GetValueOrDefault(topic);

    private static async Task<double> RateAsync(TestNode node, Func<Task> meanwhile)
    {
        var before = await AppliedAsync(node, Backlog);
        var begun = Stopwatch.StartNew();
        await meanwhile();
        return (await AppliedAsync(node, Backlog) - before) / begun.Elapsed.TotalSeconds;
    }

    private static Dictionary<string, long> Uploads(TopicReader reader) =>
        reader.Records.Where(record => record.Topic.EndsWith("FRESH_MODULE", StringComparison.Ordinal))
            .ToDictionary(record => JsonDocument.Parse(record.Value).RootElement.GetProperty("batch_id").GetString()!, record => record.ReadTicks);

    private sealed class Echo(string name, Action? onCall = null) : SynchronousModule
    {
        public override string Name => name;

        public override ModuleResult Call(ModuleInput input, CancellationToken cancellation)
        {
            onCall?.Invoke();
            return ModuleResult.FromJson("""{"done":true}"""u8.ToArray());
        }
    }
}
