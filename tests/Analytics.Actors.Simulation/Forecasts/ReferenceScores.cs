using Analytics.Actors.Engine.Forecasts;
using static Analytics.Actors.Simulation.ForecastWorkload;

namespace Analytics.Actors.Simulation;

/// <summary>Computes the scores of <see cref="ForecastWorkload"/> from all rows at once, without windows, ledgers or any other production logic.</summary>
internal static class ReferenceScores
{
    /// <summary>Returns every scored value of the rows. The baseline is null if the day before has no measured value.</summary>
    public static List<(double Forecast, double? Baseline, double Actual)> Of(IEnumerable<LoadRow> rows) =>
        [.. rows.GroupBy(row => row.Station).SelectMany(OfStation)];

    /// <summary>Returns how the scores differ from those of the rows, or null if they are equal.</summary>
    public static string? Compare(IEnumerable<LoadRow> rows, ForecastScores scores)
    {
        var values = Of(rows);
        var known = values.FindAll(value => value.Baseline is not null);
        return Compare("all periods", [.. values.Select(value => (value.Forecast, value.Actual))], scores.All)
            ?? Compare("periods with a baseline", [.. known.Select(value => (value.Forecast, value.Actual))], scores.Compared)
            ?? Compare("baseline", [.. known.Select(value => (value.Baseline!.Value, value.Actual))], scores.Yesterday);
    }

    private static string? Compare(string what, List<(double Forecast, double Actual)> values, ErrorSums sums)
    {
        var expected = new ErrorSums(
            values.Count, values.Sum(value => Math.Abs(value.Forecast - value.Actual)), values.Sum(value => value.Forecast - value.Actual),
            values.Sum(value => Math.Abs(value.Actual)));
        var distance = Math.Abs(sums.AbsoluteError - expected.AbsoluteError) + Math.Abs(sums.Error - expected.Error)
            + Math.Abs(sums.AbsoluteActual - expected.AbsoluteActual);
        return sums.Count == expected.Count && distance < 1e-6 ? null : $"{what}: the sums are {sums}, and must be {expected}";
    }

    private static IEnumerable<(double Forecast, double? Baseline, double Actual)> OfStation(IEnumerable<LoadRow> rows)
    {
        Dictionary<int, double> measured = [], final = [];
        Dictionary<int, double?[]> windowByOrigin = [];
        var newest = 0;
        foreach (var row in rows)
        {
            if (row.Period > newest) final[newest] = measured[newest];
            measured[row.Period] = row.Value;
            newest = Math.Max(newest, row.Period);
            var oldest = newest - Window + 1;
            if (measured.Keys.Min() > oldest) continue;
            windowByOrigin[newest] =
                [.. Enumerable.Range(oldest, Window).Select(period => measured.TryGetValue(period, out var value) ? value : (double?)null)];
        }

        foreach (var (origin, window) in windowByOrigin)
        {
            var forecast = Predict(Array.ConvertAll(window, value => value ?? 0));
            for (var lead = 1; lead <= Horizon; lead++)
            {
                var baseline = window[Window - PeriodsPerDay + (lead - 1) % PeriodsPerDay];
                if (forecast[lead - 1] is { } value && final.TryGetValue(origin + lead, out var actual)) yield return (value, baseline, actual);
            }
        }
    }
}
