using System.Text.Json.Nodes;
using static Analytics.Actors.Tests.Engine.Stations.Devices.LookupRig;

namespace Analytics.Actors.Tests.Engine.Stations.Devices;

/// <summary>Tests that each interval of a sampled series counts at exactly one station when its device moves.</summary>
public class DeviceMoveTests
{
    private readonly LookupRig rig = new();

    public DeviceMoveTests()
    {
        rig.Assign(0, "D", "A", "D");
        rig.Reading(0, "D", 100);
        rig.Reading(60, "D", 110);
    }

    [Fact]
    public void A_counter_continues_at_the_new_station_and_after_its_return()
    {
        rig.Assign(61, "D", "B", "D");
        rig.Reading(120, "D", 130);
        rig.Assign(121, "D", "A", "D");
        rig.Reading(180, "D", 160);
        rig.Hours("A", "D").ShouldBe([10, 0, 30, 0, 0, 0]);
        rig.Hours("B", "D").ShouldBe([0, 20, 0, 0, 0, 0]);
    }

    [Fact]
    public void Late_and_repeated_readings_go_to_the_station_of_their_time()
    {
        rig.Reading(180, "D", 140);
        rig.Assign(181, "D", "B", "D");
        rig.Reading(300, "D", 200);
        rig.Node.Restart();
        rig.Reading(120, "D", 111, sentMinute: 301);
        rig.Reading(240, "D", 142, sentMinute: 301);
        rig.Reading(180, "D", 140, sentMinute: 302);
        rig.Hours("A", "D").ShouldBe([10, 1, 29, 0, 0, 0]);
        rig.Hours("B", "D").ShouldBe([0, 0, 0, 2, 58, 0]);
    }

    [Fact]
    public void A_return_without_a_reading_at_the_other_station_loses_no_energy()
    {
        rig.Assign(61, "D", "B", "D");
        rig.Status(70, "D", "Available");
        rig.Assign(80, "D", "A", "D");
        rig.Reading(120, "D", 130);
        rig.Hours("A", "D").ShouldBe([10, 20, 0, 0, 0, 0]);
        rig.Hours("B", "D").Sum().ShouldBe(0);
    }

    [Fact]
    public void A_repeat_of_the_last_sample_before_a_move_does_not_revive_its_state_at_the_old_station()
    {
        rig.Assign(0, "E", "A", "E");
        rig.Status(60, "E", "Charging");
        rig.Assign(61, "E", "B", "E");
        rig.Status(120, "E", "Available");
        rig.Status(60, "E", "Charging");
        rig.Hours("A", "E", "status").Sum().ShouldBe(0);
        rig.Hours("B", "E", "status").ShouldBe([0, 1, 0, 0, 0, 0]);
    }

    [Fact]
    public void A_state_ends_at_the_old_station()
    {
        rig.Assign(0, "E", "A", "E");
        rig.Status(0, "E", "Charging");
        rig.Status(60, "E", "Charging");
        rig.Assign(61, "E", "B", "E");
        rig.Status(150, "E", "Available");
        rig.Hours("A", "E", "status").ShouldBe([1, 0, 0, 0, 0, 0]);
        rig.Hours("B", "E", "status").ShouldBe([0, 1, 0.5, 0, 0, 0]);
    }

    [Fact]
    public void A_state_that_follows_the_last_reading_also_ends_at_the_old_station()
    {
        rig.Status(90, "D", "Charging");
        rig.Assign(91, "D", "B", "D");
        rig.Reading(120, "D", 130);
        rig.Status(180, "D", "Available");
        rig.Hours("A", "D", "status").ShouldBe([0, 0, 0, 0, 0, 0]);
        rig.Hours("B", "D", "status").ShouldBe([0, 0.5, 1, 0, 0, 0]);
        rig.Hours("B", "D").ShouldBe([0, 20, 0, 0, 0, 0]);
    }

    [Fact]
    public void The_guns_of_a_site_are_named_after_their_chargers_and_keep_their_energy_across_a_move()
    {
        var ocpp = new LookupRig(PipelineWith(
            topics: """ "POWER": { "source": "frames", "ocpp": "power", "window": 2, "station": { "lookup": "sites", "by": "charger" } }, """,
            modules: """ "power": { "topics": ["POWER"] }, """));
        void Register(int minute, string charger, int connectorId, string wh)
        {
            var reading = new { timestamp = DateTime.UnixEpoch.AddMilliseconds(Ms(minute)), sampledValue = new[] { new { value = wh } } };
            ocpp.Produce("frames", minute, charger, new object[] { 2, $"m{minute}", "MeterValues", new { connectorId, meterValue = new[] { reading } } });
        }

        Register(0, "C1", 1, "1000");
        ocpp.Assign(0, "A", "A", "C1", "C2");
        Register(0, "C2", 2, "0");
        Register(60, "C1", 1, "11000");
        ocpp.Assign(61, "B", "B", "C1");
        Register(120, "C1", 1, "31000");
        Register(120, "C2", 2, "8000");
        ocpp.Node.Advance(10_000);

        JsonObject InputOf(string site) => ocpp.Node.Calls.Last(call => call.Module == "power" && call.Station == site).Input;
        InputOf("A")["gunNo"]!.ToJsonString().ShouldBe("""["C1/1","C2/2"]""");
        InputOf("A")["outputPowerPerGunAvg"]!.AsArray().SelectMany(row => row!.AsArray()).Select(kw => (double?)kw ?? 0).ShouldBe([10, 4, 0, 4]);
        InputOf("B")["outputPowerPerGunAvg"]!.AsArray().Select(row => (double?)row![0] ?? 0).ShouldBe([0, 20]);
        ocpp.StationCount.ShouldBe(2);
    }
}
