using Analytics.Actors.Benchmarks.Feeds;
using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Storage.Sqlite;
using Analytics.Actors.Tool.Demo.Fleet;
using Analytics.Actors.Workshop.Bench.InProcess;
using Analytics.Actors.Workshop.Bench.Workloads;
using BenchmarkDotNet.Attributes;
using Microsoft.Data.Sqlite;

namespace Analytics.Actors.Benchmarks;

/// <summary>Measures the time per record of the mixed workload, against a plain decode of its charging orders.</summary>
public class RecordBenchmarks
{
    private const int Records = 10_000, Splits = 2_000;

    private readonly List<byte[]> orders =
    [
        .. Enumerable.InfiniteSequence(0L, 1).Select(new MixWorkload().At).Where(record => record.Topic == ScheduleTopics.CarOrder)
            .Take(Records).Select(record => record.Value),
    ];

    private HotPath split = null!, keyed = null!, keyed64 = null!, routed = null!;

    [GlobalSetup(Target = nameof(Split))]
    public void SetUpSplit() => split = HotPath.All["split"]();

    [GlobalSetup(Target = nameof(Keyed))]
    public void SetUpKeyed() => keyed = HotPath.All["keyed"]();

    [GlobalSetup(Target = nameof(Keyed64))]
    public void SetUpKeyed64() => keyed64 = HotPath.All["keyed-64"]();

    [GlobalSetup(Target = nameof(Routed))]
    public void SetUpRouted() => routed = HotPath.All["routed"]();

    [Benchmark(Baseline = true, OperationsPerInvoke = Records)]
    public double PlainDecode()
    {
        var power = 0.0;
        foreach (var order in orders) power += Feeds.PlainDecode.Order(order).OutputPower;
        return power;
    }

    [Benchmark(OperationsPerInvoke = Splits)]
    public void Split() => split.Run();

    [Benchmark(OperationsPerInvoke = Records)]
    public void Keyed() => keyed.Run();

    [Benchmark(OperationsPerInvoke = Records)]
    public void Keyed64() => keyed64.Run();

    [Benchmark(OperationsPerInvoke = Records)]
    public void Routed() => routed.Run();
}

/// <summary>Measures the time per hourly push, against only reading its tokens and numbers.</summary>
public class GridBenchmarks
{
    private const int Pushes = 100;

    private readonly List<byte[]> pushes = [.. Enumerable.Range(0, Pushes).Select(station => new GridWorkload(Pushes).Push(station, 0).Value)];
    private HotPath push = null!;

    [GlobalSetup(Target = nameof(Push))]
    public void SetUp() => push = HotPath.All["push"]();

    [Benchmark(Baseline = true, OperationsPerInvoke = Pushes)]
    public double PlainDecode()
    {
        var power = 0.0;
        foreach (var value in pushes) power += Feeds.PlainDecode.Numbers(value);
        return power;
    }

    [Benchmark(OperationsPerInvoke = Pushes)]
    public void Push() => push.Run();
}

/// <summary>Measures the time per load_prediction input, against copying the numbers that it holds.</summary>
public class InputBenchmarks
{
    private const int Stations = 50, Inputs = 1_000;

    // 168 hours of two series for each of 8 guns, plus two station-level series.
    private readonly double[] numbers = new double[168 * (8 * 2 + 2)];
    private HotPath afterPush = null!, afterOther = null!;

    [GlobalSetup(Target = nameof(AfterPush))]
    public void SetUpAfterPush() => afterPush = HotPath.All["input-after-push"]();

    [GlobalSetup(Target = nameof(AfterOtherTopic))]
    public void SetUpAfterOther() => afterOther = HotPath.All["input-after-other"]();

    [IterationSetup(Target = nameof(AfterPush))]
    public void Push() => afterPush.Prepare();

    [Benchmark(Baseline = true)]
    public double[] PlainCopy() => [.. numbers];

    [Benchmark(OperationsPerInvoke = Stations)]
    public void AfterPush() => afterPush.Run();

    [Benchmark(OperationsPerInvoke = Inputs)]
    public void AfterOtherTopic() => afterOther.Run();
}

/// <summary>Measures the time per checkpoint row, against writing the same rows through ADO.NET.</summary>
public class CheckpointBenchmarks
{
    private const int Rows = 1_000;

    private readonly TemporaryStore stores = new();
    private readonly EntityState[] entities = [.. Enumerable.Range(0, Rows)
        .Select(station => new EntityState(EntityKind.Window, $"{Workload.StationId(station)}\u001fSCHEDULE-DEVICE-METER", new byte[120]))];
    private HotPath save = null!;
    private SqliteCheckpointStore store = null!;
    private SqliteConnection plain = null!;
    private Epoch epoch;
    private long number;

    [GlobalSetup(Target = nameof(Save))]
    public void SetUpSave() => save = HotPath.All["save"]();

    [IterationSetup(Target = nameof(Save))]
    public void Change() => save.Prepare();

    [GlobalSetup(Target = nameof(Commit))]
    public async Task SetUpCommit()
    {
        store = stores.Open("commit.db");
        await store.OpenAsync("bench", 1, default);
        epoch = (await store.TakeOverAsync(new ShardId(0), "bench", default)).Epoch;
    }

    [GlobalSetup(Target = nameof(PlainUpserts))]
    public async Task SetUpPlain()
    {
        // Opening the store first loads the native SQLite library.
        await SetUpCommit();
        plain = new SqliteConnection($"Data Source={stores.PathOf("plain.db")};Pooling=False");
        plain.Open();
        using var command = plain.CreateCommand();
        command.CommandText =
            "PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; CREATE TABLE entity (shard INTEGER, kind INTEGER, key TEXT, state BLOB, PRIMARY KEY "
                + "(shard, kind, key))";
        command.ExecuteNonQuery();
    }

    [GlobalCleanup]
    public async Task CleanUp()
    {
        plain?.Dispose();
        if (store is not null) await store.DisposeAsync();
        stores.Dispose();
    }

    [Benchmark(Baseline = true, OperationsPerInvoke = Rows)]
    public void PlainUpserts()
    {
        using var transaction = plain.BeginTransaction();
        using var command = plain.CreateCommand();
        command.Transaction = transaction;
        command.CommandText = "INSERT INTO entity (shard, kind, key, state) VALUES (0, 2, $key, $state) ON CONFLICT DO UPDATE SET state = excluded.state";
        var key = command.Parameters.Add("$key", SqliteType.Text);
        var state = command.Parameters.Add("$state", SqliteType.Blob);
        foreach (var entity in entities)
        {
            key.Value = entity.Key;
            state.Value = entity.State;
            command.ExecuteNonQuery();
        }

        transaction.Commit();
    }

    [Benchmark(OperationsPerInvoke = Rows)]
    public Task Commit() =>
        store.CommitAsync(
            [
                new ShardCheckpoint
                {
                    Shard = new ShardId(0), Epoch = epoch, Number = ++number, ShardState = new byte[40], Entities = entities,
                    Positions = [], DedupOffsets = [], OutboxAdded = [], OutboxRemoved = [],
                },
            ], default).AsTask();

    /// <summary>Measures a whole checkpoint of 250 changed stations, not a single row.</summary>
    [Benchmark]
    public void Save() => save.Run();
}
