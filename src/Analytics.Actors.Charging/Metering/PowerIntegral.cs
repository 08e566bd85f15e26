using Analytics.Actors.Core.Protocol;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Charging.Metering;

/// <summary>Integrates the power samples since the last accepted register. A sample holds until the next one.</summary>
internal readonly struct PowerIntegral(MeterState meter)
{
    private const long HoldMaxMs = HourMs, HoldMinMs = 15 * MinuteMs, LeadMaxMs = 30 * MinuteMs;

    /// <summary>True if the next sample is not overdue at this time.</summary>
    public bool Reaches(long timeMs) =>
        meter.HasPowerKw && timeMs - meter.PowerMs <= Math.Clamp(meter.PowerStepMs * 11 / 10, HoldMinMs, HoldMaxMs);

    /// <param name="chargingFromMs">The time from which the first sample of a session applies.</param>
    public void Add(long timeMs, double kw, long chargingFromMs)
    {
        var stepMs = timeMs - (meter.HasPowerKw ? meter.PowerMs : chargingFromMs);
        if (stepMs < 0) return;
        if (meter.HasPowerKw)
        {
            if (stepMs <= Plausibility.DenseMs) meter.LeastKwh += Math.Min(kw, meter.PowerKw) * stepMs / HourMs;
            Cover(meter.PowerMs, meter.PowerMs + (stepMs <= HoldMaxMs ? stepMs : HoldMinMs), meter.PowerKw);
            var isOverdue = stepMs > HoldMaxMs
                || (stepMs > Plausibility.DenseMs && stepMs > 2 * meter.PowerStepMs && meter.PowerStepMs > 0);
            if (isOverdue && Math.Max(kw, meter.PowerKw) >= MeteringLimits.ChargingKw) meter.GapMs += stepMs;
        }
        else if (stepMs <= LeadMaxMs)
        {
            Cover(chargingFromMs, timeMs, kw);
        }
        else
        {
            meter.GapMs += stepMs;
        }

        if (stepMs > 0) meter.PowerStepMs = stepMs;
        meter.PowerKw = kw;
        meter.PowerMs = timeMs;
        meter.PeakKw = Math.Max(meter.PeakKw, kw);
    }

    /// <summary>Holds the last sample until the end of the session.</summary>
    public void End(long timeMs)
    {
        if (Reaches(timeMs)) Add(timeMs, meter.PowerKw, 0);
        else if (meter.PowerKw >= MeteringLimits.ChargingKw) meter.GapMs += timeMs - meter.PowerMs;
    }

    public double EstimateAt(long timeMs) =>
        meter.EstimateKwh + (Reaches(timeMs) ? meter.PowerKw * Math.Max(0, timeMs - Math.Max(meter.PowerMs, meter.TotalMs)) / HourMs : 0);

    /// <summary>
    /// Remembers the estimate at the last sample. The first and the last mark of a slot are enough to divide energy between periods.
    /// </summary>
    public void Mark(long slotMs)
    {
        if (meter.PowerMs <= meter.TotalMs) return;
        if (meter.MarkMs is [.., var beforeLastMs, _] && beforeLastMs / slotMs == meter.PowerMs / slotMs)
        {
            meter.MarkMs[^1] = meter.PowerMs;
            meter.MarkKwh[^1] = meter.EstimateKwh;
            return;
        }

        meter.MarkMs.Add(meter.PowerMs);
        meter.MarkKwh.Add(meter.EstimateKwh);
    }

    public void DropOldestMark()
    {
        meter.MarkMs.RemoveAt(0);
        meter.MarkKwh.RemoveAt(0);
    }

    public void Restart()
    {
        meter.EstimateKwh = meter.LeastKwh = 0;
        meter.GapMs = 0;
        meter.MarkMs.Clear();
        meter.MarkKwh.Clear();
    }

    private void Cover(long fromMs, long untilMs, double kw)
    {
        meter.EstimateKwh += kw * Math.Max(0, untilMs - Math.Max(fromMs, meter.TotalMs)) / HourMs;
        if (kw >= MeteringLimits.ChargingKw) meter.PoweredMs += untilMs - fromMs;
    }
}
