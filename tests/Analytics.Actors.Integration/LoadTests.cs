using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Tool.Demo;
using Analytics.Actors.Tool.Demo.Fleet;
using Analytics.Actors.Tool.Demo.Verification;
using Xunit.Abstractions;

namespace Analytics.Actors.Integration;

/// <summary>
/// Sends 5,000 records per second for 1,000 stations for one minute, with the broker and the node as separate processes. The node must keep up, and
/// must lose or duplicate nothing. Its memory must stay bounded, and must fall to the same level each time the records stop.
/// </summary>
/// <remarks>While records flow, the memory of the process varies by tens of megabytes with garbage collection and machine load, which would hide a
/// leak. The flow therefore pauses twice, after twenty seconds and after forty more. During each pause, the node compacts its heap and logs that. The
/// memory at these two points differs by a few megabytes, whereas a leak of one megabyte per second would add more than forty. evaluation_model and
/// station_guidance are called every 20 s here instead of for every record. With the default pipeline, each order and each device record causes two
/// or three uploads, and the test would measure the embedded broker.</remarks>
[Trait(Suite.Trait, Suite.Performance)]
public class LoadTests(ITestOutputHelper output)
{
    private const int Stations = 1_000;
    private const double Rate = 5_000;
    // The rate applies to the best ten seconds. Other load on the machine slows down some intervals, but a slow node slows down all of them.
    private const double LeastRate = 4_900;
    private const double LeastSeconds = 10;
    private const int Shards = 16;
    private const int Partitions = 8;
    private const int LagMax = 4_000;
    // About 20 MB of this is ahead-of-time compiled code.
    private const double MegabytesMax = 370;
    // Five healthy runs grew by -11 to 17 MB. A run that leaked 1 MB per second grew by 60 MB.
    private const double GrowthMax = 35;
    private static readonly TimeSpan LagAgeMax = TimeSpan.FromMilliseconds(700);
    private static readonly TimeSpan[] Flows = [TimeSpan.FromSeconds(20), TimeSpan.FromSeconds(40)];
    private static readonly TimeSpan RestLimit = TimeSpan.FromSeconds(180);
    private static readonly TimeSpan StartLimit = TimeSpan.FromSeconds(180);
    private static readonly TimeSpan DrainLimit = TimeSpan.FromSeconds(180);

    [Fact]
    public async Task A_thousand_stations_at_five_thousand_records_per_second_run_in_bounded_memory()
    {
        using var folder = new TestFolder();
        var pipelineFile = WritePipeline(folder);
        var pipeline = ConfigurationFile.ReadPipeline(pipelineFile).Configuration.ShouldNotBeNull();
        using var broker = AnalyticsProcess.Start(folder.Path, "broker", "--port", "0", "--brokers", "1", "--pipeline", pipelineFile, "--group", "load",
            "--shards", Text(Shards), "--partitions", Text(Partitions));
        var bootstrap = (await broker.LineAsync(line => line.StartsWith("bootstrap: ", StringComparison.Ordinal), StartLimit))["bootstrap: ".Length..];
        var config = folder.File("node.json");
        await File.WriteAllTextAsync(config, JsonSerializer.Serialize(new
        {
            group = "load",
            nodeId = "load-1",
            pipeline = pipelineFile,
            shards = Shards,
            kafka = new
            {
                bootstrapServers = bootstrap,
                consumer = new Dictionary<string, string> { ["session.timeout.ms"] = "4000", ["heartbeat.interval.ms"] = "500", ["fetch.wait.max.ms"] = "5" },
            },
            store = new { path = folder.File("load.db") },
            pools = new Dictionary<string, int> { ["default"] = 4 },
            http = new { host = "127.0.0.1", port = 0 },
            metrics = new { host = "127.0.0.1", port = 0 },
            log = new { level = "INFO", format = "json" },
        }));
        using var node = AnalyticsProcess.Start(folder.Path, "node", "--config", config);
        var started = await node.LineAsync(line => line.Contains("HttpStarted", StringComparison.Ordinal), StartLimit);
        using var http = new HttpClient { BaseAddress = new Uri("http://" + started.Split("http://")[1].Split('/')[0]) };
        await Wait.UntilAsync(async () => await IsReadyAsync(http), StartLimit, node.State);

        var ledger = new DemoLedger(pipeline, Shards);
        var fleet =
            new StationFleet(new FleetOptions { StartMs = DemoFeed.NowMs, Stations = Stations, RecordsPerSecond = Rate, RealtimePushEveryMs = 600_000 });
        using var producer = new PartitionProducer(KafkaClientOptions.ForEmbeddedBroker(bootstrap));
        var megabytes = new List<double>();
        List<double> atRest = [];
        var acknowledged = 0L;
        var flowed = 0L;
        List<(double Seconds, long Acknowledged)> timeSeries = [];
        var flow = new Stopwatch();
        var idleMs = 0L;
        var next = 0;
        foreach (var duration in Flows)
        {
            // The node's lag, and when it was observed. An outdated observation counts as too much lag.
            var lag = 0L;
            var lagSeen = Stopwatch.GetTimestamp();
            using var ended = new CancellationTokenSource();
            var watching = WatchAsync(node.Id, http, megabytes, value =>
            {
                Interlocked.Exchange(ref lag, value);
                Interlocked.Exchange(ref lagSeen, Stopwatch.GetTimestamp());
            }, ended.Token);
            var goal = flow.Elapsed + duration;
            var began = 0L;
            if (flow.Elapsed > TimeSpan.Zero) flow.Start();
            if (flow.IsRunning) began = Interlocked.Read(ref acknowledged);
            while (!flow.IsRunning || flow.Elapsed < goal)
            {
                // The fleet's clock stops while the flow is paused.
                var nowMs = DemoFeed.NowMs - idleMs;
                if (!flow.IsRunning && nowMs >= fleet.FlowFromMs)
                {
                    flow.Start();
                    began = Interlocked.Read(ref acknowledged);
                }

                foreach (var record in fleet.Next(nowMs, 500))
                {
                    var partition = record.Key is { } key ? Murmur2.Partition(key, Partitions) : next = (next + 1) % Partitions;
                    producer.Send(new Core.TopicPartition(record.Topic, partition), record.Key is null ? null : System.Text.Encoding.UTF8.GetBytes(record.Key),
                        record.Value, [], record.TimestampMs, outcome =>
                    {
                        if (outcome.Result == SendResult.Sent) ledger.Acknowledged(record, partition, outcome.Offset, DemoFeed.NowMs);
                        else ledger.ProduceFailed(record, outcome.Error ?? "");
                        Interlocked.Increment(ref acknowledged);
                    });
                }

                if (flow.IsRunning && flow.Elapsed.TotalSeconds >= timeSeries.Count)
                    timeSeries.Add((flow.Elapsed.TotalSeconds, flowed + Interlocked.Read(ref acknowledged) - began));
                // The embedded broker retains only 5 MB per partition.
                await Wait.UntilAsync(
                    () => Interlocked.Read(ref lag) < LagMax && Stopwatch.GetElapsedTime(Interlocked.Read(ref lagSeen)) < LagAgeMax
                        && producer.InFlightCount < 2_000, DrainLimit, node.State);
            }

            flow.Stop();
            producer.Flush(DrainLimit).ShouldBeTrue();
            flowed += Interlocked.Read(ref acknowledged) - began;
            await ended.CancelAsync();
            await watching;
            var pausedMs = DemoFeed.NowMs;
            var returned = Returned(node);
            await Wait.UntilAsync(() => Returned(node) > returned, RestLimit, node.State);
            atRest.Add(ResidentMegabytes(node.Id));
            idleMs += DemoFeed.NowMs - pausedMs;
        }

        var rate = flowed / flow.Elapsed.TotalSeconds;
        var best = timeSeries.Max(from => timeSeries.Where(to => to.Seconds - from.Seconds >= LeastSeconds)
            .Select(to => (to.Acknowledged - from.Acknowledged) / (to.Seconds - from.Seconds)).DefaultIfEmpty().Max());
        List<AppliedChecksum> checksums = [];
        await Wait.UntilAsync(
            async () =>
            {
                checksums = await ChecksumsAsync(http);
                return ledger.ExpectedChecksums().All(expected => checksums.Any(checksum => checksum == expected));
            },
            DrainLimit,
            () => $"the shards' own marks: {string.Join("; ", ledger.Report(checksums).Differences.Take(5).Select(difference => $"shard {difference.Shard} of {difference.Topic}[{difference.Partition}] {difference.Applied} instead of {difference.Expected}"))}; {node.State()}");
        var verdict = ledger.Report(checksums);
        output.WriteLine(string.Create(CultureInfo.InvariantCulture,
            $"{rate:0} records/s, in the best seconds {best:0}, {verdict.RecordsIn} in, {verdict.RecordsLost} lost, {verdict.RecordsDuplicated} duplicated; "
                + $"memory MB: at most {megabytes.Max():0}, at "
                + $"rest {string.Join(" and ", atRest.Select(value => value.ToString("0", CultureInfo.InvariantCulture)))}"));
        output.WriteLine(string.Join(' ', megabytes.Select(value => value.ToString("0", CultureInfo.InvariantCulture))));
        node.Send(Signal.Terminate);
        (await node.ExitAsync(DrainLimit)).ShouldBe(0, node.State());
        verdict.RecordsLost.ShouldBe(0);
        verdict.RecordsDuplicated.ShouldBe(0);
        best.ShouldBeGreaterThanOrEqualTo(LeastRate);
        megabytes.Max().ShouldBeLessThan(MegabytesMax);
        atRest[1].ShouldBeLessThan(atRest[0] + GrowthMax);
    }

    private static string WritePipeline(TestFolder folder)
    {
        var pipeline = ShippedPipeline.Read();
        foreach (var module in new[] { "evaluation_model", "station_guidance" })
            pipeline.Module(module).Add("trigger", new JsonObject { ["event"] = false, ["interval"] = "20s" });
        // The per-station state of these modules keeps growing for weeks.
        foreach (var module in new[] { "pv_prediction", "SOH_model", "electricity_price", "thermal_management", "customer_mining" })
            pipeline.Module(module)["enabled"] = false;
        // The limits describe processing. The result history has its own benchmark.
        pipeline.Module("load_prediction").Remove("history");
        var file = folder.File("pipeline.json");
        File.WriteAllText(file, pipeline.ToJsonString());
        return file;
    }

    private static async Task<bool> IsReadyAsync(HttpClient http)
    {
        try
        {
            return (await http.GetAsync(new Uri("/health/ready", UriKind.Relative))).IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }

    // Samples the node's memory once per second and its lag ten times per second.
    private static async Task WatchAsync(int process, HttpClient http, List<double> megabytes, Action<long> lag, CancellationToken cancellation)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        try
        {
            for (var tick = 0; await timer.WaitForNextTickAsync(cancellation); tick++)
            {
                if (tick % 10 == 0) megabytes.Add(ResidentMegabytes(process));
                using var sources = JsonDocument.Parse(await http.GetStringAsync(new Uri("/api/v1/sources", UriKind.Relative), cancellation));
                lag(sources.RootElement.EnumerateArray()
                    .Sum(source => source.GetProperty("lag") is { ValueKind: JsonValueKind.Number } value ? value.GetInt64() : 0));
            }
        }
        catch (OperationCanceledException)
        {
            // The minute is over.
        }
    }

    private static int Returned(AnalyticsProcess node) => node.Output.Split('\n').Count(line => line.Contains("MemoryReturned", StringComparison.Ordinal));

    private static double ResidentMegabytes(int process)
    {
        var line = File.ReadLines($"/proc/{process}/status").First(text => text.StartsWith("VmRSS:", StringComparison.Ordinal));
        return long.Parse(line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[1], CultureInfo.InvariantCulture) / 1024.0;
    }

    private static async Task<List<AppliedChecksum>> ChecksumsAsync(HttpClient http)
    {
        using var document = JsonDocument.Parse(await http.GetStringAsync(new Uri("/api/v1/marks?limit=10000", UriKind.Relative)));
        return document.RootElement.EnumerateArray().Select(checksum => new AppliedChecksum(
            checksum.GetProperty("shard").GetInt32(), checksum.GetProperty("topic").GetString()!, checksum.GetProperty("partition").GetInt32(),
            checksum.GetProperty("applied_count").GetInt64(),
            ulong.Parse(checksum.GetProperty("applied_hash").GetString()!, NumberStyles.HexNumber, CultureInfo.InvariantCulture))).ToList();
    }

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
}
