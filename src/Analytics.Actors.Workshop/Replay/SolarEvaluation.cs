using System.Globalization;
using System.Text.Json.Nodes;

namespace Analytics.Actors.Workshop.Replay;

/// <summary>
/// Evaluates pv_prediction on two 6 kW plants. At every midnight in the last fifth of the year, the module forecasts 24 hours from the
/// preceding 40 days. The measured irradiance replaces an irradiance forecast. Errors cover all measured hours, including nights.
/// </summary>
internal static class SolarEvaluation
{
    public const string ModuleName = "pv_prediction";

    private const int InputDays = 40, MedianDays = 14;

    private static readonly string[] Methods =
        [ModuleName, "power by irradiance, median of 14 days", "same hour, median of 14 days", "same hour of the day before"];

    public static async Task<StudyTable> RunAsync(StudyRequest request, CancellationToken cancellation)
    {
        var plants = Read(request.Data);
        var errors = Methods.Select(_ => new List<double>()).ToArray();
        await using var module = new StudiedModule(request.Pipeline, ModuleName);
        foreach (var (plant, hours) in plants)
        {
            var times = hours.Keys.Order().ToList();
            var from = times[times.Count * 4 / 5];
            var end = times[^1].AddHours(1);
            var sums = new double[Methods.Length];
            var count = 0;
            for (var midnight = from.Date; midnight < end; midnight = midnight.AddDays(1))
            {
                var result = await module.CallAsync(plant, midnight, Input(hours, midnight), cancellation).ConfigureAwait(false);
                for (var hour = 0; hour < 24; hour++)
                {
                    var time = midnight.AddHours(hour);
                    if (time < from || hours.GetValueOrDefault(time)?.Power is not { } power) continue;
                    double?[] forecasts = [result["pvForecast"]![hour]?.GetValue<double>(), .. Simple(hours, time)];
                    for (var method = 0; method < Methods.Length; method++) sums[method] += Math.Abs((forecasts[method] ?? 0) - power);
                    count++;
                }

                request.Done((errors[0].Count + ((midnight - from) / (end - from))) / plants.Count);
            }

            for (var method = 0; method < Methods.Length; method++) errors[method].Add(sums[method] / count);
        }

        return new StudyTable(
            ModuleName, "Mean absolute error in kW of 24-hour forecasts made at each midnight in the last 20% of a year, using measured irradiance.",
            [.. plants.Keys], [.. Methods.Zip(errors, (method, values) => new StudyRow(method, values))], []);
    }

    private static IEnumerable<double?> Simple(Dictionary<DateTime, SolarHour> hours, DateTime time)
    {
        var past = Enumerable.Range(1, MedianDays).Select(day => hours.GetValueOrDefault(time.AddDays(-day))).OfType<SolarHour>().ToList();
        var ratio = Median(past.Where(hour => hour.Global > 0).Select(hour => hour.Power / hour.Global));
        yield return ratio * hours[time].Global;
        yield return Median(past.Select(hour => hour.Power));
        yield return past.Find(hour => hour.Power is not null)?.Power;
    }

    private static double? Median(IEnumerable<double?> values)
    {
        var known = values.OfType<double>().Order().ToList();
        return known.Count == 0 ? null : known[known.Count / 2];
    }

    /// <summary>Returns the contents of the station's windows at an hour.</summary>
    /// <param name="plants">The number of identical plants at the station.</param>
    internal static JsonObject Input(Dictionary<DateTime, SolarHour> hours, DateTime now, int plants = 1)
    {
        JsonArray List(int until, Func<SolarHour, double?> value) =>
            [.. Enumerable.Range(-InputDays * 24, InputDays * 24 + until).Select(hour =>
                hours.GetValueOrDefault(now.AddHours(hour)) is { } measured ? (JsonNode?)value(measured) : null)];
        return new JsonObject
        {
            ["pvTime"] = StudiedModule.TimeText(now.AddHours(-1)),
            ["pvPreDcPower"] = List(0, hour => hour.Power * plants),
            ["irradianceTime"] = StudiedModule.TimeText(now.AddHours(23)),
            ["directIrradiance"] = List(24, hour => hour.Direct),
            ["diffuseIrradiance"] = List(24, hour => hour.Diffuse),
        };
    }

    /// <summary>The plants by name, each by the hour.</summary>
    internal static Dictionary<string, Dictionary<DateTime, SolarHour>> Read(string directory)
    {
        var table = new DataSetTable(directory, "pv_hourly.csv.gz");
        int plant = table.Column("plant"), time = table.Column("time"), power = table.Column("power_kw");
        int global = table.Column("ghi"), direct = table.Column("dni"), diffuse = table.Column("dhi");
        double? Number(string text) => text.Length == 0 ? null : double.Parse(table.Number(text), CultureInfo.InvariantCulture);
        return table.Rows().GroupBy(row => row[plant]).ToDictionary(
            rows => rows.Key,
            rows => rows.ToDictionary(
                row => table.Time(row[time]),
                row => new SolarHour(Number(row[power]), Number(row[global]), Number(row[direct]), Number(row[diffuse]))));
    }

    /// <summary>The measurements of one hour: power in kW and irradiance in W/m2. Missing values are null.</summary>
    internal sealed record SolarHour(double? Power, double? Global, double? Direct, double? Diffuse);
}
