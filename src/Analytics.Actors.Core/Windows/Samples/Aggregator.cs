using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Core.Windows.Samples;

/// <summary>Irregular readings of a counter. The numbers index persisted counts.</summary>
internal enum CounterAnomaly { Glitch = 0, Reset = 1, Jump = 2, Stale = 3 }

/// <summary>
/// Computes one <see cref="Aggregation"/> of one key from its samples in time order. The result depends only on that sequence, and so not
/// on the order in which the samples arrived.
/// </summary>
internal sealed class Aggregator(Aggregation definition)
{
    public const int AnomalyKinds = 4;
    private const double HourMs = 3_600_000;

    // How long the last reading of a silent counter is kept, so that the growth during an outage is not lost.
    private const long CounterSilenceMaxMs = 31 * 24 * 3_600_000L;

    // A device may round the first and last readings of a transaction to whole Wh, while its other readings have decimals.
    private const double RoundingKwh = 0.001_001;

    private PeriodCells cells = new(0, []);
    private long previousMs, coveredMs;

    // A counter stores the time of its suspect reading here. A gauge stores how old its previous value was when another station handed it over.
    // They share one field because every series of every key has an aggregator.
    private long suspectOrAgeMs;

    // A partial copy has only the cells from this period on. It reads the earlier cells from the original.
    private long cellsFrom = long.MinValue;
    private Aggregator? original;

    // NaN means that there is none. A suspect is a counter reading that the next reading will either confirm or expose as a glitch.
    private double previous = double.NaN, suspect = double.NaN, beforeReset = double.NaN;
    private double peakRate;
    private CounterSteps steps = CounterSteps.None;
    private long[] anomalies = [];

    public ReadOnlySpan<long> Anomalies => anomalies;

    /// <summary>The time until which the last sample can still contribute to a period.</summary>
    public long NeededUntilMs => double.IsNaN(previous) ? long.MinValue : Kind switch
    {
        SeriesKind.State => long.MaxValue,
        SeriesKind.Gauge => HeldUntilMs,
        SeriesKind.Counter => previousMs + CounterSilenceMaxMs,
        _ => previousMs,
    };

    /// <summary>
    /// The earliest time that a later sample can change. Only a counter changes earlier periods, back to its last reading.
    /// </summary>
    public long OpenFromMs => Kind == SeriesKind.Counter && !double.IsNaN(previous) ? previousMs : long.MaxValue;

    public long SizeBytes => 120 + cells.Values.Length * sizeof(double);

    private long HeldUntilMs => previousMs - suspectOrAgeMs + definition.Sampling.MaxGapMs;
    private SeriesKind Kind => definition.Sampling.Kind;
    private bool IsLevel => Kind is SeriesKind.Gauge or SeriesKind.State;
    private SeriesAggregate Aggregate => definition.Sampling.Aggregate;

    /// <inheritdoc cref="TrackAggregates.CloneFrom"/>
    public Aggregator CloneFrom(long timeMs, in Periods periods)
    {
        var copy = (Aggregator)MemberwiseClone();
        copy.original = this;
        copy.cellsFrom = FirstChangeable(timeMs, periods);
        copy.cells = cells.From(copy.cellsFrom);
        return copy;
    }

    /// <summary>Duplicates a partial copy.</summary>
    public Aggregator Clone()
    {
        var copy = (Aggregator)MemberwiseClone();
        copy.cells = cells.From(cellsFrom);
        return copy;
    }

    /// <inheritdoc cref="TrackAggregates.TrimTo"/>
    public void TrimTo(long timeMs, in Periods periods)
    {
        var from = original!.FirstChangeable(timeMs, periods);
        if (from <= cellsFrom) return;
        cells = cells.From(from);
        cellsFrom = from;
    }

    /// <summary>Takes the next sample.</summary>
    /// <param name="isIdle">True if the sample was taken between two transactions.</param>
    public void Add(in Sample sample, ReadOnlySpan<double> values, bool isIdle, in Periods periods)
    {
        var timeMs = sample.TimeMs;
        var value = values[definition.Column];
        // A long span can begin before the settled samples. Its amount counts, but its other values are beyond the allowed lateness.
        var isOutdated = !double.IsNaN(previous) && timeMs < (double.IsNaN(suspect) ? previousMs : suspectOrAgeMs);
        if (!double.IsNaN(value) && !isIdle && !isOutdated)
        {
            if (Kind == SeriesKind.Delta)
                AddDelta(timeMs, value, definition.LengthColumn < 0 ? 0 : values[definition.LengthColumn], periods);
            else if (Kind == SeriesKind.Counter) AddReading(timeMs, value, sample.Phase == SamplePhase.Start, periods);
            else AddLevel(timeMs, value, periods);
        }

        // Any message shows that the device is alive, so the period is 0 kW unless a measurement says otherwise.
        if (definition.Layout.TracksTransactions && Aggregate == SeriesAggregate.Mean) AddTo(periods.IndexOf(timeMs), 0, periods);
    }

    /// <summary>Ends the current run of samples at this time. Nothing is held or interpolated beyond it.</summary>
    public void Interrupt(long timeMs, in Periods periods)
    {
        if (Kind == SeriesKind.Counter) ConfirmSuspect(periods);
        else HoldUntil(timeMs, periods);
        // Without a previous value, this time marks the end of a key that may return.
        if (IsLevel && !double.IsNaN(previous)) previousMs = 0;
        previous = double.NaN;
        beforeReset = double.NaN;
    }

    /// <summary>Takes a sample that marks the arrival of the key from another station, or its departure.</summary>
    public void HandOver(in Sample sample, ReadOnlySpan<double> values, in Periods periods)
    {
        if (sample.Phase == SamplePhase.PeakRate)
        {
            var value = values[definition.Column];
            if (Kind == SeriesKind.Counter && value > peakRate) peakRate = value;
            if (Kind == SeriesKind.Gauge && value >= 0 && previousMs == sample.TimeMs) suspectOrAgeMs = (long)value;
            return;
        }

        if (sample.Phase == SamplePhase.Suspend)
        {
            if (Kind == SeriesKind.State) Interrupt(sample.TimeMs, periods);
            return;
        }

        // The next station judges a suspect reading, and has the levels of a period that begins with the departure.
        suspect = double.NaN;
        Interrupt(sample.TimeMs, periods);
        if (!IsLevel) return;
        previousMs = sample.TimeMs;
        var period = periods.IndexOf(sample.TimeMs);
        if (periods.StartOf(period) == sample.TimeMs && !double.IsNaN(cells[period]))
            cells.At(period, periods.First) = double.NaN;
    }

    /// <summary>Extends the last value of a gauge or state to this time.</summary>
    public void HoldUntil(long timeMs, in Periods periods)
    {
        if (double.IsNaN(previous) || !IsLevel) return;
        var untilMs = Kind == SeriesKind.Gauge ? Math.Min(timeMs, HeldUntilMs) : timeMs;
        Cover(previousMs, untilMs, previous, periods);
    }

    /// <summary>The value of a period, or NaN. A partial copy does not have all periods.</summary>
    public double ValueOf(long period, double lengthMs) => Scale(cells[period], lengthMs);

    /// <summary>Writes the values for the module input into the periods that have none yet. Returns true if it wrote any.</summary>
    /// <param name="lengths">The length of each period, or its elapsed time if it is still running.</param>
    public bool FillIn(Span<double> values, long firstPeriod, ReadOnlySpan<double> lengths)
    {
        var hasEarlier = original is not null && FillIn(original.cells, long.MinValue, cellsFrom, values, firstPeriod, lengths);
        return FillIn(cells, cellsFrom, long.MaxValue, values, firstPeriod, lengths) || hasEarlier;
    }

    /// <summary>Moves the cells to the periods of another time zone.</summary>
    public void Rebase(in Periods from, in Periods to) =>
        cells = new PeriodCells(to.NearestTo(from.StartOf(cells.First)), [.. cells.Values]);

    public AggregationState Save(in Periods periods) => new()
    {
        FirstPeriodMs = periods.StartOf(cells.First), Cells = { cells.Values.ToArray() }, PreviousMs = previousMs, Previous = previous,
        Suspect = suspect, PeakRate = peakRate, BeforeReset = beforeReset, CoveredMs = coveredMs,
        Anomalies = { anomalies.Take((int)CounterAnomaly.Stale) }, StaleSteps = anomalies.ElementAtOrDefault((int)CounterAnomaly.Stale),
        Unchanged = steps.Unchanged, StepMs = steps.StepMs, Step = steps.Step, IsolatedSteps = steps.Isolated,
        SuspectMs = IsLevel ? 0 : suspectOrAgeMs, PreviousAgeMs = IsLevel ? suspectOrAgeMs : 0,
    };

    public void Restore(AggregationState state, in Periods periods)
    {
        cells = new PeriodCells(periods.NearestTo(state.FirstPeriodMs), [.. state.Cells]);
        previousMs = state.PreviousMs;
        previous = state.Previous;
        suspectOrAgeMs = IsLevel ? state.PreviousAgeMs : state.SuspectMs;
        suspect = state.Suspect;
        peakRate = state.PeakRate;
        beforeReset = state.BeforeReset;
        coveredMs = state.CoveredMs;
        anomalies = state.Anomalies.Count == 0 ? [] : [.. state.Anomalies, state.StaleSteps];
        if (state.Unchanged > 0 || state.StepMs != 0)
            steps = new CounterSteps(state.Unchanged, state.StepMs, state.Step, state.IsolatedSteps);
    }

    private double Scale(double cell, double lengthMs) => Aggregate switch
    {
        SeriesAggregate.Rate => cell * HourMs / lengthMs,
        SeriesAggregate.Share => cell / lengthMs,
        SeriesAggregate.Mean when definition.Layout.CountsGapsAsZero => cell / lengthMs,
        _ => cell,
    };

    // Rounding removes the error that floating-point sums accumulate.
    private bool FillIn(in PeriodCells source, long from, long until, Span<double> values, long firstPeriod, ReadOnlySpan<double> lengths)
    {
        var hasValue = false;
        until = Math.Min(until, Math.Min(source.First + source.Values.Length, firstPeriod + values.Length));
        for (var period = Math.Max(from, Math.Max(source.First, firstPeriod)); period < until; period++)
        {
            var index = (int)(period - firstPeriod);
            if (!double.IsNaN(values[index])) continue;
            var value = Scale(source[period], lengths[index]);
            if (double.IsNaN(value)) continue;
            values[index] = value == 0 ? 0 : Math.Round(value, 9) + 0.0;
            hasValue = true;
        }

        return hasValue;
    }

    private long FirstChangeable(long timeMs, in Periods periods) =>
        periods.IndexOf((double.IsNaN(previous) ? timeMs : Math.Min(timeMs, previousMs)) - 1);

    private void AddDelta(long timeMs, double amount, double lengthMs, in Periods periods)
    {
        if (lengthMs > 0) Cover(timeMs, timeMs + (long)lengthMs, amount / lengthMs, periods);
        else AddTo(periods.IndexOf(timeMs), amount, periods);
    }

    private void AddLevel(long timeMs, double value, in Periods periods)
    {
        // A key that returns before its next sample begins one millisecond after its end, because an end sorts last.
        if (double.IsNaN(previous) && timeMs == previousMs + 1) Cover(previousMs, timeMs, value, periods);
        HoldUntil(timeMs, periods);
        previousMs = timeMs;
        previous = value;
        suspectOrAgeMs = 0;
        Combine(periods.IndexOf(timeMs), value, 0, periods);
    }

    private void AddReading(long timeMs, double reading, bool isStart, in Periods periods)
    {
        if (definition.Layout.TracksTransactions && previous - reading is > 0 and < RoundingKwh) reading = previous;
        if (!double.IsNaN(suspect) && IsPlausible(previousMs, previous, timeMs, reading))
        {
            Count(CounterAnomaly.Glitch);
            suspect = double.NaN;
        }

        ConfirmSuspect(periods);
        // A register that was zero for several readings and then returns to its level has not been reset.
        if (previous == 0 && reading >= beforeReset && RateOf(reading, timeMs - previousMs) > 10 * peakRate && peakRate > 0)
            previous = beforeReset;
        if (reading > 0) beforeReset = double.NaN;

        if (IsPlausible(previousMs, previous, timeMs, reading))
        {
            Grow(previousMs, timeMs, reading - previous, periods);
            steps = steps.After(timeMs, reading - previous, periods.Axis.PeriodMs, out var isStale);
            if (isStale) Count(CounterAnomaly.Stale);
        }
        else if (!double.IsNaN(previous) && !isStart)
        {
            suspectOrAgeMs = timeMs;
            suspect = reading;
            return;
        }

        previousMs = timeMs;
        previous = reading;
    }

    // After a reset, the new reading is growth from zero if the counter has grown about that fast before. Otherwise another meter was
    // installed.
    private void ConfirmSuspect(in Periods periods)
    {
        if (double.IsNaN(suspect)) return;
        var isReset = suspect < previous;
        Count(isReset ? CounterAnomaly.Reset : CounterAnomaly.Jump);
        var isFromZero = suspect > 0 && suspect < previous / 2
            && RateOf(suspect, suspectOrAgeMs - previousMs) <= Math.Min(definition.RateMax, 2 * peakRate);
        Grow(previousMs, suspectOrAgeMs, isFromZero ? suspect : 0, periods);
        beforeReset = isReset ? previous : double.NaN;
        previousMs = suspectOrAgeMs;
        previous = suspect;
        suspect = double.NaN;
    }

    private bool IsPlausible(long fromMs, double from, long toMs, double to) =>
        to >= from && RateOf(to - from, toMs - fromMs) <= definition.RateMax;

    // The floor keeps the resolution of a meter from looking like a jump between two close readings.
    private double RateOf(double increase, long ms) =>
        increase * HourMs / Math.Max(ms, definition.Layout.TracksTransactions ? 60_000 : 1_000);

    private void Grow(long fromMs, long toMs, double increase, in Periods periods)
    {
        var rate = RateOf(increase, toMs - fromMs);
        peakRate = Math.Max(peakRate, rate);
        if (Aggregate == SeriesAggregate.Max) Cover(fromMs, toMs, rate, periods);
        else if (toMs > fromMs) Cover(fromMs, toMs, increase / (toMs - fromMs), periods);
        else if (increase > 0) AddTo(periods.IndexOf(toMs - 1), increase, periods);
    }

    private void Cover(long fromMs, long untilMs, double level, in Periods periods)
    {
        if (periods.Last < long.MaxValue) untilMs = Math.Min(untilMs, periods.StartOf(periods.Last + 1));
        if (untilMs <= fromMs) return;
        for (var period = Math.Max(periods.IndexOf(fromMs), periods.First); periods.StartOf(period) is var startMs
            && startMs < untilMs; period++)
        {
            var ms = Math.Min(untilMs, periods.StartOf(period + 1)) - Math.Max(fromMs, startMs);
            if (ms > 0) Combine(period, level, ms, periods);
        }
    }

    // Accounts for a level that holds for some time within one period.
    private void Combine(long period, double level, long ms, in Periods periods)
    {
        if (period < periods.First || period > periods.Last) return;
        ref var cell = ref cells.At(period, periods.First);
        var isFirst = double.IsNaN(cell);
        switch (Aggregate)
        {
            case SeriesAggregate.Max:
                cell = isFirst ? level : Math.Max(cell, level);
                break;
            case SeriesAggregate.Min:
                cell = isFirst ? level : Math.Min(cell, level);
                break;
            case SeriesAggregate.Last:
                cell = level;
                break;
            case SeriesAggregate.Mean when !definition.Layout.CountsGapsAsZero:
                coveredMs = (isFirst ? 0 : coveredMs) + ms;
                cell = coveredMs == ms ? level : cell + (level - cell) * ms / coveredMs;
                break;
            default:
                cell = (isFirst ? 0 : cell) + level * ms;
                break;
        }
    }

    private void AddTo(long period, double amount, in Periods periods) => Combine(period, amount, 1, periods);

    // The array is replaced, because a clone shares it.
    private void Count(CounterAnomaly anomaly)
    {
        anomalies = anomalies.Length == 0 ? new long[AnomalyKinds] : [.. anomalies];
        anomalies[(int)anomaly]++;
    }
}
