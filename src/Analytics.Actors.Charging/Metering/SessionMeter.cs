using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Windows.Samples;
using static Analytics.Actors.Charging.ChargerWarningKind;
using static Analytics.Actors.Charging.Metering.MeteringLimits;
using static Analytics.Actors.Charging.Metering.Plausibility;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Charging.Metering;

/// <summary>
/// Turns the readings of one session and direction into a corrected register that never falls. A reading continues the current counter,
/// continues another counter, begins a new counter, or is ignored. The power samples bridge the time that no counter covers.
/// </summary>
internal readonly struct SessionMeter(Reconciler run, MeterState meter, bool isExport)
{
    // A register that shows less than this share of the power's integral stands still.
    private const double StalledShare = 0.05;

    // The highest 16-bit number, which meters send in W for an invalid value.
    private const double InvalidKw = 65.535;

    private RegisterEvidence Evidence => new(run, meter, isExport);
    private PowerIntegral Power => new(meter);
    private string Name => isExport ? "export register" : "register";
    private double EnergyKwh => meter.EnergyKwh;

    // Interval energy reaches the views on its own path, and a register in the grid would hide it.
    private bool UsesIntervals => !isExport && run.Gun.HasIntervals && EnergyKwh == 0;

    public static MeterState Create(long beginMs) => new() { TotalMs = beginMs, GrownMs = beginMs };

    public static SessionRange RangeOf(SessionState session, long endMs)
    {
        var import = session.ImportMeter;
        var range = new SessionRange { BeginMs = session.BeginMs, EndMs = endMs, BaseKwh = import.BaseKwh, TotalKwh = import.TotalKwh };
        if (import is { HasOffsetKwh: true, IsCorrected: false }) range.OffsetKwh = import.OffsetKwh;
        return range;
    }

    public void SetStart(double kwh)
    {
        if (meter.HasStartKwh) return;
        if (!meter.HasOffsetKwh)
        {
            SetBase(kwh);
            if (Evidence.Previous is { CountsFromZero: false } previous && previous.Kwh != kwh)
                meter.OtherOffsetKwh = meter.BaseKwh - previous.Kwh;
        }
        else if (!meter.IsCorrected && IsPossibleBase(kwh))
        {
            meter.BaseKwh = kwh;
            Emit(run.Session.BeginMs, SamplePhase.Start, kwh);
        }

        meter.StartKwh = kwh;
    }

    public void Apply(GunPoint point)
    {
        var isStop = point.Kind == PointKind.Stop;
        var wasPowered = meter is { HasPowerKw: true, GapMs: 0 } && point.TimeMs - meter.PowerMs <= DenseMs;
        var kw = AddPower(point);
        if (isStop) Power.End(point.TimeMs);
        if (!isExport) run.Emit(new GridSample(point.TimeMs, isStop ? SamplePhase.Stop : SamplePhase.Active, Kw: kw));

        var kwh = Evidence.RegisterOf(point);
        if (Evidence.IsBesideTransaction(point) && !Evidence.Allows(point.Kwh - Evidence.LastKwh, point)) WarnMixed(point.Kwh);
        run.Session.HasNamedRegister |= point is { Kind: PointKind.Reading, IdHash: not 0, Kwh: > 0 };
        if (!double.IsNaN(kwh))
        {
            if (!meter.HasOffsetKwh) SetBase(BaselineOf(kwh, point));
            if (point.Kind != PointKind.Start && TryAccept(kwh, point, wasPowered)) return;
        }

        if (double.IsNaN(kw) || isStop) return;

        Power.Mark(run.Limits.SlotMs);
        if (meter.MarkMs is not [var oldestMs, ..] || point.TimeMs - oldestMs <= run.Limits.ReachMs) return;
        // The grid will soon refuse the oldest mark. A session that began with a register still waits for the register of its stop.
        if (meter.BaseKwh <= 0)
        {
            UseEstimate(point.TimeMs);
            return;
        }

        if (meter.MarkKwh[0] > 0 && !run.HasWarned(PowerGap))
            run.Warn(PowerGap,
                $"The session has had no {Name} for most of the allowed lateness. The energy of its first hours is divided evenly.");
        Power.DropOldestMark();
    }

    /// <summary>Completes the register at the end of the session, and returns the charger's last register.</summary>
    public RegisterState? End(long timeMs, GunPoint? stop)
    {
        if (stop is null || isExport) Power.End(timeMs);
        if (stop is null && !isExport) UseRegisterAfterSession(timeMs);

        if (timeMs > meter.TotalMs && meter.HasPowerKw) UseEstimate(timeMs);
        else if (stop is not null && LacksLastMinutes(timeMs))
            run.Warn(UnknownEnergy,
                $"The stop has no usable {Name}. The energy of the last {(timeMs - meter.TotalMs) / MinuteMs} min is missing.");

        var isInGrid = meter.IsKnown && meter is not { IsAdopted: true, PeakRateKw: 0 };
        Emit(timeMs, SamplePhase.Stop, isInGrid ? meter.TotalKwh : double.NaN);
        var hasStayedAtZero = meter is { HasStartKwh: true, StartKwh: 0, IsCorrected: false } && stop is { HasKwh: true, Kwh: 0 };
        meter.IsKnown |= hasStayedAtZero && !UsesIntervals;
        if (!meter.HasOffsetKwh) return null;
        var last = new RegisterState { Kwh = Evidence.LastKwh, TimeMs = timeMs };
        // Without a 0 in the start, only a register that has fallen differs from a new lifetime register.
        var hasRestarted = meter.HasStartKwh || Evidence.Previous is { CountsFromZero: true } || Evidence.Previous?.Kwh > meter.BaseKwh;
        if (last.Kwh > 0) last.CountsFromZero = hasRestarted && last.Kwh <= EnergyKwh + RoundingKwh;
        return last;
    }

    private void UseRegisterAfterSession(long timeMs)
    {
        if (!run.Session.HasFinalKwh || !meter.HasOffsetKwh) return;
        var final = new GunPoint { TimeMs = timeMs, Kind = PointKind.Stop };
        var growthKwh = run.Session.FinalKwh - Evidence.LastKwh;
        var continuesCounter = Evidence.LastKwh > 0 && Evidence.Allows(growthKwh, final);
        if (continuesCounter && !IsStalled(growthKwh, final)) Advance(timeMs, growthKwh);
        else if (TrySwitchBack(run.Session.FinalKwh, final, double.NaN)) meter.IsCorrected = true;
    }

    private bool LacksLastMinutes(long timeMs)
    {
        if (!meter.IsKnown || timeMs - meter.TotalMs <= MinuteMs) return false;
        return isExport ? meter.GrownMs == meter.TotalMs : !UsesIntervals;
    }

    private double AddPower(GunPoint point)
    {
        var kw = Evidence.PowerOf(point);
        if (double.IsNaN(kw)) return kw;
        if (kw == InvalidKw && meter.PowerKw < InvalidKw / PowerMargin)
        {
            run.Warn(InvalidReading, $"The power sample of 65535 W is an error code. The sample was ignored.");
            return double.NaN;
        }

        Power.Add(point.TimeMs, kw, Math.Max(run.Session.BeginMs, run.Gun.Status == PointKind.Charging ? run.Gun.StatusMs : 0));
        return kw;
    }

    // Without a register in its start, a session continues the gun's last register, or else the power samples show what preceded the first
    // reading.
    private double BaselineOf(double kwh, GunPoint point)
    {
        if (point.TimeMs <= run.Session.BeginMs) return kwh;
        if (Evidence.Previous is { } previous)
        {
            var fromKwh = previous.CountsFromZero || kwh < previous.Kwh ? 0 : previous.Kwh;
            if (Evidence.Allows(kwh - fromKwh, point)) return fromKwh;
        }

        var isLongAfterStart = run.Session.HasStart && point.TimeMs - run.Session.BeginMs > MinuteMs;
        var lacksEstimate = !meter.HasPowerKw && kwh > 0;
        if (isLongAfterStart && lacksEstimate)
            run.Warn(UnknownEnergy, $"The start has no {Name}. The energy before this first reading is missing.");
        return Math.Max(0, kwh - Power.EstimateAt(point.TimeMs) - EnergyKwh);
    }

    // The corrected register equals the charger's where it can, so that a late reading needs no conversion.
    private void SetBase(double kwh)
    {
        if (!meter.IsKnown) meter.BaseKwh = meter.TotalKwh = kwh;
        meter.OffsetKwh = meter.BaseKwh - kwh;
        if (!meter.IsAdopted) Emit(run.Session.BeginMs, SamplePhase.Start, meter.BaseKwh);
    }

    private bool IsPossibleBase(double kwh)
    {
        var precedesReadings = kwh > 0 && kwh <= meter.TotalKwh;
        return precedesReadings && Math.Abs(kwh - meter.BaseKwh) < BatteryKwh;
    }

    private bool TryAccept(double kwh, GunPoint point, bool wasPowered)
    {
        var growthKwh = kwh - Evidence.LastKwh;
        var staysAtZero = kwh == 0 && growthKwh == 0;
        var mayBePlaceholder = UsesIntervals || point.Kind == PointKind.Stop;
        if (staysAtZero && mayBePlaceholder) return false;

        var isFirstAfterZero = Evidence.LastKwh == 0 && growthKwh > 0 && !meter.IsAdopted;
        if (WasUnreadyAtStart(point, isFirstAfterZero) && TrySwitchBack(kwh, point, double.NaN)) return true;

        if (!IsPossible(growthKwh, point.TimeMs - meter.TotalMs, run.Limits)) return TryOtherCounter(kwh, point);
        var isDoubtful = Evidence.Contradicts(growthKwh, point);
        if (isDoubtful)
        {
            if (IsUndecided(point)) return false;
            var refutesZero = isFirstAfterZero && RefutesStartOfZero(growthKwh, point);
            var isRefutedByPower = wasPowered || refutesZero;
            if (isRefutedByPower || !double.IsNaN(Evidence.FindReturn(point))) return TryOtherCounter(kwh, point);
        }

        if (Evidence.IsSpike(kwh, point.TimeMs)) return Ignore(kwh);
        if (IsStalled(growthKwh, point))
        {
            // The stalled reading may be lower than a later one that is accepted.
            run.Result.IsRegular &= growthKwh <= 0;
            return false;
        }

        isDoubtful |= IsStopAfterStandstill(point) && IsFarAbove(growthKwh, point.TimeMs - meter.TotalMs, 0);
        var kind = isFirstAfterZero ? StartRegister : CounterJump;
        if (isDoubtful)
            run.Warn(kind, $"The {Name} rose to {kwh:0.###} kWh much faster than before or after. The growth was counted.", growthKwh);
        else if (!Evidence.IsEarlyStop(point)) CompareWithPower(growthKwh, point.TimeMs);
        Advance(point.TimeMs, growthKwh);
        return true;
    }

    // A start of 0 or an outdated start on a gun with a lifetime register is from a meter that was not ready.
    private bool WasUnreadyAtStart(GunPoint point, bool isFirstAfterZero)
    {
        if (Evidence.Previous is not { HasCountsFromZero: true, CountsFromZero: false }) return false;
        var isFirstReading = point.Kind == PointKind.Reading && meter.TotalMs == run.Session.BeginMs;
        var isFirstAfterOutdated = isFirstReading && meter.OtherOffsetKwh < -ResolutionKwh;
        return isFirstAfterZero || isFirstAfterOutdated;
    }

    private bool RefutesStartOfZero(double growthKwh, GunPoint point)
    {
        // The power of a DC session can fall steeply before a late first reading.
        var isComparable = point.TimeMs - meter.GrownMs <= DenseMs || growthKwh > BatteryKwh;
        return isComparable && Evidence.HighestPower(point) > 0;
    }

    private bool IsStopAfterStandstill(GunPoint point)
    {
        if (point.Kind != PointKind.Stop || Evidence.IsEarlyStop(point)) return false;
        return run.Session.HasReadings && meter is { PeakRateKw: 0, HasPowerKw: false };
    }

    // The power samples prevail over a register that has never moved. A register that pauses gets the chance to catch up until the stop.
    private bool IsStalled(double growthKwh, GunPoint point)
    {
        var estimateKwh = Power.EstimateAt(point.TimeMs);
        if (growthKwh >= StalledShare * estimateKwh || estimateKwh == 0) return false;
        if (point.Kind != PointKind.Stop && meter.PowerKw >= ChargingKw) return true;
        var hasNeverMoved = meter.PeakRateKw < StalledShare * meter.PeakKw;
        var powerShowsEnergy = meter is { PeakKw: >= 1, MarkMs.Count: > 0 } && estimateKwh > ResolutionKwh;
        return hasNeverMoved && powerShowsEnergy;
    }

    // A doubtful reading waits for the next point.
    private bool IsUndecided(GunPoint point) => point.Kind != PointKind.Stop && run.Peek(1) is null;

    private bool TryOtherCounter(double kwh, GunPoint point)
    {
        run.Result.IsRegular = false;
        // Chargers send 0 or the register of the start in place of a measurement.
        if (kwh == 0 || kwh == meter.StartKwh) return Ignore(kwh);
        var returnKwh = Evidence.FindReturn(point);
        if (TrySwitchBack(kwh, point, returnKwh)) return true;
        // A register that counts the session's energy has grown as the power implies. A register that was reset has not.
        var mayCountSession = kwh < Evidence.LastKwh / 2 && kwh - EnergyKwh >= meter.LeastKwh / PowerMargin - RoundingKwh;
        if (mayCountSession && TrySwitch(meter.BaseKwh, kwh, point, returnKwh)) return true;

        var following = Evidence.NextReading();
        if (IsUndecided(point)) return false;
        var isConfirmed = following is not null
            && IsPossible(Evidence.RegisterOf(following) - kwh, following.TimeMs - point.TimeMs, run.Limits);
        var isFromZero = kwh < Evidence.LastKwh
            && RateOf(kwh, point.TimeMs - meter.TotalMs) <= Math.Min(2 * Evidence.HighestPower(point), run.Limits.MaxPowerKw);
        var isFirstAfterZero = Evidence.LastKwh == 0;
        var replacesStartOfZero = isFirstAfterZero && isConfirmed;
        var isRefuted = !double.IsNaN(returnKwh) && !replacesStartOfZero;
        var isSupported = following is null ? isFromZero : isConfirmed;
        if (isRefuted || !isSupported) return Ignore(kwh);

        var bridgedKwh = Math.Max(Power.EstimateAt(point.TimeMs), isFromZero && kwh < Evidence.LastKwh / 2 ? kwh : 0);
        var change = kwh < Evidence.LastKwh ? CounterReset : CounterJump;
        run.Warn(isFirstAfterZero ? StartRegister : change,
            $"The {Name} went from {Evidence.LastKwh:0.###} to {kwh:0.###} kWh and continued there. The change was counted as {bridgedKwh:0.###} kWh.",
            kwh - Evidence.LastKwh);
        Switch(meter.TotalKwh + bridgedKwh - kwh, kwh, point.TimeMs);
        return true;
    }

    private bool TrySwitchBack(double kwh, GunPoint point, double returnKwh) =>
        meter.HasOtherOffsetKwh && TrySwitch(meter.OtherOffsetKwh, kwh, point, returnKwh);

    /// <param name="returnKwh">A later reading of the current counter, which the other counter must not overtake, or NaN.</param>
    private bool TrySwitch(double offsetKwh, double kwh, GunPoint point, double returnKwh)
    {
        run.Result.IsRegular = false;
        var growthKwh = kwh + offsetKwh - meter.TotalKwh;
        // A start and a stop on the same lifetime register outweigh the readings between them.
        var isCounterOfStart = offsetKwh == 0 && meter.StartKwh > 0;
        var isAllowed = point.Kind == PointKind.Stop && isCounterOfStart
            ? IsPossible(growthKwh, point.TimeMs - meter.TotalMs, run.Limits) : Evidence.Allows(growthKwh, point);
        if (!isAllowed || growthKwh > returnKwh - Evidence.LastKwh + RoundingKwh) return false;
        var isStartValid = EnergyKwh > 0 || offsetKwh >= 0;
        if (isStartValid || point is { Kind: PointKind.Reading, IdHash: 0 }) WarnMixed(kwh);
        else run.Warn(StartRegister,
            $"The start has {Evidence.LastKwh:0.###} kWh, which is below the connector's last register. It was ignored.", offsetKwh);
        Switch(offsetKwh, kwh, point.TimeMs);
        return true;
    }

    private void Switch(double offsetKwh, double kwh, long timeMs)
    {
        meter.IsCorrected |= EnergyKwh > 0;
        meter.OtherOffsetKwh = meter.OffsetKwh;
        meter.OffsetKwh = offsetKwh;
        Advance(timeMs, kwh - Evidence.LastKwh);
    }

    private bool Ignore(double kwh)
    {
        meter.IsCorrected = true;
        run.Warn(CounterGlitch, $"The {Name} of {kwh:0.###} kWh does not fit the readings around it. The reading was ignored.",
            kwh - Evidence.LastKwh);
        return false;
    }

    private void WarnMixed(double kwh)
    {
        if (run.HasWarned(MixedCounters)) return;
        run.Warn(MixedCounters,
            $"The readings {Evidence.LastKwh:0.###} and {kwh:0.###} kWh are from two counters. Their difference was not counted.",
            kwh - Evidence.LastKwh);
    }

    // The differences accumulate, so that a contradiction is found however often the charger samples.
    private void CompareWithPower(double growthKwh, long timeMs)
    {
        var isCoveredByPower = Power.Reaches(timeMs) && meter.GapMs <= 0;
        if (!isCoveredByPower || !run.Session.HasReadings) return;
        // A late first sample says little about the power before it. Only a start of 0 or a far higher growth is compared with that sample.
        var isLateFirstSample = meter.PowerStepMs > DenseMs && EnergyKwh == 0;
        var isOrdinaryGrowth = Evidence.LastKwh > 0 && !IsFarAbove(growthKwh, timeMs - meter.TotalMs, meter.PeakKw);
        if (isLateFirstSample && isOrdinaryGrowth) return;
        meter.ExcessKwh = Math.Max(0, meter.ExcessKwh + growthKwh - PowerMargin * meter.PeakKw * (timeMs - meter.TotalMs) / HourMs);
        meter.DeficitKwh = Math.Max(0, meter.DeficitKwh + meter.LeastKwh / PowerMargin - growthKwh);
        var differenceKwh = Math.Max(meter.ExcessKwh, meter.DeficitKwh);
        if (differenceKwh <= ResolutionKwh) return;
        var comparison = meter.ExcessKwh > meter.DeficitKwh ? "more" : "less";
        run.Warn(Evidence.LastKwh == 0 && growthKwh > 0 ? StartRegister : PowerMismatch,
            $"The {Name} grew much {comparison} than power samples of up to {meter.PeakKw:0.###} kW imply. The register was used.",
            Math.Max(differenceKwh, Math.Abs(growthKwh - Power.EstimateAt(timeMs))));
        meter.ExcessKwh = meter.DeficitKwh = 0;
    }

    private void UseEstimate(long timeMs)
    {
        if (UsesIntervals)
        {
            Power.Restart();
            return;
        }

        var estimateKwh = Power.EstimateAt(timeMs);
        if (meter.GapMs > 0)
            run.Warn(PowerGap,
                $"Neither a {Name} nor power samples cover {meter.GapMs / MinuteMs} min. The energy of that time is uncertain.",
                meter.PeakKw * meter.GapMs / HourMs);
        var hadRegister = meter.HasOffsetKwh && meter is { BaseKwh: > 0 } or { PeakRateKw: > 0 };
        var powerShowsEnergy = meter.MarkMs.Count > 0 && estimateKwh > 0;
        if (hadRegister && powerShowsEnergy)
            run.Warn(PowerMismatch,
                $"The {Name} did not follow the power samples, or has a wrong unit. The power samples were used.", estimateKwh);
        if (!meter.IsKnown && !meter.IsAdopted) Emit(run.Session.BeginMs, SamplePhase.Start, meter.BaseKwh);
        Advance(timeMs, estimateKwh, isEstimate: true);
    }

    private void Advance(long timeMs, double growthKwh, bool isEstimate = false)
    {
        // The start alone defines the register at its time.
        if (timeMs <= run.Session.BeginMs && growthKwh > 0) timeMs = run.Session.BeginMs + 1;
        growthKwh = Math.Max(0, growthKwh);
        var stepMs = Math.Max(0, timeMs - meter.TotalMs);
        var followsPower = isEstimate || meter.GapMs == 0;
        if (followsPower && meter is { MarkMs.Count: > 0, IsAdopted: false }) EmitMarks(timeMs, growthKwh);
        if (!isEstimate) meter.PeakRateKw = Math.Max(meter.PeakRateKw, RateOf(growthKwh, stepMs));
        if (growthKwh * HourMs >= ChargingKw * stepMs) meter.GrowingMs += stepMs;
        meter.TotalKwh = Math.Round(meter.TotalKwh + growthKwh, 9);
        meter.TotalMs += stepMs;
        if (growthKwh > 0) meter.GrownMs = meter.TotalMs;
        meter.IsKnown |= stepMs > 0 || meter.StartKwh > 0;
        meter.IsCorrected |= isEstimate;
        Power.Restart();
        if (!(isEstimate && meter.IsAdopted)) Emit(meter.TotalMs, SamplePhase.Active, meter.TotalKwh);
    }

    private void EmitMarks(long timeMs, double growthKwh)
    {
        var estimateKwh = Power.EstimateAt(timeMs);
        if (estimateKwh <= 0 || growthKwh / estimateKwh * meter.PeakKw > run.Limits.MaxPowerKw) return;
        meter.IsCorrected = true;
        for (var mark = 0; mark < meter.MarkMs.Count && meter.MarkMs[mark] < timeMs; mark++)
        {
            if (timeMs - meter.MarkMs[mark] >= run.Limits.LatenessMs) continue;
            Emit(meter.MarkMs[mark], SamplePhase.None, Math.Round(meter.TotalKwh + growthKwh * meter.MarkKwh[mark] / estimateKwh, 9));
        }
    }

    private void Emit(long timeMs, SamplePhase phase, double kwh) =>
        run.Emit(isExport ? new GridSample(timeMs, phase, ExportKwh: kwh) : new GridSample(timeMs, phase, kwh));
}
