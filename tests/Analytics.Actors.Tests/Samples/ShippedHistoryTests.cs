using System.Globalization;
using System.Text.Json;
using Analytics.Actors.Node.Testing;
using Analytics.Actors.Samples;
using Analytics.Actors.Tests.Core.Pipeline;

namespace Analytics.Actors.Tests.Samples;

/// <summary>Checks with the default pipeline that the shipped modules neither apply a present value to the past nor take filled zeros for measurements.</summary>
[Trait("Tier", "Component")]
public sealed class ShippedHistoryTests
{
    private static readonly DateTimeOffset Day = new(2025, 11, 4, 0, 0, 0, TimeSpan.FromHours(8));

    [Theory]
    [InlineData(8, "2025-11-04 08:00:00", 300)]
    [InlineData(8, "2025-11-04T00:00:00Z", 300)]
    [InlineData(8, null, 300)]
    [InlineData(2, "2025-11-04 08:00:00", 300)]
    [InlineData(8, "2025-11-04 06:30:00", 337.5)]
    public async Task Each_hour_has_the_tariff_of_its_time(int sentHour, string? start, double revenue)
    {
        var result = (await RunAsync(Enumerable.Range(0, 10), Tariff(0, "2025-11-04 00:00:00", 0.25), Tariff(sentHour, start, 0.5))).ResultsOf("evaluation_model")[^1];
        result.GetProperty("revenue").GetDouble().ShouldBe(revenue, 0.1);
        result.GetProperty("pricedEnergyShare").GetDouble().ShouldBe(1);
    }

    [Fact]
    public async Task A_start_that_was_sent_before_does_not_date_a_later_change()
    {
        var run = await RunAsync(Enumerable.Range(0, 10), Tariff(0, Local(0), 0.25), Tariff(2, Local(2), 0.25), Tariff(8, null, 0.5));
        run.ResultsOf("evaluation_model")[^1].GetProperty("revenue").GetDouble().ShouldBe(300, 0.1);
    }

    [Fact]
    public async Task The_hours_before_the_first_tariff_are_not_priced()
    {
        var result = (await RunAsync(Enumerable.Range(0, 10), Tariff(8, "00:00", 0.5))).ResultsOf("evaluation_model")[^1];
        (result.GetProperty("revenue").GetDouble(), result.GetProperty("pricedEnergyShare").GetDouble()).ShouldBe((100, 0.2));
    }

    [Theory]
    [InlineData(1, "00:00", 500)]
    [InlineData(1.1, "00:00", 500)]
    [InlineData(1, "2025-11-04 01:00:00", 450)]
    [InlineData(2, "00:00", 400)]
    public async Task The_first_hour_of_a_station_takes_an_undated_tariff_that_arrives_with_it(double sentHour, string start, double revenue)
    {
        var run = await RunAsync(Enumerable.Range(0, 10), Tariff(sentHour, start, 0.5));
        run.ResultsOf("evaluation_model")[^1].GetProperty("revenue").GetDouble().ShouldBe(revenue, 0.1);
    }

    [Fact]
    public async Task Filled_hours_are_no_measurements()
    {
        var run = await RunAsync(Enumerable.Range(0, 48).Where(hour => hour is < 32 or > 37), Tariff(0, "2025-11-04 00:00:00", 0.25));
        var figures = ((string[])["windowHours", "averagePowerKw", "gunUtilisation"]).Select(name => Last("evaluation_model", name).GetDouble());
        figures.ShouldBe([42, 100, 1]);
        Last("load_prediction", "forecastEnergyKwh").GetDouble().ShouldBe(2_400, 1);
        // The load is even, so no hour is dearer than another. Fees need a whole measured day.
        Last("electricity_price", "serviceFee").EnumerateArray().Select(fee => fee.GetDouble()).Distinct().Count().ShouldBe(1);
        run.NoResultsOf("electricity_price").Count.ShouldBeGreaterThanOrEqualTo(20);

        JsonElement Last(string module, string name) => run.ResultsOf(module)[^1].GetProperty(name);
    }

    private static (double Hour, string Topic, object Value) Tariff(double hour, string? start, double fee)
    {
        var tariff = Enumerable.Range(1, 48).ToDictionary(position => $"feeNo{position}", object (_) => "02");
        (tariff["stationId"], tariff["sendTime"], tariff["flatElectricFee"], tariff["flatServerFee"]) = ("S1", Local(hour), fee - 0.125, 0.125);
        if (start is not null) tariff["startTime"] = start;
        return (hour, "SCHEDULE-CAR-PRICE", new { fee = new[] { tariff } });
    }

    private static string Local(double hour) => Day.AddHours(hour).ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture);

    private static Task<PipelineRun> RunAsync(IEnumerable<int> hours, params (double Hour, string Topic, object Value)[] tariffs)
    {
        var rows = hours.Select(hour => (Hour: hour + 1.0, Topic: "SCHEDULE-STATION-REALTIME-DATA", Value: (object)JsonElement.Parse($$$"""
            {"realTimeData": [{"stationId": "S1", "sendTime": "{{{Local(hour)}}}", "outputPowerPerStationAvg": 100,
             "gunPower": {"gunNo": ["01"], "outputPowerPerGunAvg": [100], "outputPowerPerGunMax": [100]}}]}
            """)));
        (double Hour, string Topic, object Value) parameters = (0, "SCHEDULE-STATION-PARAM", JsonElement.Parse("""[{"stationId": "S1"}]"""));
        var lines = rows.Prepend(parameters).Concat(tariffs).OrderBy(record => record.Hour).Select(record =>
            JsonSerializer.Serialize(new { topic = record.Topic, timestamp = Day.AddHours(record.Hour).ToUnixTimeMilliseconds(), value = record.Value }));
        return PipelineRun.OfAsync(PipelineFiles.Default, string.Join('\n', lines), new EvaluationModel(new EvaluationSettings()), new LoadPrediction());
    }
}
