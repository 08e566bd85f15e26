using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Engine.Stations;
using Analytics.Actors.Engine.Stations.Timers;

namespace Analytics.Actors.Engine.Shards.Intake;

/// <summary>
/// Moves the clock of one group to each of its records. In a backlog, it reproduces what happens between two live records: timers fire at their due
/// times, and the calls of a station's dependencies return.
/// </summary>
internal sealed class GroupIntake(GroupClock clock, ShardStations stations, StationContext context, ShardBacklog backlog, TurnBudget turn)
{
    private readonly StationTimers timers = context.TimersOf(clock);

    // The station that is being loaded for the next timer. It is pinned until that timer has fired.
    private string? loading;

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

    public ResultWaits Results { get; } = new(clock, context);

    /// <summary>False if the oldest buffered record has waited for a call that has not returned. The merge retries only a held record.</summary>
    public bool MayRetry(long nowMs) => !IsHeld || !Results.Continues(nowMs);

    /// <summary>Moves the clock to a record. Returns false if the record must wait.</summary>
    /// <param name="affected">The stations that the record changes.</param>
    /// <param name="isGlobal">True if the record affects all stations.</param>
    public bool TryEnter(in MergeStep step, ReadOnlySpan<Station?> affected, bool isGlobal, long nowMs)
    {
        // A record without a time cannot start a clock.
        if (clock.Index == 0 || (clock.LimitMs == 0 && step.Key.TimeMs == 0)) return true;
        var isLive = RecordAge.IsLive(step.Key.TimeMs, nowMs) || ImportDetector.IsImported(clock, step.Key.TimeMs, nowMs);
        if (clock.IsLagging)
        {
            var untilMs = isLive ? Math.Clamp(step.Key.TimeMs, nowMs - RecordAge.LiveMs, nowMs) : step.Key.TimeMs;
            if (!TryReach(untilMs, step, nowMs)) return false;
            if (isGlobal || isLive ? Results.MustWaitForAll(nowMs) : Results.MustWaitFor(affected, nowMs)) return false;
        }

        EndStep();
        clock.MoveToRecord(step, isLive, nowMs);
        return true;
    }

    /// <summary>Moves a lagging clock to the node's time, after the last record. Returns false if it must wait on the way.</summary>
    /// <param name="isComplete">See <see cref="MergeStep.IsComplete"/>.</param>
    public bool TryCatchUp(bool isComplete, long nowMs)
    {
        if (!TryReach(nowMs, new MergeStep(new OrderKey(nowMs), isComplete), nowMs) || Results.MustWaitForAll(nowMs)) return false;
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
        var own = context.Calls.OfStations.Where(call => AwaitsOnlyTopics(call.Station, call.Trigger.Module)).ToList();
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
        var fromMs = gapFromMs ??= clock.LimitMs + RecordAge.LiveMs;
        var endsWithGap = !RecordAge.IsHistory(untilMs, nowMs) && RecordAge.IsHistory(fromMs, untilMs);
        if (!endsWithGap) return TryFire(untilMs, step, nowMs);
        var isBeforeGap = clock.BacklogFromMs > 0 && clock.LimitMs <= fromMs;
        if (isBeforeGap)
        {
            if (!TryFire(fromMs, step, nowMs) || Results.MustWaitForAll(nowMs)) return false;
            if (!TrySkip(new BacklogGap(clock.BacklogFromMs, fromMs, untilMs), nowMs)) return false;
        }

        // The call of a timer can set another one that is also due in the gap.
        return TryFire(untilMs, step, nowMs, isGap: true) && !(context.Calls.Modules.WithTimers.Count > 0 && clock.IsLagging && Results.MustWaitForAll(nowMs));
    }

    private bool TryFire(long untilMs, in MergeStep step, long nowMs, bool isGap = false)
    {
        // Only the scan finds the timers of stored stations. A short failover does not wait for it, because it reads every station's row.
        if (!stations.IsScanned && RecordAge.IsHistory(untilMs, nowMs)) return false;
        clock.Approach(step, isGap);
        if (clock.HasAllRecords) stations.ReleaseWaitingTimers(nowMs);
        while (!turn.IsSpent && timers.FirstDue(untilMs) is { DueMs: { } dueMs } timer)
        {
            if (!backlog.HasCapacityForTimers(Load)) return false;
            if (Find(timer.Station) is not { } station || Results.MustWaitFor([station], nowMs)) return false;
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

    private bool AwaitsOnlyTopics(Station station, string name)
    {
        if (!context.Modules.TryGetValue(name, out var module) || context.ClockOf(module) != clock) return false;
        return !station.Calls.Of(name).IsBusy && !Results.IsBusy(station) && !context.Calls.Modules.Delayed.Contains(name);
    }
}
