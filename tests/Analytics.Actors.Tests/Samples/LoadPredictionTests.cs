using System.Globalization;
using System.Text.Json;
using Analytics.Actors.Samples;
using Analytics.Actors.Tests.Core.Modules;

namespace Analytics.Actors.Tests.Samples;

public class LoadPredictionTests
{
    private static JsonElement? Call(string json) => new LoadPrediction().Call(JsonInput.Of(json), CancellationToken.None).Element();

    private static string Times(string first, int count) => JsonSerializer.Serialize(Enumerable.Range(0, count).Select(hour =>
        DateTime.Parse(first, CultureInfo.InvariantCulture).AddHours(hour).ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture)));

    private static string Numbers(int count, double value) => JsonSerializer.Serialize(Enumerable.Repeat(value, count));

    [Fact]
    public void The_result_has_every_documented_field()
    {
        var result = Call($$"""
            {"gridCapacity": 630, "sendTime": {{Times("2023-04-01 00:00:00", 168)}}, "outputPowerPerStationAvg": {{Numbers(168, 12.5)}}}
            """)!.Value;
        result.GetProperty("loadForecast").EnumerateArray().Select(value => value.GetDouble()).ShouldBe(Enumerable.Repeat(12.5, 24));
        result.GetProperty("loadMean").GetRawText().ShouldBe(Numbers(24, 12.5));
        result.GetProperty("loadQuantiles").EnumerateObject().Select(level => (level.Name, level.Value.GetRawText()))
            .ShouldBe([("0.1", Numbers(24, 12.5)), ("0.5", Numbers(24, 12.5)), ("0.9", Numbers(24, 12.5))]);
        var times = result.GetProperty("forecastTime").EnumerateArray().Select(value => value.GetString()).ToList();
        times.Count.ShouldBe(24);
        times[0].ShouldBe("2023-04-08 00:00:00");
        times[23].ShouldBe("2023-04-08 23:00:00");
        result.GetProperty("unit").GetString().ShouldBe("kW");
        result.GetProperty("method").GetString().ShouldBe("analog-days/2");
        result.GetProperty("historyHours").GetInt32().ShouldBe(168);
        result.GetProperty("forecastEnergyKwh").GetDouble().ShouldBe(300);
        result.GetProperty("forecastPeakKw").GetDouble().ShouldBe(12.5);
        result.GetProperty("gridCapacityKw").GetDouble().ShouldBe(630);
    }

    [Fact]
    public void Without_a_station_series_the_guns_are_summed_and_missing_ones_add_nothing()
    {
        var result = Call("""
            {"sendTime": ["2023-04-01 00:00:00", "2023-04-01 01:00:00"], "outputPowerPerGunAvg": [[4, null], [3, 1]]}
            """)!.Value;
        result.GetProperty("loadForecast")[0].GetDouble().ShouldBe(4);
        result.GetProperty("gridCapacityKw").ValueKind.ShouldBe(JsonValueKind.Null);
    }

    [Fact]
    public void A_station_series_of_nulls_falls_back_to_the_gun_series()
    {
        var result = Call("""{"outputPowerPerStationAvg": [null, null], "outputPowerPerGunAvg": [[4, 5], [3, 6]]}""")!.Value;
        result.GetProperty("loadForecast")[0].GetDouble().ShouldBe(9);
    }

    [Theory]
    [InlineData("\"2023-04-10\"")]
    [InlineData("\"20230410\"")]
    [InlineData("20230410")]
    [InlineData("\"2023年4月10日\"")]
    [InlineData("1681084800000")]
    [InlineData("\"10/04/2023\", \"17/04/2023\"")]
    [InlineData("\"04-10-2023\", \"04-17-2023\"")]
    [InlineData("\"2023-04-10T00:00:00+08:00\"")]
    public void The_calendar_decides_which_days_are_free(string monday)
    {
        // 2023-04-03 is a Monday. In its week, the load is 100 on working days, 0 on the weekend, and 50 in the last hour of each day.
        var load = Enumerable.Range(0, 168).Select(hour => hour % 24 == 23 ? 50 : hour / 24 >= 5 ? 0 : 100);
        var grid = $"\"sendTime\": {Times("2023-04-03 00:00:00", 168)}, \"outputPowerPerStationAvg\": {JsonSerializer.Serialize(load)}";
        var working = Call($"{{{grid}}}")!.Value;
        var holiday = Call($"{{{grid}, \"date\": [{monday}], \"isHoliday\": [1], \"isWeekend\": [0]}}")!.Value;
        holiday.GetProperty("forecastEnergyKwh").GetDouble().ShouldBeLessThan(working.GetProperty("forecastEnergyKwh").GetDouble());
        Call($"{{{grid}, \"date\": [{monday}], \"isHoliday\": [\"Yes\"], \"isWeekend\": [\"no\"]}}")!.Value.GetRawText().ShouldBe(holiday.GetRawText());
    }

    [Fact]
    public void Unreadable_times_give_a_forecast_without_times()
    {
        var result = Call("""{"sendTime": ["x", null], "outputPowerPerStationAvg": [2, 2]}""")!.Value;
        result.GetProperty("forecastTime").ValueKind.ShouldBe(JsonValueKind.Null);
        result.GetProperty("loadForecast").GetArrayLength().ShouldBe(24);
    }

    [Theory]
    [InlineData("{}")]
    [InlineData("""{"outputPowerPerStationAvg": null}""")]
    [InlineData("""{"outputPowerPerStationAvg": []}""")]
    [InlineData("""{"outputPowerPerStationAvg": [null]}""")]
    [InlineData("""{"outputPowerPerStationAvg": "x", "outputPowerPerGunAvg": [[], []]}""")]
    [InlineData("""{"outputPowerPerStationAvg": {"a": 1}, "sendTime": 5}""")]
    [InlineData("""{"outputPowerPerStationAvg": [1, 2], "sendTime": ["2023-04-01 00:00:00", "2023-04-01 00:15:00"]}""")]
    [InlineData("""{"outputPowerPerStationAvg": [1, 2], "sendTime": ["2023-04-01 00:00:00", "2023-04-01 00:45:00"]}""")]
    [InlineData("""{"outputPowerPerStationAvg": [1, 2], "sendTime": ["2023-04-01 00:00:00", "2023-04-01 02:00:00"]}""")]
    public void Without_an_hourly_load_there_is_a_reason_and_no_result(string json)
    {
        var result = new LoadPrediction().Call(JsonInput.Of(json), CancellationToken.None);
        result.IsNothing.ShouldBeTrue();
        result.Reason.ShouldNotBeNullOrEmpty();
    }

    [Theory]
    [InlineData(30, 0)]
    [InlineData(20, 2)]
    [InlineData(15, 3)]
    [InlineData(2, 7)]
    public void A_period_that_divides_an_hour_gives_the_forecast_of_the_hourly_form(int minutes, int extraPeriods)
    {
        Call(Grid(minutes, extraPeriods))!.Value.GetRawText().ShouldBe(Call(Grid(60, 0))!.Value.GetRawText());

        // The extra periods form incomplete hours at both ends. The charger is silent in one hour, and the second gun appears on the second day.
        static string Grid(int minutes, int extra)
        {
            var perHour = 60 / minutes;
            var periods = Enumerable.Range(-extra, (168 * perHour) + (2 * extra)).ToList();
            return JsonSerializer.Serialize(new
            {
                sendTime = periods.Select(period => new DateTime(2023, 4, 3, 0, 0, 0, DateTimeKind.Unspecified).AddMinutes(period * minutes)),
                outputPowerPerGunAvg = periods.Select(period => period < 0 || period >= 168 * perHour ? [900, 900] : Row(period / perHour, period % perHour)),
            });

            int?[] Row(int hour, int place) => hour == 100 ? [null, null]
                : [5 + (hour * 7 % 31) + (place == 0 ? 1 : 0) - (place == perHour - 1 ? 1 : 0), hour < 30 ? null : 3];
        }
    }

    [Fact]
    public void The_start_of_daylight_saving_time_does_not_change_the_period() =>
        Call("""{"outputPowerPerStationAvg": [2, 2, 2], "sendTime": ["2025-03-30 00:00:00", "2025-03-30 01:00:00", "2025-03-30 03:00:00"]}""")!
            .Value.GetProperty("forecastTime")[0].GetString().ShouldBe("2025-03-30 04:00:00");

    [Theory]
    [InlineData("""{"outputPowerPerStationAvg": [1e308, 1e308], "gridCapacity": "x"}""")]
    [InlineData("""{"outputPowerPerStationAvg": [1, 2], "sendTime": ["0001-01-01 00:00:00", "0001-01-01 01:00:00"]}""")]
    [InlineData("""{"outputPowerPerStationAvg": [1, 2], "sendTime": ["9999-12-31 22:00:00", "9999-12-31 23:00:00"]}""")]
    [InlineData("""{"outputPowerPerStationAvg": [1, 2], "date": ["\ud800", 5, null, "2023-02-30", {}], "isHoliday": "x", "isWeekend": [[1]]}""")]
    [InlineData("""{"outputPowerPerStationAvg": [-5, 2], "gridCapacity": {"a": [1]}}""")]
    public void Odd_input_never_throws(string json) => Should.NotThrow(() => Call(json));
}
