using System.Diagnostics;
using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Modules.Workers;

/// <summary>
/// The calls that one call of a vectorized module serves. An executor runs the group like a single call. A failure is reported only for a group of
/// one station. A larger group returns to its <see cref="GroupQueue"/>, which splits it.
/// </summary>
/// <remarks>The executor's lock guards this object.</remarks>
internal sealed class CallGroup(GroupQueue queue, List<ScheduledCall> calls)
{
    // A search that repeats such a slow failure costs as much as one that repeats timeouts.
    private static readonly TimeSpan SlowFailure = TimeSpan.FromSeconds(1);

    private bool isTimedOut;
    private bool isSplit;

    /// <summary>At most one call per station.</summary>
    public List<ScheduledCall> Calls => calls;

    /// <summary>The search for failing stations that this group is a part of, or null if its calls have not run before.</summary>
    public FailureSearch? Search { get; init; }

    /// <summary>Set if this group of one tests whether the module works at all.</summary>
    public Probe? Probe { get; init; }

    /// <summary>True if the group's station runs alone because its previous call failed.</summary>
    public bool IsSeparated { get; init; }

    /// <summary>True if the worker process died while it ran the group.</summary>
    public bool HasCrashed { get; set; }

    /// <summary>True if a crash is an expected step in isolating a station, and so says nothing about the module as a whole.</summary>
    public bool IsIsolating => calls.Count > 1 || (!queue.IsModuleFailing && (Search is not null || IsSeparated));

    public ModuleInput[] Inputs() => [.. calls.Select(call => call.Call.Input)];

    /// <summary>Starts a span for each traced call, and returns the last one as the parent of the module's own spans.</summary>
    public Activity? Trace()
    {
        Activity? last = null;
        foreach (var call in calls) last = call.Trace() ?? last;
        return last;
    }

    /// <summary>Reports the outcomes, in the order of the calls. Each call gets an equal share of the duration, so durations add up to busy time.</summary>
    public void Complete(IReadOnlyList<CallOutcome> outcomes, TimeSpan ran)
    {
        var share = ran / calls.Count;
        for (var index = 0; index < calls.Count; index++) calls[index].End(outcomes[index], share);
        queue.Succeeded(this, ran);
    }

    /// <summary>Receives the executor's report that the whole group has failed or timed out, or that its code has stopped after a timeout.</summary>
    public void OnFailure(ModuleCall lead, CallReport report)
    {
        if (report.Outcome is not { } outcome)
        {
            if (calls.Count == 1) calls[0].End(default, report.Took);
            else SplitAfterTimeout();
            return;
        }

        var isCostly = !report.IsReleased || HasCrashed || report.Took >= SlowFailure;
        if (calls.Count == 1)
        {
            if (report.IsReleased) calls[0].End(outcome, report.Took);
            else calls[0].ReportTimeout(report.Took);
            queue.FailedAlone(this, outcome, isCostly);
        }
        else if (report.IsReleased) queue.Split(this, isCostly, isTimeout: false);
        // The parts wait until the code has stopped, so that a station is not in two running calls.
        else isTimedOut = true;
    }

    /// <summary>Splits a group that has timed out, once. An executor that cannot stop the code calls this when it gives up waiting.</summary>
    public void SplitAfterTimeout()
    {
        if (!isTimedOut || isSplit) return;
        isSplit = true;
        queue.Split(this, isCostly: true, isTimeout: true);
    }
}

/// <summary>The state that all parts of a failed group share.</summary>
internal sealed class FailureSearch
{
    /// <summary>True from a timeout of the group until the first of its parts has succeeded.</summary>
    public bool MayBeTooLarge { get; set; }
}

/// <summary>A test of one station of a failed group, while the other stations wait.</summary>
/// <param name="Held">The calls that wait.</param>
/// <param name="Failures">The number of the group's stations that have failed this test before.</param>
internal sealed record Probe(List<ScheduledCall> Held, int Failures);
