using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Charging.Metering;

/// <summary>
/// Assigns the points of a charger to the segments of their guns. The gun and the time decide, and a transaction id only resolves overlaps.
/// </summary>
internal sealed class GunTimelines
{
    private const int SegmentsMax = 1_000;

    // Both lists are sorted by start.
    private readonly List<GunSegment> segments = [];
    private readonly IList<GunSegmentState> stored;
    private readonly IGunOwner owner;

    // These caches let a message that changes no gun skip the segments. They are null after a change.
    private bool? hasWaits;
    private long? overdueAfterMs;

    public GunTimelines(IList<GunSegmentState> stored, IGunOwner owner)
    {
        this.stored = stored;
        this.owner = owner;
        foreach (var state in stored)
        {
            var segment = new GunSegment(state, owner);
            Find(state.Gun, long.MaxValue)?.Next = segment;
            segments.Add(segment);
        }
    }

    public long DueMs
    {
        get
        {
            var dueMs = DueTimes.Never;
            if (hasWaits == false) return dueMs;
            foreach (var segment in segments) dueMs = Math.Min(dueMs, segment.DueMs);
            hasWaits = dueMs != DueTimes.Never;
            return dueMs;
        }
    }

    /// <summary>The earliest <see cref="GunActivity.OverdueAfterMs"/> of all guns.</summary>
    public long OverdueAfterMs
    {
        get
        {
            if (overdueAfterMs is { } knownMs) return knownMs;
            var earliestMs = long.MaxValue;
            foreach (var segment in segments)
                if (segment.Next is null) earliestMs = Math.Min(earliestMs, segment.Activity.OverdueAfterMs);
            overdueAfterMs = earliestMs;
            return earliestMs;
        }
    }

    public GunActivity ActivityOf(string gun) => Find(gun, long.MaxValue)?.Activity ?? GunActivity.None;

    /// <summary>Returns the segment that contains a time, or null.</summary>
    public GunSegment? Find(string gun, long timeMs)
    {
        for (var index = segments.Count - 1; index >= 0; index--)
            if (segments[index].State.StartMs <= timeMs && segments[index].State.Gun == gun) return segments[index];
        return null;
    }

    public void Add(string gun, GunPoint point)
    {
        ClearCaches();
        if (point.Kind == PointKind.Start)
        {
            Start(gun, point);
            return;
        }

        // At the time of a start, whatever ends a transaction belongs to the previous one.
        var followsStart = point.Kind >= PointKind.Stop || point.StartMs != 0;
        var endsPrevious = followsStart && point.StartMs != point.TimeMs;
        var segment = Find(gun, endsPrevious ? point.TimeMs - 1 : point.TimeMs) ?? Insert(gun, 0, new GunState());
        var namesOtherStart = point.StartMs != 0 && point.StartMs != segment.State.StartMs;
        if (!namesOtherStart || Find(gun, point.StartMs) is not { } linked) segment.Add(point);
        else if (point.StartMs < point.TimeMs && linked.Next is not null) AddOverlapping(linked, segment, point);
        else linked.Add(new GunPoint(point) { TimeMs = Math.Max(point.StartMs, point.TimeMs) });
    }

    /// <summary>Completes the changes of one message.</summary>
    public void Commit()
    {
        foreach (var segment in segments) segment.Commit();
        ClearCaches();
    }

    /// <inheritdoc cref="GunSegment.Expire"/>
    public bool Expire(long nowMs, long recordMs, long beforeMs)
    {
        if (hasWaits == false) return false;
        var isChanged = false;
        foreach (var segment in segments) isChanged |= segment.Expire(nowMs, recordMs, beforeMs);
        if (isChanged) ClearCaches();
        return isChanged;
    }

    /// <summary>Drops the segments that ended before a time. The last segment of a gun stays.</summary>
    public void Trim(long beforeMs)
    {
        for (var index = 0; index < segments.Count && IsDroppableUntil(segments[index], beforeMs); index++)
        {
            var segment = segments[index];
            if (segment.Next is not { } next || !IsDroppableUntil(next, beforeMs)) continue;
            if (segment.DueMs != DueTimes.Never) segment.Flush();
            segments.RemoveAt(index);
            stored.RemoveAt(index--);
        }
    }

    private void ClearCaches()
    {
        hasWaits = null;
        overdueAfterMs = null;
    }

    private bool IsDroppableUntil(GunSegment segment, long beforeMs) => segment.State.StartMs < beforeMs || segments.Count > SegmentsMax;

    private void Start(string gun, GunPoint point)
    {
        var previous = Find(gun, point.TimeMs - 1);
        previous?.BeginChange();
        var segment = Find(gun, point.TimeMs);
        List<GunPoint> moved = [];
        if (segment is null || segment == previous)
        {
            segment = Insert(gun, point.TimeMs, Inherit(previous, point.TimeMs));
            for (var points = previous?.State.Points; points is [.., var last]
                && last.TimeMs >= point.TimeMs; points.RemoveAt(points.Count - 1))
                moved.Insert(0, last);
            if (previous is not null) TakeOverSession(previous.State, segment.State);
        }

        if (point.HasKwh && !segment.State.HasStartKwh) segment.State.StartKwh = point.Kwh;
        segment.Add(point);
        foreach (var later in moved) Add(gun, later);
    }

    private static GunState Inherit(GunSegment? previous, long timeMs)
    {
        if (previous?.StateAt(timeMs) is not { } last || last.TimeMs > timeMs) return new GunState();
        var inherited = new GunState { HasIntervals = last.HasIntervals };
        if (last.Session is not null) return inherited;
        inherited.ImportRegister = last.ImportRegister?.Clone();
        inherited.ExportRegister = last.ExportRegister?.Clone();
        inherited.Status = last.Status == PointKind.Charging ? last.Status : PointKind.Start;
        return inherited;
    }

    // A start can be so late that the session was already derived from its readings.
    private static void TakeOverSession(GunSegmentState previous, GunSegmentState started)
    {
        var settled = previous.Settled;
        if (previous.ReportedUntilMs > started.StartMs && previous.ReportedFromMs - started.StartMs is >= 0 and < Plausibility.DenseMs)
        {
            started.ReportedFromMs = started.StartMs;
            started.ReportedUntilMs = previous.ReportedUntilMs;
            started.ReportedKwh = previous.ReportedKwh;
        }

        if (settled.TimeMs <= started.StartMs) return;
        if (settled.Session is { HasStart: false })
        {
            settled.Session = null;
        }
        else if (settled.Ended is { } ended && ended.EndMs > started.StartMs && ended.BeginMs - started.StartMs < Plausibility.DenseMs)
        {
            started.Settled = settled.Clone();
            started.ReportedUntilMs = previous.ReportedUntilMs;
        }
    }

    private GunSegment Insert(string gun, long startMs, GunState settled)
    {
        var segment = new GunSegment(new GunSegmentState { Gun = gun, StartMs = startMs, Settled = settled }, owner);
        var index = segments.FindLastIndex(known => known.State.StartMs <= startMs) + 1;
        segment.Next = segments.Skip(index).FirstOrDefault(known => known.State.Gun == gun);
        Find(gun, startMs)?.Next = segment;
        segments.Insert(index, segment);
        stored.Insert(index, segment.State);
        return segment;
    }

    // If both transactions read the same register, the energy after the second start must count once. Otherwise each keeps its own
    // readings.
    private void AddOverlapping(GunSegment earlier, GunSegment current, GunPoint point)
    {
        var second = earlier.Next!.State;
        var meter = earlier.StateAt(second.StartMs).Session?.ImportMeter;
        var lacksRegisters = meter is null || meter.PeakRateKw + second.StartKwh + point.Kwh == 0;
        var isBelowSecondStart = point.HasKwh && point.Kwh < second.StartKwh;
        var continuesRegister = second.StartKwh >= meter?.RegisterKwh - Plausibility.RoundingKwh && !isBelowSecondStart;
        var isShared = lacksRegisters || continuesRegister;
        if (!isShared) earlier.Add(point);
        else if (!(point.Kind == PointKind.Stop && point.Kwh <= second.StartKwh))
            current.Add(new GunPoint(point) { Kind = PointKind.Reading, StartMs = 0, IdHash = 0 });
        if (isShared && point.Kind == PointKind.Stop && meter is not null) earlier.Add(new GunPoint(point) { Kwh = second.StartKwh });

        var warning = new ChargerWarning(ChargerWarningKind.OverlappingTransactions, second.Gun, second.StartMs,
            "A transaction started before the previous one had stopped. "
                + (isShared ? "The energy after this start counts for the second transaction."
                : "Each transaction has its own register, and the energy of the first one counts before this start."));
        if ((earlier.State.Warned & warning.Bit) == 0) owner.Warn(warning);
        earlier.State.Warned |= warning.Bit;
    }
}
