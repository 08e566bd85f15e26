using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Charging;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Integration.Support;
using Analytics.Actors.Kafka.Embedded;
using Analytics.Actors.Modules.Workers;
using Analytics.Actors.Tests;
using Xunit.Abstractions;
using TopicReader = Analytics.Actors.Integration.Support.TopicReader;

namespace Analytics.Actors.Integration;

/// <summary>Checks that module code that blocks a thread does not affect other stations, and is visible to the operator.</summary>
public class BlockedModuleTests(ITestOutputHelper log)
{
    private const string Measured = "MEASURED";
    private const string Timed = "TIMED";
    private const string MeasuredModule = "patient_module";
    private const string TimedModule = "hasty_module";
    private const int Threads = 4;
    private const int StationCount = 50;
    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan FreeFlow = TimeSpan.FromSeconds(6);
    private static readonly TimeSpan BlockedFlow = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ReadLimit = TimeSpan.FromSeconds(120);

    /// <summary>Latency differences below this value are measurement noise.</summary>
    private static readonly TimeSpan Noise = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// The time needed to detect that all threads of a pool are blocked. At the record rate of these tests, that delay affects more than 1% of the records.
    /// </summary>
    private static readonly TimeSpan Stall = 1.5 * CallThreads.StallAfter;

    [Theory]
    [InlineData(1)]
    [InlineData(Threads)]
    public async Task Other_stations_get_their_results_while_calls_are_blocked(int blocked)
    {
        await using var run = await BlockedRun.StartAsync();
        var stations = Enumerable.Range(0, StationCount).Select(BlockedRun.Station).ToList();
        using var gate = run.Modules[MeasuredModule].Block(stations.Take(blocked));
        var held = await Task.WhenAll(stations.Take(blocked).Select(SendAsync));
        await Wait.UntilAsync(() => gate.Holding == blocked, ReadLimit, () => $"{blocked} calls are blocked, but {gate.Holding} are");

        foreach (var record in await Task.WhenAll(stations.Skip(blocked).Select(SendAsync))) Stations(await run.UploadAsync(record)).Count.ShouldBe(1);
        gate.Holding.ShouldBe(blocked);
        run.Reader.Count.ShouldBe(StationCount - blocked);

        gate.Release();
        foreach (var record in held) Stations(await run.UploadAsync(record)).Count.ShouldBe(1);

        Task<Acknowledged> SendAsync(string station) => run.Producer.SendAsync(Measured, station, $$"""[{"stationId":"{{station}}"}]""");
    }

    [Fact]
    [Trait(Suite.Trait, Suite.Timing)]
    public async Task Blocked_calls_do_not_raise_the_latency_of_other_stations()
    {
        await using var run = await BlockedRun.StartAsync();
        await run.FlowAsync(TimeSpan.FromSeconds(1), 0);
        var free = await run.FlowAsync(FreeFlow, 0);
        log.WriteLine($"nothing blocked: p99 {free.TotalMilliseconds:0} ms");
        foreach (var blocked in new[] { 1, Threads })
        {
            var limit = Longest(2 * free, Noise) + (blocked == Threads ? Stall : TimeSpan.Zero);
            var p99 = await run.FlowAsync(BlockedFlow, blocked);
            log.WriteLine($"{blocked} of {Threads} threads blocked: p99 {p99.TotalMilliseconds:0} ms");
            p99.ShouldBeLessThanOrEqualTo(limit, $"with {blocked} blocked calls; {free.TotalMilliseconds:0} ms with none");
        }
    }

    [Fact]
    [Trait(Tier.Trait, Tier.Gate)]
    public async Task A_timed_out_call_ends_with_an_error_is_reported_as_stuck_and_keeps_its_slot()
    {
        await using var run = await BlockedRun.StartAsync();
        var module = run.Modules[TimedModule];
        using (var gate = module.Block(["stuck"]))
        {
            var first = await run.Producer.SendAsync(Timed, null, """[{"stationId":"stuck"},{"stationId":"other"}]""");
            var upload = await run.UploadAsync(first);
            Texts(upload, "failed").ShouldBe(["stuck"]);
            Stations(upload).ShouldBe(["other"]);
            var stuck = run.Node.Host.Running!.Pool!.Stuck.ShouldHaveSingleItem();
            stuck.Module.ShouldBe(TimedModule);
            stuck.Station.ShouldBe("stuck");
            stuck.Seconds.ShouldBeGreaterThanOrEqualTo(0.5);

            // The stuck call keeps its slot, so its station's next call waits. The other station's call does not wait.
            var calls = module.CallsOf("other");
            var second = await run.Producer.SendAsync(Timed, null, """[{"stationId":"stuck"},{"stationId":"other"}]""");
            await Wait.UntilAsync(() => module.CallsOf("other") > calls, ReadLimit, () => "the other station's call");
            await Wait.UntilAsync(() => run.Node.Host.Running!.Pool!.RunningCount == 1, ReadLimit, () => "only the stuck call runs");
            module.CallsOf("stuck").ShouldBe(1);

            gate.Release();
            upload = await run.UploadAsync(second);
            Texts(upload, "failed").ShouldBeEmpty();
            Stations(upload).ShouldBe(["stuck", "other"], ignoreOrder: true);
            module.CallsOf("stuck").ShouldBe(2);
        }

        await Wait.UntilAsync(() => run.Node.Host.Running!.Pool!.Stuck.Count == 0 && run.Node.Host.Running!.Pool!.RunningCount == 0, ReadLimit,
            () => "nothing is stuck any more");
        (await run.Node.Host.StopAsync()).ShouldBeEmpty();
    }

    private static TimeSpan Longest(TimeSpan left, TimeSpan right) => left > right ? left : right;

    private static List<string> Texts(JsonElement upload, string field) => [.. upload.GetProperty(field).EnumerateArray().Select(text => text.GetString()!)];

    private static List<string> Stations(JsonElement upload) =>
        [.. upload.GetProperty("stations").EnumerateArray().Select(station => station.GetProperty("station_id").GetString()!)];

    /// <summary>
    /// A module that returns immediately, except for the stations that the test blocks. Their next call blocks its thread until the gate opens.
    /// </summary>
    private sealed class BlockableModule(string name) : SynchronousModule
    {
        private readonly ConcurrentDictionary<string, int> calls = new(StringComparer.Ordinal);
        private readonly ConcurrentDictionary<string, BlockGate> blocked = new(StringComparer.Ordinal);

        public override string Name => name;

        public int CallsOf(string station) => calls.GetValueOrDefault(station);

        public BlockGate Block(IEnumerable<string> stations)
        {
            var gate = new BlockGate();
            foreach (var station in stations) blocked[station] = gate;
            return gate;
        }

        public override ModuleResult Call(ModuleInput input, CancellationToken cancellation)
        {
            calls.AddOrUpdate(input.Station, 1, (_, count) => count + 1);
            // Like most module code, this code ignores the cancellation token.
            if (blocked.TryRemove(input.Station, out var gate)) gate.Wait();
            return ModuleResult.FromJson("""{"done":true}"""u8.ToArray());
        }
    }

    private sealed class BlockGate : IDisposable
    {
        private readonly ManualResetEventSlim opened = new();
        private int holding;

        /// <summary>The number of calls that are currently blocked at this gate.</summary>
        public int Holding => Volatile.Read(ref holding);

        public void Wait()
        {
            Interlocked.Increment(ref holding);
            opened.Wait();
            Interlocked.Decrement(ref holding);
        }

        public void Release() => opened.Set();

        public void Dispose() => opened.Set();
    }

    private sealed class BlockedRun : IAsyncDisposable
    {
        private const string Pipeline = """
            {
              "topics": {
                "MEASURED": { "envelope": "list" },
                "TIMED": { "envelope": "list" }
              },
              "modules": {
                "patient_module": { "topics": ["MEASURED"], "retries": 0, "callTimeout": "10min", "batch": { "kind": "record", "deadline": "10min" } },
                "hasty_module": { "topics": ["TIMED"], "retries": 0, "callTimeout": "5s", "batch": { "kind": "record", "deadline": "10min" } }
              }
            }
            """;

        private readonly PipelineConfiguration pipeline = ChargingPipeline.Read(Encoding.UTF8.GetBytes(Pipeline), "blocked.json").Configuration!;
        private readonly EmbeddedBroker broker;
        private readonly TestFolder folder = new();
        private int flowed;

        private BlockedRun()
        {
            broker = TestNode.StartBroker(pipeline);
            Producer = new SourceProducer(broker.BootstrapServers, TestNode.Partitions);
        }

        public IReadOnlyDictionary<string, BlockableModule> Modules { get; } =
            new[] { MeasuredModule, TimedModule }.ToDictionary(name => name, name => new BlockableModule(name));

        public SourceProducer Producer { get; }
        public TopicReader Reader { get; private set; } = null!;
        public TestNode Node { get; private set; } = null!;

        public static async Task<BlockedRun> StartAsync()
        {
            var run = new BlockedRun();
            try
            {
                run.Reader = await TopicReader.StartAsync(
                    run.broker.BootstrapServers, TestNode.OutputTopics(run.pipeline).Select(topic => KeyValuePair.Create(topic, TestNode.Partitions)));
                var options = TestNode.Options(run.broker.BootstrapServers,
                    run.folder.File("node.db")) with { Pools = new Dictionary<string, int> { ["default"] = Threads } };
                run.Node = await TestNode.StartAsync(options, run.pipeline, run.Modules.ToDictionary(pair => pair.Key, pair => (IModule)pair.Value));
                return run;
            }
            catch
            {
                await run.DisposeAsync();
                throw;
            }
        }

        /// <summary>
        /// Sends a single-station record every few milliseconds, cycling through the stations. The first <paramref name="blocked"/> stations are blocked
        /// from their next call until the end. Returns the p99 latency of the other stations, from a record's acknowledgement until its upload is read.
        /// </summary>
        public async Task<TimeSpan> FlowAsync(TimeSpan duration, int blocked)
        {
            var names = Enumerable.Range(0, blocked).Select(Station).ToHashSet(StringComparer.Ordinal);
            List<Task<Acknowledged>> measured = [], held = [];
            using (var gate = Modules[MeasuredModule].Block(names))
            using (var timer = new PeriodicTimer(Period))
            {
                var begun = Stopwatch.StartNew();
                while (begun.Elapsed < duration && await timer.WaitForNextTickAsync())
                {
                    var station = Station(flowed++ % StationCount);
                    (names.Contains(station) ? held : measured).Add(Producer.SendAsync(Measured, station, $$"""[{"stationId":"{{station}}"}]"""));
                }

                var uploads = await UploadsOfAsync(measured);
                // The test is meaningful only if the calls were blocked for the whole time.
                gate.Holding.ShouldBe(blocked);
                Node.Host.Running!.Pool!.RunningCount.ShouldBe(blocked);
                gate.Release();
                await UploadsOfAsync(held);
                var latencies = measured.Select(record => Stopwatch.GetElapsedTime(record.Result.AckTicks, uploads[record.Result.BatchId])).Order().ToList();
                return latencies[(int)Math.Ceiling(latencies.Count * 0.99) - 1];
            }
        }

        public async Task<JsonElement> UploadAsync(Acknowledged record)
        {
            JsonElement? found = null;
            await Wait.UntilAsync(
                () => (found = Uploads().Select(upload => (JsonElement?)upload.Json)
                    .FirstOrDefault(json => json!.Value.GetProperty("batch_id").GetString() == record.BatchId)) is not null,
                ReadLimit, () => $"the upload of {record.BatchId}\n{string.Join('\n', Node.Log.Lines)}");
            return found!.Value;
        }

        private async Task<Dictionary<string, long>> UploadsOfAsync(IReadOnlyList<Task<Acknowledged>> records)
        {
            var batches = (await Task.WhenAll(records).EventuallyAsync()).Select(record => record.BatchId).ToHashSet(StringComparer.Ordinal);
            Dictionary<string, long> found = [];
            var counted = -1;
            await Wait.UntilAsync(
                () =>
                {
                    if (Reader.Count == counted) return false;
                    counted = Reader.Count;
                    found = Uploads().Select(upload => (Id: upload.Json.GetProperty("batch_id").GetString()!, upload.ReadTicks))
                        .Where(upload => batches.Contains(upload.Id)).ToDictionary(upload => upload.Id, upload => upload.ReadTicks);
                    return found.Count == batches.Count;
                },
                ReadLimit, () => $"{batches.Count} uploads, {found.Count} read\n{string.Join('\n', Node.Log.Lines)}");
            return found;
        }

        private IEnumerable<(JsonElement Json, long ReadTicks)> Uploads() =>
            Reader.Records.Select(record => (JsonDocument.Parse(record.Value).RootElement, record.ReadTicks));

        public static string Station(int index) => $"station-{index + 1}";

        public async ValueTask DisposeAsync()
        {
            if (Node is not null) await Node.DisposeAsync();
            if (Reader is not null) await Reader.DisposeAsync();
            Producer.Dispose();
            broker.Dispose();
            folder.Dispose();
        }
    }
}
