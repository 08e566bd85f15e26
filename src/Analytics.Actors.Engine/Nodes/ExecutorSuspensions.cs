using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Engine.Shards.Outages;

namespace Analytics.Actors.Engine.Nodes;

/// <summary>Passes the supervisor's messages to the shards of one executor, including the shards that it takes over later.</summary>
internal sealed class ExecutorSuspensions(CallIsolation isolation)
{
    private readonly SortedSet<string> suspended = new(StringComparer.Ordinal);

    public void Started(Shard shard, long nowMs)
    {
        foreach (var module in suspended) shard.Suspensions.Suspend(module, nowMs);
    }

    public void Remember(SupervisorMessage message)
    {
        if (message is ModuleSuspended stopped) suspended.Add(stopped.Module);
        if (message is ModuleResumed resumed) suspended.Remove(resumed.Module);
    }

    public void Pass(SupervisorMessage message, ShardSuspensions shard, long nowMs, List<NodeEffect> effects)
    {
        // A missing case leaves this variable unassigned, which fails the build.
        Exception unhandled;
        switch (message)
        {
            case ModuleSuspended(var module): shard.Suspend(module, nowMs); return;
            case ModuleResumed(var module): shard.Resume(module, nowMs); return;
            case HeldCallsRequested(var module, var probe):
                if (shard.Report(module, isolation.IsDeferring ? null : probe, nowMs) is { } report) effects.Add(report);
                return;
            case null: unhandled = new ArgumentNullException(nameof(message)); break;
        }

        throw unhandled;
    }
}
