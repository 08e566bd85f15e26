namespace Analytics.Actors.Samples;

/// <summary>The forecast of 24 hours. All values are NaN if the history has no value.</summary>
/// <param name="Low">The 0.1 quantile.</param>
/// <param name="High">The 0.9 quantile.</param>
/// <param name="HistoryHours">The number of hours that were used.</param>
internal sealed record LoadDistribution(double[] Low, double[] Median, double[] High, double[] Mean, int HistoryHours);

/// <summary>
/// Forecasts the distribution of a load in each of the next 24 hours. The distribution consists of past values with weights: the same hour
/// and its two neighbours on earlier days, the latest value, and the last 24 hours. Days that resemble the coming day have more weight.
/// </summary>
/// <remarks>The logarithm of each weight is linear in the features below. All differences are relative to the station's mean load, so the
/// same coefficients apply to every station. They minimize the continuous ranked probability score on the first 80% of the Melbourne,
/// Boulder and EPFL data. Hour 0 is the first hour of the forecast, and past hours are negative.</remarks>
internal sealed class AnalogDays
{
    public const int Horizon = 24, DaysMax = 28;

    private const int Day = 24, Week = 7 * Day;

    // The weight of an earlier day. A constant that ends in "Idle" is multiplied by the station's share of idle hours.
    private const double LogAge = -1.03, LogAgeIdle = 0.6, SameWeekday = 1.14, OtherDayType = -0.63;

    // The distances compare the latest value and the last 24 hours with their counterparts before the earlier day.
    private const double StartDistance = -0.35, NearStartDistance = -1.94, NearHours = 6, EveDistance = -0.94;

    // The weight of a neighbouring hour relative to that of its day, and the weight of each of the last 24 hours.
    private const double Neighbour = -0.67, NeighbourIdle = 0.68, Recent = -3.16, RecentIdle = 1.63;

    // The weight of the latest value.
    private const double Latest = 0.72, LatestIdle = -2.04, LatestZero = 1.07, LatestLogLead = -0.71, LatestLogRun = 2.72 / 3,
        LatestLogError = -1.39;

    // Differences below this share of the mean load are noise.
    private const double Tolerance = 0.1;

    private readonly double[] kw, known;

    // Whether each hour from the one before the history to the end of the forecast is on a non-working day.
    private readonly bool[] free;
    private readonly int latest;
    private readonly double scale, idleShare;

    private AnalogDays(double[] kw, Func<int, bool> isFree)
    {
        this.kw = kw;
        free = new bool[1 + kw.Length + Horizon];
        for (var index = 0; index < free.Length; index++) free[index] = isFree(index - 1 - kw.Length);
        known = kw.AsSpan().Contains(double.NaN) ? Array.FindAll(kw, value => !double.IsNaN(value)) : kw;
        latest = kw.AsSpan().LastIndexOfAnyExcept(double.NaN) - kw.Length;
        var level = new Average();
        foreach (var value in known) level.Add(Math.Abs(value));
        scale = level.Value > 0 ? level.Value : 1;
        idleShare = (double)known.AsSpan().Count(0.0) / known.Length;
    }

    /// <param name="history">Hourly values, oldest first. A missing value is NaN.</param>
    /// <param name="incompleteHours">The number of newest hours to ignore.</param>
    /// <param name="isFree">Tells whether an hour is on a non-working day.</param>
    public static LoadDistribution Forecast(double[] history, int incompleteHours, Func<int, bool> isFree)
    {
        var kw = history[Math.Max(0, history.Length - DaysMax * Day)..];
        CollectorOutages.Remove(kw);
        var complete = Math.Max(0, kw.Length - incompleteHours);
        if (kw.AsSpan(0, complete).ContainsAnyExcept(double.NaN)) kw.AsSpan(complete).Fill(double.NaN);
        return new AnalogDays(kw, isFree).Forecast();
    }

    private LoadDistribution Forecast()
    {
        var startDistances = Distances(age => Math.Abs(At(latest - age * Day) - At(latest)));
        var eveDistances = Distances(EveDistanceOf);
        var neighbour = Math.Exp(Neighbour + NeighbourIdle * idleShare);
        var recent = Math.Exp(Recent + RecentIdle * idleShare);
        var run = kw.Length - 1 - Array.FindLastIndex(kw, value => Math.Abs(value - At(latest)) > Tolerance * scale);
        var latestLogWeight = Latest + LatestIdle * idleShare + (At(latest) == 0 ? LatestZero : 0) + LatestLogRun * Math.Log(1 + run);

        var forecast = new LoadDistribution(
            new double[Horizon], new double[Horizon], new double[Horizon], new double[Horizon], known.Length);
        var samples = new WeightedSamples(3 * DaysMax + 1 + Day);
        for (var hour = 0; hour < Horizon; hour++)
        {
            var lead = hour - latest;
            var isFreeDay = IsFree(hour);
            var perStartDistance = StartDistance + NearStartDistance * Math.Exp(-lead / NearHours);
            samples.Clear();
            for (var age = 1; age <= DaysMax && hour - age * Day + 1 >= -kw.Length; age++)
            {
                var past = hour - age * Day;
                var weight = Math.Exp((LogAge + LogAgeIdle * idleShare) * Math.Log(age) + (age % 7 == 0 ? SameWeekday : 0)
                    + (IsFree(past) == isFreeDay ? 0 : OtherDayType) + perStartDistance * startDistances[age - 1]
                    + EveDistance * eveDistances[age - 1]);
                samples.Add(At(past), weight);
                samples.Add(At(past - 1), weight * neighbour);
                samples.Add(At(past + 1), weight * neighbour);
            }

            samples.Add(At(latest),
                Math.Exp(latestLogWeight + LatestLogLead * Math.Log(lead) + LatestLogError * LogPersistenceError(hour)));
            for (var past = -Day; past < 0; past++) samples.Add(At(past), recent);
            forecast.Low[hour] = samples.Quantile(0.1);
            forecast.Median[hour] = samples.Quantile(0.5);
            forecast.High[hour] = samples.Quantile(0.9);
            forecast.Mean[hour] = samples.Mean;
        }

        CorrectEnergy(forecast.Mean);
        return forecast;
    }

    // Compares two errors for this hour on earlier days: that of repeating the value at the time of the forecast, and that of the hour's
    // mean.
    private double LogPersistenceError(int hour)
    {
        Average mean = default, persistence = default, spread = default;
        for (var past = hour - Day; past >= -kw.Length; past -= Day) mean.Add(At(past));
        for (var past = hour - Day; past >= -kw.Length; past -= Day)
        {
            persistence.Add(Math.Abs(At(past) - At(past - hour + latest)));
            spread.Add(Math.Abs(At(past) - mean.Value));
        }

        return Math.Log((persistence.Value + Tolerance * scale) / (spread.Value + Tolerance * scale)) is var error
            && double.IsFinite(error) ? error : 0;
    }

    // Weights that depend on the values bias the energy of a rarely used charger by up to 20%. The energy therefore moves, by the share of
    // idle hours, to an unbiased estimate: the mean of the last week, adjusted for the day type.
    private void CorrectEnergy(double[] mean)
    {
        var sameType = 0.0;
        var anyType = 0.0;
        for (var hour = 0; hour < Horizon; hour++)
        {
            Average any = default, same = default;
            for (var past = hour - Day; past >= -kw.Length; past -= Day)
            {
                any.Add(Math.Abs(At(past)));
                if (IsFree(past) == IsFree(hour)) same.Add(Math.Abs(At(past)));
            }

            if (double.IsNaN(any.Value)) continue;
            sameType += double.IsNaN(same.Value) ? any.Value : same.Value;
            anyType += any.Value;
        }

        var lastWeek = new Average();
        for (var age = 1; age <= Math.Min(Week, known.Length); age++) lastWeek.Add(known[^age]);
        var energy = Horizon * lastWeek.Value * (anyType > 0 ? sameType / anyType : 1);
        var correction = idleShare * (energy - mean.Sum()) / mean.Sum(Math.Abs);
        if (!double.IsFinite(correction)) return;
        var (lowest, highest) = (known.Min(), known.Max());
        foreach (ref var value in mean.AsSpan()) value = Math.Clamp(value + correction * Math.Abs(value), lowest, highest);
    }

    // Returns a distance for each age in days, on a logarithmic scale and minus its mean. A day whose distance is unknown counts as an
    // average day.
    private double[] Distances(Func<int, double> distance)
    {
        var values = new double[DaysMax];
        var mean = new Average();
        for (var age = 1; age <= DaysMax; age++) mean.Add(values[age - 1] = Math.Log(1 + distance(age) / scale));
        foreach (ref var value in values.AsSpan()) value = double.IsFinite(value - mean.Value) ? value - mean.Value : 0;
        return values;
    }

    private double EveDistanceOf(int age)
    {
        var distance = new Average();
        for (var hour = -Day; hour < 0; hour++) distance.Add(Math.Abs(At(hour - age * Day) - At(hour)));
        return distance.Value;
    }

    private double At(int hour) => hour < 0 && hour >= -kw.Length ? kw[kw.Length + hour] : double.NaN;

    private bool IsFree(int hour) => free[1 + kw.Length + hour];

    /// <summary>Skips NaN. Its value is NaN if no term remains.</summary>
    private struct Average
    {
        private double sum;
        private int terms;

        public readonly double Value => sum / terms;

        public void Add(double term)
        {
            if (double.IsNaN(term)) return;
            sum += term;
            terms++;
        }
    }
}
