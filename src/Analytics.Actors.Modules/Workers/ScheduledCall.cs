using System.Diagnostics;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Modules.Diagnostics;

namespace Analytics.Actors.Modules.Workers;

/// <summary>An executor's report about a module call.</summary>
/// <param name="Outcome">The outcome. Null if a timeout was reported earlier and the call's code has since stopped.</param>
/// <param name="Took">The time since the code started, or zero if it never started.</param>
/// <param name="IsReleased">False if the call has timed out but its code is still running. A second report follows when the code stops.</param>
internal readonly record struct CallReport(CallOutcome? Outcome, TimeSpan Took, bool IsReleased);

/// <summary>
/// A module call inside an executor, on a thread or in a worker process. It reports one outcome, either when its code returns or when it times out. A
/// timed-out call keeps its slot until its code returns.
/// </summary>
/// <remarks>The executor's lock guards this object and is held while a timeout is reported, so the report that the code has returned never comes
/// first.</remarks>
internal class ScheduledCall(ModuleCall moduleCall, Action<ModuleCall, CallReport> onReport, CallGroup? group = null) : QueuedCall(moduleCall)
{
    // 0 while it waits.
    private long begunAt;
    private Activity? activity;

    /// <summary>The calls that this call of a vectorized module serves, or null for the call of one station.</summary>
    public CallGroup? Group => group;

    /// <summary>The calls that status and metrics count for this call. A group that has timed out counts once, because its calls may run elsewhere.</summary>
    public IEnumerable<ScheduledCall> Counted => Group is null || IsTimedOut ? [this] : Group.Calls;

    /// <summary>The timestamp at which the call's code started.</summary>
    public long BegunAt => begunAt;

    /// <summary>The code that runs the call on a thread.</summary>
    public IModule? Code { get; set; }

    /// <summary>True if the outcome is no longer needed.</summary>
    public bool IsDropped { get; private set; }

    /// <summary>True if the call timed out before its code returned.</summary>
    public bool IsTimedOut { get; private set; }

    /// <summary>Returns how long the call's code has been running, or zero while the call is queued.</summary>
    public TimeSpan Elapsed(TimeProvider time) => begunAt is not 0 and var since ? time.GetElapsedTime(since) : TimeSpan.Zero;

    /// <summary>Returns how long the code has run past its timeout. The value is negative before the timeout.</summary>
    public TimeSpan Overdue(TimeProvider time) => Elapsed(time) - TimeSpan.FromMilliseconds(Call.Module.CallTimeoutMs);

    // The first identity hash of an object is slow.
    public override int GetHashCode() => SameCall.HashOf(Call);

    public void Begin(TimeProvider time)
    {
        begunAt = time.GetTimestamp();
        // The span was created when the call was written to the worker's pipe.
        activity?.SetStartTime(DateTime.UtcNow);
        if (Group is null) return;
        foreach (var call in Group.Calls) call.begunAt = begunAt;
    }

    /// <summary>Marks the call if it is not wanted, and returns <see cref="IsDropped"/>. A group is wanted as long as one of its calls is.</summary>
    public bool Drop(Predicate<ModuleCall> unwanted) =>
        IsDropped |= Group is null ? unwanted(Call) : Group.Calls.Count(call => call.Drop(unwanted)) == Group.Calls.Count;

    /// <summary>Starts the call's span, if the call is traced, when the call is dispatched. An earlier run that produced no outcome is not reported.</summary>
    public Activity? Trace() => Group is null ? activity = Activities.BeginCall(Call) : Group.Trace();

    /// <summary>Resets the call to the queued state, so that it can run again.</summary>
    public void Requeue() => begunAt = 0;

    /// <summary>Reports a timeout if the call is overdue.</summary>
    /// <returns>True exactly once. The caller must then cancel the call's code.</returns>
    public bool TimeOut(TimeProvider time)
    {
        if (IsTimedOut || Overdue(time) < TimeSpan.Zero) return false;
        ReportTimeout(Elapsed(time));
        return true;
    }

    /// <summary>Reports a timeout while the code is still running. <see cref="End"/> must follow.</summary>
    public void ReportTimeout(TimeSpan ran)
    {
        IsTimedOut = true;
        onReport(Call, Timed(new CallOutcome(CallOutcomeKind.Timeout, default, $"timed out after {Call.Module.CallTimeoutMs} ms"), ran, false));
    }

    /// <summary>Reports that the call's code has stopped or will never run.</summary>
    /// <param name="ran">How long the code ran.</param>
    public void End(in CallOutcome outcome, TimeSpan ran)
    {
        onReport(Call, IsTimedOut ? new CallReport(null, ran, true) : Timed(outcome, ran, true));
    }

    // The duration is capped at the call timeout, so that a suspended process does not count as busy for longer.
    private CallReport Timed(in CallOutcome outcome, TimeSpan ran, bool isReleased)
    {
        if (activity is not null) Activities.EndCall(activity, outcome);
        return new(outcome with { DurationUs = (long)Math.Min(Math.Ceiling(ran.TotalMicroseconds), Call.Module.CallTimeoutMs * 1_000.0) }, ran, isReleased);
    }
}
