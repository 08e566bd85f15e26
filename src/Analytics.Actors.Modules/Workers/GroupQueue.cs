using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Modules.Workers;

/// <summary>
/// Queues the calls of one vectorized module, forms groups of them when an executor has capacity, and splits failed groups until each
/// failing station is alone. Splitting is invisible to the shards, so it uses none of a station's attempts.
/// </summary>
/// <remarks><para>Timeouts and crashes are costly, and a module that always hangs would need one timeout per station. After a costly
/// failure, the queue therefore first probes single stations. One probe that returns starts the split. If all probes fail, the module
/// itself is failing, and the remaining stations fail together.</para><para>The executor's lock guards this object.</para></remarks>
internal sealed class GroupQueue
{
    // Each level of a search costs a timeout or a process, so a wide split is cheaper than bisection.
    private const int Parts = 10;
    private const int Probes = 5;

    // This many costly failures in a row are unlikely to be caused by a few stations, so even small groups are probed. Twice as many end a
    // search.
    private const int LongStreak = 20;

    // Limits the single calls that follow an outage in which every station has failed.
    private const int MaxSeparated = 32;

    // The share of the call timeout that a group should need at most.
    private const double TimeoutShare = 0.8;

    // Steps of this size visit all regions of a group evenly. Failing stations are often neighbors.
    private const double GoldenRatio = 0.618_033_988_75;

    private readonly CallQueue<ScheduledCall> waiting = new();
    private readonly LinkedList<CallGroup> parts = new();
    private readonly List<List<ScheduledCall>> held = [];
    private readonly HashSet<string> separated = new(StringComparer.Ordinal);
    private int sizeLimit = int.MaxValue;
    private int streak;
    private double probePosition;
    private bool isPartsTurn;

    /// <summary>True from the failure of all probes of a group until the next call that returns.</summary>
    public bool IsModuleFailing { get; private set; }

    /// <summary>An estimate of the number of groups that could start now. It is zero only if no call can start.</summary>
    public int ReadyGroups => parts.Count + (waiting.Peek() is { } first ? ((waiting.Count - 1) / SizeFor(first)) + 1 : 0);

    /// <summary>The calls that are not running.</summary>
    public IEnumerable<ScheduledCall> Waiting =>
        waiting.All.Concat(parts.SelectMany(part => part.Calls)).Concat(held.SelectMany(calls => calls));

    public void Add(ModuleCall call, Action<ModuleCall, CallReport> onReport) => waiting.Add(new ScheduledCall(call, onReport));

    /// <summary>
    /// Returns the next group to run, or null if there is none. New calls and parts alternate, so that neither can starve the other.
    /// </summary>
    public CallGroup? Take()
    {
        isPartsTurn = !isPartsTurn;
        return isPartsTurn ? TakePart() ?? TakeNew() ?? TakePart() : TakeNew() ?? TakePart();
    }

    /// <summary>Removes the waiting calls that are not wanted.</summary>
    public void Drop(Predicate<ModuleCall> unwanted)
    {
        waiting.RemoveAll(call => unwanted(call.Call));
        foreach (var calls in parts.Select(part => part.Calls).Concat(held)) calls.RemoveAll(call => unwanted(call.Call));
    }

    /// <inheritdoc cref="ICallExecutor.Withdraw"/>
    public void Withdraw(Predicate<ModuleCall> matches)
    {
        foreach (var call in Waiting.Where(call => matches(call.Call))) call.End(CallOutcome.Deferred, TimeSpan.Zero);
        Drop(matches);
    }

    /// <summary>Fails every waiting call without running it.</summary>
    public void FailAll(in CallOutcome outcome)
    {
        foreach (var call in Waiting) call.End(outcome, TimeSpan.Zero);
        waiting.RemoveAll(_ => true);
        parts.Clear();
        held.ForEach(calls => calls.Clear());
        held.Clear();
    }

    /// <summary>Records that the module has returned for a group.</summary>
    public void Succeeded(CallGroup group, TimeSpan ran)
    {
        streak = 0;
        IsModuleFailing = false;
        if (group.Calls is [{ } only]) separated.Remove(only.Call.Input.Station);
        // A module that is too slow for a full group would otherwise time out on every record.
        var timeoutMs = group.Calls[0].Call.Module.CallTimeoutMs;
        var fitting = (int)Math.Clamp(
            group.Calls.Count * TimeoutShare * timeoutMs / Math.Max(ran.TotalMilliseconds, 0.001), group.Calls.Count, int.MaxValue);
        sizeLimit = group.Search is { MayBeTooLarge: true } ? fitting : Math.Max(sizeLimit, fitting);
        if (group.Search is { } search) search.MayBeTooLarge = false;
        if (group.Probe is { } probe) AddParts(Release(probe), group.Search!);
    }

    /// <summary>Queues the calls of a failed group again, in smaller groups.</summary>
    public void Split(CallGroup group, bool isCostly, bool isTimeout)
    {
        if (isCostly) streak++;
        List<ScheduledCall> calls = [];
        foreach (var call in group.Calls)
        {
            call.Requeue();
            if (call.IsDropped) call.End(new CallOutcome(CallOutcomeKind.Error, default, "the call was canceled"), TimeSpan.Zero);
            else calls.Add(call);
        }

        var search = group.Search ?? new FailureSearch { MayBeTooLarge = isTimeout };
        if (isCostly && (IsModuleFailing || streak >= LongStreak || (group.Search is null && calls.Count > Parts)))
            AddProbe(calls, 0, search);
        else AddParts(calls, search);
    }

    /// <summary>Records that a station has failed in a group of its own.</summary>
    public void FailedAlone(CallGroup group, in CallOutcome outcome, bool isCostly)
    {
        var isCanceled = group.Calls[0].IsDropped;
        if (isCostly && !isCanceled) streak++;
        if (!isCanceled && !IsModuleFailing)
        {
            // Its retries and its next call must not fail another group.
            if (separated.Count == MaxSeparated && !group.IsSeparated) separated.Clear();
            separated.Add(group.Calls[0].Call.Input.Station);
        }

        if (group.Probe is not { } probe) return;
        var rest = Release(probe);
        if (isCanceled) AddProbe(rest, probe.Failures, group.Search!);
        else if (!isCostly) AddParts(rest, group.Search!);
        else if (!IsModuleFailing && probe.Failures + 1 < Probes) AddProbe(rest, probe.Failures + 1, group.Search!);
        else
        {
            IsModuleFailing = true;
            separated.Clear();
            var shared =
                outcome with { Reason = $"{outcome.Reason} (the module failed for this station's group and for every station that was tried alone)" };
            if (streak >= 2 * LongStreak)
            {
                foreach (var part in parts.Where(part => part.Search == group.Search && part.Probe is null))
                {
                    rest.AddRange(part.Calls);
                    part.Calls.Clear();
                }
            }

            foreach (var call in rest) call.End(shared, TimeSpan.Zero);
        }
    }

    // A call of an earlier pipeline version may not be declared as vectorized.
    private int SizeFor(ScheduledCall first) => Math.Clamp(first.Call.Module.MaxStations, 1, sizeLimit);

    private CallGroup? TakeNew()
    {
        if (waiting.Peek() is not { } first) return null;
        var size = Math.Min(SizeFor(first), waiting.Count);
        var calls = new List<ScheduledCall>(size);
        var stations = new HashSet<string>(size, StringComparer.Ordinal);
        List<ScheduledCall>? repeated = null;
        // Replayed calls have failed before, and must not make a live group fail.
        while (calls.Count < size && waiting.Peek()?.Call.IsReplay == first.Call.IsReplay && waiting.Take() is { } call)
        {
            var station = call.Call.Input.Station;
            if (!stations.Add(station)) (repeated ??= []).Add(call);
            else if (separated.Contains(station)) parts.AddLast(new CallGroup(this, [call]) { IsSeparated = true });
            else calls.Add(call);
        }

        repeated?.ForEach(waiting.Add);
        return calls.Count > 0 ? new CallGroup(this, calls) : null;
    }

    private CallGroup? TakePart()
    {
        while (parts.First?.Value is { } part)
        {
            parts.RemoveFirst();
            if (part.Calls.Count > 0) return part;
            // The probe's call was dropped.
            if (part.Probe is { } probe) AddProbe(Release(probe), probe.Failures, part.Search!);
        }

        return null;
    }

    private void AddParts(List<ScheduledCall> calls, FailureSearch search)
    {
        if (calls.Count == 0) return;
        foreach (var part in calls.Chunk(((calls.Count - 1) / Parts) + 1))
            parts.AddLast(new CallGroup(this, [.. part]) { Search = search });
    }

    private void AddProbe(List<ScheduledCall> calls, int failures, FailureSearch search)
    {
        if (calls.Count == 0) return;
        probePosition = (probePosition + GoldenRatio) % 1;
        var index = (int)(probePosition * calls.Count);
        // The probe's outcome decides how the other parts are treated.
        parts.AddFirst(new CallGroup(this, [calls[index]]) { Search = search, Probe = new Probe(calls, failures) });
        calls.RemoveAt(index);
        held.Add(calls);
    }

    private List<ScheduledCall> Release(Probe probe)
    {
        held.Remove(probe.Held);
        return probe.Held;
    }
}
