using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows.Samples;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Charging.Metering;

/// <summary>The charger, as the segments of its guns see it.</summary>
internal interface IGunOwner
{
    Reconciler Reconciler { get; }

    /// <summary>The processing time and the timestamp of the current record.</summary>
    long NowMs { get; }
    long RecordMs { get; }

    void Emit(string gun, in GridSample sample);

    void Warn(ChargerWarning warning);

    /// <summary>How long a session must wait for further messages before it is reported.</summary>
    long WaitMsOf(string gun, EndedSession session);

    void Report(string gun, EndedSession session);
}

/// <summary>
/// Keeps the recent points of one gun between two starts, and keeps the views equal to their reconciliation. After a change, it reconciles
/// the points again and sends the difference to the grid. Sessions and warnings cannot be withdrawn, so they wait for messages that may
/// have been overtaken.
/// </summary>
internal sealed class GunSegment(GunSegmentState state, IGunOwner owner)
{
    public const long WarningWaitMs = 10_000;

    private const int PointsMax = 256;
    private const long RetainedMs = 10 * MinuteMs;
    private const double ToleranceKwh = 0.01;

    // The state after all points. It is a cache, and null unless a new last point can simply be applied to it.
    private GunState? newest;

    // Unlike the state above, this cache also covers a session that has ended. Settling points does not change it.
    private GunActivity? activity;

    // What the grid holds from the points as they were before the current change.
    private SortedList<(long, SamplePhase), GridSample>? before;
    private long meteredBeforeMs;

    // The samples of appended points wait for the commit too, so that their order among the segments does not depend on the cache.
    private List<GridSample>? appended;

    public GunSegmentState State => state;

    /// <summary>The next segment of the gun. Call <see cref="BeginChange"/> before it or its start changes.</summary>
    public GunSegment? Next { get; set; }

    public long DueMs => Math.Min(DueOf(state.SessionWait), DueOf(state.WarningWait));

    /// <summary>The activity after all points.</summary>
    public GunActivity Activity => activity ??= GunActivity.Of(StateAt(long.MaxValue));

    private Reconciler Run => owner.Reconciler;

    /// <summary>Returns the state after the points up to a time. The caller must not change it.</summary>
    public GunState StateAt(long timeMs)
    {
        if (newest is not null && newest.TimeMs <= timeMs) return newest;
        var count = state.Points.Count;
        while (count > 0 && state.Points[count - 1].TimeMs > timeMs) count--;
        Run.Run(state.Settled.Clone(), state, Next?.State, 0, count);
        return Run.Gun;
    }

    /// <summary>Returns the time of the last reading or stop. A later register is an estimate for a session without a stop.</summary>
    public long MeteredUntilMs()
    {
        for (var index = state.Points.Count - 1; index >= 0; index--)
            if (state.Points[index].Kind is PointKind.Reading or PointKind.Stop) return state.Points[index].TimeMs;
        return state.Settled.TimeMs;
    }

    /// <summary>Adds a point. <see cref="Commit"/> must follow before the charger's state is saved.</summary>
    public void Add(GunPoint point)
    {
        if (point.TimeMs <= state.Settled.TimeMs && !IsAwaited(point))
        {
            AddLate(point);
            return;
        }

        var points = state.Points;
        var index = points.Count;
        while (index > 0 && (points[index - 1].TimeMs, (int)points[index - 1].Kind).CompareTo((point.TimeMs, (int)point.Kind)) > 0) index--;
        for (var same = index - 1; same >= 0 && points[same].TimeMs == point.TimeMs; same--)
            if (TryMerge(same, point)) return;
        if (index == points.Count && TryAppend(point)) return;
        BeginChange();
        points.Insert(index, point);
        if (points.Count > 2 * PointsMax) Commit();
    }

    public void BeginChange()
    {
        if (before is null) meteredBeforeMs = MeteredUntilMs();
        before ??= Reconcile().MergeSamples();
        newest = null;
        activity = null;
    }

    /// <summary>Sends the changes to the grid, reports what need not wait, and settles old points.</summary>
    public void Commit()
    {
        for (var index = 0; index < appended?.Count; index++) owner.Emit(state.Gun, appended[index]);
        appended?.Clear();
        if (before is not null)
        {
            var result = Reconcile();
            SendChanges(before, result.MergeSamples());
            before = null;
            Publish(result, forcedBefore: 0);
        }

        Settle();
    }

    /// <summary>
    /// Reports the sessions and warnings whose wait is over by processing time, by record timestamps or by the charger's time.
    /// </summary>
    public bool Expire(long nowMs, long recordMs, long beforeMs)
    {
        // Record timestamps can be out of order by minutes.
        var isSessionDue = IsOver(state.SessionWait, RetainedMs);
        var isWarningDue = IsOver(state.WarningWait, 2 * MinuteMs);
        if (isSessionDue || isWarningDue) Publish(Reconcile(), forcedBefore: 0, isSessionDue, isWarningDue);
        return isSessionDue || isWarningDue;

        bool IsOver(WaitState? wait, long leastMs) =>
            wait is not null
                && (DueOf(wait) <= nowMs || wait.RecordMs + Math.Max(wait.LengthMs, leastMs) <= recordMs || wait.EventMs < beforeMs);
    }

    /// <summary>Reports all sessions and warnings that wait.</summary>
    public void Flush() => Publish(Reconcile(), forcedBefore: int.MaxValue);

    private static long DueOf(WaitState? wait) => wait is null ? DueTimes.Never : wait.SinceMs + wait.LengthMs;

    private bool IsAwaited(GunPoint point) => state.Settled.Session is { } open
        && (point.Kind == PointKind.Stop
            ? point.TimeMs >= open.BeginMs : point is { Kind: PointKind.Start, HasKwh: true } && !open.ImportMeter.HasStartKwh);

    // The energy of settled points is counted. A late reading can only improve its division between periods.
    private void AddLate(GunPoint point)
    {
        if (point.Kind is not (PointKind.Reading or PointKind.Stop)) return;
        var settled = state.Settled;
        var range = point.TimeMs > settled.Session?.BeginMs ? SessionMeter.RangeOf(settled.Session, long.MaxValue) : settled.Ended;
        var kwh = point.Kwh > 0 && range is { HasOffsetKwh: true } ? Math.Round(point.Kwh + range.OffsetKwh, 9) : double.NaN;
        var fits = kwh >= range?.BaseKwh && kwh <= range.TotalKwh;
        var isInside = point.TimeMs > range?.BeginMs && point.TimeMs < range.EndMs;
        owner.Emit(state.Gun, !isInside ? new GridSample(point.TimeMs, SamplePhase.None)
            : new GridSample(point.TimeMs, SamplePhase.Active, fits ? kwh : double.NaN, point.HasKw ? point.Kw : double.NaN));

        var repeatsEnd = double.IsNaN(kwh) ? point.TimeMs == range?.EndMs : Math.Abs(kwh - range!.TotalKwh) <= ToleranceKwh;
        var repeatsEdge = repeatsEnd || point.TimeMs == state.StartMs;
        var isCovered = isInside ? fits || !(point.Kwh > 0) : repeatsEdge;
        var showsCharging = point is { Kind: PointKind.Stop } or { IdHash: not 0 } or { Kw: >= MeteringLimits.ChargingKw }
            || !settled.HasTransactions;
        if (isCovered || !showsCharging) return;
        owner.Warn(new ChargerWarning(ChargerWarningKind.UnusedReading, state.Gun, point.TimeMs,
            isInside && double.IsNaN(kwh)
                ? "A reading arrived or was repeated after many newer ones of a corrected session. Its register was ignored."
                : "A reading arrived after many newer ones, and does not fit their session. It was ignored.",
            kwh > range?.TotalKwh ? kwh - range.TotalKwh : double.NaN));
    }

    // Some chargers send each measurand in its own message. Two registers of one time are from two counters, and stay apart.
    private bool TryMerge(int index, GunPoint point)
    {
        var known = state.Points[index];
        if (known.Kind != point.Kind || known.ErrorCode != point.ErrorCode) return false;
        var areTwoReadings = point is { Kind: PointKind.Reading, HasKwh: true } && known.HasKwh;
        if (areTwoReadings && known.Kwh != point.Kwh) return false;
        var merged = point.Clone();
        merged.MergeFrom(known);
        merged.DelayMs = known.DelayMs;
        if (merged.Equals(known)) return true;
        BeginChange();
        state.Points[index] = merged;
        return true;
    }

    private bool TryAppend(GunPoint point)
    {
        if (newest is null) return false;
        activity = null;
        state.Points.Add(point);
        Run.Run(newest, state, null, state.Points.Count - 1, state.Points.Count);
        Run.Finish();
        if (!Run.Result.IsRegular)
        {
            state.Points.RemoveAt(state.Points.Count - 1);
            return false;
        }

        (appended ??= new List<GridSample>(1)).AddRange(Run.Result.Samples);
        return true;
    }

    private Reconciled Reconcile()
    {
        var reached = state.Settled.Clone();
        Run.Run(reached, state, Next?.State, 0, state.Points.Count);
        Run.Finish();
        newest = Run.Result.IsRegular ? reached : null;
        activity = GunActivity.Of(reached);
        return Run.Result;
    }

    private void SendChanges(SortedList<(long, SamplePhase), GridSample> old, SortedList<(long, SamplePhase), GridSample> current)
    {
        foreach (var (key, sample) in old)
        {
            // The grid merges a sample into the stored one, so a value can be removed only together with its sample.
            var isKept = current.TryGetValue(key, out var now) && sample.Merge(now) == now;
            if (!isKept) owner.Emit(state.Gun, new GridSample(sample.TimeMs, sample.Phase, SampleLayout.Withdrawn));
        }

        var meteredMs = MeteredUntilMs();
        foreach (var (key, sample) in current)
        {
            var isChanged = !old.TryGetValue(key, out var known) || known != sample;
            // An estimate that a reading has confirmed now shows a delivery. Other samples must not be repeated, because TryAppend
            // does not repeat them, and the result must not depend on the cache.
            var mayBeEstimate = sample.Phase != SamplePhase.Start && !double.IsNaN(sample.Kwh);
            var isConfirmed = mayBeEstimate && sample.TimeMs > meteredBeforeMs && sample.TimeMs <= meteredMs;
            if (isChanged || isConfirmed) owner.Emit(state.Gun, sample);
        }
    }

    /// <param name="forcedBefore">What the points before this index have caused cannot wait, because these points are about to be
    /// settled.</param>
    private void Publish(Reconciled result, int forcedBefore, bool isSessionDue = false, bool isWarningDue = false)
    {
        WaitState? sessionWait = null;
        if (result.Sessions.Count > 0 && state.HasReportedKwh)
            CompareWithReport(result.Sessions.FindAll(known => known.State.BeginMs < state.ReportedUntilMs && known.EndMs > state.ReportedFromMs));
        foreach (var session in result.Sessions)
        {
            if (session.State.BeginMs < state.ReportedUntilMs) continue;
            var hasWaited = isSessionDue && session.EndMs <= state.SessionWait.EventMs;
            var waitMs = hasWaited || session.Index < forcedBefore ? 0 : owner.WaitMsOf(state.Gun, session);
            if (waitMs > 0)
            {
                sessionWait = Wait(state.SessionWait?.EventMs == session.EndMs ? state.SessionWait : null, waitMs, session.EndMs);
                break;
            }

            owner.Report(state.Gun, session);
            state.ReportedUntilMs = Math.Max(session.EndMs, session.State.BeginMs + 1);
            // A reported session cannot continue, so the same points can now give another state.
            activity = null;
            state.ReportedFromMs = session.State.BeginMs;
            state.ReportedKwh = session.Kwh > 0 ? session.Kwh : 0;
        }

        state.SessionWait = sessionWait;
        WaitState? warningWait = null;
        foreach (var (warning, index) in result.Warnings)
        {
            var point = index < state.Points.Count ? state.Points[index] : null;
            // The end of a segment is provisional while its session waits.
            var isProvisional = point is null && sessionWait is not null;
            var isReported = ((point?.Warned ?? state.Warned) & warning.Bit) != 0;
            if (isProvisional || isReported) continue;
            if (!isWarningDue && index >= forcedBefore)
            {
                warningWait ??= Wait(state.WarningWait, WarningWaitMs, warning.TimeMs);
                continue;
            }

            owner.Warn(warning);
            if (point is null) state.Warned |= warning.Bit;
            else point.Warned |= warning.Bit;
        }

        state.WarningWait = warningWait;
    }

    private WaitState Wait(WaitState? running, long lengthMs, long eventMs) =>
        running?.LengthMs == lengthMs
            ? running : new WaitState { SinceMs = owner.NowMs, RecordMs = owner.RecordMs, LengthMs = lengthMs, EventMs = eventMs };

    private void CompareWithReport(List<EndedSession> sessions)
    {
        var kwh = sessions.Where(session => session.Kwh > 0).Sum(session => session.Kwh);
        var differenceKwh = Math.Abs(kwh - state.ReportedKwh);
        if (sessions.Count == 0 || differenceKwh <= ToleranceKwh) return;
        state.ReportedKwh = kwh;
        var text = FormattableString.Invariant(
            $"A late message changed a reported session to {kwh:0.###} kWh. Only the view power was corrected.");
        owner.Warn(new ChargerWarning(ChargerWarningKind.LateCorrection, state.Gun, sessions[^1].EndMs, text, differenceKwh));
    }

    private void Settle()
    {
        var points = state.Points;
        if (points.Count == 0) return;
        var count = points.Count > PointsMax ? points.Count - PointsMax * 3 / 4 : 0;
        var waitingMs = Math.Min(state.SessionWait?.EventMs ?? long.MaxValue, state.WarningWait?.EventMs ?? long.MaxValue);
        if (count > 0 && waitingMs < long.MaxValue) Publish(Reconcile(), forcedBefore: count);
        for (; count < points.Count && points[count] is var point; count++)
        {
            if (point.TimeMs >= waitingMs || owner.RecordMs - (point.TimeMs + point.DelayMs) < RetainedMs) break;
            // Without a stop, the points may yet turn out to belong to another transaction.
            var isUndecided = points.Count - count <= Reconciler.Lookahead && point.TimeMs > state.ReportedUntilMs;
            var isSegmentOpen = Next is null || waitingMs < long.MaxValue;
            if (isUndecided && isSegmentOpen) break;
        }

        if (count == 0) return;
        Run.Settle(state, Next?.State, count, isRegular: newest is not null);
        for (var index = 0; index < count; index++) Run.Pool.Return(points[index]);
        for (var index = count; index < points.Count; index++) points[index - count] = points[index];
        for (; count > 0; count--) points.RemoveAt(points.Count - 1);
    }
}
