using Analytics.Actors.Core.Windows.Grids;
using Analytics.Actors.Engine.Forecasts;

namespace Analytics.Actors.Tool.Evaluation;

/// <summary>The baselines' forecasts from one origin. They use only periods that were known at that origin.</summary>
internal sealed class BaselineForecasts
{
    public const int Days = 7;

    private readonly double[] yesterday;

    // For each time of day that the horizon reaches, the values of the latest seven days, newest first.
    private readonly double[] week;
    private readonly int periodsPerDay;
    private readonly long originMs, lengthMs;

    /// <param name="older">Returns the value of a period that has left the window, or NaN.</param>
    public BaselineForecasts(MeasuredSeries basis, int horizon, Func<long, double> older)
    {
        periodsPerDay = PeriodsPerDay(basis.PeriodMs);
        originMs = basis.NewestMs;
        lengthMs = basis.PeriodMs;
        yesterday = new double[horizon];
        week = new double[Math.Min(horizon, periodsPerDay) * Days];
        for (var lead = 0; lead < horizon; lead++) yesterday[lead] = basis.Yesterday(basis.NewestMs + (lead + 1) * basis.PeriodMs);
        for (var index = 0; index < week.Length; index++)
        {
            var periodMs = WeekPeriodMs(index);
            week[index] = ErrorSums.Limit(periodMs < basis.OldestMs ? older(periodMs) : basis.At(periodMs));
        }
    }

    /// <summary>Returns 0 if the period does not divide a day.</summary>
    public static int PeriodsPerDay(long periodMs) =>
        TimeSpan.MillisecondsPerDay % periodMs == 0 ? (int)(TimeSpan.MillisecondsPerDay / periodMs) : 0;

    public double Yesterday(int leadIndex) => yesterday[leadIndex];

    /// <summary>Replaces the values of the origin with the final values of the same periods. A missing value stays missing.</summary>
    public void Use(FinalValues finals)
    {
        for (var lead = 1; lead <= yesterday.Length; lead++)
            Replace(ref yesterday[lead - 1], finals.At(originMs + (lead - MeasuredSeries.YesterdayLag(lead, lengthMs)) * lengthMs));
        for (var index = 0; index < week.Length; index++) Replace(ref week[index], ErrorSums.Limit(finals.At(WeekPeriodMs(index))));

        static void Replace(ref double value, double final)
        {
            if (!double.IsNaN(value) && !double.IsNaN(final)) value = final;
        }
    }

    /// <summary>Writes one value per entry of <see cref="Baseline.All"/>, which is NaN if the baseline has none.</summary>
    public void CopyTo(Span<double> values, int leadIndex)
    {
        var days = DaysOf(leadIndex);
        var sum = 0.0;
        foreach (var value in days) sum += value;
        var lastWeek = days.IsEmpty ? double.NaN : days[Days - 1 - leadIndex / periodsPerDay % Days];
        ReadOnlySpan<double> all = [yesterday[leadIndex], lastWeek, days.IsEmpty ? double.NaN : sum / Days, Quantile(leadIndex, 0.5), 0];
        all.CopyTo(values);
    }

    /// <summary>
    /// Returns the empirical quantile of the same time on seven days, interpolated as by NumPy, or NaN if a day is missing.
    /// </summary>
    public double Quantile(int leadIndex, double level)
    {
        Span<double> sorted = stackalloc double[Days];
        if (DaysOf(leadIndex) is not { IsEmpty: false } days) return double.NaN;
        days.CopyTo(sorted);
        sorted.Sort();
        // NaN sorts first.
        if (double.IsNaN(sorted[0])) return double.NaN;
        var position = level * (Days - 1);
        var below = Math.Min((int)position, Days - 2);
        return sorted[below] + (position - below) * (sorted[below + 1] - sorted[below]);
    }

    private long WeekPeriodMs(int index) => originMs + (index / Days + 1) * lengthMs - (index % Days + 1) * TimeSpan.MillisecondsPerDay;

    private ReadOnlySpan<double> DaysOf(int leadIndex) => periodsPerDay == 0 ? [] : week.AsSpan(leadIndex % periodsPerDay * Days, Days);
}
