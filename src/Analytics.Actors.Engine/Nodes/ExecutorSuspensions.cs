using Analytics.Actors.Core;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Engine.Shards.Outages;

namespace Analytics.Actors.Engine.Nodes;

/// <summary>Passes the supervisor's messages to the shards of one executor, including the shards that it takes over later.</summary>
internal sealed class ExecutorSuspensions(SortedList<ShardId, ShardSlot> slots, CallIsolation isolation)
{
    private readonly SortedSet<string> suspended = new(StringComparer.Ordinal);

    public void Started(Shard shard, long nowMs)
    {
        foreach (var module in suspended) shard.Suspensions.Suspend(module, nowMs);
    }

    public void Handle(SupervisorMessage message, long nowMs, List<NodeEffect> effects)
    {
        var shards = slots.Values.Select(slot => slot.Shard?.Suspensions).OfType<ShardSuspensions>();
        switch (message)
        {
            case ModuleSuspended(var module):
                suspended.Add(module);
                foreach (var shard in shards) shard.Suspend(module, nowMs);
                break;
            case ModuleResumed(var module):
                suspended.Remove(module);
                foreach (var shard in shards) shard.Resume(module, nowMs);
                break;
            case HeldCallsRequested(var module, var probe):
                effects.AddRange(shards.Select(shard => shard.Report(module, isolation.IsDeferring ? null : probe, nowMs)).OfType<ReportHeldCalls>());
                break;
            default: throw new ArgumentOutOfRangeException(nameof(message), message, "Unknown supervisor message type.");
        }
    }
}
