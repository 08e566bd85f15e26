using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Core.Windows.Samples;

/// <summary>
/// Turns the readings of a counter into growth. A reading counts only when the next one has not contradicted it: an implausible reading is a
/// suspect, and a plausible one is a <see cref="Rise"/>.
/// </summary>
internal sealed class CounterAggregator(Aggregation definition) : Aggregator(definition)
{
    // How long the last reading of a silent counter is kept, so that the growth during an outage is not lost.
    private const long SilenceMaxMs = 31 * 24 * 3_600_000L;

    // A device may round the first and last readings of a transaction to whole Wh, while its other readings have decimals.
    private const double RoundingKwh = 0.001_001;

    // A rise is an outlier if it is this many times faster than all other growth. A counter that starts at 0 may count only its current session.
    private const double OutlierFactor = 10, OutlierFactorFromZero = 1_000;

    // Before any growth is known, a rise is an outlier if it multiplies the reading by this factor.
    private const double FirstOutlierFactor = 100;

    // After zero, that is a megawatt-hour between two readings, even if the unit is Wh.
    private const double FirstReadingMax = 1_000_000;

    // Before any growth is known, a register has returned if it is within this factor of its level.
    private const double LevelTolerance = 1.01;

    // A reading after a spike may have grown by this factor.
    private const double SameLevelFactor = 1.5;

    private Rise rise;
    private double peakRate;
    private CounterSteps steps = CounterSteps.None;
    private long[] anomalies = [];

    // NaN means that there is none. A suspect is a reading that the next one will either confirm or expose as a glitch.
    private double suspect = double.NaN, beforeReset = double.NaN;

    public override ReadOnlySpan<long> Anomalies => anomalies;

    public override long NeededUntilMs => double.IsNaN(Previous) ? long.MinValue : NewestMs + SilenceMaxMs;

    public override long OpenFromMs => double.IsNaN(Previous) ? long.MaxValue : PreviousMs;

    public override long AwaitedFromMs => Cadence.LastMs == 0 ? long.MaxValue : IsRiseDoubtful ? PreviousMs : NewestMs;

    private protected override long LastMs => double.IsNaN(suspect) ? NewestMs : SuspectOrAgeMs;

    private bool HasRise => rise.TimeMs != 0;

    // The newest plausible reading.
    private double Newest => HasRise ? rise.Reading : Previous;
    private long NewestMs => HasRise ? rise.HeldMs : PreviousMs;

    private bool IsRiseOutlier =>
        HasRise && (peakRate > 0 ? Outpaces(peakRate) : rise.Reading > (Previous > 0 ? FirstOutlierFactor * Previous : FirstReadingMax));

    // A period does not close with such a rise until the next reading has judged it.
    private bool IsRiseDoubtful => IsRiseOutlier && rise.HeldMs == rise.TimeMs;

    public override void Interrupt(long timeMs, in Periods periods)
    {
        ConfirmSuspect(periods);
        base.Interrupt(timeMs, periods);
        beforeReset = double.NaN;
    }

    public override void HandOver(in Sample sample, ReadOnlySpan<double> values, in Periods periods)
    {
        if (sample.Phase == SamplePhase.PeakRate && values[Definition.Column] > peakRate) peakRate = values[Definition.Column];
        // The next station judges a suspect reading.
        if (sample.Phase is not (SamplePhase.PeakRate or SamplePhase.Suspend)) suspect = double.NaN;
        base.HandOver(sample, values, periods);
    }

    public override void HoldUntil(long timeMs, in Periods periods) => ConfirmRise(periods);

    /// <summary>Returns a copy whose cells include the last rise, because release 0.10 would not read it.</summary>
    public Aggregator WithoutRise(in Periods periods)
    {
        var copy = (CounterAggregator)Clone();
        copy.ConfirmRise(periods);
        return copy;
    }

    public override AggregationState Save(in Periods periods)
    {
        var state = base.Save(periods);
        state.MergeFrom(new AggregationState
        {
            PeakRate = peakRate, SuspectMs = SuspectOrAgeMs, RiseMs = rise.TimeMs, RiseHeldMs = rise.HeldMs, Rise = rise.Reading,
            Anomalies = { anomalies.Take((int)CounterAnomaly.Stale) }, StaleSteps = anomalies.ElementAtOrDefault((int)CounterAnomaly.Stale),
            Unchanged = steps.Unchanged, StepMs = steps.StepMs, Step = steps.Step, IsolatedSteps = steps.Isolated,
        });
        state.Suspect = suspect;
        state.BeforeReset = beforeReset;
        return state;
    }

    public override void Restore(AggregationState state, in Periods periods)
    {
        base.Restore(state, periods);
        SuspectOrAgeMs = state.SuspectMs;
        suspect = state.Suspect;
        peakRate = state.PeakRate;
        rise = new Rise(state.RiseMs, state.RiseHeldMs, state.Rise);
        beforeReset = state.BeforeReset;
        anomalies = state.Anomalies.Count == 0 ? [] : [.. state.Anomalies, state.StaleSteps];
        if (state.Unchanged > 0 || state.StepMs != 0)
            steps = new CounterSteps(state.Unchanged, state.StepMs, state.Step, state.IsolatedSteps);
    }

    private protected override void AddValue(in Sample sample, double value, in Periods periods) =>
        AddReading(sample.TimeMs, value, sample.Phase == SamplePhase.Start, periods);

    private void AddReading(long timeMs, double reading, bool isStart, in Periods periods)
    {
        if (Definition.Layout.TracksTransactions && Newest - reading is > 0 and < RoundingKwh) reading = Newest;
        // A faulty meter can send a spike and then zero. So can a counter of sessions, but its rise is far smaller.
        if (suspect < Previous && Contradicts(timeMs, reading) && Outpaces(UsualRate(timeMs, reading), OutlierFactorFromZero)) DropRise();
        if (!double.IsNaN(suspect) && IsPlausible(NewestMs, Newest, timeMs, reading))
        {
            Count(CounterAnomaly.Glitch);
            suspect = double.NaN;
        }

        ConfirmSuspect(periods);
        if (!isStart && ExposesOutlier(timeMs, reading)) DropRise();
        if (reading >= beforeReset) ResumeIfReturned(timeMs, reading, periods);
        if (IsPlausible(NewestMs, Newest, timeMs, reading))
        {
            AddPlausible(timeMs, reading, periods);
        }
        else if (!double.IsNaN(Previous) && !isStart)
        {
            SuspectOrAgeMs = timeMs;
            suspect = reading;
        }
        else
        {
            ConfirmRise(periods);
            PreviousMs = timeMs;
            Previous = reading;
        }
    }

    // A register that shows 0 or its session's energy for several readings, and then returns to its level, has not been reset.
    private void ResumeIfReturned(long timeMs, double reading, in Periods periods)
    {
        var level = Math.Min(reading, beforeReset + Newest);
        var rateMax = OutlierFactor * peakRate;
        var isJump = RateOf(reading - Newest, timeMs - NewestMs) > rateMax;
        var fitsLevel = Newest == 0 || RateOf(reading - level, timeMs - NewestMs) <= rateMax;
        if (peakRate > 0 ? isJump && fitsLevel : reading <= LevelTolerance * beforeReset)
        {
            ConfirmRise(periods);
            Previous = level;
        }

        beforeReset = double.NaN;
    }

    private void AddPlausible(long timeMs, double reading, in Periods periods)
    {
        var increase = reading - Newest;
        steps = steps.After(timeMs, increase, periods.Axis.PeriodMs, out var isStale);
        if (isStale) Count(CounterAnomaly.Stale);
        // A faulty meter can repeat its placeholder, which confirms nothing.
        if (increase == 0 && IsRiseOutlier)
        {
            rise = rise with { HeldMs = timeMs };
            return;
        }

        ConfirmRise(periods);
        rise = new Rise(timeMs, timeMs, reading);
        if (increase == 0) ConfirmRise(periods);
    }

    private bool Contradicts(long timeMs, double reading) => HasRise && reading < rise.Reading && IsPlausible(PreviousMs, Previous, timeMs, reading);

    private bool ExposesOutlier(long timeMs, double reading)
    {
        if (!Contradicts(timeMs, reading)) return false;
        var usualRate = UsualRate(timeMs, reading);
        // Before any growth is known, a reading that is not close to the previous level may begin a new session.
        if (peakRate > 0 || reading < SameLevelFactor * Previous) return Outpaces(usualRate);
        return usualRate > 0 ? Outpaces(usualRate, OutlierFactorFromZero) : IsRiseOutlier;
    }

    private double UsualRate(long timeMs, double reading) => Math.Max(peakRate, RateOf(reading - Previous, timeMs - PreviousMs));

    private bool Outpaces(double rate) => Outpaces(rate, Previous > 0 ? OutlierFactor : OutlierFactorFromZero);

    private bool Outpaces(double rate, double factor) => RateOf(rise.Reading - Previous, rise.TimeMs - PreviousMs) > rate * factor;

    private void DropRise()
    {
        Count(CounterAnomaly.Glitch);
        rise = default;
    }

    private void ConfirmRise(in Periods periods)
    {
        if (!HasRise) return;
        Grow(PreviousMs, rise.TimeMs, rise.Reading - Previous, periods);
        if (rise.HeldMs > rise.TimeMs) Grow(rise.TimeMs, rise.HeldMs, 0, periods);
        PreviousMs = rise.HeldMs;
        Previous = rise.Reading;
        rise = default;
    }

    // After a reset, the new reading is growth from zero if the counter has grown about that fast before. Otherwise another meter was installed.
    private void ConfirmSuspect(in Periods periods)
    {
        if (double.IsNaN(suspect)) return;
        var reading = suspect;
        suspect = double.NaN;
        var mayBeFromZero = reading < Newest / 2;
        if (!mayBeFromZero && Contradicts(SuspectOrAgeMs, reading))
        {
            DropRise();
            AddPlausible(SuspectOrAgeMs, reading, periods);
            return;
        }

        ConfirmRise(periods);
        var isReset = reading < Previous;
        Count(isReset ? CounterAnomaly.Reset : CounterAnomaly.Jump);
        var isFromZero = reading > 0 && mayBeFromZero && RateOf(reading, SuspectOrAgeMs - PreviousMs) <= Math.Min(Definition.RateMax, 2 * peakRate);
        Grow(PreviousMs, SuspectOrAgeMs, isFromZero ? reading : 0, periods);
        beforeReset = isReset ? Previous : double.NaN;
        PreviousMs = SuspectOrAgeMs;
        Previous = reading;
    }

    private bool IsPlausible(long fromMs, double from, long toMs, double to) => to >= from && RateOf(to - from, toMs - fromMs) <= Definition.RateMax;

    // The floor keeps the resolution of a meter from looking like a jump between two close readings.
    private double RateOf(double increase, long ms) => increase * HourMs / Math.Max(ms, Definition.Layout.TracksTransactions ? 60_000 : 1_000);

    private void Grow(long fromMs, long toMs, double increase, in Periods periods)
    {
        var rate = RateOf(increase, toMs - fromMs);
        peakRate = Math.Max(peakRate, rate);
        if (Aggregate == SeriesAggregate.Max) Cover(fromMs, toMs, rate, periods);
        else if (toMs > fromMs) Cover(fromMs, toMs, increase / (toMs - fromMs), periods);
        else if (increase > 0) AddTo(periods.IndexOf(toMs - 1), increase, periods);
    }

    // The array is replaced, because a clone shares it.
    private void Count(CounterAnomaly anomaly)
    {
        anomalies = anomalies.Length == 0 ? new long[AnomalyKinds] : [.. anomalies];
        anomalies[(int)anomaly]++;
    }

    /// <summary>A plausible reading above the previous one, whose growth is not in the cells yet.</summary>
    /// <param name="HeldMs">The time of the last reading with the same value.</param>
    private readonly record struct Rise(long TimeMs, long HeldMs, double Reading);
}
