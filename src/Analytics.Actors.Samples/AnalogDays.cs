namespace Analytics.Actors.Samples;

/// <summary>The forecast of 24 hours. All values are NaN if the history has no value.</summary>
/// <param name="Low">The 0.1 quantile.</param>
/// <param name="High">The 0.9 quantile.</param>
/// <param name="HistoryHours">The number of hours that were used.</param>
internal sealed record LoadDistribution(double[] Low, double[] Median, double[] High, double[] Mean, int HistoryHours);

/// <summary>
/// Forecasts the distribution of a load in each of the next 24 hours. The distribution consists of past values with weights: the same hour and its two
/// neighbours on earlier days, and the latest value. Days that resemble the coming day have more weight.
/// </summary>
/// <remarks>The logarithm of each weight is linear in the features below. All differences are relative to the station's mean load, so the same
/// coefficients apply to every station.</remarks>
internal static class AnalogDays
{
    public const int Horizon = 24, DaysMax = 28;

    private const int Day = 24;

    // The weight of an earlier day.
    private const double LogAge = -0.5, SameWeekday = 0.5, OtherDayType = -0.7, StartDistance = -0.3, NearStartDistance = -2, NearHours = 6;

    // The weight of a neighbouring hour relative to that of its day, and the weight of the latest value.
    private const double Neighbour = -1.5, Latest = 2, LatestLogLead = -1.5;

    /// <param name="history">Hourly values, oldest first. A missing value is NaN.</param>
    /// <param name="incompleteHours">The number of newest hours to ignore.</param>
    /// <param name="isFree">Tells whether an hour is on a non-working day. Hour 0 is the first hour of the forecast.</param>
    public static LoadDistribution Forecast(double[] history, int incompleteHours, Func<int, bool> isFree)
    {
        var kw = history[Math.Max(0, history.Length - DaysMax * Day)..];
        CollectorOutages.Remove(kw);
        var complete = Math.Max(0, kw.Length - incompleteHours);
        if (kw.AsSpan(0, complete).ContainsAnyExcept(double.NaN)) kw.AsSpan(complete).Fill(double.NaN);
        var latest = kw.AsSpan().LastIndexOfAnyExcept(double.NaN) - kw.Length;
        var known = Array.FindAll(kw, value => !double.IsNaN(value));
        var scale = known.Length > 0 && known.Average(Math.Abs) is > 0 and var level ? level : 1;
        var startDistances = Centered(age => Math.Log(1 + Math.Abs(At(latest - age * Day) - At(latest)) / scale));

        var forecast = new LoadDistribution(new double[Horizon], new double[Horizon], new double[Horizon], new double[Horizon], known.Length);
        var samples = new WeightedSamples(3 * DaysMax + 1);
        for (var hour = 0; hour < Horizon; hour++)
        {
            var (lead, isFreeDay) = (hour - latest, isFree(hour));
            var perStartDistance = StartDistance + NearStartDistance * Math.Exp(-lead / NearHours);
            samples.Clear();
            for (var age = 1; age <= DaysMax && hour - age * Day + 1 >= -kw.Length; age++)
            {
                var past = hour - age * Day;
                var weight = Math.Exp(LogAge * Math.Log(age) + (age % 7 == 0 ? SameWeekday : 0) + (isFree(past) == isFreeDay ? 0 : OtherDayType)
                    + perStartDistance * startDistances[age - 1]);
                samples.Add(At(past), weight);
                samples.Add(At(past - 1), weight * Math.Exp(Neighbour));
                samples.Add(At(past + 1), weight * Math.Exp(Neighbour));
            }

            samples.Add(At(latest), Math.Exp(Latest + LatestLogLead * Math.Log(lead)));
            (forecast.Low[hour], forecast.Median[hour], forecast.High[hour]) = (samples.Quantile(0.1), samples.Quantile(0.5), samples.Quantile(0.9));
            forecast.Mean[hour] = samples.Mean;
        }

        return forecast;

        double At(int hour) => hour < 0 && hour >= -kw.Length ? kw[kw.Length + hour] : double.NaN;
    }

    // Returns a feature for each age in days, minus its mean. A day for which it is unknown gets 0, so that it counts as an average day.
    private static double[] Centered(Func<int, double> feature)
    {
        double[] values = [.. Enumerable.Range(1, DaysMax).Select(feature)];
        var mean = values.Where(double.IsFinite).DefaultIfEmpty().Average();
        return Array.ConvertAll(values, value => double.IsFinite(value) ? value - mean : 0);
    }
}
