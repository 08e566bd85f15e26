using System.Diagnostics;
using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tests;
using Analytics.Actors.Tool.Demo;
using Analytics.Actors.Tool.Demo.Fleet;
using Analytics.Actors.Tool.Demo.Verification;

namespace Analytics.Actors.Integration.Support;

/// <summary>The figures of a <see cref="LoadRun"/>. Memory is the resident size of the node, in MB.</summary>
/// <param name="BestRate">Records per second in the best ten seconds. Other load slows down some intervals, but a slow node slows down all of them.</param>
/// <param name="AtRest">The memory in each pause.</param>
internal sealed record LoadResult(double BestRate, double Peak, IReadOnlyList<double> AtRest);

/// <summary>Sends 5,000 records per second, and checks that the node loses and duplicates nothing.</summary>
/// <remarks>While records flow, the memory of the process varies by tens of megabytes with garbage collection and machine load, which would hide a
/// leak. The flow therefore pauses after twenty seconds, and then every forty seconds. During each pause, the node compacts its heap and logs that.
/// evaluation_model and station_guidance are called every 20 s here instead of for every record. With the default pipeline, each order and each device
/// record causes two or three uploads, and the run would measure the embedded broker.</remarks>
internal sealed partial class LoadRun : IDisposable
{
    private const int LagMax = 4_000, InFlightMax = 2_000;
    private const double Rate = 5_000, BestSeconds = 10;
    private static readonly TimeSpan LagAgeMax = TimeSpan.FromMilliseconds(700);
    private static readonly TimeSpan FirstFlow = TimeSpan.FromSeconds(20), LaterFlow = TimeSpan.FromSeconds(40);

    // The node waits 30 s between two collections.
    private static readonly TimeSpan CompactionWait = TimeSpan.FromSeconds(45);

    private readonly ProgramNode node;
    private readonly DemoLedger ledger;
    private readonly StationFleet fleet;
    private readonly PartitionProducer producer;
    private readonly Stopwatch flow = new();
    private readonly List<double> megabytes = [], atRest = [];
    private readonly List<(double Seconds, long Acknowledged)> progress = [];

    // The node's lag, and when it was observed.
    private long lag, lagSeen;
    private long acknowledged, pausedMs;
    private int nextPartition;

    private LoadRun(ProgramNode node, int stations)
    {
        this.node = node;
        ledger = new DemoLedger(ConfigurationFile.ReadPipeline(node.PipelineFile).Configuration.ShouldNotBeNull(), ProgramNode.Shards);
        fleet = new StationFleet(new FleetOptions { StartMs = DemoFeed.NowMs, Stations = stations, RecordsPerSecond = Rate, RealtimePushEveryMs = 600_000 });
        producer = new PartitionProducer(KafkaClientOptions.ForEmbeddedBroker(node.Bootstrap));
    }

    /// <param name="program">The program of the node, or null for the tested program.</param>
    public static async Task<LoadResult> RunAsync(string? program, int stations, int pauses)
    {
        using var node = await ProgramNode.StartAsync(program, Pipeline());
        using var run = new LoadRun(node, stations);
        for (var pause = 0; pause < pauses; pause++)
        {
            await run.FlowAsync(pause == 0 ? FirstFlow : LaterFlow);
            await run.RestAsync();
        }

        await run.VerifyAsync();
        await node.StopAsync();
        return new LoadResult(run.BestRate(), run.megabytes.Max(), run.atRest);
    }

    public void Dispose() => producer.Dispose();

    [GeneratedRegex(@"MemoryReturned: .* from (\d+) MB to (\d+) MB")]
    private static partial Regex HeapChange();

    private static string Pipeline()
    {
        var pipeline = ShippedPipeline.Read();
        foreach (var module in new[] { "evaluation_model", "station_guidance" })
            pipeline.Module(module).Add("trigger", new JsonObject { ["event"] = false, ["interval"] = "20s" });
        // The per-station state of these modules keeps growing for weeks.
        foreach (var module in new[] { "pv_prediction", "SOH_model", "electricity_price", "thermal_management", "customer_mining" })
            pipeline.Module(module)["enabled"] = false;
        // The figures describe processing. The result history has its own benchmark.
        pipeline.Module("load_prediction").Remove("history");
        return pipeline.ToJsonString();
    }

    private async Task FlowAsync(TimeSpan duration)
    {
        lag = 0;
        lagSeen = Stopwatch.GetTimestamp();
        using var ended = new CancellationTokenSource();
        var watching = WatchAsync(ended.Token);
        var goal = flow.Elapsed + duration;
        while (flow.Elapsed < goal)
        {
            // The fleet's clock stops while the flow is paused.
            var nowMs = DemoFeed.NowMs - pausedMs;
            if (nowMs >= fleet.FlowFromMs) flow.Start();
            foreach (var record in fleet.Next(nowMs, 500)) Send(record);
            if (flow.IsRunning && flow.Elapsed.TotalSeconds >= progress.Count) progress.Add((flow.Elapsed.TotalSeconds, Interlocked.Read(ref acknowledged)));
            await Wait.UntilAsync(HasCapacity, Waiting.Timeout, node.Process.State);
        }

        flow.Stop();
        producer.Flush(Waiting.Timeout).ShouldBeTrue();
        await ended.CancelAsync();
        await watching;
    }

    private void Send(DemoRecord record)
    {
        nextPartition = (nextPartition + 1) % ProgramNode.Partitions;
        var partition = record.Key is null ? nextPartition : Murmur2.Partition(record.Key, ProgramNode.Partitions);
        var key = record.Key is null ? null : Encoding.UTF8.GetBytes(record.Key);
        producer.Send(new TopicPartition(record.Topic, partition), key, record.Value, [], record.TimestampMs, outcome =>
        {
            if (outcome.Result == SendResult.Sent) ledger.Acknowledged(record, partition, outcome.Offset, DemoFeed.NowMs);
            else ledger.ProduceFailed(record, outcome.Error ?? "");
            Interlocked.Increment(ref acknowledged);
        });
    }

    // The embedded broker retains only 5 MB per partition. An outdated observation counts as too much lag.
    private bool HasCapacity()
    {
        var isRecent = Stopwatch.GetElapsedTime(Interlocked.Read(ref lagSeen)) < LagAgeMax;
        var keepsUp = isRecent && Interlocked.Read(ref lag) < LagMax;
        return keepsUp && producer.InFlightCount < InFlightMax;
    }

    // Samples the node's memory once per second and its lag ten times per second.
    private async Task WatchAsync(CancellationToken cancellation)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        try
        {
            for (var tick = 0; await timer.WaitForNextTickAsync(cancellation); tick++)
            {
                if (tick % 10 == 0) megabytes.Add(node.ResidentMegabytes());
                Interlocked.Exchange(ref lag, await node.LagAsync(cancellation));
                Interlocked.Exchange(ref lagSeen, Stopwatch.GetTimestamp());
            }
        }
        catch (OperationCanceledException)
        {
            // The flow has ended.
        }
    }

    private async Task RestAsync()
    {
        var fromMs = DemoFeed.NowMs;
        var before = Collections().Count;
        await Wait.UntilAsync(() => Collections().Count > before, Waiting.Timeout, node.Process.State);
        // For a large heap, the node first logs a background collection, which returns almost nothing. A compaction follows if enough is garbage.
        var collected = Stopwatch.StartNew();
        await Wait.UntilAsync(() => IsCompaction(Collections()[^1]) || collected.Elapsed > CompactionWait, Waiting.Timeout, node.Process.State);
        atRest.Add(node.ResidentMegabytes());
        pausedMs += DemoFeed.NowMs - fromMs;

        MatchCollection Collections() => HeapChange().Matches(node.Process.Output);

        static bool IsCompaction(Match change) => SizeOf(change.Groups[2]) < 0.9 * SizeOf(change.Groups[1]);

        static int SizeOf(Group megabytes) => int.Parse(megabytes.Value, CultureInfo.InvariantCulture);
    }

    private async Task VerifyAsync()
    {
        List<AppliedChecksum> checksums = [];
        await Wait.UntilAsync(HasAppliedAllAsync, Waiting.Timeout, () => $"the shards' own marks: {Differences()}; {node.Process.State()}");
        var verdict = ledger.Report(checksums);
        (verdict.RecordsLost, verdict.RecordsDuplicated).ShouldBe((0, 0));

        async Task<bool> HasAppliedAllAsync()
        {
            checksums = await ChecksumsAsync();
            return ledger.ExpectedChecksums().All(checksums.Contains);
        }

        string Differences() => string.Join("; ", ledger.Report(checksums).Differences.Take(5)
            .Select(one => $"shard {one.Shard} of {one.Topic}[{one.Partition}] {one.Applied} instead of {one.Expected}"));
    }

    private async Task<List<AppliedChecksum>> ChecksumsAsync() =>
    [
        .. (await node.GetAsync("/api/v1/marks?limit=10000")).EnumerateArray().Select(mark => new AppliedChecksum(
            mark.GetProperty("shard").GetInt32(), mark.GetProperty("topic").GetString()!, mark.GetProperty("partition").GetInt32(),
            mark.GetProperty("applied_count").GetInt64(),
            ulong.Parse(mark.GetProperty("applied_hash").GetString()!, NumberStyles.HexNumber, CultureInfo.InvariantCulture))),
    ];

    private double BestRate() => (
        from start in progress
        from end in progress
        where end.Seconds - start.Seconds >= BestSeconds
        select (end.Acknowledged - start.Acknowledged) / (end.Seconds - start.Seconds)).Max();
}
