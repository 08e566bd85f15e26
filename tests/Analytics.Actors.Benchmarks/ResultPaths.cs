using System.Text;
using Analytics.Actors.Benchmarks.Feeds;
using Analytics.Actors.Charging;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Tool.Demo.Fleet;
using Analytics.Actors.Workshop.Bench;
using Analytics.Actors.Workshop.Bench.InProcess;

namespace Analytics.Actors.Benchmarks;

/// <summary>
/// The path of a result through Core: record, window, input, call, outcome, batch, upload and checkpoint. Every call returns the same result, so the
/// modules allocate nothing. Each record arrives in a fetch of its own, at its timestamp.
/// </summary>
internal abstract class ResultsOfRecords(string name, double bytesMax) : HotPath(name, bytesMax, Results)
{
    private const int Results = 2_000;

    private readonly Queue<List<LogRecord>> fetches = new();
    private readonly Dictionary<TopicPartition, long> ends = [];
    private CoreDriver? core;
    private int calls;

    protected abstract string Pipeline { get; }

    /// <summary>Generates more records than a run needs, so that the run does not count their bytes.</summary>
    public override void Prepare()
    {
        while (fetches.Count < 4 * Results)
        {
            var (topic, timestampMs, value) = NextRecord();
            var partition = new TopicPartition(topic, 0);
            var offset = ends.GetValueOrDefault(partition);
            ends[partition] = offset + 1;
            fetches.Enqueue([new LogRecord(partition, offset, timestampMs, value)]);
        }

        core ??= new CoreDriver(ChargingPipeline.Read(Encoding.UTF8.GetBytes(Pipeline), Name).Configuration!, fetches.Peek()[0].TimestampMs, new()
        {
            CheckpointIdleMs = 1_000,
            Called = _ => calls++,
            Outcome = new CallOutcome(CallOutcomeKind.Result, """{"seen":1}"""u8.ToArray(), ""),
        });
    }

    public override void Run()
    {
        for (var nowMs = 0L; calls < Results;)
        {
            var fetch = fetches.Dequeue();
            nowMs = Math.Max(nowMs, fetch[0].TimestampMs);
            core!.Read(fetch[0].Partition, fetch, nowMs);
            core.Settle(nowMs);
        }

        calls -= Results;
    }

    protected abstract (string Topic, long TimestampMs, byte[] Value) NextRecord();
}

/// <summary>Each record has 800 bytes, calls one module and causes one upload. 1,000 records arrive per second.</summary>
internal sealed class ResultPath(double bytesMax) : ResultsOfRecords("result of one module", bytesMax)
{
    private readonly EchoWorkload workload = new(500);
    private long number;

    protected override string Pipeline => BenchPipelines.WithEcho(workload.Pipeline(keyed: false), EchoWorkload.Topic);

    protected override (string Topic, long TimestampMs, byte[] Value) NextRecord()
    {
        var record = workload.At(number++);
        return (record.Topic, record.TimestampMs, record.Value);
    }
}

/// <summary>The default pipeline with the demo's stations: modules with dependencies, seconds of charging orders, and batches across shards.</summary>
internal sealed class FleetPath(double bytesMax) : ResultsOfRecords("result of the default pipeline", bytesMax)
{
    private readonly StationFleet fleet = new(new FleetOptions { StartMs = 1_762_214_400_000, Stations = 100, BadRecordEveryMs = 0 });

    protected override string Pipeline => File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "cluster-config", "pipeline.json"));

    protected override (string Topic, long TimestampMs, byte[] Value) NextRecord()
    {
        var record = fleet.Next(long.MaxValue, count: 1).Single();
        return (record.Topic, record.TimestampMs, record.Value);
    }
}
