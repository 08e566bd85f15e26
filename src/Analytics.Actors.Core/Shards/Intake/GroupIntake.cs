using Analytics.Actors.Core.Progress;
using Analytics.Actors.Core.Stations;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Shards.Intake;

/// <summary>
/// Moves the clock of one group to each of its records. In a backlog, it reproduces what happens between two live records: timers fire at their due
/// times, and the calls of a station's dependencies return.
/// </summary>
internal sealed class GroupIntake(GroupClock clock, ShardStations stations, StationContext context, ShardBacklog backlog, TurnBudget turn)
{
    private readonly StationTimers timers = context.TimersOf(clock);
    private readonly WaitBudget patience = new();
    private readonly bool hasDependencies = context.Modules.Keys.Any(module => context.IsDependency(module, clock));

    // The station that is being loaded for the next timer. It is pinned until that timer has fired.
    private string? loading;

    // The station whose results were last awaited.
    private Station? busy;

    // The start of the gap after the last record, and the stations whose timers it has yet to postpone.
    private long? gapFromMs;
    private Queue<string>? unskipped;

    // The stations whose timers are due but have not fired. They have left the queue, but the gap after a backlog must still postpone them.
    private readonly HashSet<string> overdue = new(StringComparer.Ordinal);

    public GroupClock Clock => clock;

    public TopicLoad Load { get; } = new();

    /// <summary>The records that wait for their stations or for the clock, oldest first.</summary>
    public Queue<WaitingRecord> Buffered { get; } = new();

    /// <summary>True if the oldest buffered record waits for the clock. Reading ahead helps only to load stations, so the merge then stops.</summary>
    public bool IsHeld { get; set; }

    /// <summary>True if a timer waits for its station.</summary>
    public bool IsLoading => loading is not null;

    /// <summary>The number of records and timers that did not wait for the results of earlier calls. The merge reports and resets it.</summary>
    public int SkippedWaits { get; set; }

    /// <summary>False if the oldest buffered record has waited for a call that has not returned. The merge retries only a held record.</summary>
    public bool MayRetry(long nowMs) =>
        !IsHeld || busy is null || !clock.IsLagging || !AwaitsResults(busy) || !patience.MayWait(clock.LimitMs, nowMs);

    /// <summary>Moves the clock to a record. Returns false if the record must wait.</summary>
    /// <param name="affected">The stations that the record changes.</param>
    /// <param name="isGlobal">True if the record affects all stations.</param>
    public bool TryEnter(in MergeStep step, ReadOnlySpan<Station?> affected, bool isGlobal, long nowMs)
    {
        if (clock.Index == 0) return true;
        var isLive = nowMs - step.Key.TimeMs <= GroupClock.LiveMs || ImportDetector.IsImported(clock, step.Key.TimeMs, nowMs);
        var untilMs = isLive ? Math.Clamp(step.Key.TimeMs, nowMs - GroupClock.LiveMs, nowMs) : step.Key.TimeMs;
        if (clock.IsLagging && (!TryReach(untilMs, step, nowMs) || MustWait(affected, isGlobal || isLive, nowMs))) return false;
        EndStep();
        clock.MoveToRecord(step, isLive, nowMs);
        return true;
    }

    /// <summary>Moves a lagging clock to the node's time, after the last record. Returns false if it must wait on the way.</summary>
    /// <param name="isComplete">See <see cref="MergeStep.IsComplete"/>.</param>
    public bool TryCatchUp(bool isComplete, long nowMs)
    {
        if (!TryReach(nowMs, new MergeStep(new OrderKey(nowMs), isComplete), nowMs) || MustWait([], true, nowMs)) return false;
        EndStep();
        clock.CatchUp(nowMs);
        return true;
    }

    /// <summary>
    /// Lets the delays of the calls that wait for missing topics pass in real time, if those calls fill the shard. The clock could otherwise never
    /// reach the end of their delays, because only further records move it.
    /// </summary>
    /// <param name="blockedMs">How long the group has applied no record.</param>
    public void ReleaseIncompleteCalls(long blockedMs, long nowMs)
    {
        var own = context.Calls.OfStations.Where(call => context.Modules.TryGetValue(call.Trigger.Module, out var module)
            && context.ClockOf(module) == clock && !call.Station.Calls.Of(module.Name).IsBusy && !AwaitsResults(call.Station)).ToList();
        if (!backlog.IsExhaustedBy(new TopicLoad { Calls = own.Count, InputBytes = own.Sum(call => call.Trigger.InputBytes) })) return;
        var clockMs = clock.At(nowMs);
        foreach (var calls in own.Where(call => call.Trigger.IncompleteDueMs <= clockMs + blockedMs).GroupBy(call => call.Station))
        {
            foreach (var (_, trigger) in calls) trigger.IncompleteDueMs = clockMs;
            Fire(calls.Key, clockMs, nowMs);
        }
    }

    /// <summary>Notes whether the clock lags. It can also catch up through its last timer, or because the node's clock is set back.</summary>
    public void Observe(long nowMs)
    {
        clock.Observe(nowMs);
        if (clock.IsLagging) return;
        EndStep();
        overdue.Clear();
    }

    private void EndStep()
    {
        Unpin();
        gapFromMs = null;
        unskipped = null;
    }

    // Fires the timers up to a time. A long gap before the present proves no idleness, because the records for it may still be on their way.
    private bool TryReach(long untilMs, in MergeStep step, long nowMs)
    {
        // The short timers of the last records fire before the gap.
        var fromMs = gapFromMs ??= clock.LimitMs + GroupClock.LiveMs;
        if (nowMs - untilMs > GroupClock.DeliveryMaxMs || untilMs - fromMs <= GroupClock.DeliveryMaxMs) return TryFire(untilMs, step, nowMs);
        if (clock.BacklogFromMs > 0 && clock.LimitMs <= fromMs
            && (!TryFire(fromMs, step, nowMs) || MustWait([], true, nowMs) || !TrySkip(new BacklogGap(clock.BacklogFromMs, fromMs, untilMs), nowMs)))
            return false;
        return TryFire(untilMs, step with { IsComplete = false }, nowMs);
    }

    private bool TryFire(long untilMs, in MergeStep step, long nowMs)
    {
        // Only the scan finds the timers of stored stations. A short failover does not wait for it, because it reads every station's row.
        if (!stations.IsScanned && nowMs - untilMs > GroupClock.DeliveryMaxMs) return false;
        clock.Approach(step);
        if (clock.IsComplete) stations.ReleaseWaitingTimers(nowMs);
        while (!turn.IsSpent && timers.FirstDue(untilMs) is { DueMs: { } dueMs } timer)
        {
            if (!backlog.HasCapacityForTimers(Load) || Find(timer.Station) is not { } station || MustWait([station], false, nowMs)) return false;
            timers.TakeDue(untilMs);
            clock.MoveToTimer(dueMs, step, nowMs);
            // A result can set a timer that the clock has already passed, and a late record can set one that was due before the record.
            Fire(station, Math.Clamp(station.Windows.LastRecordMs(clock), dueMs, clock.LimitMs), nowMs);
        }

        return !turn.IsSpent;
    }

    private void Fire(Station station, long clockMs, long nowMs)
    {
        using (clock.PinToTimer(clockMs, nowMs)) stations.Wake(station, nowMs);
        if (station.Timers.IsOverdue) overdue.Add(station.Id);
        turn.Step();
    }

    private bool TrySkip(BacklogGap gap, long nowMs)
    {
        unskipped ??= new Queue<string>(overdue.Union(context.WaitingTimers.StationsOn(clock)).Union(timers.StationsDueBy(gap.UntilMs)));
        for (; unskipped.TryPeek(out var id); unskipped.Dequeue())
        {
            if (Find(id) is not { } station) return false;
            WindowTimers.Skip(station, clock, gap);
            stations.Residents.Use(station, nowMs);
            stations.Track(station);
            turn.Step();
        }

        return true;
    }

    private Station? Find(string id)
    {
        if (id != loading) Unpin();
        var residents = stations.Residents;
        if (residents.Find(id) is { } station) return station;
        if (loading is null) residents.Pin(loading = id);
        residents.Load(id);
        return null;
    }

    private void Unpin()
    {
        if (loading is null) return;
        stations.Residents.Unpin(loading);
        loading = null;
    }

    private bool MustWait(ReadOnlySpan<Station?> affected, bool affectsAll, long nowMs)
    {
        if (!hasDependencies) return false;
        busy = affectsAll ? context.Calls.OfStations.Select(call => call.Station).FirstOrDefault(AwaitsResults) : null;
        foreach (var station in affected)
            if (busy is null && station is not null && AwaitsResults(station)) busy = station;
        if (busy is not null && patience.MayWait(clock.LimitMs, nowMs)) return true;
        if (busy is not null && nowMs - clock.LimitMs > GroupClock.DeliveryMaxMs) SkippedWaits++;
        busy = null;
        patience.EndWait(nowMs);
        return false;
    }

    private bool AwaitsResults(Station station) => !context.Calls.IsHolding && station.Calls.AwaitsResults(station, clock);
}
