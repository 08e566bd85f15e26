using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Workshop.Bench.InProcess;
using Analytics.Actors.Workshop.Bench.Workloads;

namespace Analytics.Actors.Workshop.Bench.Counts;

/// <summary>Runs a burst of the main job on virtual time. A call of <c>mean</c> returns every 10 ms, as with a model of 20 ms on two workers.</summary>
internal static class CountedModel
{
    private const int Records = 50, Modules = 2, Stations = 5_000, Window = 24, StepMs = 10;

    /// <summary>Returns the commits of one executor, and the rows of state in them.</summary>
    public static (double CommitsPerBatch, double RowsPerEvent) Run()
    {
        var (options, partition) = (new WorkloadOptions(), new TopicPartition(ListWorkload.Topic, 0));
        var (workload, nowMs) = (new ListWorkload(Stations, Window, options), options.StartMs);
        var result = new CallOutcome(CallOutcomeKind.Result, """{"mean":59.9}"""u8.ToArray(), "");
        var queue = new CallQueue<QueuedCall>();
        var core = new CoreDriver(workload.Configuration(keyed: false), nowMs, new CoreDriverOptions
        {
            CheckpointIdleMs = new CheckpointOptions().IdleMs, Outcome = result, Queued = (ListWorkload.Mean, queue),
        });
        core.Read(partition, [.. Enumerable.Range(0, Records).Select(offset => new LogRecord(partition, offset, nowMs, workload.At(offset).Value))], nowMs);
        core.Settle(nowMs);
        while (queue.Take() is { } next) core.Handle(new CallReturned(next.Call.Id, result, true), nowMs += StepMs);
        return (core.Commits / (double)(Records * Modules), core.RowsWritten / (double)core.Applied);
    }
}
