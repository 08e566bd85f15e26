using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Windows.Samples;

/// <summary>
/// Numbers the periods of an axis, and limits computations to the periods from <paramref name="First"/> to <paramref name="Last"/>.
/// </summary>
internal readonly record struct Periods(PeriodAxis Axis, long First = long.MinValue, long Last = long.MaxValue)
{
    public long IndexOf(long utcMs)
    {
        var period = LocalClock.Floor(Axis.Of(utcMs), Axis.PeriodMs) / Axis.PeriodMs;
        // A boundary inside a repeated or skipped hour must not make the periods run backwards.
        return Axis.Clock.IsFixed ? period : StartOf(period + 1) <= utcMs ? period + 1 : StartOf(period) > utcMs ? period - 1 : period;
    }

    /// <summary>The period whose start is closest to the time. It maps the periods of another time zone to this axis.</summary>
    public long NearestTo(long utcMs)
    {
        var period = IndexOf(utcMs);
        return utcMs - StartOf(period) <= StartOf(period + 1) - utcMs ? period : period + 1;
    }

    public long StartOf(long period) => Axis.UtcMs(period * Axis.PeriodMs);

    /// <summary>The start of the period that contains the time.</summary>
    public long Floor(long utcMs) => StartOf(IndexOf(utcMs));
}

/// <summary>One number per period, for a range of periods that grows on demand. NaN means that a period has no value.</summary>
internal struct PeriodCells(long first, double[] values)
{
    public readonly long First => first;

    public readonly ReadOnlySpan<double> Values => values;

    public readonly double this[long period] => period >= first && period - first < values.Length ? values[period - first] : double.NaN;

    /// <summary>Copies the cells from a period on.</summary>
    public readonly PeriodCells From(long period) =>
        new(Math.Max(first, period), values[(int)Math.Clamp(period - first, 0, values.Length)..]);

    /// <summary>Returns the cell of a period for writing.</summary>
    /// <param name="keptFrom">Cells before this period are dropped when the range has to grow.</param>
    public ref double At(long period, long keptFrom)
    {
        if (period < first || period - first >= values.Length) Grow(period, keptFrom);
        return ref values[period - first];
    }

    private void Grow(long period, long keptFrom)
    {
        var isUnused = values.Length == 0 || first + values.Length <= keptFrom;
        var (from, until) = isUnused
            ? (period, period + 1) : (Math.Min(Math.Max(first, keptFrom), period), Math.Max(first + values.Length, period + 1));
        var spare = 1 + (until - from) / 64;
        if (!isUnused && period < first) from = Math.Max(keptFrom, from - spare);
        else until += spare;

        var grown = new double[until - from];
        for (var index = 0; index < grown.Length; index++) grown[index] = this[from + index];
        first = from;
        values = grown;
    }
}
