using Analytics.Actors.Engine.Forecasts;

namespace Analytics.Actors.Tool.Evaluation;

/// <summary>The scores of periods, of daily energy and of quantiles, for one station or for all stations.</summary>
internal sealed class DetailedScores
{
    public BaselineScores Periods { get; } = new();

    /// <summary>The errors of the daily energy, with one value per station and day.</summary>
    public BaselineScores Days { get; } = new();

    /// <summary>The scores by quantile level, lowest level first.</summary>
    public SortedList<double, QuantileScores> Quantiles { get; } = [];

    public void AddQuantile(double level, in QuantileScores scores)
    {
        if (Quantiles.TryGetValue(level, out var sum) || Quantiles.Count < ForecastValues.LevelsMax) Quantiles[level] = sum + scores;
    }
}
