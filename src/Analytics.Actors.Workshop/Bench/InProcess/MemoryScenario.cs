using System.Runtime.CompilerServices;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Workshop.Bench.Workloads;

namespace Analytics.Actors.Workshop.Bench.InProcess;

/// <summary>Measures the managed heap bytes per station with full windows, including all state that the core keeps for the station.</summary>
internal sealed class MemoryScenario : InProcessScenario
{
    public override string Name => "memory";

    public override string Description => "Memory per station with full windows.";

    protected override IReadOnlyList<BenchFigure> Run(BenchOptions options, IBenchProgress progress, CancellationToken cancellation)
    {
        var stations = options.Stations ?? 1_000;
        var workload = new FullWorkload(stations);
        progress.Report($"{stations} stations, {FullWorkload.RecordsEach} records each");
        // Unrelated garbage does not count. It is collected before the first measurement, and the second measurement follows immediately.
        var held = new StrongBox<CoreDriver?>();
        Fill(held, workload, stations);
        var with = GC.GetTotalMemory(forceFullCollection: true);
        held.Value = null;
        var bytes = (with - GC.GetTotalMemory(forceFullCollection: true)) / (double)stations;
        return [new BenchFigure(Name, "full windows", bytes, "bytes", null, null, 1) { Goal = BenchGoal.AtMost(32 * 1024) }];
    }

    // A separate method ensures that no stack reference keeps the core alive.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static void Fill(StrongBox<CoreDriver?> held, FullWorkload workload, int stations)
    {
        var nowMs = workload.At(0).TimestampMs;
        var core = new CoreDriver(workload.Configuration(keyed: true), nowMs, new CoreDriverOptions { CheckpointIntervalMs = 1_000 });
        var ids = new Dictionary<TopicPartition, long>();
        var read = new LogRecord[1];
        for (var number = 0L; number < (long)stations * FullWorkload.RecordsEach; number++)
        {
            var record = workload.At(number);
            var partition = new TopicPartition(record.Topic, Murmur2.Partition(record.Key, core.Settings.ShardCount));
            var offset = ids[partition] = ids.GetValueOrDefault(partition, -1) + 1;
            read[0] = new LogRecord(partition, offset, record.TimestampMs, record.Value, record.Key);
            core.Read(partition, read, nowMs);
        }

        core.Settle(nowMs);
        // Let the one-second windows close and the checkpoints write all changes.
        for (var second = 0; second < 5; second++) core.Settle(nowMs += 1_000);
        if (core.Applied != (long)stations * FullWorkload.RecordsEach)
            throw new BenchFailedException($"Expected {(long)stations * FullWorkload.RecordsEach} applied records, but {core.Applied} were applied.");
        held.Value = core;
    }
}
