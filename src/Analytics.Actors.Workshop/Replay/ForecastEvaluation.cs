using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Windows.Shaping;
using Analytics.Actors.Samples;

namespace Analytics.Actors.Workshop.Replay;

/// <summary>
/// Evaluates load_prediction on measured data against naive forecasts under the same protocol. For each of Melbourne's 37 usable stations,
/// a 24-hour forecast is made at every midnight from only the preceding hours. Errors are measured over the last 20 % of the hours. The
/// module is called through a <see cref="Core.Modules.ModuleInput"/>, as in production.
/// </summary>
internal static class ForecastEvaluation
{
    private const int WindowHours = MelbourneLoad.WindowHours;
    private const int Day = 24;

    private static readonly string[] Methods = [LoadPrediction.ModuleName, "7-day hourly median", "previous day", "previous week"];

    public static StudyTable Run(StudyRequest request)
    {
        var data = MelbourneLoad.Read(request.Data, request.Melbourne);
        var hours = data.Times.Count - data.FirstTestHour;
        var stations = data.Stations.Select((_, station) => Evaluate(data, station)).ToList();
        return new StudyTable(
            LoadPrediction.ModuleName, $"""
                24-hour forecasts made at each midnight for {stations.Count} stations, over {hours} hours {data.TestTime}.
                mae: mean absolute error in kWh. wape: total absolute error divided by total load. Both are averaged over the stations.
                bias: forecast energy divided by actual energy, minus 1. The energy of load_prediction is the sum of loadMean.
                """,
            ["mae", "wape", "bias"],
            [.. Methods.Select((name, method) => new StudyRow(
                name, [Mean(method, 0), Mean(method, 1), (stations.Sum(one => one.ForecastKwh[method]) / stations.Sum(one => one.Kwh)) - 1]))],
            [.. stations.SelectMany(one => one.Rows)])
        {
            Details = new JsonObject
            {
                ["from"] = StudiedModule.TimeText(data.Times[data.FirstTestHour]), ["last"] = StudiedModule.TimeText(data.Times[^1]), ["hours"] = hours,
                ["unit"] = "kWh",
            },
        };

        // Stations without a value are excluded.
        double Mean(int method, int column) =>
            stations.Select(one => one.Rows[method].Values[column]).Where(double.IsFinite).DefaultIfEmpty(double.NaN).Average();
    }

    // Returns a row and the forecast energy for each method, and the actual energy.
    private static (List<StudyRow> Rows, double[] ForecastKwh, double Kwh) Evaluate(MelbourneLoad data, int station)
    {
        var times = data.Times;
        var load = data.Load[station];
        var firstTestHour = data.FirstTestHour;
        var errors = new double[Methods.Length];
        var forecastKwh = new double[Methods.Length];
        double energy = 0;
        var hours = 0;
        // The forecast for the first test day includes hours before the test period. Those hours do not count.
        for (var origin = 0; origin + Day <= times.Count; origin++)
        {
            if (times[origin].Hour != 0 || origin < WindowHours || origin + Day <= firstTestHour) continue;
            var window = load[(origin - WindowHours)..origin];
            var result = data.Forecast(station, origin);
            var mean = Numbers(result, "loadMean");
            double[][] forecasts = [Numbers(result, "loadForecast"), HourlyMedian(window), window[^Day..], window[..Day]];
            for (var hour = Math.Max(0, firstTestHour - origin); hour < Day; hour++)
            {
                var actual = load[origin + hour];
                energy += actual;
                hours++;
                for (var method = 0; method < forecasts.Length; method++)
                {
                    errors[method] += Math.Abs(forecasts[method][hour] - actual);
                    forecastKwh[method] += (method == 0 ? mean : forecasts[method])[hour];
                }
            }
        }

        double OverLoad(double kwh) => energy == 0 ? double.NaN : kwh / energy;
        var rows = Methods.Select((name, method) => new StudyRow(
            name, [errors[method] / hours, OverLoad(errors[method]), OverLoad(forecastKwh[method]) - 1], data.Stations[station]));
        return ([.. rows], forecastKwh, energy);
    }

    private static double[] Numbers(JsonFragment result, string field) => JsonSerializer.Deserialize<double[]>(result.GetJson(field).Span)!;

    private static double[] HourlyMedian(double[] window) => [.. Enumerable.Range(0, Day).Select(hour =>
    {
        var values = Enumerable.Range(0, WindowHours / Day).Select(day => window[day * Day + hour]).Order().ToList();
        return values[values.Count / 2];
    })];
}
