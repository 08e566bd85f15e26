using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Views;

namespace Analytics.Actors.Node.Http.Monitoring;

/// <summary>Finds the modules and batch handlers whose calls wait so long that they delay their batches.</summary>
internal static class SlowModules
{
    private const long QueuedMaxMs = 20_000;

    // A backlog stays in Kafka and keeps the queue short, so a shorter wait counts if the record is old.
    private const long BacklogQueuedMaxMs = 2_000, LagMaxMs = 60_000;

    /// <summary>Returns the number of queued calls of each module, and their longest excessive wait or 0. Runs on the thread of the shard's executor.</summary>
    public static List<(string Module, int Calls, long WaitMs)> QueuesOf(ReadOnlyShard shard, long nowMs) =>
    [
        .. from call in shard.Calls.Queued()
           let waitMs = nowMs - call.SinceMs
           let limitMs = nowMs - call.InputTimeMs >= LagMaxMs ? BacklogQueuedMaxMs : QueuedMaxMs
           group waitMs >= limitMs ? waitMs : 0 by call.Module into module
           select (module.Key, module.Count(), module.Max()),
    ];

    public static IEnumerable<string> Warnings(IEnumerable<(string Module, int Calls, long WaitMs)> shards, PipelineConfiguration pipeline) =>
        from module in pipeline.Callables
        join shard in shards on module.Name equals shard.Module into own
        where own.Any(shard => shard.WaitMs > 0)
        select $"Module {module.Name} cannot keep up, which delays its uploads. Queued calls: {own.Sum(shard => shard.Calls)}, the oldest for "
            + $"{own.Max(shard => shard.WaitMs) / 1000} s. If this lasts, raise pools.{module.Pool}, add a node, or "
            + (module is { HandlerOf: null, Span: null, Coalesce: CoalescePolicy.Every } ? "set \"coalesce\": \"latest\"." : "make the code faster.");
}
