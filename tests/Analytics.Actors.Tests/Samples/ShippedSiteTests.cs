using System.Text.Json.Nodes;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Node.Configuration;
using Analytics.Actors.Tests.Tool.Cli;
using Analytics.Actors.Workshop.Replay;

namespace Analytics.Actors.Tests.Samples;

/// <summary>Checks that a station's parameters reach the shipped Python modules through the default pipeline.</summary>
[Trait("Tier", "Component")]
public sealed class ShippedSiteTests
{
    private static readonly DateTime Now = new(2025, 11, 4, 11, 0, 0);

    [Theory]
    [InlineData(""", "stationTemp": 35""", 35, "stationTemp", 0.6)]
    [InlineData("", 30, "airC", 0.45)]
    [Trait("Tier", "Gate")]
    public async Task The_fans_are_planned_for_the_temperature_of_the_station(string field, double airC, string source, double level)
    {
        var result = await ResultAsync("thermal_management", field);
        ((double)result["airC"]!, (string)result["airSource"]!).ShouldBe((airC, source));
        ((double)result["hosts"]![0]!["coolingLevel"]![0]!).ShouldBe(level);
    }

    [Fact]
    public async Task The_battery_plan_reports_a_grid_limit_that_it_cannot_keep()
    {
        var result = await ResultAsync("operation_optimization", """, "gridCapacity": 30""");
        ((double)result["gridImportLimitKw"]![0]!).ShouldBe(30);
        // The load is 10 kW above the limit for 24 hours, and the battery holds a quarter of 160 kWh.
        ((double)result["limitExceededKwh"]!).ShouldBe(200, 0.1);
    }

    // The station has drawn 40 kW for a week, which is half the power of its host.
    private static async Task<JsonNode> ResultAsync(string module, string parameters)
    {
        var hours = Enumerable.Range(-168, 168).Select(hour => $$$"""
            {"stationId": "S1", "sendTime": "{{{StudiedModule.TimeText(Now.AddHours(hour))}}}", "outputPowerPerStationAvg": 40,
            "gunPower": {"gunNo": ["01"], "outputPowerPerGunAvg": [40], "outputPowerPerGunMax": [40]}}
            """);
        (string Topic, string Value)[] records =
        [
            ("ENVIRONMENT-CALENDAR", """{"calendar": [{"date": "2025-11-04", "isHoliday": 0, "isWeekend": 0}]}"""),
            ("STATION-PARAM", $$"""[{"stationId": "S1"{{parameters}}}]"""),
            ("DEVICE-HOST-DCDC", """{"stationId": "S1", "hostCode": "H1", "dcWorkStatus": [1, 1], "dcdcPower": [20, 20]}"""),
            ("DEVICE-STORAGE", """{"stationId": "S1", "storageCode": "B1", "batteryGroupSoc": 25}"""),
            ("CAR-PRICE", """{"fee": [{"stationId": "S1", "sendTime": "2025-11-04 10:00:00", "feeNo1": "02", "flatElectricFee": 0.25}]}"""),
            ("STATION-REALTIME-DATA", $$"""{"realTimeData": [{{string.Join(',', hours)}}]}"""),
        ];
        var timestamp = new DateTimeOffset(Now, TimeSpan.FromHours(8)).ToUnixTimeMilliseconds();
        using var folder = new ConfigurationFolder();
        await File.WriteAllLinesAsync(folder.In("records.jsonl"), records.Select(record =>
            new JsonObject { ["topic"] = $"SCHEDULE-{record.Topic}", ["timestamp"] = timestamp, ["value"] = JsonNode.Parse(record.Value) }.ToJsonString()));
        var run = await CommandRun.RunAsync("modules", "try", module, "--pipeline", PipelineFiles.Default, "--records", folder.In("records.jsonl"), "--json");
        run.Code.ShouldBe(0, run.Output + run.Error);
        return JsonNode.Parse(run.Output)!["result"].ShouldNotBeNull(run.Output);
    }
}
