using Analytics.Actors.Core.Windows.Grids;

namespace Analytics.Actors.Tool.Evaluation;

/// <summary>Keeps the values of one station that have left a window shorter than a week, because the weekly baselines need them.</summary>
internal sealed class PastWeek
{
    private const long WeekMs = BaselineForecasts.Days * TimeSpan.MillisecondsPerDay;

    private readonly Dictionary<long, double> values = [];
    private readonly Queue<long> periods = new();
    private MeasuredSeries? latest;

    public static bool IsNeeded(MeasuredSeries series) => series.Count * series.PeriodMs < WeekMs;

    /// <summary>Returns the value with which a period left the window, or NaN.</summary>
    public double At(long periodMs) => values.GetValueOrDefault(periodMs, double.NaN);

    /// <summary>Call it after each change of the station's window.</summary>
    public void Observe(MeasuredSeries current)
    {
        if (current.NewestMs < latest?.NewestMs)
        {
            values.Clear();
            periods.Clear();
        }
        else if (latest is not null)
        {
            for (var periodMs = latest.OldestMs; periodMs < current.OldestMs && periodMs <= latest.NewestMs; periodMs += latest.PeriodMs)
                if (values.TryAdd(periodMs, latest.At(periodMs))) periods.Enqueue(periodMs);
        }

        latest = current;
        // A call that was queued or retried has an origin before the newest period, so the week is counted from the oldest period.
        while (periods.TryPeek(out var oldest) && oldest < current.OldestMs - WeekMs) values.Remove(periods.Dequeue());
    }
}
