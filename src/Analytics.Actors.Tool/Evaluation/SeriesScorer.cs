using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows.Grids;
using Analytics.Actors.Engine.Forecasts;
using Analytics.Actors.Node.Offline;

namespace Analytics.Actors.Tool.Evaluation;

/// <summary>One forecast of a module, with one value per period of the horizon in each list. A missing value is NaN.</summary>
internal sealed record Prediction(double[] Values, double[] Means, SortedList<double, double[]> Quantiles, BaselineForecasts Baselines);

/// <summary>
/// Scores the forecasts that one or more modules make of the same series. Forecasts with the same station and origin wait together for
/// their actual values, so the modules can be compared on the periods that all of them forecast.
/// </summary>
internal sealed class SeriesScorer
{
    private readonly IReadOnlyList<ModuleEvaluation> modules;
    private readonly ForecastFile? file;
    private readonly ActualValues<Origin> actuals;
    private readonly Dictionary<(string Station, long OriginMs), Origin> open = [];
    private readonly Dictionary<string, PastWeek> weeks = new(StringComparer.Ordinal);
    private readonly Dictionary<string, FinalValues> finals = new(StringComparer.Ordinal);
    private readonly int horizonMax;

    public SeriesScorer(IReadOnlyList<ModuleEvaluation> modules, ForecastFile? file)
    {
        this.modules = modules;
        this.file = file;
        horizonMax = modules.Max(module => module.Forecast.Horizon);
        actuals = new ActualValues<Origin>(horizonMax, Complete);
    }

    public ForecastConfiguration Series => modules[0].Forecast;

    /// <summary>The number of origins that wait for actual values.</summary>
    public int OpenCount => open.Count;

    public void Observe(string station, MeasuredSeries current)
    {
        if (Series.IsSessions)
        {
            if (!finals.TryGetValue(station, out var values)) finals.Add(station, values = new FinalValues(horizonMax));
            values.Observe(current);
        }

        actuals.Observe(station, current);
        if (!PastWeek.IsNeeded(current)) return;
        if (!weeks.TryGetValue(station, out var week)) weeks.Add(station, week = new PastWeek());
        week.Observe(current);
    }

    public bool IsWindowFull(string station, MeasuredSeries basis) => actuals.IsWindowFull(station, basis);

    /// <summary>Adds a forecast. It replaces an earlier forecast of the module with the same station and origin.</summary>
    /// <param name="moduleIndex">The module's position in the list that the constructor received.</param>
    /// <param name="result">The result that contains <paramref name="values"/>.</param>
    public void Add(int moduleIndex, string station, MeasuredSeries basis, double[] values, ReadOnlySpan<byte> result)
    {
        if (!open.TryGetValue((station, basis.NewestMs), out var origin))
        {
            open.Add((station, basis.NewestMs), origin = new Origin(basis.Axis, basis.NewestMs, new Prediction?[modules.Count]));
            actuals.Add(station, basis, origin);
        }

        var forecast = modules[moduleIndex].Forecast;
        var week = weeks.GetValueOrDefault(station);
        modules[moduleIndex][origin.Predictions[moduleIndex] is null ? CallFate.Scored : CallFate.Replaced]++;
        origin.Predictions[moduleIndex] = new Prediction(
            values, ForecastValues.ReadMean(result, forecast, values), ForecastValues.ReadQuantiles(result, forecast),
            new BaselineForecasts(basis, values.Length, periodMs => week?.At(periodMs) ?? double.NaN));
    }

    public void Finish(bool isCutOff)
    {
        foreach (var values in finals.Values) values.Finish();
        actuals.Finish(isCutOff);
    }

    private void Complete(string station, Origin origin, double[] actual)
    {
        open.Remove((station, origin.NewestMs));
        if (finals.TryGetValue(station, out var values))
        {
            foreach (var made in origin.Predictions) made?.Baselines.Use(values);
        }

        for (var index = 0; index < modules.Count; index++)
        {
            if (origin.Predictions[index] is not { } prediction) continue;
            var module = modules[index];
            CountUnscored(module, prediction, actual);
            Score(module.Scores, module.Unit, station, origin, prediction, actual);
            if (module.Common is not null && origin.Common(prediction) is { } common)
                Score(module.Common, module.Unit, station, origin, common, actual);
            OfferSample(module, station, origin, prediction, actual);
            file?.Write(module.Name, station, origin.Axis, origin.NewestMs, prediction, actual);
        }
    }

    private static void CountUnscored(ModuleEvaluation module, Prediction prediction, double[] actual)
    {
        for (var lead = 0; lead < prediction.Values.Length; lead++)
        {
            if (double.IsNaN(actual[lead])) module.PeriodsWithoutActual++;
            else if (double.IsNaN(prediction.Values[lead])) module.PeriodsWithoutForecast++;
        }
    }

    private static void Score(ScoreBreakdown scores, SeriesUnit unit, string station, Origin origin, Prediction prediction, double[] actual)
    {
        Span<double> baselines = stackalloc double[Baseline.All.Count];
        for (var lead = 0; lead < prediction.Values.Length; lead++)
        {
            var value = prediction.Values[lead];
            var mean = prediction.Means[lead];
            if (double.IsNaN(actual[lead]) || double.IsNaN(value)) continue;
            prediction.Baselines.CopyTo(baselines, lead);
            scores.Add(station, lead, origin.LocalMs(lead), value, mean, actual[lead], baselines);
            var own = scores.DetailsOf(station);
            foreach (var (level, quantiles) in prediction.Quantiles)
            {
                if (double.IsNaN(quantiles[lead])) continue;
                var score = QuantileScores.Of(level, quantiles[lead], prediction.Baselines.Quantile(lead, level), actual[lead]);
                own.AddQuantile(level, score);
                scores.Details.AddQuantile(level, score);
            }
        }

        if (scores.ClaimDay(station, origin.LocalMs(0)) is { } day) ScoreDay(scores, unit, station, day, prediction, actual);
    }

    private static void ScoreDay(ScoreBreakdown scores, SeriesUnit unit, string station, long day, Prediction prediction, double[] actual)
    {
        var count = scores.PeriodsPerDay;
        if (count == 0 || count > prediction.Values.Length) return;
        var hours = unit.IsAmount ? 1 : 24.0 / count;
        var expected = 0.0;
        var measured = 0.0;
        Span<double> baselines = stackalloc double[Baseline.All.Count], totals = stackalloc double[Baseline.All.Count];
        totals.Clear();
        for (var lead = 0; lead < count; lead++)
        {
            if (double.IsNaN(prediction.Values[lead])) return;
            expected += ErrorSums.Limit(prediction.Means[lead]) * hours;
            measured += ErrorSums.Limit(actual[lead]) * hours;
            prediction.Baselines.CopyTo(baselines, lead);
            for (var index = 0; index < totals.Length; index++) totals[index] += ErrorSums.Limit(baselines[index]) * hours;
        }

        if (!double.IsNaN(expected + measured)) scores.AddDay(station, day, expected, measured, totals);
    }

    private static void OfferSample(ModuleEvaluation module, string station, Origin origin, Prediction prediction, double[] actual)
    {
        if (module.Samples is not null
            && Array.FindLastIndex(actual, prediction.Values.Length - 1, value => !double.IsNaN(value)) is >= 0 and var last)
        {
            module.Samples.Offer(station, origin.LocalMs(0), Enumerable.Range(0, last + 1).Select(lead => new ForecastPoint(
                origin.LocalMs(lead), actual[lead], prediction.Values[lead], prediction.Means[lead],
                prediction.Baselines.Yesterday(lead))));
        }
    }

    private sealed record Origin(PeriodAxis Axis, long NewestMs, Prediction?[] Predictions)
    {
        public long LocalMs(int leadIndex) => Axis.LocalMs(NewestMs + (leadIndex + 1) * Axis.PeriodMs);

        // Returns the part of a prediction that all modules forecast, with the same baselines for all of them. Null if a module has no
        // forecast.
        public Prediction? Common(Prediction own)
        {
            if (Array.IndexOf(Predictions, null) >= 0) return null;
            var horizon = Predictions.Min(prediction => prediction!.Values.Length);
            return new Prediction(
                Shared(prediction => prediction.Values), Shared(prediction => prediction.Means), own.Quantiles, Predictions[0]!.Baselines);

            double[] Shared(Func<Prediction, double[]> select)
            {
                var shared = select(own)[..horizon];
                foreach (var other in Predictions)
                {
                    for (var lead = 0; lead < horizon; lead++)
                        if (double.IsNaN(select(other!)[lead])) shared[lead] = double.NaN;
                }

                return shared;
            }
        }
    }
}
