using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Batches;
using Analytics.Actors.Engine.Stations;

namespace Analytics.Actors.Engine.Views;

/// <summary>A call that only waits for a worker.</summary>
/// <param name="SinceMs">The node's time at which its input became ready.</param>
/// <param name="InputTimeMs">The time of its input, which lags in a backlog. Null for the call of a batch handler.</param>
internal readonly record struct WorkerWait(string Module, long SinceMs, long? InputTimeMs);

/// <summary>What a query can read of the pending calls of a shard.</summary>
internal readonly struct ReadOnlyCalls(CallRegister calls)
{
    public int PendingCount => calls.PendingCount;

    public int RunningCount => calls.RunningCount;

    /// <inheritdoc cref="CallRegister.InputBytes"/>
    public long InputBytes => calls.InputBytes;

    /// <inheritdoc cref="CallRegister.OldestPendingMs"/>
    public long? OldestPendingMs => calls.OldestPendingMs;

    /// <summary>The number of pending calls of each module and batch handler.</summary>
    public IEnumerable<KeyValuePair<string, int>> PendingByModule => calls.Pending.CountBy(call => call.Trigger.Module);

    /// <summary>The number of each module's pending calls that do not wait for a dependency.</summary>
    public IEnumerable<KeyValuePair<string, int>> IndependentByModule =>
        calls.OfStations.Where(call => !call.Trigger.IsAwaiting).CountBy(call => call.Trigger.Module);

    /// <inheritdoc cref="CallRegister.BatchOf"/>
    public string? BatchOf(CallId call) => calls.BatchOf(call);

    /// <summary>Returns the calls that more workers would start.</summary>
    public IEnumerable<WorkerWait> Queued()
    {
        var delayed = calls.Modules.Delayed;

        // More workers would not help a call that waits for a slow, failing or hanging call of its own station.
        var blocked = calls.OfStations.Where(call => call.Trigger is { Failures: > 0 } or { Times.RunningMs: >= BatchEndRule.StragglerMinMs })
            .Select(call => (call.Station.Id, call.Trigger.Module)).Concat(calls.Stuck).ToHashSet();
        return from call in calls.Pending
               let trigger = call.Trigger
               where trigger is { Failures: 0, Times: null or { RunningMs: 0 } }
               where !delayed.Contains(trigger.Module) && !blocked.Contains((call.Owner.Id, trigger.Module))
               let sinceMs = call.Owner.InputMsOf(trigger)
               where sinceMs is not null
               select new WorkerWait(trigger.Module, sinceMs.Value, trigger.Captured?.TimeMs);
    }
}
