using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Windows.Grids;

/// <summary>
/// One series of a grid as it was measured, before missing values are filled in. A series with one value per key is summed over its keys. Periods
/// are identified by their start on the grid's <see cref="PeriodAxis"/>, where consecutive periods are always <see cref="PeriodMs"/> apart.
/// </summary>
/// <param name="column">The values, or null if no row has the series.</param>
internal sealed class MeasuredSeries(PeriodAxis axis, long newestMs, int count, GridColumn? column)
{
    public PeriodAxis Axis => axis;
    public long PeriodMs => axis.PeriodMs;
    public int Count => count;
    public long NewestMs => newestMs;
    public long OldestMs => newestMs - (count - 1) * PeriodMs;

    /// <summary>The start of the period after the newest one, in Unix milliseconds. A forecast begins with that period.</summary>
    public long NextStartMs => RestoredNextStartMs ?? axis.UtcMs(newestMs + PeriodMs);

    /// <summary>Replaces <see cref="NextStartMs"/> for a series from a checkpoint, whose axis has no time zone.</summary>
    public long? RestoredNextStartMs { get; init; }

    /// <summary>The periods before this one are final.</summary>
    public long FinalUntilMs => newestMs - (ProvisionalPeriods - 1) * PeriodMs;

    private long ProvisionalPeriods { get; init; } = 1;

    private Func<long, int, MeasuredSeries>? ComputeRange { get; init; }

    /// <summary>Returns this series for a window whose periods can still change after they have left it.</summary>
    /// <param name="computeRange">Computes a number of periods, from a given period on, from the window's current state.</param>
    public MeasuredSeries WithHistory(long provisionalPeriods, Func<long, int, MeasuredSeries> computeRange) =>
        new(axis, newestMs, count, column) { ProvisionalPeriods = provisionalPeriods, ComputeRange = computeRange };

    /// <summary>Returns a series with the periods of a range that has just become final or is not final yet, as far as they are known.</summary>
    public MeasuredSeries Covering(long fromMs, long untilMs) =>
        ComputeRange is null || fromMs >= OldestMs || untilMs <= fromMs ? this : ComputeRange(fromMs, (int)((untilMs - fromMs) / PeriodMs));

    /// <summary>Returns the measured value of a period. Returns NaN if the period has none or lies outside the window.</summary>
    public double At(long periodMs)
    {
        if (column is null || periodMs < OldestMs || periodMs > newestMs) return double.NaN;
        var first = (int)((periodMs - OldestMs) / PeriodMs) * column.Width;
        var sum = double.NaN;
        for (var index = first; index < first + column.Width; index++)
            if (!column.IsMissing(index)) sum = double.IsNaN(sum) ? column[index] : sum + column[index];
        return sum;
    }

    /// <summary>Returns the oldest period that has a measured value, or null if no period has one.</summary>
    public long? FindOldestMeasured()
    {
        for (var periodMs = OldestMs; periodMs <= newestMs; periodMs += PeriodMs)
            if (!double.IsNaN(At(periodMs))) return periodMs;
        return null;
    }

    /// <summary>
    /// Returns the baseline forecast "same time yesterday" for a period after the newest one: the measured value a whole number of days earlier, on
    /// the latest day that the window contains. Returns NaN if that period has no measured value.
    /// </summary>
    public double Yesterday(long periodMs) => At(periodMs - YesterdayLag((periodMs - newestMs) / PeriodMs, PeriodMs) * PeriodMs);

    /// <summary>Returns the number of periods from the period that "same time yesterday" reads to the period that it forecasts.</summary>
    /// <param name="lead">The number of periods from the origin to the forecast period.</param>
    public static long YesterdayLag(long lead, long periodMs)
    {
        var day = Math.Max(1, TimeSpan.MillisecondsPerDay / periodMs);
        return (lead + day - 1) / day * day;
    }
}
