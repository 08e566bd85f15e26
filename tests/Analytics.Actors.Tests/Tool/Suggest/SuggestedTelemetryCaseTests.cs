using System.Text.Json.Nodes;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tests.Tidy;
using Analytics.Actors.Tool.Suggest;

namespace Analytics.Actors.Tests.Tool.Suggest;

/// <summary>Checks unchanged suggestions against the expected values of the streams in tests/inputs/telemetry.</summary>
[Trait("Suite", "tools")]
public class SuggestedTelemetryCaseTests
{
    [Fact]
    public void Power_per_gun_and_hour_is_as_expected()
    {
        foreach (var number in (string[])["01", "05", "06", "09", "10", "11"])
        {
            var (run, expected) = Run(number);
            run.Hours("outputPowerPerGunAvg").ShouldBe(Numbers(expected["avgKwPerGun"]), run.Text);
            run.Last(ShippedNames.Power)["gunNo"]!.AsArray().Select(gun => $"{gun}").ShouldBe(expected["guns"]!.AsArray().Select(gun => $"{gun}"), run.Text);
            if (expected["maxKwPerGun"] is { } peaks) run.Hours("outputPowerPerGunMax").ShouldBe(Numbers(peaks), run.Text);
            if (expected["stationKw"] is { } total) run.Hours("outputPowerPerStationAvg").ShouldBe(Numbers(total), run.Text);
        }
    }

    [Fact]
    public void Starts_and_stops_are_joined_to_sessions()
    {
        foreach (var number in (string[])["02", "09", "10"])
        {
            var (run, expected) = Run(number);
            run.Orders.Select(order => $"{order["transactionSerialNo"]} {order["gunNo"]} {(double)order["chargedEnergy"]!}")
                .ShouldBe(expected["sessions"]!.AsArray().Select(session => $"{session!["id"]} {session["gun"]} {(double)session["kwh"]!}"), run.Text);
        }
    }

    [Fact]
    public void The_response_to_a_command_is_not_a_gun_status()
    {
        var status = Run("02").Run.Last(ShippedNames.Guns)["status"]!.ToJsonString();
        status.ShouldContain("""["Available","Available"]""");
    }

    [Fact]
    public void Sessions_belong_to_their_site_and_have_local_times()
    {
        var (run, expected) = Run("03");
        run.Suggested.Inputs.Select(preview => preview.Input.Station).Distinct().ShouldBe([(string)expected["station"]!]);
        run.Orders.Count.ShouldBe((int)expected["sessions"]!);
        run.Orders.Select(order => (((string)order["startChargeTime"]!)[11..13], ((string)order["endChargeTime"]!)[11..13], (double)order["chargedEnergy"]!))
            .Distinct().ShouldBe([("08", "15", 12.0)]);
    }

    [Fact]
    public void Session_energy_is_spread_over_the_charging_time()
    {
        var (run, expected) = Run("07");
        run.Hours("outputPowerPerStationAvg", 4).ShouldBe(Numbers(expected["avgKw"]), run.Text);
    }

    [Fact]
    public void Status_changes_give_the_occupancy()
    {
        var (run, expected) = Run("13");
        run.Hours("occupancy", 3, "STATUS-OCCUPANCY", "occupancyTime").Select(share => Math.Round(share * 60))
            .ShouldBe(Numbers(expected["minutesChargingPerGun"]), run.Text);
    }

    [Fact]
    public void Hourly_energy_becomes_power_in_kw()
    {
        var (run, expected) = Run("16");
        var power = Numbers(run.Last(ShippedNames.Power)["outputPowerPerStationAvg"]);
        (power.Sum(), power.Max()).ShouldBe(((double)expected["energyKwh"]!, (double)expected["peakKw"]!), run.Text);
    }

    [Fact]
    public void A_connector_without_a_station_gets_a_comment_about_lookups() =>
        Run("12", "CONNECTOR-POWER").Run.Text.ShouldMatch("Uncertain: ConnectorID identifies a connector.*\"lookup\": NAME, \"by\": \"ConnectorID\"");

    private static (SuggestionRun Run, JsonNode Expected) Run(string number, string? topic = null)
    {
        var folder = Directory.GetDirectories(Repository.Input("telemetry"), $"{number}-*").Single();
        using var input = File.OpenRead(Path.Combine(folder, "records.jsonl"));
        var records = new RecordedLines(folder).Read(input).Where(record => record.IsRecord && (topic is null || record.Topic == topic)).ToList();
        return (new SuggestionRun(records), JsonNode.Parse(File.ReadAllText(Path.Combine(folder, "expected.json")))!);
    }

    private static double[] Numbers(JsonNode? node) => node is JsonArray list ? [.. list.SelectMany(Numbers)] : [(double?)node ?? 0];
}
