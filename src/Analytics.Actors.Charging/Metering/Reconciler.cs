using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Windows.Samples;
using static Analytics.Actors.Charging.Metering.MeteringLimits;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Charging.Metering;

/// <summary>
/// Derives the sessions of one gun from its starts, stops, statuses and readings in time order. The result does not depend on the order in
/// which the points arrived, except that a session cannot continue once it has been reported. One instance serves a whole shard.
/// </summary>
/// <remarks>
/// Invariants: A gun has at most one session at a time. A session and the grid get their energy from the same corrected register.
/// </remarks>
internal sealed class Reconciler(MeteringLimits limits)
{
    /// <summary>The decision about a point considers this many later points at most.</summary>
    public const int Lookahead = 8;

    private const int ErrorCodesMax = 20;

    // Less or slower growth between two sessions is standby consumption.
    private const double StandbyKwh = 0.1, StandbyKw = 0.02;

    // A status can be this much out of order with a transaction, because the two may come from different clocks.
    private const long StatusSkewMs = 5 * MinuteMs;

    private GunSegmentState segment = null!;
    private GunSegmentState? next;
    private int index;
    private bool isOnlyAdvancing;

    public MeteringLimits Limits => limits;
    public PointPool Pool { get; } = new();
    public Reconciled Result { get; } = new();
    public GunState Gun { get; private set; } = null!;
    public SessionState Session => Gun.Session;

    private SessionMeter Import => new(this, Session.ImportMeter, isExport: false);
    private SessionMeter Export => new(this, Session.ExportMeter, isExport: true);
    private bool IsInUse => Gun.Status is PointKind.Preparing or PointKind.Occupied or PointKind.Charging;

    /// <summary>Returns the time after which the readings of a session have ceased, or <see cref="long.MaxValue"/> if none is expected.</summary>
    public static long OverdueAfterMs(GunState gun) =>
        gun is { Session: { ReadMs: > 0, EndMs: 0, IsOverdue: false } open, Status: not PointKind.Suspended }
            ? open.ReadMs + HourMs + StatusSkewMs : long.MaxValue;

    /// <summary>Applies a range of a segment's points to a state, and replaces <see cref="Result"/>.</summary>
    public void Run(GunState state, GunSegmentState of, GunSegmentState? following, int from, int until) =>
        Run(state, of, following, from, until, false);

    /// <summary>Applies the first points of a segment to its settled state. Their results were published before.</summary>
    /// <param name="isRegular">True if later points are known to change no decision, which saves looking at them.</param>
    public void Settle(GunSegmentState of, GunSegmentState? following, int count, bool isRegular) =>
        Run(of.Settled, of, following, 0, count, isRegular);

    private void Run(GunState state, GunSegmentState of, GunSegmentState? following, int from, int until, bool onlyAdvances)
    {
        isOnlyAdvancing = onlyAdvances;
        Gun = state;
        segment = of;
        next = following;
        Result.Clear();
        for (index = from; index < until; index++) Apply(segment.Points[index]);
    }

    /// <summary>
    /// Adds what follows if no further point arrives. It ends a session that lacks only its stop, and leaves the state of the run
    /// unchanged.
    /// </summary>
    public void Finish()
    {
        if (next is null && Gun.Session is not { IsAvailable: true }) return;
        Result.IsRegular = false;
        Gun = Gun.Clone();
        if (Gun.Session is { } open)
        {
            var endMs = open.EndMs > 0 ? open.EndMs : next!.StartMs;
            var nextStartHasRegister = next is { StartKwh: > 0 } && next.StartMs - endMs <= limits.ReachMs;
            if (!open.HasFinalKwh && nextStartHasRegister) open.FinalKwh = next!.StartKwh;
            End(endMs, null);
        }

        if (next is not { StartKwh: > 0 } || next.StartMs < Gun.TimeMs) return;
        var hasCountedFromZero = segment is { HasStartKwh: true, StartKwh: 0 } && Gun.ImportRegister is { CountsFromZero: true };
        if (hasCountedFromZero && next.StartKwh >= Gun.ImportRegister.Kwh)
            Warn(ChargerWarningKind.StartRegister,
                $"The previous session was counted from 0, but this start has a lifetime register.", Gun.ImportRegister.Kwh);
        NoteIdleRegister(next.StartKwh, next.StartMs);
    }

    /// <summary>Returns a later point of the running session, or null.</summary>
    public GunPoint? Peek(int distance)
    {
        var at = index + distance;
        if (isOnlyAdvancing || distance > Lookahead || at >= segment.Points.Count) return null;
        return segment.Points[at - 1].Kind is PointKind.Stop or PointKind.Available ? null : segment.Points[at];
    }

    /// <summary>Adds a sample of the running session.</summary>
    public void Emit(GridSample sample)
    {
        if (isOnlyAdvancing) return;
        // The grid has one register per gun, so a session that overlaps the next start delivers the rest of its energy before that start.
        if (sample.TimeMs > next?.StartMs)
        {
            if (sample.Phase != SamplePhase.Stop) return;
            sample = sample with { TimeMs = next.StartMs };
        }

        // The grid orders a start after the other samples of its time.
        if (sample.TimeMs <= Session.BeginMs)
        {
            sample = sample.Phase == SamplePhase.Stop ? sample with { TimeMs = Session.BeginMs + 1 }
                : sample with { TimeMs = Session.BeginMs, Phase = Session.HasStart ? SamplePhase.Start : SamplePhase.Active };
        }

        Result.Add(sample);
    }

    public void Warn(ChargerWarningKind kind, FormattableString text, double kwh = double.NaN)
    {
        var timeMs = index < segment.Points.Count ? segment.Points[index].TimeMs : next?.StartMs ?? Gun.TimeMs;
        Result.Warnings.Add((new ChargerWarning(kind, segment.Gun, timeMs, FormattableString.Invariant(text), Math.Abs(kwh)), index));
        Result.IsRegular = false;
        Gun.Session?.Warnings |= ChargerWarning.BitOf(kind);
    }

    public bool HasWarned(ChargerWarningKind kind) => (Session.Warnings & ChargerWarning.BitOf(kind)) != 0;

    private void Apply(GunPoint point)
    {
        Gun.HasIntervals |= point.HasInterval;
        if (Gun.Session is not null) EndIfOver(point);
        switch (point.Kind)
        {
            case PointKind.Start:
                Start(point);
                break;
            case PointKind.Stop when point.StartMs == 0 && IsContinuedLater():
                Warn(ChargerWarningKind.UnmatchedStop,
                    $"The connector's transaction continued after a stop with another id. The stop was ignored.");
                break;
            case PointKind.Reading or PointKind.Stop:
                Read(point);
                break;
            case PointKind.Error:
                if (Gun.Session is { IsAvailable: false, ErrorCodes: { Count: < ErrorCodesMax } codes } && !codes.Contains(point.ErrorCode))
                    codes.Add(point.ErrorCode);
                break;
            case PointKind.Overdue:
                if (point.TimeMs > OverdueAfterMs(Gun)) WarnOverdue();
                return;
            default:
                SetStatus(point.Kind, point.TimeMs);
                break;
        }

        Gun.TimeMs = Math.Max(Gun.TimeMs, point.TimeMs);
    }

    private bool IsContinuedLater() =>
        Gun.Session is { HasStart: true } && segment.Points.Skip(index + 1).Take(Lookahead).Any(later => later.StartMs == segment.StartMs);

    // The stop may still come, so the warning is not part of the session.
    private void WarnOverdue()
    {
        var warnings = Session.Warnings;
        Warn(ChargerWarningKind.MissingStop,
            $"The readings have ended, but the session is still open. Its energy is only in the view power so far.",
            Session.ImportMeter.EnergyKwh + Session.ImportMeter.EstimateKwh);
        Session.Warnings = warnings;
        Session.IsOverdue = true;
    }

    private void EndIfOver(GunPoint point)
    {
        if (Session.IsAvailable)
        {
            if (FollowsSession(point)) End(Session.EndMs, null);
            return;
        }

        // A session that only energy has shown ends where the energy does.
        var hasOnlyEnergy = Session is { HasStart: false, IdHash: 0 } && !IsInUse;
        if (hasOnlyEnergy && Gun.TimeMs - Session.ActiveMs >= HourMs) End(Gun.TimeMs, null, shownMs: Session.ActiveMs);
    }

    // True if a point after the status Available does not belong to the session.
    private bool FollowsSession(GunPoint point)
    {
        var isReading = point.Kind == PointKind.Reading;
        var showsCharging = isReading && Flows(point);
        // A reported session cannot continue, so further charging is another session.
        if (showsCharging && segment.ReportedUntilMs == Session.EndMs) return true;
        var hasSameId = point.IdHash != 0 && point.IdHash == Session.IdHash;
        if (hasSameId || point.StartMs != 0) return false;
        if (point.TimeMs - Session.EndMs > limits.ReachMs) return true;
        if (isReading && point.IdHash != 0) return Session.IdHash != 0 || IsInUse;
        return showsCharging && IsInUse;
    }

    // After the status Available, the first register is the final one, and only further growth shows charging.
    private bool Flows(GunPoint point) => point.HasKwh && Session.HasFinalKwh ? point.Kwh - Session.FinalKwh > StandbyKwh
        : point.Kw >= ChargingKw && point.TimeMs - Session.EndMs > MinuteMs;

    private void Start(GunPoint point)
    {
        // The register of a start can arrive with a much later message.
        if (Gun.Session is null && Gun.Ended is not null) return;
        if (Gun.Session is null) Begin(point.TimeMs, hasStart: true);
        Gun.HasTransactions = true;
        if (point.HasKwh) Import.SetStart(point.Kwh);
        if (point.TimeMs >= Gun.TimeMs) Measure(point);
    }

    private void Begin(long timeMs, bool hasStart)
    {
        Gun.Session = new SessionState { BeginMs = timeMs, ActiveMs = timeMs, HasStart = hasStart, ImportMeter = SessionMeter.Create(timeMs) };
        Gun.UncountedKwh = 0;
    }

    private void Read(GunPoint point)
    {
        var isStop = point.Kind == PointKind.Stop;
        if (Gun.Session is null && ShowsCharging(point)) BeginWithoutStart(point);
        if (Gun.Session is null)
        {
            Result.Add(new GridSample(point.TimeMs, SamplePhase.None));
            if (isStop) Warn(
                ChargerWarningKind.UnmatchedStop, $"A stop arrived while the connector had no transaction. The stop gives no session.");
            if (point.HasKwh) NoteIdleRegister(point.Kwh, point.TimeMs);
            else if (point.Kw >= 1 && point.TimeMs - (Gun.Ended?.EndMs ?? 0) > StatusSkewMs)
                Warn(ChargerWarningKind.UnusedReading,
                    $"The connector reported {point.Kw:0.###} kW without a transaction or a status. The sample was ignored.");
        }
        else if (Session.IsAvailable && !isStop && !Flows(point))
        {
            Result.Add(new GridSample(point.TimeMs, SamplePhase.None));
            if (!Session.HasFinalKwh && point.Kwh > 0) Session.FinalKwh = point.Kwh;
        }
        else
        {
            // A stop that is much later than the status Available has the register of that status.
            var isLate = Session is { IsAvailable: true, HasReadings: true } && point.TimeMs - Session.EndMs > MinuteMs;
            var measured = isStop && isLate ? new GunPoint(point) { TimeMs = Session.EndMs } : point;
            if (Session.IsAvailable) Resume();
            Measure(measured);
            if (isStop) End(measured.TimeMs, point, shownMs: point.TimeMs);
        }

        if (isStop) Gun.Status = PointKind.Start;
    }

    // Without a transaction id, two of the status, the power and the register must agree, unless the gun reports no transactions at all.
    private bool ShowsCharging(GunPoint point)
    {
        if (point.IdHash != 0 && point.Kind == PointKind.Reading) return true;
        var growthKwh = IdleGrowthOf(point);
        if (point.Kind == PointKind.Stop) return growthKwh >= StandbyKwh;
        var hasGrown = growthKwh >= StandbyKwh
            || (growthKwh > 0 && growthKwh * HourMs > ChargingKw * (point.TimeMs - Gun.ImportRegister.TimeMs));
        var hasPower = point.Kw >= ChargingKw;
        if (!Gun.HasTransactions || Gun.Status is PointKind.Charging or PointKind.Occupied) return hasGrown || hasPower;
        var mayBeOfLastSession = Gun.Status == PointKind.Available || point.TimeMs - (Gun.Ended?.EndMs ?? 0) <= MinuteMs;
        if (mayBeOfLastSession) return false;
        return hasGrown && hasPower;
    }

    private double IdleGrowthOf(GunPoint point)
    {
        if (Gun.ImportRegister is not { } last || !point.HasKwh || point.Kwh == last.Kwh) return 0;
        var growthKwh = last.CountsFromZero ? point.Kwh : point.Kwh - last.Kwh;
        return Plausibility.IsPossible(growthKwh, point.TimeMs - last.TimeMs, limits) ? growthKwh : 0;
    }

    private void BeginWithoutStart(GunPoint point)
    {
        var growthKwh = IdleGrowthOf(point);
        var beginMs = point.TimeMs;
        if (Gun.Status is PointKind.Charging or PointKind.Occupied) beginMs = Gun.StatusMs;
        else if (growthKwh > 0 && point.Kw >= ChargingKw)
            beginMs = Math.Max(Gun.ImportRegister.TimeMs, beginMs - (long)(growthKwh / point.Kw * HourMs));
        else if (growthKwh > 0) beginMs = Math.Max(Gun.ImportRegister.TimeMs, IsInUse ? Gun.StatusMs : 0);

        // The start may still arrive, and the grid must then accept the withdrawal of this estimate.
        var reachMs = Gun.HasTransactions ? limits.LatenessMs / 4 : limits.ReachMs;
        Begin(Math.Max(beginMs, Math.Max(point.TimeMs - reachMs, Gun.Ended?.EndMs + 1 ?? 0)), hasStart: false);
        Warn(ChargerWarningKind.MissingStart,
            $"The connector is charging, but no start has arrived. The session's start time and first energy are estimates.",
            growthKwh > 0 ? growthKwh : double.NaN);
    }

    private void Measure(GunPoint point)
    {
        if (point.IdHash != 0) Session.IdHash = point.IdHash;
        Gun.HasTransactions |= point.IdHash != 0;
        Session.HasReadings |= point.Kind == PointKind.Reading && (point.HasKwh || point.HasKw);
        if (point.Kind == PointKind.Reading)
        {
            Session.ReadMs = point.TimeMs;
            Session.IsOverdue = false;
        }

        if (point.HasSoc)
        {
            // Chargers report 0 while they have no connection to the vehicle.
            if (Session.FirstSoc == 0) Session.FirstSoc = point.Soc;
            if (point.Soc > 0) Session.LastSoc = point.Soc;
        }

        var beforeKwh = Session.ImportMeter.TotalKwh;
        Import.Apply(point);
        if (point.HasExportKwh || point.HasExportKw)
        {
            Session.ExportMeter ??= SessionMeter.Create(Session.BeginMs);
            Export.Apply(point);
        }

        if (point.Kw < ChargingKw && (Session.ImportMeter.TotalKwh - beforeKwh) * HourMs <= ChargingKw * (point.TimeMs - Gun.TimeMs))
            return;
        Session.ActiveMs = point.TimeMs;
        if (point.TimeMs - Session.EndMs > MinuteMs) Session.EndMs = 0;
    }

    private void SetStatus(PointKind status, long timeMs)
    {
        // In OCPP 2, a connector is Occupied in every state of its transaction.
        var isImplied = status == PointKind.Occupied && Gun.Status is PointKind.Charging or PointKind.Suspended;
        if (status == Gun.Status || isImplied) return;
        if (Gun.Session is { } open)
        {
            CountCharging(timeMs);
            open.WasSuspended |= status == PointKind.Suspended;
            var mayBeNextDriver = open.IsAvailable || status == PointKind.Preparing;
            if (status is PointKind.Finishing or PointKind.Available)
            {
                if (open.EndMs == 0) open.EndMs = timeMs;
                open.IsAvailable |= status == PointKind.Available;
            }
            else if (timeMs - open.BeginMs < StatusSkewMs || !mayBeNextDriver)
            {
                Resume();
            }
            else
            {
                // The next driver can follow Finishing without the status Available.
                open.IsAvailable = open.EndMs > 0;
            }
        }

        Gun.Status = status;
        Gun.StatusMs = timeMs;
    }

    private void CountCharging(long untilMs)
    {
        if (Gun.Status == PointKind.Charging) Session.ChargingMs += Math.Max(0, untilMs - Math.Max(Gun.StatusMs, Session.BeginMs));
    }

    private void Resume()
    {
        Session.EndMs = 0;
        Session.IsAvailable = false;
        Session.ClearFinalKwh();
    }

    private void End(long endMs, GunPoint? stop, long? shownMs = null)
    {
        CountCharging(endMs);
        var lastMs = Math.Max(endMs, Math.Max(Session.ImportMeter.TotalMs, Session.ImportMeter.PowerMs));
        Gun.ImportRegister = Import.End(lastMs, stop);
        if (Session.ExportMeter is not null) Gun.ExportRegister = Export.End(lastMs, stop);
        Result.Sessions.Add(new EndedSession(Session, shownMs ?? endMs, stop, index));
        Result.IsRegular = false;
        Gun.Ended = SessionMeter.RangeOf(Session, lastMs);
        Gun.Session = null;
    }

    private void NoteIdleRegister(double kwh, long timeMs)
    {
        var last = Gun.ImportRegister;
        if (kwh == 0 && last is not null) return;
        if (last is null || !IsSameCounter(last, kwh)) Gun.ImportRegister = last = new RegisterState();
        else if (ExceedsStandby(kwh - last.Kwh, timeMs - last.TimeMs)) Gun.UncountedKwh += kwh - last.Kwh;
        last.Kwh = kwh;
        last.TimeMs = timeMs;
        if (Gun.UncountedKwh < StandbyKwh) return;
        Warn(ChargerWarningKind.UncountedGrowth, $"The register grew to {kwh:0.###} kWh outside a session. The growth was not counted.",
            Gun.UncountedKwh);
        Gun.UncountedKwh = 0;
    }

    private static bool IsSameCounter(RegisterState last, double kwh)
    {
        // After a session that counted from 0, a much higher reading is from the lifetime register.
        var isLifetimeRegister = last.CountsFromZero && kwh - last.Kwh > 1;
        return kwh >= last.Kwh && !isLifetimeRegister;
    }

    private static bool ExceedsStandby(double growthKwh, long ms) => growthKwh * HourMs > StandbyKw * ms || growthKwh > 1;
}
