using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Batches;

namespace Analytics.Actors.Engine.Stations;

/// <summary>The times that decide whether a call is a straggler. A short call that succeeds at once has no such object.</summary>
/// <remarks>Only the module pool knows when a call leaves its queue, so these times are durations that the pool has measured.</remarks>
internal sealed class CallTimes
{
    /// <summary>The interval at which the host reports the calls that have run for at least this long.</summary>
    public const long ReportMs = 500;

    /// <summary>The failed attempts and their retry delays, including a delay that has not passed yet.</summary>
    public long SpentMs { get; set; }

    /// <summary>The last reported time of the running attempt.</summary>
    public long RunningMs { get; set; }

    /// <summary>
    /// The longest own time among the station's calls that have succeeded while this call was pending, including this call. Other stations of the batch may
    /// have to wait as long for a dependency or for an earlier record. 0 if that time is too short to matter.
    /// </summary>
    public long SlowestMs { get; set; }

    /// <summary>Returns the time of the call's attempts and retry delays so far. It excludes queues and the time under earlier owners of the shard.</summary>
    public static long OwnMsOf(Trigger trigger, long nowMs) =>
        trigger.Times is { } times ? Math.Max(0, times.SpentMs + times.RunningMs - Math.Max(0, trigger.RetryDueMs - nowMs)) : 0;

    /// <summary>Accounts for an attempt that has ended. A retry must have been scheduled already.</summary>
    public static void AttemptEnded(Station station, Trigger trigger, in CallOutcome outcome, long nowMs)
    {
        var times = trigger.Times;
        // The outcome of a vectorized call has only its share of the group's duration, but the reports have the whole.
        var ownMs = (times?.SpentMs ?? 0) + (times?.RunningMs > outcome.DurationMs ? times.RunningMs + ReportMs : outcome.DurationMs);
        if (!outcome.IsSuccess)
        {
            times = trigger.Times ??= new CallTimes();
            (times.RunningMs, times.SpentMs) = (0, outcome.Kind == CallOutcomeKind.Deferred ? 0 : ownMs + Math.Max(0, trigger.RetryDueMs - nowMs));
        }
        else if (BatchEndRule.StragglerMsFor(ownMs) > BatchEndRule.StragglerMinMs)
        {
            foreach (var pending in station.Calls.Queues.Values.SelectMany(queue => queue.All).Append(trigger))
                (pending.Times ??= new CallTimes()).SlowestMs = Math.Max(pending.Times.SlowestMs, ownMs);
        }
    }
}
