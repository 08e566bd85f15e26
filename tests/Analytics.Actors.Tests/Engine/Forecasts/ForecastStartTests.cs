using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using static Analytics.Actors.Tests.Engine.CoreNode;

namespace Analytics.Actors.Tests.Engine.Forecasts;

/// <summary>Tests the fields <c>forecast_start</c> and <c>forecast_starts</c> of uploads and single results.</summary>
public class ForecastStartTests
{
    private const string Forecast = """ "forecast": { "values": "next", "of": "kw" } """, Next = """{"next":[1]}""";

    [Theory]
    [InlineData("+08:00", "1h", "record", "2025-09-01T10:30:00", "2025-09-01T03:00:00Z")]
    [InlineData("+05:30", "1h", "none", "2025-09-01T10:30:00", "2025-09-01T05:30:00Z")]
    [InlineData("Europe/Berlin", "1h", "record", "2025-09-01T10:30:00", "2025-09-01T09:00:00Z")]
    [InlineData("Europe/Berlin", "1d", "none", "2025-10-26T10:30:00", "2025-10-26T23:00:00Z")]
    public void A_forecast_starts_after_the_newest_period_of_its_own_input_even_after_a_restart(
        string zone, string period, string batch, string row, string start)
    {
        var node = new CoreNode(Build($$""" {{Forecast}}, "batch": "{{batch}}" """, zone, period)).Hold("m");
        var time = DateTime.Parse(row, CultureInfo.InvariantCulture);
        node.Produce("T", Rows(("S1", time)));
        node.Produce("T", Rows(("S1", time.AddDays(1))));
        node.Module("m", _ => Result(Next)).Restart();
        node.Uploads("m").Select(upload => (long?)upload["forecast_start"]).ShouldBe([Seconds(start), Seconds(start) + 86_400]);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(5)]
    public void A_batch_names_the_stations_with_other_starts_and_each_revision_has_its_own(int shards)
    {
        var node = new CoreNode(Build(Forecast), new CoreNodeOptions { Shards = shards }).Hold("m");
        var (time, start) = (new DateTime(2025, 9, 1, 10, 30, 0), Seconds("2025-09-01T11:00:00Z"));
        node.Produce("T", Rows(("S1", time), ("S2", time.AddHours(-2)), ("S3", time), ("S4", time.AddHours(1))));
        foreach (var station in (string[])["S2", "S1", "S3"]) node.Complete("m", station, Result(Next));
        node.Restart();
        node.Advance(120_000);
        node.Module("m", _ => Result(Next)).Restart();
        node.Advance(5_000);
        node.Uploads("m").Select(upload => ((long?)upload["forecast_start"], upload["forecast_starts"]?.ToJsonString()))
            .ShouldBe([(start, $$"""{"S2":{{start - 7_200}}}"""), (start + 3_600, null)]);
    }

    [Fact]
    public void A_module_without_a_forecast_has_no_start()
    {
        var node = new CoreNode(Build(""" "batch": "record" """)).Module("m", _ => Result(Next));
        node.Produce("T", Rows(("S1", new DateTime(2025, 9, 1, 10, 30, 0))));
        node.Upload("m").ToJsonString().ShouldNotContain("forecast_start");
    }

    private static long Seconds(string time) => DateTimeOffset.Parse(time, CultureInfo.InvariantCulture).ToUnixTimeSeconds();

    private static string Rows(params (string Station, DateTime Time)[] rows) =>
        JsonSerializer.Serialize(rows.Select(row => new { stationId = row.Station, t = row.Time, kw = 10 }));

    private static string Build(string options, string zone = "Z", string period = "1h")
    {
        var pipeline = JsonNode.Parse(SmallPipelines.Build(
            $$"""
            "T": { "envelope": "list", "time": "t", "period": "{{period}}", "window": 3, "fill": "zero", "mode": "merge",
              "shape": { "kind": "grid", "times": "t", "rowSeries": ["kw"] } }
            """,
            $$""" "m": { "topics": ["T"], "coalesce": "every", {{options}} } """))!;
        pipeline["timeZone"] = zone;
        return pipeline.ToJsonString();
    }
}
