using Analytics.Actors.Charging.Metering;
using Analytics.Actors.Charging.Ocpp;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Windows.Samples;

namespace Analytics.Actors.Charging.Chargers;

/// <summary>
/// Counts the interval energy of a transaction once. A charger can report the same energy in periodic intervals, in clock-aligned
/// intervals, and again in the stop. Each counted interval goes to the view <c>power</c> and to the samples of its transaction, so the two
/// views agree.
/// </summary>
internal readonly struct ChargerIntervals(Charger charger)
{
    /// <summary>How long a session waits for the clock-aligned interval in which it has stopped.</summary>
    public const long AlignedWaitMs = AlignedMaxMs + DelayMaxMs;

    private const long AlignedMaxMs = 3_600_000, DelayMaxMs = 60_000;
    private const int VotesMax = 3;

    // An idle gun draws less than this in an interval.
    private const double StandbyKwh = 0.02;

    // Two series of the same time span can differ by rounding and by standby power.
    private const double AgreementMin = 0.9;

    // A last interval is taken to have at most this multiple of the transaction's mean power.
    private const double PowerRiseMax = 1.25;

    private TrackedState State => charger.State;
    private OcppMessage Message => charger.Message;
    private bool HasStartTimestamps => State.StartTimestampVotes > 0;

    /// <summary>Returns the interval energy of a transaction that has stopped, or null if it has none.</summary>
    public static double? TotalOf(TransactionState stopped)
    {
        var intervals = stopped.Samples.Where(sample => sample.HasIntervalKwh).OrderBy(sample => sample.TimeMs).ToList();
        var counted = intervals.FindAll(sample => sample.TimeMs <= stopped.StopMs);
        var endsAtStop = counted.LastOrDefault()?.TimeMs == stopped.StopMs;
        if (!endsAtStop && intervals.ElementAtOrDefault(counted.Count) is { IsClockAligned: true } last) counted.Add(last);
        return counted.Count == 0 ? null : counted.Sum(sample => sample.IntervalKwh);
    }

    /// <summary>True if a part of the energy of a transaction that has stopped will arrive with the next clock-aligned interval.</summary>
    public bool LacksLastInterval(TransactionState stopped) =>
        State.AlignedIntervalMs >= ChargerTransactions.BeginOf(stopped) - 2 * AlignedMaxMs && !charger.Has(ChargerTraits.PeriodicIntervals)
        && stopped is { HasFinalInterval: false, StopKwh: 0 } && CountedOf(stopped).UntilMs < stopped.StopMs;

    /// <summary>Applies a reading of a message that is not a stop.</summary>
    /// <param name="transaction">The transaction at the time of the reading, or null.</param>
    public void Add(string gun, TransactionState? transaction, in MeterReading reading)
    {
        if (reading.EnergyKwh > 0) return;
        if (reading is { IntervalKwh: > 0, IsFinal: false } && Message.EventType == TransactionEventType.Updated) PreferPeriodic(transaction);
        if (transaction is { IsFinalIntervalAlone: true } && reading.IntervalKwh > 0) ReviseFinalInterval(transaction, reading);
        if (!double.IsNaN(reading.IntervalKwh) && !(reading.TimeMs <= transaction?.IntervalsUntilMs))
            Set(gun, transaction, reading.TimeMs, reading.IntervalKwh, false);
        if (!double.IsNaN(reading.AlignedKwh) && !charger.Has(ChargerTraits.PeriodicIntervals)) AddAligned(gun, transaction, reading);
    }

    /// <summary>Applies the intervals of a stop. Only the energy that earlier messages have not reported counts.</summary>
    public void AddOfStop(TransactionState stopped)
    {
        if (!Message.Readings.Exists(static reading => reading.HasInterval)) return;
        var stopMs = charger.TimeMs;
        var hasPeriodic = charger.Has(ChargerTraits.PeriodicIntervals);
        var readings = Message.Readings.FindAll(static reading => !(reading.EnergyKwh > 0));
        var aligned = readings.Where(reading => !double.IsNaN(reading.AlignedKwh)).DistinctBy(reading => reading.TimeMs).ToList();
        var periodic = readings.Where(reading => !double.IsNaN(reading.IntervalKwh)).DistinctBy(reading => reading.TimeMs).ToList();
        // The empty interval of Transaction.Begin does not make a series, and says nothing about what the next interval covers.
        var startMs = StartMsOf(stopped, stopMs);
        periodic.RemoveAll(reading => reading.IntervalKwh == 0 && reading.TimeMs < Math.Min(startMs + DelayMaxMs, stopMs));
        if (aligned is [var first, ..] && PrecedesCharging(stopped.Gun, first)) Vote(1);

        // One series is enough. A single reading of the other series ends the clock-aligned series.
        var shiftMs = HasStartTimestamps ? 1 : 0;
        var hasPeriodicSeries = periodic.Count > (hasPeriodic ? 0 : 1);
        if (aligned.Count > 0 && !hasPeriodicSeries)
        {
            Merge(stopped, aligned.ConvertAll(reading => (Math.Min(reading.TimeMs + shiftMs, stopMs), reading.AlignedKwh)),
                beginsAtStart: true);
            stopped.HasFinalInterval = HasStartTimestamps || aligned[^1].TimeMs >= stopMs - DelayMaxMs;
            if (stopped.HasFinalInterval) return;
        }

        if (periodic.Count == 0) return;
        if (periodic.Count > 1) charger.Learn(ChargerTraits.StopsWithAllIntervals);
        var series = periodic.ConvertAll(reading => (Math.Min(reading.TimeMs, stopMs), reading.IntervalKwh));
        var isWhole = periodic.Count > 1 || IsWholeTransaction(stopped, periodic[0]);
        stopped.FinalIntervalKwh = isWhole ? 0 : periodic[0].IntervalKwh;
        stopped.IsFinalIntervalAlone = !isWhole && CountedOf(stopped).Kwh == 0 && !charger.Has(ChargerTraits.StopsWithLastInterval);
        Merge(stopped, series, isWhole);
        stopped.HasFinalInterval = true;
    }

    private void AddAligned(string gun, TransactionState? transaction, in MeterReading reading)
    {
        var timeMs = reading.TimeMs;
        VoteOn(gun, reading);
        // An interval counts in the period of its last millisecond. That period also contains the interval's first millisecond.
        var endMs = HasStartTimestamps ? timeMs + 1 : timeMs;
        transaction = TransactionOfAligned(gun, transaction, timeMs);

        if (transaction is not null)
        {
            var isNewestInterval = HasStartTimestamps && timeMs >= State.AlignedIntervalMs;
            var reachesStop = isNewestInterval || endMs >= transaction.StopMs;
            var containsStop = transaction.HasStopMs && reachesStop;
            var isCountedByStop = containsStop && transaction.HasFinalInterval;
            if (isCountedByStop || endMs <= transaction.IntervalsUntilMs) return;
            // The session may be waiting for this interval.
            if (containsStop) charger.Timelines.Find(gun, transaction.StopMs - 1)?.BeginChange();
            // The first delivery of a repeated reading may have been placed by the other kind of timestamp.
            endMs = transaction.Samples.FirstOrDefault(
                sample => sample.IntervalKwh > 0 && sample.TimeMs - timeMs is 0 or 1)?.TimeMs ?? endMs;
        }

        Set(gun, transaction, endMs, Math.Round(reading.AlignedKwh - RepeatedBy(gun, reading), 9), true);
    }

    // An interval that begins on an idle gun belongs to the next transaction. One that ends there belongs to the previous transaction.
    private TransactionState? TransactionOfAligned(string gun, TransactionState? current, long timeMs)
    {
        var isRunning = current is { HasStopMs: false } || current?.StopMs > timeMs;
        if (HasStartTimestamps && !isRunning) return FirstStartFrom(gun, timeMs);
        if (current is not null) return current;
        return charger.Transactions.LatestOn(gun, timeMs) is { HasStopMs: true } last && timeMs - last.StopMs < AlignedMaxMs ? last : null;
    }

    // A clock-aligned interval includes the last interval of a transaction that stopped within it.
    private double RepeatedBy(string gun, in MeterReading aligned)
    {
        var fromMs = HasStartTimestamps ? aligned.TimeMs : aligned.TimeMs - State.AlignedLengthMs;
        var untilMs = fromMs + State.AlignedLengthMs;
        var kwh = State.Transactions.Where(known => known.Gun == gun && known.StopMs > fromMs && known.StopMs < untilMs)
            .Sum(known => known.FinalIntervalKwh);
        if (kwh == 0 || kwh > aligned.AlignedKwh) return 0;
        charger.Warn(ChargerWarningKind.OverlappingIntervals, gun,
            "A clock-aligned interval contains the last interval of a stop, which was subtracted.", kwh);
        return kwh;
    }

    // The stop has overtaken all periodic intervals. It covers them if it is much larger than one of them.
    private void ReviseFinalInterval(TransactionState stopped, in MeterReading periodic)
    {
        stopped.IsFinalIntervalAlone = false;
        var isWhole = stopped.FinalIntervalKwh > PowerRiseMax * periodic.IntervalKwh;
        if (isWhole) stopped.IntervalsUntilMs = stopped.StopMs;
        charger.Warn(ChargerWarningKind.OverlappingIntervals, stopped.Gun,
            "Periodic intervals arrived after a stop with a single interval. That interval was "
            + (isWhole ? "taken to cover them." : "taken to follow them."), stopped.FinalIntervalKwh);
    }

    // A reading arrives when its interval ends. A start timestamp is therefore as old on arrival as the interval is long.
    private void VoteOn(string gun, in MeterReading reading)
    {
        if (reading.TimeMs <= State.AlignedIntervalMs) return;
        var lengthMs = reading.TimeMs - State.AlignedIntervalMs;
        var ageMs = (charger.TimeMs > Message.Readings[^1].TimeMs ? charger.TimeMs : charger.Origin.TimestampMs) - reading.TimeMs;
        var isNewest = reading.TimeMs == Message.Readings[^1].TimeMs;
        State.AlignedIntervalMs = reading.TimeMs;
        State.AlignedLengthMs = lengthMs <= AlignedMaxMs ? lengthMs : Math.Clamp(ageMs, 0, AlignedMaxMs);
        var isOneIntervalOld = lengthMs <= AlignedMaxMs && Math.Abs(ageMs - lengthMs) < DelayMaxMs;
        var arrivesAtItsEnd = isNewest && isOneIntervalOld;
        if (ageMs < Math.Min(DelayMaxMs, lengthMs / 2)) Vote(-1);
        else if (arrivesAtItsEnd || PrecedesCharging(gun, reading)) Vote(1);
    }

    // Single readings can mislead, such as one in an offline queue.
    private void Vote(int vote) => State.StartTimestampVotes = Math.Clamp(State.StartTimestampVotes + vote, -VotesMax, VotesMax);

    // An interval that ended before a transaction began on an idle gun would have no energy. This also shows start timestamps in a replayed
    // log.
    private bool PrecedesCharging(string gun, in MeterReading reading)
    {
        var hasEnergy = reading.AlignedKwh > StandbyKwh;
        if (!hasEnergy || FirstStartFrom(gun, reading.TimeMs) is null) return false;
        var previous = charger.Transactions.LatestOn(gun, reading.TimeMs - 1);
        return previous is null || previous.StopsBefore(reading.TimeMs - AlignedMaxMs + 1);
    }

    private TransactionState? FirstStartFrom(string gun, long timeMs) =>
        State.Transactions.Where(known => known.Gun == gun && known.HasStartMs && known.StartMs - timeMs is >= 0 and < AlignedMaxMs)
            .MinBy(known => known.StartMs);

    // The first periodic interval begins at the start of its transaction, so it replaces the clock-aligned intervals that were counted
    // before it.
    private void PreferPeriodic(TransactionState? transaction)
    {
        charger.Learn(ChargerTraits.PeriodicIntervals);
        if (transaction is null) return;
        foreach (var sample in SamplesOf(transaction).Where(sample => sample.IsClockAligned))
        {
            charger.Emit(transaction.Gun, new GridSample(sample.TimeMs - 1, SamplePhase.Active, IntervalKwh: 0));
            State.Edit(sample).ClearIntervalKwh();
            sample.IsClockAligned = false;
        }
    }

    // A single interval in a stop covers either the whole transaction or the time since the previous interval. The message does not say
    // which.
    private bool IsWholeTransaction(TransactionState stopped, in MeterReading reading)
    {
        if (charger.Has(ChargerTraits.StopsWithAllIntervals)) return true;
        var (countedKwh, lastMs) = CountedOf(stopped);
        if (reading.IntervalKwh < AgreementMin * countedKwh) charger.Learn(ChargerTraits.StopsWithLastInterval);
        if (countedKwh == 0 || charger.Has(ChargerTraits.StopsWithLastInterval)) return false;
        var expectedKwh = countedKwh * (reading.TimeMs - lastMs) / Math.Max(1, lastMs - StartMsOf(stopped, lastMs));
        return reading.IntervalKwh > Math.Min(PowerRiseMax * expectedKwh, expectedKwh + countedKwh / 2);
    }

    private long StartMsOf(TransactionState stopped, long beforeMs) =>
        ChargerTransactions.BeginOf(charger.Transactions.StartOf(stopped, beforeMs) ?? stopped);

    // A series from the start of the transaction repeats the energy that was counted, and adds the rest.
    private void Merge(TransactionState stopped, List<(long EndMs, double Kwh)> series, bool beginsAtStart)
    {
        var (repeatedKwh, lastMs) = CountedOf(stopped);
        // A charger that is short of memory drops the oldest readings of a stop.
        var overlapping = series.Take(series.Count(interval => interval.EndMs < lastMs) + 1);
        if (beginsAtStart && overlapping.Sum(interval => interval.Kwh) >= AgreementMin * repeatedKwh)
        {
            stopped.IntervalsUntilMs = Math.Max(stopped.IntervalsUntilMs, series[^1].EndMs);
        }
        else
        {
            series.RemoveAll(interval => interval.EndMs <= lastMs);
            repeatedKwh = 0;
        }

        // Newer intervals can fill the list of samples before the stop reports its oldest intervals.
        var mergedKwh = 0.0;
        foreach (var (endMs, kwh) in series)
        {
            var addedKwh = Math.Round(kwh - repeatedKwh, 9);
            repeatedKwh = Math.Max(0, repeatedKwh - kwh);
            if (addedKwh < 0) continue;
            var isMerged = IntervalSamples.IsMerged(stopped, endMs);
            if (isMerged) mergedKwh += addedKwh;
            var knownKwh = isMerged ? 0 : SamplesOf(stopped).Where(sample => sample.TimeMs == endMs).Sum(sample => sample.IntervalKwh);
            Set(stopped.Gun, stopped, endMs, Math.Round(knownKwh + addedKwh, 9), false);
        }

        if (mergedKwh > 0) stopped.Samples[0].IntervalKwh += mergedKwh;
    }

    private (double Kwh, long UntilMs) CountedOf(TransactionState transaction)
    {
        var counted = SamplesOf(transaction).Where(sample => sample.HasIntervalKwh).ToList();
        var lengthMs = HasStartTimestamps ? State.AlignedLengthMs - 1 : 0;
        var ends = counted.Select(sample => sample.TimeMs + (sample.IsClockAligned ? lengthMs : 0));
        return (counted.Sum(sample => sample.IntervalKwh), ends.DefaultIfEmpty().Max());
    }

    // Without the result of StartTransaction, a start and the messages with its id are separate until the transaction has stopped.
    private IEnumerable<TransactionSample> SamplesOf(TransactionState transaction) =>
        charger.Transactions.StartOf(transaction, transaction.SeenMs + 1) is { } start && !ReferenceEquals(start, transaction)
            ? start.Samples.Concat(transaction.Samples) : transaction.Samples;

    private void Set(string gun, TransactionState? transaction, long endMs, double kwh, bool isClockAligned)
    {
        if (kwh > 0) charger.Emit(gun, new GridSample(endMs - 1, SamplePhase.Active, IntervalKwh: kwh));
        if (transaction is not { IsReported: false } || IntervalSamples.At(transaction, endMs) is not { } sample) return;
        if (sample.HasIntervalKwh && kwh <= sample.IntervalKwh) return;
        State.Edit(sample).IntervalKwh = kwh;
        sample.IsClockAligned = isClockAligned;
    }
}
