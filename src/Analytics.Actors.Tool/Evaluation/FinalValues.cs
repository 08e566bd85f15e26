using Analytics.Actors.Core.Windows.Grids;

namespace Analytics.Actors.Tool.Evaluation;

/// <summary>
/// Keeps the final values of one station's sessions for the baselines, because the input of a call lacks the running sessions.
/// </summary>
internal sealed class FinalValues(int horizon)
{
    private readonly Dictionary<long, double> values = [];
    private readonly Queue<long> periods = new();
    private MeasuredSeries? latest;

    /// <summary>Returns NaN if the period has no recorded value.</summary>
    public double At(long periodMs) => values.GetValueOrDefault(periodMs, double.NaN);

    /// <summary>Call it after each change of the station's window, and before the forecasts that the change completes are scored.</summary>
    public void Observe(MeasuredSeries current)
    {
        if (current.NewestMs < latest?.NewestMs)
        {
            values.Clear();
            periods.Clear();
        }
        else if (latest is not null && current.NewestMs > latest.NewestMs)
        {
            var neededMs = latest.FinalUntilMs - horizon * latest.PeriodMs - BaselineForecasts.Days * TimeSpan.MillisecondsPerDay;
            while (periods.TryPeek(out var oldest) && oldest < neededMs) values.Remove(periods.Dequeue());
            Record(current, latest.FinalUntilMs, Math.Min(current.FinalUntilMs, latest.NewestMs + latest.PeriodMs));
        }

        latest = current;
    }

    /// <summary>Takes the remaining periods as they are, because the records have ended.</summary>
    public void Finish()
    {
        if (latest is not null) Record(latest, latest.FinalUntilMs, latest.NewestMs + latest.PeriodMs);
    }

    private void Record(MeasuredSeries current, long fromMs, long untilMs)
    {
        var known = current.Covering(fromMs, untilMs);
        for (var periodMs = fromMs; periodMs < untilMs; periodMs += known.PeriodMs)
            if (values.TryAdd(periodMs, known.At(periodMs))) periods.Enqueue(periodMs);
    }
}
