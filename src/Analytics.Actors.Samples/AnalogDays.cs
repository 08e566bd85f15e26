namespace Analytics.Actors.Samples;

/// <summary>The forecast of 24 hours. All values are NaN if the history has no value.</summary>
/// <param name="Low">The 0.1 quantile.</param>
/// <param name="High">The 0.9 quantile.</param>
/// <param name="HistoryHours">The number of hours that were used.</param>
internal sealed record LoadDistribution(double[] Low, double[] Median, double[] High, double[] Mean, int HistoryHours);

internal sealed class AnalogDays
{
    public const int Horizon = 24, DaysMax = 28;

    public static LoadDistribution Forecast(double[] history, int incompleteHours, Func<int, bool> isFree) => throw new NotSupportedException();
}
