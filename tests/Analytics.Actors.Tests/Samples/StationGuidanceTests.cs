using System.Text.Json;
using Analytics.Actors.Samples;
using Analytics.Actors.Tests.Core.Modules;

namespace Analytics.Actors.Tests.Samples;

public class StationGuidanceTests
{
    private static JsonElement? Call(string json) => new StationGuidance().Call(JsonInput.Of(json), CancellationToken.None).Element();

    private static (string? Code, double Points)[] Reasons(JsonElement? result) =>
        [.. result!.Value.GetProperty("reasons").EnumerateArray()
            .Select(reason => (reason.GetProperty("code").GetString(), reason.GetProperty("points").GetDouble()))];

    [Fact]
    public void The_score_is_the_sum_of_points_computed_by_hand()
    {
        // The load of the next three hours is 30 of 120 kW, which gives 40 x 0.75 = 30 points. A gun utilization of 20 % gives 24, and 40 % active
        // equipment gives 9. Two guns became free (one is listed twice, and one order has not ended), which gives 10.
        var result = Call("""
            {"loadForecast": [20, 30, 40, 500], "gridCapacityKw": 120, "peakPowerKw": 60, "gunUtilisation": 0.2, "equipmentAtWorkShare": 0.4,
             "car_order": [{"gunNo": "1", "endChargeTime": "2023-04-01 00:00:01"}, {"gunNo": "1", "endChargeTime": "2023-04-01 00:00:01"},
               {"gunNo": 2, "endChargeTime": "2023-04-01 00:00:01"}, {"gunNo": "3"}]}
            """);
        Reasons(result).ShouldBe([("spare-power", 30), ("free-guns", 24), ("idle-equipment", 9), ("guns-just-freed", 10)]);
        result!.Value.GetProperty("score").GetDouble().ShouldBe(73);
        result.Value.GetProperty("shareKnown").GetDouble().ShouldBe(1);
        result.Value.GetProperty("reasons")[0].GetProperty("text").GetString().ShouldBe("30 kW of 120 kW are expected in the next 3 hours");
    }

    // The other reasons are unknown and give 35 points.
    [Theory]
    [InlineData(50, "0 available", "0 faulted")]
    [InlineData(0, "0 faulted", "0 unavailable")]
    [InlineData(0, "0 available, 5 occupied", "0 available, 5 offline")]
    [InlineData(0, "0 faulted, 5 unknown", "0 offline, 5 unknown")]
    [InlineData(42.5, "0 occupied", "0 available, 5 unknown")]
    [InlineData(62, "0 unknown", "0 unknown")]
    public void The_live_state_replaces_the_utilization(double score, params string[] guns)
    {
        var result = Call($$"""{"gunUtilisation": 0.1, "status": [["Available"]], "availability": {{ReliabilityCalls.View(10, guns)}} }""");
        result!.Value.GetProperty("score").GetDouble().ShouldBe(score);
        Reasons(result).Sum(reason => reason.Points).ShouldBe(score);
        (Reasons(result)[^1].Code == "no-free-gun").ShouldBe(score == 0);
    }

    [Theory]
    [InlineData("""[["Faulted", "SuspendedEV"]]""", 0)]
    [InlineData("""[["fault", "fault"], ["idle", "charging"]]""", 50)]
    [InlineData("""[["01", 255]]""", 50)]
    [InlineData("""[["07", "unknown"]]""", null)]
    public void The_statuses_of_the_gun_topic_alone_give_a_score(string status, int? score)
    {
        var module = new StationGuidance(new GuidanceSettings(new Dictionary<string, string> { ["01"] = "available", ["255"] = "faulted" }));
        var result = module.Call(JsonInput.Of($$"""{"status": {{status}} }"""), CancellationToken.None).Element();
        (result?.GetProperty("score").GetDouble()).ShouldBe(score);
    }

    [Fact]
    public void An_unknown_factor_gives_half_of_its_points()
    {
        var result = Call("""{"gunUtilisation": 1}""");
        Reasons(result).ShouldBe([("spare-power-unknown", 20), ("free-guns", 0), ("idle-equipment-unknown", 7.5), ("guns-just-freed-unknown", 7.5)]);
        result!.Value.GetProperty("score").GetDouble().ShouldBe(35);
        result.Value.GetProperty("shareKnown").GetDouble().ShouldBe(0.3);
    }

    [Fact]
    public void The_expected_load_is_the_mean_if_the_forecast_has_one() =>
        Reasons(Call("""{"loadForecast": [0, 0, 0], "loadMean": [15, 15, 15], "gridCapacityKw": 60}"""))[0].ShouldBe(("spare-power", 30));

    [Fact]
    public void Without_a_grid_capacity_the_peak_of_the_window_is_used()
    {
        var reasons = Reasons(Call("""{"loadForecast": [15, 15, 15], "gridCapacityKw": null, "peakPowerKw": 60}"""));
        reasons[0].ShouldBe(("spare-power", 30));
    }

    [Fact]
    public void Points_stay_within_their_limits()
    {
        var result = Call("""
            {"loadForecast": [900, 900, 900], "gridCapacityKw": 100, "gunUtilisation": -3, "equipmentAtWorkShare": 7,
             "car_order": [{"gunNo": "1", "endChargeTime": "t"}, {"gunNo": "2", "endChargeTime": "t"}, {"gunNo": "3", "endChargeTime": "t"}, {"gunNo": "4", "endChargeTime": "t"}]}
            """);
        Reasons(result).ShouldBe([("spare-power", 0), ("free-guns", 30), ("idle-equipment", 0), ("guns-just-freed", 15)]);
    }

    [Theory]
    [InlineData("{}")]
    [InlineData("""{"car_order": [{"gunNo": "1", "endChargeTime": "t"}]}""")]
    [InlineData("""{"loadForecast": [1, 2], "gunUtilisation": null, "energyKwh": "x"}""")]
    public void Without_either_dependency_result_there_is_no_result(string json) => Call(json).ShouldBeNull();

    [Theory]
    [InlineData("""{"energyKwh": 1, "loadForecast": [1, null, 3], "car_order": {"a": 1}}""")]
    [InlineData("""{"energyKwh": 1, "loadForecast": [1e308, 1e308, 1e308], "gridCapacityKw": 1e-300, "car_order": [null, 5, "x", {"gunNo": "\ud800"}]}""")]
    [InlineData("""{"energyKwh": 1, "loadForecast": "x", "peakPowerKw": [1], "gunUtilisation": {"a": 1}, "equipmentAtWorkShare": true}""")]
    public void Odd_input_still_gives_a_score(string json)
    {
        var score = Call(json)!.Value.GetProperty("score").GetDouble();
        score.ShouldBeInRange(0, 100);
    }

    [Theory]
    [InlineData("null")]
    [InlineData("\"\"")]
    [InlineData("\"0000-00-00 00:00:00\"")]
    [InlineData("\"0001-01-01T00:00:00Z\"")]
    [InlineData("\"1970-01-01 08:00:00\"")]
    public void An_order_whose_end_is_not_set_frees_no_gun(string end)
    {
        var free = Call($$"""{"gridCapacityKw": 100, "loadForecast": [1, 1, 1, 1], "car_order": [{"gunNo": "1", "endChargeTime": "2023-04-01 00:00:01"}]}""");
        var busy = Call($$"""{"gridCapacityKw": 100, "loadForecast": [1, 1, 1, 1], "car_order": [{"gunNo": "1", "endChargeTime": {{end}}}]}""");
        busy!.Value.GetProperty("score").GetDouble().ShouldBeLessThan(free!.Value.GetProperty("score").GetDouble());
    }
}
