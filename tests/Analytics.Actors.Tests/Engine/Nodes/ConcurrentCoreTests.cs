using System.Security.Cryptography;
using System.Text;
using Analytics.Actors.Benchmarks.Feeds;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Simulation;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Workshop.Bench.InProcess;
using Analytics.Actors.Workshop.Bench.Workloads;
using Workload = Analytics.Actors.Workshop.Bench.Workloads.Workload;

namespace Analytics.Actors.Tests.Engine.Nodes;

/// <summary>
/// Runs several cores on real threads with one instance of the shard settings, starting with empty caches. Each core has other records, and must
/// produce the same module inputs and stored rows as when it runs alone.
/// </summary>
[Trait("Tier", "Gate")]
public class ConcurrentCoreTests
{
    private const int Threads = 4, Shards = 2;
    private const string StoreId = "c0decafe0123";

    private static readonly long StartMs = new WorkloadOptions().StartMs;

    [Theory]
    [InlineData("default")]
    [InlineData("ocpp")]
    [InlineData("irregular")]
    [Trait("Size", "Scaled")]
    public async Task Cores_that_share_their_settings_compute_what_they_compute_alone(string workload)
    {
        var records = Enumerable.Range(1, Threads).Select(seed => Records(workload, seed).ToList()).ToList();
        var alone = records.ConvertAll(own => Run(Settings(workload), own));
        alone.Distinct().Count().ShouldBe(Threads, "each core must have other data");
        for (var round = 0; round < TestSeed.Scaled(1); round++)
        {
            var shared = Settings(workload);
            using var start = new Barrier(Threads);
            var together = await Task.WhenAll(records.Select(own => Task.Factory.StartNew(() =>
            {
                start.SignalAndWait();
                return Run(shared, own);
            }, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)));
            together.ShouldBe(alone);
        }
    }

    private static ShardSettings Settings(string workload) =>
        new() { Pipeline = PipelineOf(workload), Group = CoreDriver.Group, ShardCount = Shards, StoreId = StoreId, TimestampAheadMaxMs = long.MaxValue / 4 };

    private static PipelineConfiguration PipelineOf(string workload) => workload switch
    {
        "default" => PipelineFiles.DefaultConfiguration(),
        "ocpp" => new OcppWorkload().Configuration(keyed: false),
        _ => PipelineFiles.Valid(SmallPipelines.Build(
            """
            "FLAT": { "envelope": "list", "keyed": "station" },
            "PICKED": { "envelope": "list", "transform": "value[?value > `1`].{stationId: stationId, on: value > `5`}" }
            """,
            """ "m": { "topics": ["FLAT", "PICKED"] } """)),
    };

    private static IEnumerable<WorkloadRecord> Records(string workload, int seed)
    {
        var options = new WorkloadOptions { Seed = seed };
        return workload switch
        {
            "default" => First(new GridWorkload(4, options), 40).Concat(First(new FullWorkload(4, options), 4 * FullWorkload.RecordsEach))
                .Concat(First(new MixWorkload(4, options), 1_000)),
            "ocpp" => First(new OcppWorkload(10 + seed, options), 3_000),
            _ => Irregular(new Random(seed)),
        };

        static IEnumerable<WorkloadRecord> First(Workload generator, int count) => Enumerable.Range(0, count).Select(number => generator.At(number));
    }

    // Changing field names renew the shared name caches, and unquoted names take the path for invalid records.
    private static IEnumerable<WorkloadRecord> Irregular(Random random) => Enumerable.Range(0, 2_000).Select(number =>
    {
        var (station, name) = ($"S{random.Next(8)}", number % 7 == 0 ? "value" : "\"value\"");
        var text = $$"""[{"f{{random.Next(300)}}":{{number}},"stationId":"{{station}}",{{name}}:{{random.Next(10)}}}]""";
        return new WorkloadRecord(number % 2 == 0 ? "FLAT" : "PICKED", Encoding.UTF8.GetBytes(station), StartMs + number, Encoding.UTF8.GetBytes(text));
    });

    // Returns a digest of all module inputs and of the stored rows.
    private static string Run(ShardSettings settings, List<WorkloadRecord> records)
    {
        using var digest = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var (store, nowMs) = (new MemoryCheckpointStore(StoreId), StartMs);
        var driver = new CoreDriver(settings.Pipeline, nowMs, new CoreDriverOptions
        {
            Shards = Shards, Store = store, CheckpointIdleMs = 100, Adjust = _ => settings, Called = call => digest.AppendData(call.Input.ToJson()),
        });
        var offsets = new Dictionary<string, long>(StringComparer.Ordinal);
        foreach (var record in records)
        {
            var (partition, offset) = (new TopicPartition(record.Topic, 0), offsets[record.Topic] = offsets.GetValueOrDefault(record.Topic, -1) + 1);
            nowMs = Math.Max(nowMs + 1, record.TimestampMs);
            driver.Read(partition, [new LogRecord(partition, offset, record.TimestampMs, record.Value, record.Key)], nowMs);
            driver.Settle(nowMs);
        }

        driver.Settle(nowMs + 1_000);
        driver.Applied.ShouldBeGreaterThan(records.Count / 2);
        foreach (var shard in driver.Core.Running)
        {
            foreach (var kind in Enum.GetValues<EntityKind>())
                foreach (var row in store.ReadEntitiesAsync(shard.Id, kind, null, default).AsTask().GetAwaiter().GetResult()) digest.AppendData(row.State!);
        }

        return Convert.ToHexString(digest.GetCurrentHash());
    }
}
