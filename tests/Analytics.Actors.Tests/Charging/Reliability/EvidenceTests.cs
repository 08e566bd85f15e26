using Analytics.Actors.Charging;
using Analytics.Actors.Charging.Reliability;
using Analytics.Actors.Core.Protocol;
using static Analytics.Actors.Tests.Charging.Ocpp.OcppFrames;
using static Analytics.Actors.Tests.Charging.Reliability.FleetNode;

namespace Analytics.Actors.Tests.Charging.Reliability;

/// <summary>Tests that a gun's state follows the strongest evidence.</summary>
public sealed class EvidenceTests
{
    private static readonly string BootCall = Call("BootNotification", "", "b");
    private static readonly string[] Retry = [Start(21, 1, 3_000).Replace("'m'", "'n'"), Result(8).Replace("'m'", "'n'")];

    private static FleetNode Idle() => new FleetNode().At(0, Status(0, 1, "Available"), Status(0, 2, "Available"));

    private static string[] Boot(double minute, int seconds = 0, string status = "Accepted") =>
        [BootCall, $"[3,'b',{{'status':'{status}','interval':{seconds},'currentTime':'{Time(minute)}'}}]"];

    private static string Availability(double minute, string component, string evse, string status) => Call("NotifyEvent",
        $"'generatedAt':'{Time(minute)}','eventData':[{{'actualValue':'{status}','component':{{'name':'{component}','evse':{{{evse}}}}},"
        + "'variable':{'name':'AvailabilityState'}}]", $"{component}{evse.Length}");

    private static IEnumerable<string> Warnings(FleetNode fleet) => fleet.Node.Events.OfType<ChargerWarned>()
        .Where(warned => warned.Warning.AffectsUptime).Select(warned => warned.Warning.Name);

    private static List<ChargerWarning> Raised(FleetNode fleet) =>
        [.. fleet.Node.Events.OfType<ChargerWarned>().Select(warned => warned.Warning)];

    private static FleetNode Hourly()
    {
        var fleet = new FleetNode().At(0, [.. Boot(0, 3_600), Status(0, 1, "Available")]);
        for (var minute = 60; minute <= 240; minute += 60) fleet.At(minute, Heartbeat);
        return fleet;
    }

    private static FleetNode InterruptedAt20() => Idle().At(10, Status(10, 1, "Charging"), Start(10, 1, 1_000), Result(7))
        .At(15, Meter(15, 1, 7, Wh(2_000))).At(20, Meter(20, 1, 7, Wh(3_000)), Status(20, 1, "Faulted"));

    private static UptimeBasis Basis(FleetNode fleet) =>
        WindowState.Parser.ParseFrom(fleet.Node.Shard.Stations["CP1"].Windows.Find("A")!.Save()).Availability.Guns[0].Basis;

    [Theory]
    [InlineData(1, "Faulted", "available 0, faulted 5, occupied 10, unknown 40", "available 0")]
    [InlineData(1, "Unavailable", "available 0, unavailable 5, occupied 10, unknown 40", "available 0")]
    [InlineData(0, "Faulted", "available 0, faulted 5, occupied 10, available 40", "available 0, faulted 5")]
    public void Delivered_energy_ends_a_down_status_only_for_its_gun(int connector, string status, string timeline, string ofOtherGun)
    {
        var fleet = Idle().At(5, Status(5, connector, status)).At(10, Start(10, 1, 1_000), Result(7)).At(20, Meter(20, 1, 7, Wh(3_000)));
        fleet.Timeline().ShouldEndWith("occupied 10");

        fleet.At(40, Stop(40, 7, 7_000)).Until(41).Timeline().ShouldBe(timeline);
        fleet.Timeline("2").ShouldBe(ofOtherGun);
        fleet.Attempts().ShouldBe("1 ok 10-40");
        Warnings(fleet).ShouldBe(["charging-while-down"]);
    }

    [Fact]
    public void An_ended_down_status_stays_ended_after_its_events_are_dropped()
    {
        var fleet = Idle().At(5, Status(5, 0, "Faulted")).At(10, Start(10, 1, 1_000), Result(7)).At(40, Stop(40, 7, 7_000));
        for (var minute = 100; minute < 4_000; minute += 60) fleet.At(minute, Heartbeat);

        fleet.At(4_001, Status(4_001, 1, "Preparing")).Timeline()
            .ShouldBe("available 0, faulted 5, occupied 10, available 40, occupied 4001");
    }

    [Theory]
    [InlineData(null, 3_500, "faulted 22")]
    [InlineData(24.0, 4_600, "faulted 22, occupied 24")]
    public void Energy_that_may_have_flowed_before_a_fault_or_after_its_end_keeps_the_fault(double? recovery, int wh, string end)
    {
        var fleet = Idle().At(10, Status(10, 1, "Charging"), Start(10, 1, 1_000), Result(7)).At(20, Meter(20, 1, 7, Wh(3_000)))
            .At(22, Status(22, 1, "Faulted"));
        if (recovery is { } minute) fleet.At(minute, Status(minute, 1, "Charging"));

        fleet.At(30, Meter(30, 1, 7, Wh(wh))).Timeline().ShouldBe($"available 0, occupied 10, {end}");
        Warnings(fleet).ShouldBeEmpty();
    }

    [Theory]
    [InlineData("Rejected")]
    [InlineData("Pending")]
    public void A_charger_is_unavailable_until_its_boot_is_accepted(string status)
    {
        var fleet = Idle();
        for (var minute = 10; minute < 60; minute += 5) fleet.At(minute, Boot(minute, 300, status));

        fleet.At(60, [.. Boot(60, 300), Status(60, 1, "Available")]).Until(70).Timeline()
            .ShouldBe("available 0, unavailable 10, available 60");
        fleet.Timeline("2").ShouldBe("available 0, unavailable 10, unknown 60");
        Warnings(fleet).ShouldBeEmpty();
    }

    [Fact]
    public void Only_a_down_status_survives_boots_without_statuses()
    {
        var fleet = Idle().At(5, Status(5, 2, "Faulted"));
        for (var minute = 10; minute < 20; minute++) fleet.At(minute, Boot(minute));

        fleet.Timeline().ShouldBe("available 0, unknown 10");
        fleet.Timeline("2").ShouldBe("available 0, faulted 5");
        Warnings(fleet).ShouldBe(["boot-loop"]);
    }

    [Fact]
    public void Prompt_statuses_keep_their_order_when_the_clock_steps_back_and_a_repeat_does_not_return()
    {
        var fleet = Idle().At(10, Status(11.5, 1, "Faulted"))
            .At(10.5, Status(10.5, 1, "Unavailable"), Status(10.5, 1, "Available").Replace("'m'", "'n'"));

        fleet.At(11, Status(11.5, 1, "Faulted")).Timeline().ShouldBe("available 0, faulted 10, available 10.5");
    }

    [Theory]
    [InlineData("Connector", "EVSE", "faulted 1")]
    [InlineData("EVSE", "Connector", "faulted 1")]
    public void An_EVSE_is_down_if_it_or_all_its_connectors_are(string faulted, string available, string timeline)
    {
        new FleetNode().At(1, Event(faulted, "Faulted"), Event(available, "Available")).Timeline().ShouldBe(timeline);

        static string Event(string component, string status) =>
            Availability(1, component, component == "EVSE" ? "'id':1" : "'id':1,'connectorId':1", status);
    }

    [Fact]
    public void An_announced_interval_counts_after_a_heartbeat_has_confirmed_it_also_for_the_silence_before()
    {
        var fleet = new FleetNode().At(0, [.. Boot(0, 300), Status(0, 1, "Available")]).At(120, Heartbeat);
        fleet.Timeline().ShouldBe("available 0");
        Basis(fleet).Source.ShouldBe(LimitSource.Default);
        Warnings(fleet).ShouldBe(["heartbeat-interval"]);

        fleet.At(125, Heartbeat).Timeline().ShouldBe("offline 0, available 120");
        (Basis(fleet).Source, Basis(fleet).OfflineAfterMs).ShouldBe((LimitSource.Announced, 11 * 60_000));
    }

    [Fact]
    public void The_interval_that_a_charger_keeps_survives_its_boots()
    {
        var fleet = new FleetNode().At(0, [.. Boot(0, 60), Status(0, 1, "Available")]);
        for (var minute = 30; minute <= 600; minute += 30)
        {
            fleet.At(minute, Heartbeat);
            if (minute % 180 == 0) fleet.At(minute + 7, [.. Boot(minute + 7, 60), Status(minute + 7, 1, "Available")]);
        }

        (Basis(fleet).Source, Basis(fleet).OfflineAfterMs).ShouldBe((LimitSource.Observed, 66 * 60_000));
        Basis(fleet).Warnings.Select(warning => warning.Kind).ShouldBe(["heartbeat-interval"]);
        fleet.Until(700).Timeline().ShouldBe("available 0, offline 600");
    }

    [Fact]
    public void The_warning_about_an_interval_is_repeated_daily_while_it_applies()
    {
        var fleet = Idle();
        for (var hour = 4; hour <= 72; hour += 4) fleet.At(hour * 60, Heartbeat);

        Warnings(fleet).ShouldBe(["heartbeat-interval", "heartbeat-interval", "heartbeat-interval"]);
    }

    [Theory]
    [InlineData("BatterySwap", true)]
    [InlineData("ClosePeriodicEventStream", true)]
    [InlineData("GetCertificateChainStatus", true)]
    [InlineData("OpenPeriodicEventStream", true)]
    [InlineData("PullDynamicScheduleUpdate", true)]
    [InlineData("VatNumberValidation", true)]
    [InlineData("NotifyDERAlarm", true)]
    [InlineData("SecurityEventNotification", true)]
    [InlineData("NotifyAllowedEnergyTransfer", false)]
    [InlineData("UpdateDynamicSchedule", false)]
    public void Only_a_call_of_the_charger_shows_that_it_is_online(string action, bool isOnline) => Idle().Beat(0, 10)
        .At(18, Call(action, "")).Until(25).Timeline().ShouldBe(isOnline ? "available 0" : "available 0, offline 10");

    [Fact]
    public void A_refused_remote_start_fails_unless_a_transaction_runs()
    {
        var fleet = Idle().At(1, Status(1, 1, "Preparing"), Status(1, 2, "Preparing"), Start(1, 2, 1_000), Result(7));
        foreach (var gun in (int[])[1, 2])
            fleet.At(2, Call("RemoteStartTransaction", $"'connectorId':{gun}", $"r{gun}"), $"[3,'r{gun}',{{'status':'Rejected'}}]");
        fleet.Attempts().ShouldBe("1 no-transaction 1-2");

        fleet.At(30, Stop(30, 7, 5_000)).Until(31).Attempts().ShouldBe("1 no-transaction 1-2, 2 ok 1-30");
    }

    [Fact]
    public void A_refused_remote_start_without_a_connector_fails_while_another_gun_is_free() => Idle().At(1, Start(1, 2, 1_000), Result(7))
        .At(10, Call("RemoteStartTransaction", "'idTag':'B'", "r"), "[3,'r',{'status':'Rejected'}]").Attempts()
        .ShouldBe("0 no-transaction 10-10");

    [Theory]
    [InlineData(20.05)]
    [InlineData(80)]
    public void A_few_watt_hours_after_a_fault_do_not_end_it(double stop)
    {
        var fleet = Idle().At(10, Status(10, 1, "Charging"), Start(10, 1, 1_000), Result(7)).At(15, Meter(15, 1, 7, Wh(2_000)))
            .At(20, Status(20, 1, "Faulted"), Meter(20, 1, 7, Wh(3_000))).At(stop, Stop(stop, 7, 3_002)).Until(81);

        fleet.Timeline().ShouldBe("available 0, occupied 10, faulted 20");
        fleet.Attempts().ShouldStartWith("1 fault");
    }

    [Theory]
    [InlineData(150, 1, 4, 1, 0.5)]
    [InlineData(150, 1, 240, 1, 30)]
    [InlineData(11, 1, 40, 1, 0.5)]
    [InlineData(10.9, 1, 0, 1_000, 0.5)]
    [InlineData(10.9, 7, 200, 1_000, 60)]
    [InlineData(50, 14, 840, 1, 60)]
    public void A_meter_that_catches_up_does_not_end_a_fault(double kw, int everyMinutes, int lagSeconds, int stepWh, double stopAfter)
    {
        var fleet = Idle().At(10, Status(10, 1, "Charging"), Start(10, 1, 5_000), Result(7));
        for (var minute = 11; minute < 70 + stopAfter; minute++)
        {
            if (minute == 70) fleet.At(minute, Status(minute, 1, "Faulted"));
            if ((minute - 10) % everyMinutes != 0) continue;
            fleet.At(minute, Meter(minute, 1, 7, Wh(Register(minute - lagSeconds / 60.0) / stepWh * stepWh)));
        }

        fleet.At(70 + stopAfter, Stop(70 + stopAfter, 7, Register(70))).Until(135).Timeline().ShouldBe("available 0, occupied 10, faulted 70");
        Warnings(fleet).ShouldNotContain("charging-while-down");

        int Register(double minute) => 5_000 + (int)(kw * Math.Clamp(minute - 10, 0, 60) / 0.06);
    }

    [Fact]
    public void A_queued_stop_that_catches_up_does_not_end_a_fault() => Idle().At(1, Status(1, 1, "Charging"), Start(1, 1, 0), Result(7))
        .Beat(5, 20).At(20, Meter(20, 1, 7, Wh(3_000)), Status(20, 1, "Faulted")).At(90, Stop(21, 7, 3_400)).Until(91)
        .Timeline().ShouldEndWith("offline 20, faulted 90");

    [Fact]
    public void Lasting_energy_ends_a_fault_that_is_repeated_during_the_session()
    {
        var fleet = Idle().At(10, Status(10, 1, "Charging"), Start(10, 1, 2_000), Result(7));
        for (var minute = 11; minute <= 70; minute++)
        {
            fleet.At(minute, Meter(minute, 1, 7, Wh(200 * minute)));
            if (minute is >= 20 and <= 50) fleet.At(minute, Status(minute, 1, "Faulted"));
        }

        fleet.Timeline().ShouldBe("available 0, occupied 10");
        Warnings(fleet).ShouldBe(["charging-while-down"]);
    }

    [Theory]
    [InlineData(1_800, 35)]
    [InlineData(1_800, 55)]
    [InlineData(0, 55)]
    public void A_shorter_interval_does_not_judge_the_silences_before_its_first_heartbeat(int bootSeconds, int changeMinute)
    {
        var fleet = new FleetNode().At(0, [.. Boot(0, bootSeconds), Status(0, 1, "Available")]).At(30, Heartbeat)
            .At(changeMinute, Call("ChangeConfiguration", "'key':'HeartbeatInterval','value':'300'", "c"))
            .At(changeMinute + 0.01, "[3,'c',{'status':'Accepted'}]").Beat(60, 80);

        fleet.Until(95).Timeline().ShouldBe("available 0, offline 80");
        Warnings(fleet).ShouldBeEmpty();
    }

    [Fact]
    public void No_timer_of_the_old_interval_survives_a_boot() => Hourly().At(250, [.. Boot(250, 300), Status(250, 1, "Available")])
        .At(290, [.. Boot(290, 300), Status(290, 1, "Available")]).Beat(295, 310).Timeline()
        .ShouldBe("available 0, offline 250, available 290");

    [Theory]
    [InlineData(305, "available 0")]
    [InlineData(360, "available 0, offline 241, available 360")]
    public void The_old_interval_can_expire_only_once_after_a_change(int nextHeartbeat, string timeline) => Hourly()
        .At(241, Call("ChangeConfiguration", "'key':'HeartbeatInterval','value':'300'", "c"), "[3,'c',{'status':'Accepted'}]")
        .Beat(nextHeartbeat, nextHeartbeat + 20).Timeline().ShouldBe(timeline);

    [Fact]
    public void A_shorter_interval_at_a_boot_does_not_judge_the_silences_before_it() => new FleetNode()
        .At(0, [.. Boot(0, 3_600), Status(0, 1, "Available")]).At(40, Heartbeat)
        .At(90, [.. Boot(90, 300), Status(90, 1, "Available")]).Beat(95, 110).Timeline().ShouldBe("available 0");

    [Fact]
    public void The_warning_about_rare_polls_is_repeated_daily()
    {
        var fleet = Idle().Beat(5, 120);
        for (var minute = 360; minute <= 5 * 1_440; minute += 360)
            fleet.At(minute, Call("GetConfiguration", "", $"p{minute}"), $"[3,'p{minute}',{{}}]");

        var later = Raised(fleet).FindAll(warning => warning.TimeMs > Ms(2 * 1_440));
        later.Select(warning => warning.Name).ShouldBe(Enumerable.Repeat("heartbeat-interval", 3));
        later.ShouldAllBe(warning => warning.Text.Contains("answers the backend's calls every 6"));
    }

    [Fact]
    public void Only_two_silences_between_boots_without_heartbeats_are_outages_with_a_warning()
    {
        var fleet = new FleetNode();
        for (var minute = 0; minute <= 4 * 1_440; minute += 1_440) fleet.At(minute, [.. Boot(minute, 300), Status(minute, 1, "Available")]);

        fleet.Timeline().ShouldBe("offline 0, available 2880");
        Raised(fleet).Select(warning => warning.Text.Contains("counts as offline")).ShouldBe([true, true, false, false]);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(60)]
    public void A_delayed_offline_queue_is_no_slow_clock(int silentFrom)
    {
        var fleet = new FleetNode().At(0, [Call("StatusNotification", "'connectorId':1,'status':'Available'"), .. Boot(0, 300)]);
        for (var minute = 5; minute <= 255; minute += 5)
        {
            if (minute > silentFrom && minute < 240) continue;
            fleet.At(minute, Call("Heartbeat", "", "h"), $"[3,'h',{{'currentTime':'{Time(minute)}'}}]");
        }

        fleet.At(255, Start(120, 1, 5_000), Result(7), Stop(180, 7, 15_000)).Until(260).Attempts().ShouldBe("1 ok 120-180");
        Raised(fleet).ShouldNotContain(warning => warning.Kind == ChargerWarningKind.WrongClock);
    }

    [Fact]
    public void A_retry_in_which_the_meter_catches_up_does_not_end_a_fault()
    {
        var fleet = InterruptedAt20().At(20.02, Stop(20.02, 7, 3_000)).At(21, Retry)
            .At(21.5, Stop(21.5, 8, 3_200));
        for (var minute = 60; minute < 4_000; minute += 60) fleet.At(minute, Heartbeat);

        fleet.At(4_000, Status(4_000, 2, "Preparing")).Timeline().ShouldBe("available 0, occupied 10, faulted 20");
        Warnings(fleet).ShouldBe(["meter-after-fault"]);
    }

    [Fact]
    public void A_retry_with_lasting_energy_ends_a_fault()
    {
        var fleet = InterruptedAt20().At(20.02, Stop(20.02, 7, 3_000)).At(21, Retry);
        for (var minute = 26; minute <= 46; minute += 5) fleet.At(minute, Meter(minute, 1, 8, Wh(3_000 + 200 * (minute - 21))));

        fleet.At(51, Stop(51, 8, 9_000)).Until(55).Timeline().ShouldBe("available 0, occupied 10, faulted 20, occupied 21, unknown 51");
        Warnings(fleet).ShouldBe(["charging-while-down"]);
    }

    [Theory]
    [InlineData("Preparing")]
    [InlineData("Invalid")]
    public void A_fault_with_the_time_of_the_start_interrupts_the_session(string statusBefore)
    {
        var fleet = new FleetNode().At(9, Status(9, 1, statusBefore)).At(10, Start(10, 1, 5_000), Result(7), Status(10, 1, "Faulted"));

        fleet.At(10.5, Stop(10.5, 7, 5_200)).Until(20).Timeline().ShouldEndWith("faulted 10");
        Warnings(fleet).ShouldBe(["meter-after-fault"]);
    }

    [Theory]
    [InlineData(20.5, "")]
    [InlineData(25, "meter-after-fault")]
    public void A_register_that_rises_long_after_a_fault_raises_a_warning(double stop, string warnings)
    {
        var fleet = InterruptedAt20().At(stop, Stop(stop, 7, 3_000 + (int)(300 * (stop - 20)))).Until(30);

        fleet.Timeline().ShouldBe("available 0, occupied 10, faulted 20");
        string.Join(' ', Warnings(fleet)).ShouldBe(warnings);
    }

    [Theory]
    [InlineData("Pending", 15, "")]
    [InlineData("Pending", 20, "boot-not-accepted")]
    [InlineData("Rejected", 20, "boot-not-accepted")]
    [InlineData("Accepted", 20, "")]
    public void Calls_long_after_a_refused_boot_raise_a_warning(string status, int until, string warnings) =>
        string.Join(' ', Warnings(Idle().At(10, Boot(10, 300, status)).Beat(15, until))).ShouldBe(warnings);

    [Fact]
    public void An_old_fault_keeps_its_error_code_across_a_silence()
    {
        var fleet = Idle().At(5, Status(5, 1, "Faulted", "GroundFailure"));
        for (var minute = 30; minute <= 3_000; minute += 30) fleet.At(minute, Heartbeat);

        fleet.At(3_200, Heartbeat).Timeline().ShouldEndWith("offline 3000, faulted 3200 GroundFailure");
    }

    [Fact]
    public void Many_small_readings_end_a_fault_and_add_few_events()
    {
        var fleet = Idle().At(1, Status(1, 1, "Faulted"), Status(1, 2, "Faulted", "GroundFailure"));
        for (var minute = 10; minute <= 600; minute++)
            fleet.At(minute, Meter(minute, 1, 7, Wh(60 * minute)), Status(minute, 2, "Faulted", "GroundFailure"));

        fleet.Timeline().ShouldStartWith("available 0, faulted 1, occupied 10");
        fleet.Timeline("2").ShouldBe("available 0, faulted 1 GroundFailure");
        Warnings(fleet).ShouldBe(["charging-while-down"]);
    }

    [Fact]
    public void A_stop_after_a_power_failure_does_not_make_the_silence_occupied() => Idle()
        .At(1, Status(1, 1, "Charging"), Start(1, 1, 0), Result(7)).Beat(5, 60)
        .At(480, [.. Boot(480), Stop(480, 7, 11_000), Status(480, 1, "Available")])
        .Until(481).Timeline().ShouldBe("available 0, occupied 1, offline 60, available 480");

    [Fact]
    public void The_fault_of_connector_0_stays_if_it_is_reported_after_the_guns_with_its_old_time() => Idle().At(5, Status(5, 0, "Faulted"))
        .At(60, [.. Boot(60), Status(60, 1, "Available")]).At(60.1, Status(5, 0, "Faulted").Replace("'m'", "'n'"))
        .Timeline().ShouldBe("available 0, faulted 5");

    [Fact]
    public void A_status_with_the_time_of_the_boot_counts_as_reported() =>
        Idle().At(60, [Status(60, 1, "Available"), .. Boot(60)]).Until(70).Timeline().ShouldBe("available 0");

    [Fact]
    public void A_status_ends_a_refusal_if_the_result_of_the_last_boot_is_missing() => Idle().At(10, Boot(10, 30, "Pending"))
        .At(11, BootCall, Status(11, 1, "Available")).Timeline().ShouldBe("available 0, unavailable 10, available 11");

    [Fact]
    public void A_short_offline_queue_after_the_current_status_keeps_its_times() => Idle().At(10, Status(10, 1, "Available"))
        .At(10.02, Status(8, 1, "Faulted")).Timeline().ShouldBe("available 0, faulted 8, available 10");

    [Fact]
    public void Delivered_energy_ends_the_own_status_of_an_EVSE() => new FleetNode().At(1, Availability(1, "EVSE", "'id':1", "Faulted"))
        .At(10, Start(10, 1, 1_000), Result(7)).At(20, Meter(20, 1, 7, Wh(3_000))).At(30, Stop(30, 7, 5_000))
        .At(31, Availability(31, "Connector", "'id':1,'connectorId':1", "Available")).Timeline().ShouldEndWith("available 31");

    [Theory]
    [InlineData(0, "Default")]
    [InlineData(300_000, "Observed")]
    public void A_stored_interval_of_an_earlier_release_counts_only_if_a_heartbeat_has_kept_it(long distanceMs, string source)
    {
        var state = new ReliabilityState { LastMs = 1, Heartbeat = new Cadence { IntervalMs = 300_000, DistanceMs = distanceMs } };
        var limit = new OfflineLimit(state, null);
        limit.Upgrade();

        limit.Source.ToString().ShouldBe(source);
        limit.SuspectMs.ShouldBe(OfflineLimit.Of(300_000));
    }

    [Fact]
    public void A_down_status_that_follows_the_queued_energy_is_ended_with_a_warning()
    {
        var fleet = Idle().Beat(5, 20).At(100, Start(30, 1, 1_000), Result(7), Meter(60, 1, 7, Wh(6_000)), Status(30, 1, "Unavailable"));

        fleet.At(101, Stop(101, 7, 13_000)).Until(102).Timeline().ShouldBe("available 0, offline 20, occupied 30, unknown 101");
        Warnings(fleet).ShouldBe(["charging-while-down"]);
    }

    [Fact]
    public void A_late_status_follows_one_that_had_arrived_before_its_time() => Idle().At(10, Status(13, 1, "Available"))
        .At(40, Status(11, 1, "Faulted")).Timeline().ShouldEndWith("faulted 40");

    [Fact]
    public void A_burst_of_heartbeats_is_no_interval()
    {
        var fleet = Idle();
        for (var beat = 0; beat < 6; beat++) fleet.At(30 + beat / 6.0, Heartbeat);

        fleet.At(60, Heartbeat).Timeline().ShouldBe("available 0");
    }

    [Fact]
    public void An_old_first_status_does_not_move_a_refused_boot() => new FleetNode()
        .At(0, [.. Boot(0), Status(-600, 1, "Available")]).At(10, Boot(10, 300, "Rejected")).Timeline()
        .ShouldBe("available 0, unavailable 10");

    [Fact]
    public void A_reading_from_a_clock_that_is_ahead_leaves_no_outage_in_a_session() => Idle()
        .At(1, Status(1, 1, "Charging"), Start(1, 1, 0), Result(7)).Beat(5, 20).At(20, Meter(24, 1, 7, Wh(4_000)))
        .At(60, Meter(40, 1, 7, Wh(7_000)), Meter(60, 1, 7, Wh(11_000))).Timeline().ShouldBe("available 0, occupied 1");

    [Theory]
    [InlineData(3_600, 0)]
    [InlineData(7_200, 1)]
    public void A_long_announced_interval_raises_a_warning_after_a_silence_of_an_hour(int seconds, int count) =>
        Warnings(new FleetNode().At(0, Boot(0, seconds)).Until(70)).Count().ShouldBe(count);

    [Fact]
    public void Quick_attempts_keep_their_ids()
    {
        var fleet = new FleetNode().At(0, Status(0, 1, "Available"));
        for (var step = 1; step <= 7; step++)
        {
            var minute = step / 2.0;
            fleet.At(minute, Status(minute, 1, "Preparing"))
                .At(minute + 0.1, Call("Authorize", "'idTag':'X'", $"a{step}"), $"[3,'a{step}',{{'idTagInfo':{{'status':'Invalid'}}}}]")
                .At(minute + 0.2, Status(minute + 0.2, 1, "Available"));
        }

        fleet.Attempts().Split(", ").Select(attempt => attempt.Split(' ')[1]).ShouldBe(Enumerable.Repeat("not-authorized", 7));
    }

    [Fact]
    public void A_boot_ends_an_up_status_from_a_clock_that_is_ahead() =>
        Idle().At(10, Status(12, 1, "Preparing")).At(11, Boot(11)).Until(20).Timeline().ShouldEndWith("unknown 12");

    [Fact]
    public void Each_day_of_a_silence_without_a_known_interval_has_a_warning() =>
        Warnings(Idle().Until(5 * 1_440)).ShouldBe(["heartbeat-interval", "heartbeat-interval", "heartbeat-interval"]);

    [Fact]
    public void Statuses_between_boots_and_their_refusals_do_not_split_the_outage()
    {
        var fleet = Idle();
        for (var minute = 10; minute < 30; minute += 5)
            fleet.At(minute, BootCall, Status(minute, 1, "Available")).At(minute + 0.1, Boot(minute + 0.1, 300, "Rejected")[1]);

        fleet.Timeline().ShouldBe("available 0, unavailable 10.1");
    }

    [Fact]
    public void A_fault_of_an_EVSE_after_its_energy_stays() => new FleetNode().At(1, Availability(1, "EVSE", "'id':1", "Unavailable"))
        .At(10, Start(10, 1, 1_000), Result(7)).At(29.9, Availability(29.9, "EVSE", "'id':1", "Faulted")).At(30, Stop(30, 7, 3_000))
        .Until(31).At(31, Availability(31, "Connector", "'id':1,'connectorId':1", "Available")).Timeline().ShouldEndWith("faulted 29.9");

    [Fact]
    public void A_fault_that_returns_after_delivered_energy_has_its_error_code() => Idle().At(5, Status(5, 1, "Faulted", "GroundFailure"))
        .At(10, Start(10, 1, 1_000), Result(7)).At(20, Meter(20, 1, 7, Wh(3_000))).At(40, Status(40, 1, "Faulted", "GroundFailure"))
        .Timeline().ShouldEndWith("faulted 40 GroundFailure");
}
