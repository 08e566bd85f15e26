using System.Text;
using Analytics.Actors.Charging;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Forecasts;

namespace Analytics.Actors.Tests.Tool.Evaluation;

/// <summary>Checks how a <c>forecast</c> declaration is read, and how it selects values from a result.</summary>
public class ForecastDeclarationTests
{
    private const double None = double.NaN;

    private static PipelineReadResult Read(string forecast, string period = "1h", string topic = "LOAD") => ChargingPipeline.Read(Encoding.UTF8.GetBytes($$"""
        {
          "timeZone": "+08:00",
          "topics": {
            "LOAD": { "time": "time", "period": "{{period}}", "window": 7,
                      "shape": { "kind": "grid", "times": "time", "keys": "gunNo", "series": ["gunKw"], "rowSeries": ["kw"] } },
            "PARAMETERS": {}
          },
          "modules": { "m": { "topics": ["{{topic}}"], "forecast": {{forecast}} } }
        }
        """), "pipeline.json");

    [Theory]
    [InlineData("1h", "kw", 24)]
    [InlineData("15min", "gunKw", 96)]
    [InlineData("1d", "kw", 1)]
    [InlineData("1min", "kw", 1_000)]
    public void The_default_horizon_is_a_day(string period, string series, int horizon)
    {
        var forecast = Read($$"""{ "values": "next", "of": "{{series}}" }""", period).Configuration.ShouldNotBeNull().Modules["m"].Forecast!;
        (forecast.Values, forecast.Of, forecast.Topic, forecast.Horizon).ShouldBe(("next", series, "LOAD", horizon));
    }

    [Theory]
    [InlineData("""{ "of": "kw" }""", "LOAD", "values")]
    [InlineData("""{ "values": "next" }""", "LOAD", "grid series")]
    [InlineData("""{ "values": "next", "of": "power" }""", "LOAD", "gunKw")]
    [InlineData("""{ "values": "next", "of": "kw", "horizon": 0 }""", "LOAD", "horizon")]
    [InlineData("""{ "values": "next", "of": "kw", "horizon": 1001 }""", "LOAD", "horizon")]
    [InlineData("""{ "values": "next", "of": "kw" }""", "PARAMETERS", "shape \"grid\"")]
    [InlineData("""{ "values": "next", "of": "kw", "mean": 1 }""", "LOAD", "mean")]
    [InlineData("""{ "values": "next", "of": "kw", "quantiles": "next" }""", "LOAD", "a field of its own")]
    [InlineData("true", "LOAD", "forecast")]
    public void An_invalid_declaration_is_rejected(string forecast, string topic, string message)
    {
        var reading = Read(forecast, topic: topic);
        reading.Configuration.ShouldBeNull();
        string.Join('\n', reading.Problems).ShouldContain(message);
    }

    [Theory]
    [InlineData("""{"next": [1, 2, 3, 4]}""", new[] { 1d, 2, 3 })]
    [InlineData("""{"next": [1]}""", new[] { 1, None, None })]
    [InlineData("""{"other": {"next": [9]}, "next": 5}""", new[] { 5, None, None })]
    [InlineData("""{"next": [null, {"a": [1]}, 3]}""", new[] { None, None, 3 })]
    [InlineData("""{"next": ["1", 1e999, 1e308]}""", new[] { None, None, 1e308 })]
    [InlineData("""{"next": [[1, null, 2], [], [1e308, 1e308]]}""", new[] { 3, None, None })]
    [InlineData("""{"next": "1"}""", null)]
    [InlineData("""{"other": [1]}""", null)]
    public void A_result_gives_one_value_per_period_of_the_horizon(string result, double[]? expected) =>
        Assert.Equal(expected, ForecastValues.Read(Encoding.UTF8.GetBytes(result), new ForecastConfiguration("next", "kw") { Horizon = 3 }));

    [Theory]
    [InlineData("""{"q": {"0.9": [3, 4], "0.10": 1, "0.1": [7, 7], ".5": [[1, 1], null]}}""", "0.1: 1 NaN; 0.5: 2 NaN; 0.9: 3 4")]
    [InlineData("""{"q": {"0": [1], "1": [1], "90": [1], "p90": [1], "NaN": [1], "0.2": {"0.3": [1]}, "0.4": "x", "0.6": [1, 2, [3]], "0.7": [5]}}""",
        "0.6: 1 2; 0.7: 5 NaN")]
    [InlineData("""{"other": {"q": {"0.5": [1]}}, "q": [1, 2]}""", "")]
    [InlineData("{}", "")]
    public void Quantiles_are_read_by_level(string result, string expected)
    {
        var levels = ForecastValues.ReadQuantiles(Encoding.UTF8.GetBytes(result), new ForecastConfiguration("next", "kw") { Horizon = 2, Quantiles = "q" });
        string.Join("; ", levels.Select(level => FormattableString.Invariant($"{level.Key}: {level.Value[0]} {level.Value[1]}"))).ShouldBe(expected);
    }

    [Fact]
    public void Only_a_separate_mean_changes_the_stored_form_of_forecasts()
    {
        static uint Hash(string keys) => Read($$"""{ {{keys}} "values": "next", "of": "kw" }""").Configuration!.Modules["m"].Forecast!.Hash;
        Hash(""" "mean": "next", "quantiles": "q", """).ShouldBe(Hash(""));
        Hash(""" "mean": "expected", """).ShouldNotBe(Hash(""));
    }
}
