using Analytics.Actors.Charging.Reliability;
using Analytics.Actors.Core.Charging.Reliability;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Engine;
using static Analytics.Actors.Tests.Charging.Ocpp.OcppFrames;
using static Analytics.Actors.Tests.Charging.Reliability.FleetNode;

namespace Analytics.Actors.Tests.Charging.Reliability;

public sealed class AvailabilityTests
{
    private const string Site = """, "station": { "lookup": "sites", "by": "charger" }""";

    private static FleetNode Started(string options = "") => new FleetNode(options).At(0, Status(0, 1, "Available")).Beat(0, 10);

    private static string Boot(double minute, int seconds) =>
        $"[3,'b',{{'status':'Accepted','interval':{seconds},'currentTime':'{Time(minute)}'}}]";

    [Fact]
    public void Statuses_of_the_gun_and_of_its_charger_give_the_states()
    {
        var fleet = new FleetNode().At(0, Status(0, 1, "Available"), Status(0, 2, "Available")).At(1, Status(1, 1, "Preparing"))
            .At(2, Status(2, 1, "Charging"))
            .At(5, Status(5, 1, "Faulted", "GroundFailure")).At(6, Status(6, 1, "Faulted", "OverVoltage")).At(10, Status(10, 1, "Reserved"))
            .At(20, Status(20, 0, "Unavailable")).At(25, Status(25, 0, "Faulted", "ReaderFailure")).At(30, Status(30, 0, "Available"));

        fleet.Timeline()
            .ShouldBe("available 0, occupied 1, faulted 5 GroundFailure OverVoltage, occupied 10, unavailable 20, faulted 25 ReaderFailure, occupied 30");
        fleet.Timeline("2").ShouldBe("available 0, unavailable 20, faulted 25 ReaderFailure, available 30");
    }

    [Fact]
    public void Late_and_repeated_statuses_count_once_at_their_own_time()
    {
        var fleet = Started().At(12, Status(12, 1, "Available")).At(13, Status(13, 1, "Available")).At(17, Status(11, 1, "Faulted"));
        fleet.At(18, Status(11, 1, "Faulted"), Status(0, 1, "Available"));

        fleet.Timeline().ShouldBe("available 0, faulted 11, available 12");
    }

    [Fact]
    public void Statuses_of_one_second_keep_their_order() => new FleetNode()
        .At(0, [.. ((string[])["Available", "Unavailable", "Available"]).Select((status, id) => Status(0, 1, status).Replace("'m'", $"'{id}'", StringComparison.Ordinal))])
        .Timeline().ShouldBe("available 0");

    [Fact]
    public void A_status_that_began_before_the_first_message_counts_from_that_message() =>
        new FleetNode().At(0, Status(-50_000, 1, "Faulted")).Timeline().ShouldBe("faulted 0");

    [Fact]
    public void The_first_named_gun_keeps_the_outages_of_the_days_before() =>
        new FleetNode().Beat(0, 10).Beat(100, 2_000).At(2_001, Status(2_001, 0, "Available")).At(2_002, Status(2_002, 1, "Available"))
            .Timeline().ShouldBe("unknown 0, offline 10, unknown 100, available 2001");

    [Fact]
    public void A_timer_reports_a_silent_charger_at_its_deadline_and_the_next_message_ends_the_outage()
    {
        var fleet = Started().Until(21);
        fleet.Timeline().ShouldBe("available 0");

        fleet.Until(21.01).Timeline().ShouldBe("available 0, offline 10");
        fleet.At(100, Heartbeat).Timeline().ShouldBe("available 0, offline 10, available 100");
    }

    [Fact]
    public void The_timer_of_a_passivated_charger_survives_a_restart()
    {
        var fleet = new FleetNode(nodeOptions: new CoreNodeOptions { Adjust = settings => settings with { PassivateAfterMs = 1_000 } });
        fleet.At(0, Status(0, 1, "Available")).Beat(0, 10).Until(14).Node.Restart();
        fleet.Until(19).Node.Shard.Stations.ShouldBeEmpty();

        fleet.Until(21.1).Timeline().ShouldBe("available 0, offline 10");
    }

    [Fact]
    public void One_lost_heartbeat_is_no_outage() => Started().Beat(20, 30).StatesSeen("CP1").ShouldNotContain("offline");

    [Theory]
    [InlineData(60, 3.4, false)]
    [InlineData(60, 3.6, true)]
    [InlineData(86_400, 4_400, false)]
    [InlineData(86_400, 4_700, true)]
    public void The_result_of_a_boot_and_one_heartbeat_give_the_interval(int seconds, double minute, bool isOffline) => new FleetNode()
        .At(0, Call("BootNotification", "", "b"), Boot(0, seconds), Status(0, 1, "Available")).At(seconds / 60.0, Heartbeat).Until(minute)
        .Timeline().ShouldBe(isOffline ? $"available 0, offline {seconds / 60}" : "available 0");

    [Theory]
    [InlineData("ChangeConfiguration", "'value':'3600','key':'HeartbeatInterval'")]
    [InlineData("SetVariables",
        "'setVariableData':[{'attributeValue':'1','variable':{'name':'X'}},{'variable':{'name':'HeartbeatInterval'},'attributeValue':'3600'}]")]
    public void A_longer_interval_in_the_configuration_causes_no_outage(string action, string fields) =>
        Started().At(11, Call(action, fields, "c")).At(70, Heartbeat).At(130, Heartbeat).Until(300).Timeline()
            .ShouldBe("available 0, offline 130");

    [Fact]
    public void The_statuses_after_a_boot_replace_those_before_it()
    {
        var boot = Call("BootNotification", "");
        Started().At(11, Status(11, 0, "Unavailable")).At(15, boot, Status(15, 1, "Available")).Timeline()
            .ShouldBe("available 0, unavailable 11, available 15");
        Started().At(11, Status(11, 0, "Faulted")).At(15, boot, Status(15, 0, "Faulted"), Status(15, 1, "Available")).Timeline()
            .ShouldBe("available 0, faulted 11");
        Started().At(11, Status(11, 1, "Unavailable")).At(15, boot, Status(9, 1, "Available")).Timeline()
            .ShouldBe("available 0, unavailable 11, available 15");
    }

    [Fact]
    public void Calls_of_the_backend_do_not_hide_a_silent_source()
    {
        var fleet = new FleetNode().At(0, Status(0, 1, "Available")).Beat(0, 10, "CP1", "CP2", "CP3");
        for (var minute = 12; minute < 45; minute += 2) fleet.At(minute, Call("TriggerMessage", "'requestedMessage':'Heartbeat'"));

        fleet.Beat(45, 50, "CP1", "CP2", "CP3").Timeline().ShouldBe("available 0, unknown 10, available 45");
    }

    [Fact]
    public void The_option_offlineAfter_replaces_the_heartbeat_interval() =>
        Started(""", "offlineAfter": "30min" """).At(39, Heartbeat).At(70, Heartbeat).Timeline()
            .ShouldBe("available 0, offline 39, available 70");

    [Fact]
    public void Calls_of_the_backend_end_no_silence_but_their_results_do()
    {
        var fleet = Started().At(20, Call("GetConfiguration", "", "g1")).At(30, Call("Reset", "", "g2"));
        fleet.Timeline().ShouldBe("available 0, offline 10");

        fleet.At(31, "[3,'g2',{'status':'Accepted'}]").Timeline().ShouldBe("available 0, offline 10, available 31");
    }

    [Fact]
    public void The_gun_0_stands_for_a_charger_without_known_guns()
    {
        var fleet = new FleetNode().Beat(0, 10).Until(30);
        fleet.Timeline("0").ShouldBe("unknown 0, offline 10");

        fleet.At(40, Status(40, 2, "Available")).Timeline("2").ShouldBe("unknown 0, offline 10, available 40");
        fleet.Input("availability")["guns"]!.AsArray().Count.ShouldBe(1);
    }

    [Fact]
    public void An_offline_queue_turns_the_time_with_energy_into_occupied() => Started()
        .At(3_000, Start(100, 1, 3000), Result(7), Meter(115, 1, 7, Wh(5000)), Meter(130, 1, 7, Wh(7000)), Meter(145, 1, 7, Wh(7000)),
            Stop(160, 7, 7000))
        .Timeline().ShouldBe("available 0, offline 10, occupied 100, offline 130, available 3000");

    [Fact]
    public void A_power_failure_during_a_session_stays_offline() => Started()
        .At(11, Status(11, 1, "Charging"), Start(11, 1, 3000), Result(7)).At(16, Meter(16, 1, 7, Wh(4000)))
        .At(136, Stop(136, 7, 4800, ",'reason':'PowerLoss'"), Status(136, 1, "Available")).Until(137)
        .Timeline().ShouldBe("available 0, occupied 11, offline 20, available 136");

    [Theory]
    [InlineData(2, "available 0, offline 10, available 45")]
    [InlineData(3, "available 0, unknown 10, available 45")]
    public void A_silent_source_is_unknown_from_three_chargers_on(int count, string expected)
    {
        string[] chargers = [.. Enumerable.Range(1, count).Select(number => $"CP{number}")];
        var fleet = new FleetNode().At(0, Status(0, 1, "Available")).Beat(0, 10, chargers).Beat(45, 50, chargers);

        fleet.Timeline().ShouldBe(expected);
        fleet.StatesSeen("CP1").Contains("offline").ShouldBe(count < 3);
        fleet.Node.Events.OfType<SourceSilent>().Select(silent => (silent.FromMs, silent.UntilMs))
            .ShouldBe(count < 3 ? [] : [(Ms(10), null), (Ms(10), Ms(45))]);
    }

    [Fact]
    public void Chargers_that_fail_together_are_offline_while_another_charger_sends() => new FleetNode().At(0, Status(0, 1, "Available"))
        .Beat(0, 10, "CP1", "CP2", "CP3", "CP4").Beat(15, 60, "CP4").Timeline().ShouldBe("available 0, offline 10");

    [Fact]
    public void The_last_of_three_chargers_that_fail_one_after_another_is_offline() => new FleetNode().At(0, Status(0, 1, "Available"))
        .Beat(0, 10, "CP1", "CP2", "CP3").Beat(15, 60, "CP1", "CP2").Beat(65, 120).Until(200).Timeline()
        .ShouldBe("available 0, offline 120");

    [Fact]
    public void Removed_views_leave_no_silence_behind()
    {
        var fleet = Started();
        var withViews = fleet.Node.Settings.Pipeline;
        fleet.Node.Restart(
            PipelineFiles.Valid("""{ "topics": { "P": { "source": "frames", "ocpp": "power" } }, "modules": {} }"""));
        fleet.Beat(15, 100).At(101, Status(101, 1, "Available")).Node.Restart(withViews);

        fleet.Beat(105, 110).At(111, Status(111, 1, "Faulted")).StatesSeen("CP1").ShouldNotContain("offline");
    }

    [Fact]
    public void Modules_are_called_at_midnight_and_when_an_outage_has_been_stable_but_not_for_heartbeats()
    {
        var fleet = Started().At(12, Status(12, 1, "Faulted")).Beat(15, 20).Until(1_000);

        fleet.Node.Calls.Where(call => call.Module == "availability")
            .Select(call => Math.Round((call.Call.Input.TimeMs - OriginMs) / 60_000.0))
            .ShouldBe([0, 12, 31, 91, 960]);
        ((string)fleet.Input("availability")["asOf"]!).ShouldBe("2025-11-05T00:00:00Z");
    }

    [Fact]
    public void The_stored_state_grows_only_with_the_outages()
    {
        var fleet = new FleetNode(""", "offlineAfter": "1d" """);
        List<int> bytes = [];
        for (var day = 0; day < 24; day++)
        {
            for (var minute = day * 1440; minute < (day + 1) * 1440; minute += 480)
                fleet.At(minute, Status(minute, 1, "Preparing")).At(minute + 5, Status(minute + 5, 1, day == 1 ? "Faulted" : "Available"));
            bytes.Add(Stored("\u001fA") + Stored("\u001fframes#ocpp"));
        }

        fleet.Timeline().ShouldStartWith("up 0, faulted 1445, up 1920, faulted 1925, up 2400, faulted 2405, up 2880, ");
        bytes[^1].ShouldBeLessThan(bytes[12] + 50);

        int Stored(string suffix) => fleet.Node.Checkpoints.SelectMany(checkpoint => checkpoint.Entities)
            .Last(row => row.Key.EndsWith(suffix, StringComparison.Ordinal)).State!.Length;
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public void A_flood_of_statuses_keeps_the_state_bounded_and_the_timeline_complete()
    {
        var fleet = new FleetNode();
        for (var step = 0; step < 600; step++) fleet.At(step / 60.0, Status(step / 60.0, 1, step % 2 == 0 ? "Faulted" : "Available"));

        var station = fleet.Node.Shard.Stations["CP1"];
        ((AvailabilityFragment)station.Windows.Find("A")!.Shape()!).Guns.Single().Intervals.Count.ShouldBe(600);
        station.Device!.All.Values.Single().Save().Length.ShouldBeLessThan(12_000);
    }

    [Fact]
    public void A_forgotten_charger_stops_counting_at_its_site()
    {
        var fleet = new FleetNode(sharedOptions: Site, lookups: """ "sites": { "entries": { "CP1": "S", "CP2": "S" } } """);
        fleet.At(0, Status(0, 1, "Available")).From("CP2", 0, Status(0, 1, "Available")).Beat(0, 10, "CP1", "CP2").Beat(15, 30);
        fleet.Timeline("CP2/1", "S").ShouldBe("available 0, offline 10");

        fleet.Forget("CP2");
        fleet.Beat(35, 60);

        foreach (var view in (string[])["availability", "attempts"])
            fleet.Input(view, "S")["guns"]!.AsArray().Select(gun => (string)gun!["gunNo"]!).ShouldBe(["CP1/1"]);
    }

    [Fact]
    public void A_charger_that_moves_takes_its_state_to_the_new_site()
    {
        var fleet = new FleetNode(sharedOptions: Site, lookups: """ "sites": { "source": "registry", "transform": "value" } """);
        fleet.Node.Produce("registry", """[{"id":"CP1","station":"A"},{"id":"CP2","station":"A"}]""");
        fleet.At(0, Status(0, 1, "Available")).From("CP2", 0, Status(0, 1, "Available")).At(5, Status(5, 1, "Faulted")).Until(10);
        fleet.Node.Produce("registry", """{"id":"CP1","station":"B"}""");

        fleet.At(20, Status(20, 1, "Available")).Timeline("CP1/1", "B").ShouldBe("faulted 5, available 20");
        fleet.Input("availability", "A")["guns"]!.AsArray().Select(gun => (string)gun!["gunNo"]!).ShouldBe(["CP2/1"]);
    }
}
