using Analytics.Actors.Charging;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Workshop.Bench.Fleet;
using Analytics.Actors.Workshop.Bench.InProcess;

namespace Analytics.Actors.Workshop.Bench.Counts;

/// <summary>The work of one phase.</summary>
/// <param name="WrittenBytes">See <see cref="CountingRows.WrittenBytes"/>.</param>
internal sealed record WorkCounts(long Frames, long AllocatedBytes, long CheckpointedBytes, long WrittenBytes, long TimerChecks);

/// <summary>Runs the shipped OCPP pipeline for a fleet, from a fixed time on. Every module returns the same small result at once.</summary>
internal sealed class CountedFleet
{
    private const int Shards = 4, Partitions = 4, DrainSeconds = 10;
    private const long OriginSeconds = 1_767_225_600;

    private readonly CountingRows rows = new();
    private readonly long[] offsets = new long[Partitions];
    private readonly FleetTraffic traffic;
    private readonly CoreDriver core;
    private long second = OriginSeconds;

    public CountedFleet(int chargers)
    {
        Chargers = chargers;
        traffic = new FleetTraffic(chargers, OriginSeconds, startsIdle: true);
        var reading = ChargingPipeline.Read(File.ReadAllBytes(FleetPipeline.ShippedPath), FleetPipeline.ShippedPath);
        var pipeline = reading.Configuration ?? throw new BenchFailedException($"The pipeline is invalid: {string.Join("; ", reading.Problems)}");
        var intervals = new CheckpointOptions();
        core = new CoreDriver(pipeline, NowMs, new CoreDriverOptions
        {
            Shards = Shards, StoreEffects = rows.Respond,
            CheckpointIdleMs = intervals.IdleMs, CheckpointDeferMs = intervals.DeferMs,
            Outcome = new CallOutcome(CallOutcomeKind.Result, """{"value":1}"""u8.ToArray(), ""),
        });
    }

    public int Chargers { get; }

    private long NowMs => second * 1_000;

    private long TimerChecks => core.Core.Running.Sum(shard => shard.WakeCount);

    /// <summary>Delivers each frame in the second in which it is sent.</summary>
    public WorkCounts RunLive(int seconds) => Count(Enumerable.Repeat(1, seconds));

    /// <summary>Stops the node for some time, and then delivers the frames of that time at once. The last seconds are live, so that all calls end.</summary>
    public WorkCounts CatchUp(int seconds) => Count([seconds - DrainSeconds, .. Enumerable.Repeat(1, DrainSeconds)]);

    private WorkCounts Count(IEnumerable<int> steps)
    {
        var (frames, checkpointed, written, checks, allocated) = (offsets.Sum(), rows.CheckpointedBytes, rows.WrittenBytes, TimerChecks, 0L);
        foreach (var seconds in steps)
        {
            var fetched = Fetch(seconds);
            var before = GC.GetAllocatedBytesForCurrentThread();
            foreach (var records in fetched) core.Read(records[0].Partition, records, NowMs);
            for (var nowMs = NowMs; nowMs < NowMs + 1_000; nowMs = Math.Max(nowMs + 1, core.Core.NextDueMs ?? long.MaxValue)) core.Settle(nowMs);
            allocated += GC.GetAllocatedBytesForCurrentThread() - before;
            rows.Count(NowMs);
        }

        return new WorkCounts(offsets.Sum() - frames, allocated, rows.CheckpointedBytes - checkpointed, rows.WrittenBytes - written, TimerChecks - checks);
    }

    // Advances the time, and returns the records of each partition that has any.
    private List<LogRecord[]> Fetch(int seconds)
    {
        List<LogRecord> records = [];
        for (var until = second + seconds; second < until; second++)
        {
            foreach (var frame in traffic.At(second))
            {
                var partition = Murmur2.Partition(frame.Key, Partitions);
                records.Add(new LogRecord(new TopicPartition(frame.Topic, partition), offsets[partition]++, frame.TimestampMs, frame.Value, frame.Key));
            }
        }

        return [.. records.GroupBy(record => record.Partition, (_, group) => group.ToArray())];
    }
}
