namespace Analytics.Actors.Tool.Evaluation;

/// <summary>One period of a forecast. A value is NaN if it is unknown.</summary>
internal readonly record struct ForecastPoint(long LocalMs, double Actual, double Forecast, double Mean, double Yesterday);

/// <summary>
/// Keeps the latest forecasts of each station for the charts of a report. It keeps whole forecasts that do not overlap, so that a chart
/// shows all lead times and not only the easiest one.
/// </summary>
internal sealed class ForecastSamples(int horizon)
{
    private readonly int pointsMax = Math.Max(168, horizon);
    private readonly Dictionary<string, (long LastMs, Queue<ForecastPoint> Points)> stations = new(StringComparer.Ordinal);

    public IReadOnlyCollection<ForecastPoint> Of(string station) => stations.TryGetValue(station, out var kept) ? kept.Points : [];

    /// <param name="points">The periods of one forecast in time order. They are enumerated only if the forecast is kept.</param>
    public void Offer(string station, long firstLocalMs, IEnumerable<ForecastPoint> points)
    {
        if (!stations.TryGetValue(station, out var kept)) kept = (long.MinValue, new Queue<ForecastPoint>());
        if (firstLocalMs <= kept.LastMs) return;
        foreach (var point in points)
        {
            if (kept.Points.Count == pointsMax) kept.Points.Dequeue();
            kept.Points.Enqueue(point);
            kept.LastMs = point.LocalMs;
        }

        stations[station] = kept;
    }
}
