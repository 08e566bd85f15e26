using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Workshop.Bench.InProcess;
using Analytics.Actors.Workshop.Bench.Workloads;

namespace Analytics.Actors.Workshop.Bench.Counts;

/// <summary>Runs a backlog of the main job on virtual time. The modules return a fixed result at once, after the window's numbers have been read.</summary>
internal sealed class CountedLists
{
    private const int RecordsPerStep = 50, StepMs = 100, BusyCalls = 16;
    private const long BacklogAgeMs = 30 * Core.Times.Milliseconds.DayMs;

    private static readonly TopicPartition Partition = new(ListWorkload.Topic, 0);
    private static readonly Dictionary<TopicPartition, long> Ends = new() { [Partition] = int.MaxValue };

    private readonly CountingRows rows = new();
    private readonly ListWorkload workload;
    private readonly CoreDriver core;
    private long nowMs, offset;

    public CountedLists(int stations, int window)
    {
        var options = new WorkloadOptions();
        workload = new ListWorkload(stations, window, options);
        nowMs = options.StartMs + BacklogAgeMs;
        core = new CoreDriver(workload.Configuration(keyed: false), nowMs, new CoreDriverOptions
        {
            StoreEffects = rows.Respond, CheckpointIdleMs = new CheckpointOptions().IdleMs,
            Adjust = settings => settings with { ReportsLogEnds = true, BusyCallsOf = _ => BusyCalls },
            Called = call => call.Input.TryGetSeries("kw", out _),
            Outcome = new CallOutcome(CallOutcomeKind.Result, """{"mean":59.954166666666666}"""u8.ToArray(), ""),
        });
    }

    /// <summary>Delivers about this many values for each station, and returns the bytes per station event.</summary>
    public (double Allocated, double Checkpointed) Run(int values)
    {
        var (events, checkpointed, allocated) = (core.Applied, rows.CheckpointedBytes, 0L);
        for (var end = offset + ((long)values * workload.Stations / workload.GroupSize); offset < end; nowMs += StepMs)
        {
            List<LogRecord> records = [];
            while (records.Count < RecordsPerStep && workload.At(offset) is var record)
                records.Add(new LogRecord(Partition, offset++, record.TimestampMs, record.Value, record.Key));
            core.Handle(new LogEndsSeen(new LogEnds(Ends, nowMs)), nowMs);
            var before = GC.GetAllocatedBytesForCurrentThread();
            core.Read(Partition, records, nowMs);
            core.Settle(nowMs);
            allocated += GC.GetAllocatedBytesForCurrentThread() - before;
            rows.Count(nowMs);
        }

        double applied = core.Applied - events;
        return (allocated / applied, (rows.CheckpointedBytes - checkpointed) / applied);
    }
}
