using Analytics.Actors.Core.Forecasts;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows.Grids;
using Analytics.Actors.Node.Offline;

namespace Analytics.Actors.Tool.Cli.Evaluation;

/// <summary>
/// Scores the forecasts that one or more modules make of the same series. Forecasts with the same station and origin wait together for their actual
/// values, so the modules can be compared on the periods that all of them forecast.
/// </summary>
internal sealed class SeriesScorer
{
    private readonly IReadOnlyList<ModuleEvaluation> modules;
    private readonly ActualValues<Origin> actuals;
    private readonly Dictionary<(string Station, long OriginMs), Origin> open = [];

    public SeriesScorer(IReadOnlyList<ModuleEvaluation> modules)
    {
        this.modules = modules;
        actuals = new ActualValues<Origin>(modules.Max(module => module.Forecast.Horizon), Complete);
    }

    public ForecastConfiguration Series => modules[0].Forecast;

    /// <summary>The number of origins that wait for actual values.</summary>
    public int OpenCount => open.Count;

    public void Observe(string station, MeasuredSeries current) => actuals.Observe(station, current);

    public bool IsWindowFull(string station, MeasuredSeries basis) => actuals.IsWindowFull(station, basis);

    /// <summary>Adds a forecast. It replaces an earlier forecast of the module with the same station and origin.</summary>
    /// <param name="moduleIndex">The module's position in the list that the constructor received.</param>
    public void Add(int moduleIndex, string station, MeasuredSeries basis, double[] values)
    {
        if (!open.TryGetValue((station, basis.NewestMs), out var origin))
        {
            open.Add((station, basis.NewestMs), origin = new Origin(basis.Axis, basis.NewestMs, new Prediction?[modules.Count]));
            actuals.Add(station, basis, origin);
        }

        var yesterday = new double[values.Length];
        for (var lead = 0; lead < yesterday.Length; lead++) yesterday[lead] = basis.Yesterday(origin.PeriodMs(lead));
        modules[moduleIndex][origin.Predictions[moduleIndex] is null ? CallFate.Scored : CallFate.Replaced]++;
        origin.Predictions[moduleIndex] = new Prediction(values, yesterday);
    }

    public void Finish() => actuals.Finish();

    private void Complete(string station, Origin origin, double[] actual)
    {
        open.Remove((station, origin.NewestMs));
        for (var index = 0; index < modules.Count; index++)
            if (origin.Predictions[index] is { } prediction) ScorePrediction(modules[index], station, origin, prediction, actual);
    }

    private static void ScorePrediction(ModuleEvaluation module, string station, Origin origin, Prediction prediction, double[] actual)
    {
        for (var lead = 0; lead < prediction.Values.Length; lead++)
        {
            if (double.IsNaN(actual[lead])) module.PeriodsWithoutActual++;
            else if (double.IsNaN(prediction.Values[lead])) module.PeriodsWithoutForecast++;
            else
            {
                var (score, localMs) = (ForecastScores.Of(prediction.Values[lead], prediction.Yesterday[lead], actual[lead]), origin.LocalMs(lead));
                module.Scores.Add(station, lead, localMs, score);
                if (module.Common is not null && origin.IsCommon(lead))
                {
                    var yesterday = origin.Predictions[0]!.Yesterday[lead];
                    module.Common.Add(station, lead, localMs, ForecastScores.Of(prediction.Values[lead], yesterday, actual[lead]));
                }
            }
        }

        if (module.Samples is not null && Array.FindLastIndex(actual, prediction.Values.Length - 1, value => !double.IsNaN(value)) is >= 0 and var last)
        {
            module.Samples.Offer(station, origin.LocalMs(0), Enumerable.Range(0, last + 1)
                .Select(lead => new ForecastPoint(origin.LocalMs(lead), actual[lead], prediction.Values[lead], prediction.Yesterday[lead])));
        }
    }

    private sealed record Prediction(double[] Values, double[] Yesterday);

    private sealed record Origin(PeriodAxis Axis, long NewestMs, Prediction?[] Predictions)
    {
        public long PeriodMs(int leadIndex) => NewestMs + (leadIndex + 1) * Axis.PeriodMs;

        public long LocalMs(int leadIndex) => Axis.LocalMs(PeriodMs(leadIndex));

        public bool IsCommon(int leadIndex)
        {
            foreach (var prediction in Predictions)
                if (prediction is null || leadIndex >= prediction.Values.Length || double.IsNaN(prediction.Values[leadIndex])) return false;
            return true;
        }
    }
}
