using Analytics.Actors.Core.Protocol;
using static Analytics.Actors.Charging.Metering.Plausibility;

namespace Analytics.Actors.Charging.Metering;

/// <summary>
/// Answers what the power samples and the following readings say about one reading of a register. It does not change the meter.
/// </summary>
internal readonly struct RegisterEvidence(Reconciler run, MeterState meter, bool isExport)
{
    /// <summary>The charger's register at the last accepted reading.</summary>
    public double LastKwh => meter.RegisterKwh;

    public RegisterState? Previous => isExport ? run.Gun.ExportRegister : run.Gun.ImportRegister;

    public double PowerOf(GunPoint point)
    {
        if (isExport) return point.HasExportKw ? point.ExportKw : double.NaN;
        return point.HasKw ? point.Kw : double.NaN;
    }

    public double RegisterOf(GunPoint point)
    {
        if (isExport) return point.HasExportKwh ? point.ExportKwh : double.NaN;
        return point.HasKwh && !IsBesideTransaction(point) ? point.Kwh : double.NaN;
    }

    /// <summary>True for a reading without a transaction id, if the transaction has readings of its own that count from 0.</summary>
    public bool IsBesideTransaction(GunPoint point)
    {
        if (isExport || point is not { Kind: PointKind.Reading, IdHash: 0, HasKwh: true }
            || meter is not { HasStartKwh: true, StartKwh: 0 }) return false;
        if (run.Session.HasNamedRegister) return true;
        run.Result.IsRegular = false;
        for (var distance = 1; run.Peek(distance) is { } later; distance++)
            if (later is { Kind: PointKind.Reading, IdHash: not 0, Kwh: > 0 }) return true;
        return false;
    }

    /// <summary>
    /// True if the gun can have delivered this energy since the last accepted reading, and the evidence does not contradict it.
    /// </summary>
    public bool Allows(double growthKwh, GunPoint point) =>
        IsPossible(growthKwh, point.TimeMs - meter.TotalMs, run.Limits) && !Contradicts(growthKwh, point);

    /// <summary>True if the session's power makes this growth unlikely. A register may stand still for a while and then catch up.</summary>
    public bool Contradicts(double growthKwh, GunPoint point)
    {
        var ms = point.TimeMs - meter.GrownMs;
        if (!IsFarAbove(growthKwh, ms, Math.Max(meter.PeakKw, meter.PeakRateKw))) return false;
        var kw = HighestPower(point);
        if (!IsFarAbove(growthKwh, ms, kw)) return false;
        if (growthKwh > BatteryKwh) return true;
        if (kw < 1 || IsEarlyStop(point)) return false;
        var followsDoubtfulZero = LastKwh == 0 && Previous is not { CountsFromZero: true };
        return ms <= DenseMs || followsDoubtfulZero;
    }

    /// <summary>True for a stop that only samples from the ramp-up of the power precede, by more than the length of a ramp-up.</summary>
    public bool IsEarlyStop(GunPoint point) => point.Kind == PointKind.Stop && run.Session.ReadMs - run.Session.BeginMs < RampUpMs
        && point.TimeMs - run.Session.ReadMs > RampUpMs;

    /// <summary>The highest power sample or rate of the session so far and of the following points.</summary>
    public double HighestPower(GunPoint point)
    {
        run.Result.IsRegular = false;
        var highestKw = Math.Max(meter.PeakKw, meter.PeakRateKw);
        var before = point;
        for (var distance = 1; run.Peek(distance) is { } later; distance++)
        {
            if (PowerOf(later) > highestKw) highestKw = PowerOf(later);
            if (before is null || !(RegisterOf(later) > 0)) continue;
            // The rates after a drop may be those between two counters.
            var growthKwh = RegisterOf(later) - RegisterOf(before);
            var isContinued = IsPossible(growthKwh, later.TimeMs - before.TimeMs, run.Limits);
            if (isContinued) highestKw = Math.Max(highestKw, RateOf(growthKwh, later.TimeMs - before.TimeMs));
            before = isContinued ? later : null;
        }

        return highestKw;
    }

    /// <summary>True if two later readings, or the stop, lie between the last accepted reading and this one.</summary>
    public bool IsSpike(double kwh, long timeMs)
    {
        if (run.Peek(1) is null) return false;
        // Lower readings after a usual growth are those of a reset, unless the stop has only rounded the register.
        var isUsual = IsUsual(kwh - LastKwh, timeMs - meter.TotalMs);
        var votes = 0;
        for (var distance = 1; run.Peek(distance) is { } later; distance++)
        {
            var laterKwh = RegisterOf(later);
            var isRoundedStop = later.Kind == PointKind.Stop && kwh - laterKwh < ResolutionKwh;
            if (isUsual && !isRoundedStop) continue;
            if (laterKwh > LastKwh + RoundingKwh && laterKwh < kwh - RoundingKwh) votes += later.Kind == PointKind.Stop ? 2 : 1;
            // What follows a reset is no evidence.
            else if (laterKwh > 0 && laterKwh < LastKwh - RoundingKwh) break;
        }

        return votes >= 2;
    }

    /// <summary>Returns the first later register that continues the accepted readings instead of this one, or NaN.</summary>
    public double FindReturn(GunPoint point)
    {
        var other = point;
        for (var distance = 1; run.Peek(distance) is { } later; distance++)
        {
            var kwh = RegisterOf(later);
            if (!(kwh > 0)) continue;
            var stepKwh = kwh - RegisterOf(other);
            var stepMs = later.TimeMs - other.TimeMs;
            var fitsOtherCounter = stepKwh <= Math.Abs(kwh - LastKwh) || IsUsual(stepKwh, stepMs);
            if (fitsOtherCounter && IsPossible(stepKwh, stepMs, run.Limits)) other = later;
            else if (IsPossible(kwh - LastKwh, later.TimeMs - meter.TotalMs, run.Limits)) return kwh;
        }

        return double.NaN;
    }

    /// <summary>Returns the next point with a register, or null.</summary>
    public GunPoint? NextReading()
    {
        for (var distance = 1; run.Peek(distance) is { } later; distance++)
            if (RegisterOf(later) > 0) return later;
        return null;
    }

    private bool IsUsual(double growthKwh, long ms) => RateOf(growthKwh, ms) <= PowerMargin * Math.Max(meter.PeakKw, meter.PeakRateKw);
}
