using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Ocpp;

namespace Analytics.Actors.Core.Windows.Devices;

/// <summary>
/// Computes the energy of a session. The registers of its start and stop come first. A register that is absent or 0 is replaced by the first or last
/// reading. Without any register, the interval energies are added, or else the power is integrated.
/// </summary>
internal static class ChargerEnergy
{
    // A sample that is overtaken by more than this number of samples is ignored.
    private const int SamplesMax = 32;
    private const double HourMs = 3_600_000;

    /// <summary>Notes a reading of the register. Returns true if the state must be checkpointed.</summary>
    /// <param name="isDurable">False if the stop is expected to have a register, so that the last reading is not worth a checkpoint.</param>
    public static bool NoteRegister(TransactionState transaction, in MeterReading reading, bool isDurable)
    {
        if (reading.EnergyKwh == 0 && transaction.HasFirstKwh && reading.TimeMs >= transaction.FirstMs) return false;
        var isChanged = !(transaction.StartKwh > 0) && (!transaction.HasFirstKwh || reading.TimeMs < transaction.FirstMs);
        if (isChanged) (transaction.FirstKwh, transaction.FirstMs) = (reading.EnergyKwh, reading.TimeMs);
        if (reading.TimeMs <= transaction.LastMs) return isChanged;
        isChanged |= isDurable || (transaction.HasLastKwh && !transaction.IsLastVolatile);
        (transaction.LastKwh, transaction.LastMs, transaction.IsLastVolatile) = (reading.EnergyKwh, reading.TimeMs, !isDurable);
        return isChanged;
    }

    /// <summary>Notes the power of a reading without a register. Returns true if the state must be checkpointed.</summary>
    public static bool NotePower(TransactionState transaction, in MeterReading reading)
    {
        if (double.IsNaN(reading.PowerKw) || transaction.StartKwh > 0 || transaction.LastKwh > 0) return false;
        if (SampleAt(transaction, reading.TimeMs) is not { HasPowerKw: false } sample) return false;
        sample.PowerKw = reading.PowerKw;
        return true;
    }

    /// <summary>True if a time is too old for a sample of its own. The oldest sample holds the energy of such times.</summary>
    public static bool IsMerged(TransactionState transaction, long timeMs) =>
        transaction.Samples.Count >= SamplesMax && timeMs <= transaction.Samples[1].TimeMs;

    /// <summary>Finds or adds the sample of a time. Returns null if that time has already been merged into the oldest sample.</summary>
    public static TransactionSample? SampleAt(TransactionState transaction, long timeMs)
    {
        if (IsMerged(transaction, timeMs)) return null;
        var samples = transaction.Samples;
        var index = samples.Count;
        while (index > 0 && samples[index - 1].TimeMs >= timeMs) index--;
        if (index < samples.Count && samples[index].TimeMs == timeMs) return samples[index];
        var added = new TransactionSample { TimeMs = timeMs };
        samples.Insert(index, added);
        if (samples.Count <= SamplesMax) return added;

        samples[1].EarlierKwh = EnergyUntil(samples[0], samples[1].TimeMs);
        if (samples[0].HasIntervalKwh) samples[1].IntervalKwh += samples[0].IntervalKwh;
        if (!samples[1].HasPowerKw) samples[1].PowerKw = samples[0].PowerKw;
        samples.RemoveAt(0);
        return added;
    }

    /// <summary>Returns NaN if the energy is not known.</summary>
    public static double Of(TransactionState session, double maxPowerKw)
    {
        var usesFirst = session.HasFirstKwh && (!session.HasStartKwh || (session.StartKwh == 0 && !IsPlausible(session.FirstKwh, session.FirstMs)));
        var startKwh = usesFirst ? session.FirstKwh : session.HasStartKwh ? session.StartKwh : double.NaN;
        var grownKwh = (session.StopKwh > 0 ? session.StopKwh : session.LastKwh > 0 ? session.LastKwh : double.NaN) - startKwh;
        if (IsPlausible(grownKwh, session.StopMs) && (grownKwh > 0 || !usesFirst)) return grownKwh;

        var samples = session.Samples.Where(sample => sample.TimeMs <= session.StopMs).ToList();
        if (ChargerIntervals.TotalOf(session) is { } intervalsKwh) return intervalsKwh;
        if (samples.Count > 0) return samples.Select((sample, at) => EnergyUntil(sample, samples.ElementAtOrDefault(at + 1)?.TimeMs ?? session.StopMs)).Sum();
        return session is { HasStartKwh: true, StartKwh: 0, HasStopKwh: true, StopKwh: 0, FirstKwh: 0, LastMs: 0 } ? 0 : double.NaN;

        bool IsPlausible(double kwh, long untilMs) => kwh >= 0 && kwh <= maxPowerKw * Math.Max(untilMs - session.StartMs, 60_000) / HourMs;
    }

    // A power holds as long as it does in the view "power".
    private static double EnergyUntil(TransactionSample sample, long untilMs) =>
        sample.EarlierKwh + sample.PowerKw * Math.Min(untilMs - sample.TimeMs, SeriesSampling.None.MaxGapMs) / HourMs;
}
