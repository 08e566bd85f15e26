using System.Globalization;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Simulation;

/// <summary>One row of a station's load. A later row of the same period replaces it.</summary>
/// <param name="Number">The row's position among the station's rows, which orders the rows of a period.</param>
internal sealed record LoadRow(string Station, int Period, int Number, double Value)
{
    public string ToJson() => JsonSerializer.Serialize(new
    {
        stationId = Station, kw = Value,
        t = DateTime.UnixEpoch.AddMilliseconds(ForecastWorkload.FirstMs + Period * ForecastWorkload.PeriodMs + Number * 1_000)
            .ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture),
    });
}

/// <summary>
/// A pipeline with a forecast, its module, and rows with corrections and gaps. The window is short and the horizon is longer than a day, so actual
/// values leave the window while calls are pending, and the forecasts of one period have different baselines.
/// </summary>
internal static class ForecastWorkload
{
    public const string Topic = "LOAD", Module = "forecast";
    public const int Window = 6, Horizon = 6, PeriodsPerDay = 4, Periods = 60;
    public const long PeriodMs = 6 * 3_600_000, FirstMs = (World.StartMs / PeriodMs - Periods - 20) * PeriodMs;

    public const string Pipeline = """
        {
          "timeZone": "Z",
          "topics": {
            "LOAD": { "start": "earliest", "envelope": "object", "time": "t", "mode": "merge", "period": "6h", "window": 6, "fill": "zero",
              "shape": { "kind": "grid", "times": "t", "rowSeries": ["kw"] } }
          },
          "modules": {
            "forecast": { "topics": ["LOAD"], "forecast": { "values": "next", "of": "kw", "horizon": 6 }, "coalesce": "every", "retries": 10,
              "callTimeout": "5min", "batch": { "kind": "record", "deadline": "10min", "retention": "1s" } }
          }
        }
        """;

    /// <summary>Draws the rows of a station, in the order in which it sends them.</summary>
    public static List<LoadRow> Draw(Random random, string station)
    {
        List<LoadRow> rows = [];
        for (var period = 0; period < Periods; period += random.Next(20) switch { 0 => Window + 1, < 4 => 2, _ => 1 })
        {
            Add(period);
            if (random.Next(4) == 0) Add(Math.Max(0, period - random.Next(Window)));
        }

        return rows;

        void Add(int period) => rows.Add(new LoadRow(station, period, rows.Count, random.Next(-2_000, 50_000) / 100.0));
    }

    /// <summary>The model: it depends on every value of the window, and sometimes has no value for a period.</summary>
    public static double?[] Predict(IReadOnlyList<double> window) =>
        [.. Enumerable.Range(0, Horizon).Select(lead => window[lead] < 0 ? null : (double?)(lead % 2 == 0 ? window[lead] : window.Sum() / 7))];

    public static byte[] ResultOf(ModuleInput input) => Encoding.UTF8.GetBytes(JsonSerializer.Serialize(new
    {
        next = Predict(JsonSerializer.Deserialize<double[]>(input.GetJson("kw").Span)!),
        after = JsonSerializer.Deserialize<string[]>(input.GetJson("t").Span)![^1],
    }));
}
