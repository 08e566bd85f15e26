using System.Diagnostics.Metrics;
using Analytics.Actors.Engine.Forecasts;

namespace Analytics.Actors.Node.Metrics;

/// <summary>
/// The counters from which queries compute the errors of forecasts for any time range. The label <c>yesterday</c> separates the periods for
/// which the baseline has a value, so that a query can compare a module with the baseline on the same periods.
/// </summary>
internal sealed class ForecastMetrics(Meter meter)
{
    private const string Labels = "by module and by whether the baseline \"same time yesterday\" is known or missing for the period.";

    private readonly Counter<long> values = meter.CreateCounter<long>("data_analysis_forecast_values_total", null,
        "Forecast values that were compared with a measured value, " + Labels);

    private readonly Counter<double> absoluteError = meter.CreateCounter<double>("data_analysis_forecast_absolute_error_total", null,
        "Sum of the absolute errors of the scored forecast values, " + Labels);

    private readonly Counter<double> actual = meter.CreateCounter<double>("data_analysis_forecast_actual_total", null,
        "Sum of the absolute measured values that forecast values were compared with, " + Labels);

    private readonly Counter<double> error = meter.CreateCounter<double>("data_analysis_forecast_error_total", null,
        "Sum of the amounts by which forecast values were too high (direction over) or too low (direction under), by module.");

    private readonly Counter<double> yesterdayError = meter.CreateCounter<double>(
        "data_analysis_forecast_yesterday_absolute_error_total", null,
        "Sum of the absolute errors of the baseline \"same time yesterday\" in the scored periods for which it is known, by module.");

    public void Add(string module, in ForecastScores scores)
    {
        var all = scores.All;
        var compared = scores.Compared;
        var name = new KeyValuePair<string, object?>("module", module);
        Add(name, "known", compared.Count, compared.AbsoluteError, compared.AbsoluteActual);
        if (all.Count > compared.Count)
            Add(name, "missing", all.Count - compared.Count, all.AbsoluteError - compared.AbsoluteError,
                all.AbsoluteActual - compared.AbsoluteActual);
        yesterdayError.Add(scores.Yesterday.AbsoluteError, name);
        error.Add(NotNegative((all.AbsoluteError + all.Error) / 2), name, new("direction", "over"));
        error.Add(NotNegative((all.AbsoluteError - all.Error) / 2), name, new("direction", "under"));
    }

    // Rounding can leave a difference just below zero, and Prometheus takes any decrease of a counter for a restart.
    private static double NotNegative(double amount) => Math.Max(0, amount);

    private void Add(KeyValuePair<string, object?> module, string yesterday, long count, double errorSum, double actualSum)
    {
        var label = new KeyValuePair<string, object?>("yesterday", yesterday);
        values.Add(count, module, label);
        absoluteError.Add(NotNegative(errorSum), module, label);
        actual.Add(NotNegative(actualSum), module, label);
    }
}
