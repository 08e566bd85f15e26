using Analytics.Actors.Core.Windows.Grids;

namespace Analytics.Actors.Node.Offline;

/// <summary>
/// Holds forecasts until the values that they predict have been measured. A period's value is final before <see cref="MeasuredSeries.FinalUntilMs"/>,
/// or when the records end.
/// </summary>
/// <typeparam name="T">What the caller keeps per forecast.</typeparam>
/// <param name="completed">Receives each forecast with one actual value per period, which is NaN if the period has no measured value. The forecasts
/// of a station complete in the order in which they were added.</param>
internal sealed class ActualValues<T>(int horizon, Action<string, T, double[]> completed)
{
    private readonly Dictionary<string, StationForecasts> stations = new(StringComparer.Ordinal);

    /// <summary>Returns true if the station's measurements began no later than the oldest period of this window.</summary>
    public bool IsWindowFull(string station, MeasuredSeries basis) => (Of(station).FirstMeasuredMs ??= basis.FindOldestMeasured()) <= basis.OldestMs;

    /// <summary>Adds a forecast of the periods after the newest period of <paramref name="basis"/>.</summary>
    public void Add(string station, MeasuredSeries basis, T forecast)
    {
        var actual = new double[horizon];
        Array.Fill(actual, double.NaN);
        var forecasts = Of(station);
        // A call that was queued or retried can begin after some of its periods have become final.
        if (forecasts.Latest is { } latest)
        {
            for (var lead = 1; lead <= horizon && basis.NewestMs + lead * basis.PeriodMs < latest.FinalUntilMs; lead++)
                actual[lead - 1] = latest.At(basis.NewestMs + lead * basis.PeriodMs);
        }

        forecasts.Pending.Enqueue(new PendingForecast(forecast, basis.NewestMs, actual));
    }

    /// <summary>Takes the actual values from the station's current window. Call it after each change of that window.</summary>
    public void Observe(string station, MeasuredSeries current)
    {
        var forecasts = Of(station);
        if (current.FindOldestMeasured() is { } oldestMs) forecasts.FirstMeasuredMs = Math.Min(forecasts.FirstMeasuredMs ?? oldestMs, oldestMs);
        if (forecasts.Latest is { } previous && current.NewestMs > previous.NewestMs)
            Record(forecasts, previous, current, Math.Min(current.FinalUntilMs, previous.NewestMs + (horizon + 1) * current.PeriodMs));

        // The window moves back if it was cleared, for example after a row with a wrong date. Its forecasts would block all later ones.
        if (current.NewestMs < forecasts.Latest?.NewestMs) CompleteAll(station, forecasts);
        forecasts.Latest = current;
        while (forecasts.Pending.TryPeek(out var oldest) && oldest.OriginMs + horizon * current.PeriodMs < current.FinalUntilMs)
            completed(station, forecasts.Pending.Dequeue().Forecast, oldest.Actual);
    }

    /// <summary>Completes all remaining forecasts, because the records have ended.</summary>
    /// <param name="isCutOff">True if later records exist. Running sessions are then missing, so their periods get no actual value.</param>
    public void Finish(bool isCutOff = false)
    {
        foreach (var (station, forecasts) in stations) CompleteAll(station, forecasts, isCutOff);
    }

    private void CompleteAll(string station, StationForecasts forecasts, bool isCutOff = false)
    {
        if (forecasts.Latest is { } latest && !(isCutOff && latest.FinalUntilMs < latest.NewestMs))
            Record(forecasts, latest, latest, latest.NewestMs + latest.PeriodMs);
        while (forecasts.Pending.TryDequeue(out var pending)) completed(station, pending.Forecast, pending.Actual);
    }

    // Takes the periods that were not final in the previous window. After a gap, its newest period may have left the current window.
    private void Record(StationForecasts forecasts, MeasuredSeries previous, MeasuredSeries current, long untilMs)
    {
        if (forecasts.Pending.Count == 0) return;
        var fromMs = Math.Max(previous.FinalUntilMs, forecasts.Pending.Min(pending => pending.OriginMs) + current.PeriodMs);
        var known = current.Covering(fromMs, untilMs);
        foreach (var pending in forecasts.Pending)
        {
            for (var lead = (int)Math.Clamp((fromMs - pending.OriginMs) / known.PeriodMs, 1, horizon + 1); lead <= horizon; lead++)
            {
                var periodMs = pending.OriginMs + lead * known.PeriodMs;
                if (periodMs >= untilMs) break;
                pending.Actual[lead - 1] = (periodMs == previous.NewestMs && periodMs < known.OldestMs ? previous : known).At(periodMs);
            }
        }
    }

    private StationForecasts Of(string station)
    {
        if (!stations.TryGetValue(station, out var forecasts)) stations.Add(station, forecasts = new StationForecasts());
        return forecasts;
    }

    private readonly record struct PendingForecast(T Forecast, long OriginMs, double[] Actual);

    private sealed class StationForecasts
    {
        public Queue<PendingForecast> Pending { get; } = new();
        public MeasuredSeries? Latest { get; set; }
        public long? FirstMeasuredMs { get; set; }
    }
}
