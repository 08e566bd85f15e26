using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Core.Windows.Samples;

/// <summary>Irregular readings of a counter. The numbers index persisted counts.</summary>
internal enum CounterAnomaly { Glitch = 0, Reset = 1, Jump = 2, Stale = 3 }

/// <summary>
/// Computes one <see cref="Aggregation"/> of one key from its samples in time order. The result depends only on that sequence, and so not
/// on the order in which the samples arrived.
/// </summary>
internal class Aggregator(Aggregation definition)
{
    public const int AnomalyKinds = 4;
    private protected const double HourMs = 3_600_000;

    private PeriodCells cells = new(0, []);
    private long coveredMs;

    // A partial copy has only the cells from this period on. It reads the earlier cells from the original.
    private long cellsFrom = long.MinValue;
    private Aggregator? original;

    private Cadence cadence;

    public virtual ReadOnlySpan<long> Anomalies => [];

    /// <summary>The time until which the last sample can still contribute to a period.</summary>
    public virtual long NeededUntilMs => double.IsNaN(Previous) ? long.MinValue : Kind switch
    {
        SeriesKind.State => long.MaxValue,
        SeriesKind.Gauge => HeldUntilMs,
        _ => PreviousMs,
    };

    /// <summary>
    /// The earliest time that a later sample can change. Only a counter changes earlier periods, back to its last confirmed reading.
    /// </summary>
    public virtual long OpenFromMs => long.MaxValue;

    public Cadence Cadence => cadence;

    /// <summary>The periods that end after this time lack a value that the key is expected to send.</summary>
    public virtual long AwaitedFromMs => cadence is { LastMs: not 0, IntervalMs: > 0 } ? cadence.LastMs + cadence.IntervalMs : long.MaxValue;

    private protected Aggregation Definition => definition;

    /// <summary>The last value, or NaN if there is none.</summary>
    private protected double Previous { get; set; } = double.NaN;

    private protected long PreviousMs { get; set; }

    /// <summary>
    /// A counter stores the time of its suspect reading here. A gauge stores how old its previous value was when another station handed it over.
    /// They share one field because every series of every key has an aggregator.
    /// </summary>
    private protected long SuspectOrAgeMs { get; set; }

    /// <summary>The time of the last sample that was taken.</summary>
    private protected virtual long LastMs => PreviousMs;

    public long SizeBytes => 160 + cells.Values.Length * sizeof(double);

    private long HeldUntilMs => PreviousMs - SuspectOrAgeMs + definition.Sampling.MaxGapMs;
    private SeriesKind Kind => definition.Sampling.Kind;
    private bool IsLevel => Kind is SeriesKind.Gauge or SeriesKind.State;
    private protected SeriesAggregate Aggregate => definition.Sampling.Aggregate;

    public static Aggregator For(Aggregation definition) =>
        definition.Sampling.Kind == SeriesKind.Counter ? new CounterAggregator(definition) : new Aggregator(definition);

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
        var isOutdated = !double.IsNaN(Previous) && timeMs < LastMs;
        if (!double.IsNaN(value) && !isIdle && !isOutdated)
        {
            if (Kind == SeriesKind.Delta)
                AddDelta(timeMs, value, definition.LengthColumn < 0 ? 0 : values[definition.LengthColumn], periods);
            else AddValue(sample, value, periods);
            var isRegular = Kind != SeriesKind.State && definition.LengthColumn < 0;
            if (Kind == SeriesKind.Counter) cadence = cadence.After(timeMs, periods.Axis.PeriodMs);
            else if (isRegular) cadence = cadence.SteadyAfter(timeMs, periods.Axis.PeriodMs);
        }

        // Any message shows that the device is alive, so the period is 0 kW unless a measurement says otherwise.
        if (definition.Layout.TracksTransactions && Aggregate == SeriesAggregate.Mean) AddTo(periods.IndexOf(timeMs), 0, periods);
    }

    /// <summary>Ends the current run of samples at this time. Nothing is held or interpolated beyond it.</summary>
    public virtual void Interrupt(long timeMs, in Periods periods)
    {
        HoldUntil(timeMs, periods);
        cadence = cadence with { LastMs = 0 };
        // Without a previous value, this time marks the end of a key that may return.
        if (IsLevel && !double.IsNaN(Previous)) PreviousMs = 0;
        Previous = double.NaN;
    }

    /// <summary>Takes a sample that marks the arrival of the key from another station, or its departure.</summary>
    public virtual void HandOver(in Sample sample, ReadOnlySpan<double> values, in Periods periods)
    {
        if (sample.Phase == SamplePhase.PeakRate)
        {
            var value = values[definition.Column];
            if (Kind == SeriesKind.Gauge && value >= 0 && PreviousMs == sample.TimeMs) SuspectOrAgeMs = (long)value;
            return;
        }

        if (sample.Phase == SamplePhase.Suspend)
        {
            if (Kind == SeriesKind.State) Interrupt(sample.TimeMs, periods);
            return;
        }

        // The next station has the levels of a period that begins with the departure.
        Interrupt(sample.TimeMs, periods);
        if (!IsLevel) return;
        PreviousMs = sample.TimeMs;
        var period = periods.IndexOf(sample.TimeMs);
        if (periods.StartOf(period) == sample.TimeMs && !double.IsNaN(cells[period]))
            cells.At(period, periods.First) = double.NaN;
    }

    /// <summary>Extends the last value of a gauge or state to this time, and counts the last rise of a counter. No further sample may follow.</summary>
    public virtual void HoldUntil(long timeMs, in Periods periods)
    {
        if (double.IsNaN(Previous) || !IsLevel) return;
        var untilMs = Kind == SeriesKind.Gauge ? Math.Min(timeMs, HeldUntilMs) : timeMs;
        Cover(PreviousMs, untilMs, Previous, periods);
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

    public virtual AggregationState Save(in Periods periods) => new()
    {
        FirstPeriodMs = periods.StartOf(cells.First), Cells = { cells.Values.ToArray() }, PreviousMs = PreviousMs, Previous = Previous,
        Suspect = double.NaN, BeforeReset = double.NaN, CoveredMs = coveredMs, PreviousAgeMs = IsLevel ? SuspectOrAgeMs : 0,
        ReportedMs = cadence.LastMs, IntervalMs = cadence.IntervalMs,
    };

    public virtual void Restore(AggregationState state, in Periods periods)
    {
        cells = new PeriodCells(periods.NearestTo(state.FirstPeriodMs), [.. state.Cells]);
        PreviousMs = state.PreviousMs;
        Previous = state.Previous;
        SuspectOrAgeMs = state.PreviousAgeMs;
        cadence = new Cadence(state.ReportedMs, state.IntervalMs);
        coveredMs = state.CoveredMs;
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
        periods.IndexOf((double.IsNaN(Previous) ? timeMs : Math.Min(timeMs, PreviousMs)) - 1);

    private void AddDelta(long timeMs, double amount, double lengthMs, in Periods periods)
    {
        if (lengthMs > 0) Cover(timeMs, timeMs + (long)lengthMs, amount / lengthMs, periods);
        else AddTo(periods.IndexOf(timeMs), amount, periods);
    }

    private protected virtual void AddValue(in Sample sample, double value, in Periods periods)
    {
        var timeMs = sample.TimeMs;
        // A key that returns before its next sample begins one millisecond after its end, because an end sorts last.
        if (double.IsNaN(Previous) && timeMs == PreviousMs + 1) Cover(PreviousMs, timeMs, value, periods);
        HoldUntil(timeMs, periods);
        PreviousMs = timeMs;
        Previous = value;
        SuspectOrAgeMs = 0;
        Combine(periods.IndexOf(timeMs), value, 0, periods);
    }

    private protected void Cover(long fromMs, long untilMs, double level, in Periods periods)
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

    private protected void AddTo(long period, double amount, in Periods periods) => Combine(period, amount, 1, periods);
}
