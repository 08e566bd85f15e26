using static Analytics.Actors.Tests.Charging.Ocpp.OcppFrames;

namespace Analytics.Actors.Tests.Charging.Ocpp;

/// <summary>The views <c>power</c> and <c>sessions</c>.</summary>
public sealed class OcppEnergyTests
{
    // Each charger delivers 12 kW on gun 1 from minute 30 to minute 80: 6 kWh in the first hour and 4 kWh in the second. The function returns the frames
    // of a minute, and gets the energy of the session so far.
    private static readonly Dictionary<string, Func<int, int, string[]>> Chargers = new()
    {
        ["lifetime register"] = V16(100_000, 110_000, (at, wh) => [Meter(at, 1, 7, Wh(100_000 + wh))]),
        ["register per session"] = V16(0, 10_000, (at, wh) => [Meter(at, 1, 7, Wh(wh))]),
        ["register in kWh"] = V16(100_000, 110_000, (at, wh) => [Meter(at, 1, 7, Wh(100 + wh / 1000.0, ",'unit':'kWh'"))]),
        ["no transaction id in meter values"] = V16(100_000, 110_000, (at, wh) => [Meter(at, 1, null, Wh(100_000 + wh))]),
        ["no meter values"] = V16(100_000, 110_000, (_, _) => []),
        ["only current"] = V16(100_000, 110_000, (at, _) => [Meter(at, 1, 7, Wh(16, ",'measurand':'Current.Import','unit':'A'"))]),
        ["lifetime edges, meter values per session"] = V16(100_000, 110_000, (at, wh) => [Meter(at, 1, 7, Wh(wh))]),
        ["lifetime start, all else per session"] = V16(100_000, 10_000, (at, wh) => [Meter(at, 1, 7, Wh(wh))]),
        ["edges per session, lifetime meter values"] = V16(0, 10_000, (at, wh) => [Meter(at, 1, 7, Wh(100_000 + wh))]),
        ["meter not ready at the start"] = V16(0, 110_000, (at, wh) => [Meter(at, 1, 7, Wh(100_000 + wh))]),
        ["lifetime clock values between values per session"] = V16(0, 10_000, (at, wh) =>
            [Meter(at, 1, 7, Wh(wh)), .. wh > 0 ? (string[])[Meter(at, 1, null, Wh(40_000 + wh, Context("Sample.Clock")))] : []]),
        ["start register in every message"] = V16(100_000, 110_000, (at, wh) =>
            [Meter(at, 1, 7, Wh(100_000, Context("Transaction.Begin")), Wh(100_000 + wh))]),
        ["register drops to 0 once"] = V16(100_000, 110_000, (at, wh) => [Meter(at, 1, 7, Wh(at == 50 ? 0 : 100_000 + wh))]),
        ["only intervals"] = V16(0, 0, (at, wh) => [Meter(at, 1, 7, IntervalWh(wh > 0 ? 2000 : 0))]),
        ["intervals between registers"] = V16(100_000, 110_000, (at, wh) => [Meter(at, 1, 7, IntervalWh(wh > 0 ? 2000 : 0))]),
        ["periodic and clock-aligned intervals"] = V16(0, 0, (at, wh) =>
            [Meter(at, 1, 7, IntervalWh(wh > 0 ? 2000 : 0)), .. at == 60 ? (string[])[Meter(at, 1, null, IntervalWh(6000, Context("Sample.Clock")))] : []]),
        ["only power"] = V16(0, 0, (at, _) => [Meter(at, 1, 7, Watts(12_000))]),
        ["power and a register that stays 0"] = V16(0, 0, (at, _) => [Meter(at, 1, 7, Wh(0), Watts(12_000))]),
        ["only connector 0"] = V16(0, 0, (at, _) => [Meter(at, 0, null, Watts(12_000))]),
        ["connector 0 with the transaction id"] = V16(100_000, 110_000, (at, wh) => [Meter(at, 0, 7, Wh(100_000 + wh))]),
        ["connector 0 beside the gun"] = V16(100_000, 110_000, (at, wh) => [Meter(at, 0, null, Wh(105_000 + 2 * wh)), Meter(at, 1, 7, Wh(100_000 + wh))]),
        ["reboot during the transaction"] = V16(100_000, 110_000, (at, wh) => [Call("BootNotification", ""), Meter(at, 1, 7, Wh(100_000 + wh))]),
        ["OCPP 2 with registers only in MeterValues"] = (at, wh) =>
        [
            .. at == 30 ? (string[])[Event("Started", at, "t", 1)] : [],
            Meter(at, 1, null, Wh(100_000 + wh)).Replace("connectorId", "evseId", StringComparison.Ordinal),
            .. at == 80 ? (string[])[Event("Ended", at, "t", null)] : [],
        ],
        ["power without a measurand"] = V16(0, 0, (at, _) => [Meter(at, 1, 7, Wh(12, ",'unit':'kW'"))]),
        ["OCPP 2 with the meter of the site"] = V2((_, wh) => [Wh(900_000 + 5 * wh, ",'location':'Upstream'"), Watts(12_000)]),
        ["OCPP 2"] = V2((_, wh) => [Wh(100_000 + wh)]),
        ["OCPP 2 with only power"] = V2((_, _) => [Watts(12_000)]),
        ["OCPP 2 with only intervals"] = V2((_, wh) => [IntervalWh(wh > 0 ? 2000 : 0)]),
        ["OCPP 2 with registers only in Ended"] = V2((at, _) =>
            at < 80 ? [] : [Wh(100_000, Context("Transaction.Begin")), Wh(110_000, Context("Transaction.End"))]),
        ["OCPP 2 with the EVSE in the second event"] = (at, wh) => [Event(TypeAt(at), at, "t", at == 40 ? 1 : null, Wh(100_000 + wh))],
        ["OCPP 2 without a reading in Ended"] = (at, wh) =>
            [Event(at == 30 ? "Started" : "Updated", at, "t", 1, Wh(100_000 + wh)), .. at == 80 ? (string[])[Event("Ended", at, "t", null)] : []],
    };

    public static TheoryData<string> ChargerNames => [.. Chargers.Keys];

    [Theory, MemberData(nameof(ChargerNames))]
    [Trait("Tier", "Gate")]
    public void A_session_has_its_energy_with_and_without_results_and_with_restarts_and_repeats(string name)
    {
        foreach (var (hasResults, isDisturbed) in ((bool, bool)[])[(true, false), (false, false), (true, true), (false, true)])
        {
            var charger = new OcppNode { Restarts = isDisturbed };
            for (var minute = 30; minute <= 80; minute += 10)
            {
                var frames = Chargers[name](minute, (minute - 30) * 200).Where(frame => hasResults || frame[1] != '3').ToList();
                charger.At(minute, frames);
                if (isDisturbed) charger.At(minute + 1, frames);
            }

            var mode = $"results {hasResults}, restarts and repeats {isDisturbed}";
            charger.Finish().Kw("1", 2).ShouldBe([6, 4], mode);
            charger.List("power", "gunNo").ShouldBe(["1"], mode);
            charger.SessionKwh.ShouldBe([10], mode);
            charger.Sessions.Select(session => $"{session["startChargeTime"]} {session["endChargeTime"]}").ShouldBe([$"{Local(30)} {Local(80)}"], mode);
        }
    }

    [Fact]
    public void The_peak_comes_from_power_samples_or_else_from_the_register()
    {
        var charger = new OcppNode().At(30, Meter(0, 1, 7, Wh(1000), Watts(50_000)), Meter(30, 1, 7, Wh(6000), Watts(0)))
            .At(30, Meter(0, 2, 8, Wh(1000)), Meter(30, 2, 8, Wh(6000))).Finish();

        charger.Kw("1", series: "outputPowerPerGunMax").ShouldBe([50]);
        charger.Kw("2", series: "outputPowerPerGunMax").ShouldBe([10]);
    }

    [Fact]
    public void Register_growth_outside_a_transaction_is_not_energy()
    {
        var charger = new OcppNode().At(
            50, Start(0, 1, 1000), Meter(0.1, 1, 7, Wh(1000, Context("Transaction.Begin"))), Result(7), Stop(10, 7, 3000),
            Meter(10.1, 1, 7, Wh(3000, Context("Transaction.End"))), Meter(15, 1, null, Wh(3004)), Start(20, 1, 9000, "s2"), Result(8, "s2"),
            Stop(30, 8, 10_000));

        charger.Finish().Kw("1").ShouldBe([3]);
        charger.SessionKwh.ShouldBe([2, 1]);
    }

    [Fact]
    public void An_idle_charger_draws_nothing_and_a_silent_charger_has_no_value() => new OcppNode()
        .At(5, Status(5, 1, "Available")).At(70, Call("Heartbeat", "")).At(190, Call("Heartbeat", "")).Finish().Kw("1", 4).ShouldBe([0, 0, null, 0]);

    [Fact]
    public void A_stop_with_register_0_uses_the_last_reading()
    {
        var charger = new OcppNode().At(0, Start(0, 1, 5000), Result(7)).At(20, Meter(20, 1, 7, Wh(9000))).At(25, Stop(25, 7, 0)).Finish();

        charger.Kw("1").ShouldBe([4]);
        charger.SessionKwh.ShouldBe([4]);
    }

    [Fact]
    public void The_last_reading_survives_a_restart()
    {
        var charger = new OcppNode { Restarts = true }.At(0, Start(0, 1, 5000), Result(7))
            .At(10, Meter(10, 1, 7, Wh(7000))).At(20, Meter(20, 1, 7, Wh(9000))).At(25, Stop(25, 7, 0))
            .At(30, Start(30, 1, 9000, "s2"), Result(8, "s2")).At(35, Meter(35, 1, 8, Wh(9500))).At(40, Meter(40, 1, 8, Wh(10_000))).At(45, Stop(45, 8, 0));

        charger.Finish().SessionKwh.ShouldBe([4, 1]);
        charger.Kw("1").ShouldBe([5]);
    }

    [Fact]
    public void A_transaction_without_a_stop_ends_at_the_next_start()
    {
        var charger = new OcppNode().At(0, Start(0, 1, 5000), Result(7)).At(10, Meter(10, 1, 7, Wh(7000)))
            .At(30, Start(30, 1, 8000, "s2"), Result(8, "s2")).At(40, Stop(40, 8, 9000)).Finish();

        charger.Kw("1").ShouldBe([4]);
        charger.SessionKwh.ShouldBe([3, 1]);
        charger.Sessions.Select(session => (bool?)session["incomplete"]).ShouldBe([true, null]);
        charger.Warnings.ShouldBe(["missing-stop"]);
    }

    [Theory]
    [InlineData(-1)]
    [InlineData(4711)]
    public void A_start_that_received_an_error_response_is_matched_with_its_stop(int stopId)
    {
        var charger = new OcppNode().At(0, Start(0, 2, 5500, "other"), Result(7, "other"), Start(0, 1, 5000), "[4,'s','InternalError','',{}]")
            .At(20, Stop(20, stopId, 6000)).At(21);

        charger.Sessions.ShouldHaveSingleItem()["gunNo"]!.ToString().ShouldBe("1");
        charger.Finish().Kw("1").ShouldBe([1]);
    }

    [Fact]
    public void A_start_that_is_retried_after_an_error_is_one_transaction() => new OcppNode()
        .At(0, Start(0, 1, 5000), "[4,'s','InternalError','',{}]").At(1, Start(0, 1, 5000, "s2"), Result(7, "s2")).At(20, Stop(20, 7, 6000))
        .Finish().SessionKwh.ShouldBe([1]);

    [Fact]
    public void A_lost_result_only_delays_the_session() =>
        new OcppNode().At(0, "[3,'x',{}]", Start(0, 1, 5000)).At(20, Stop(20, 7, 6000)).Finish().SessionKwh.ShouldBe([1]);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_reused_transaction_id_starts_a_new_session(bool hasResults)
    {
        var charger = new OcppNode();
        foreach (var minute in (int[])[0, 30])
            charger.At(minute, [Start(minute, 1, 0), .. hasResults ? (string[])[Result(1)] : []]).At(minute + 20, Stop(minute + 20, 1, 2000 + 100 * minute));

        charger.Finish().SessionKwh.ShouldBe([2, 5]);
        charger.Kw("1").ShouldBe([7]);
    }

    [Fact]
    public void An_offline_queue_keeps_its_times_and_corrects_closed_hours()
    {
        var charger = new OcppNode().At(0, Status(0, 1, "Available")).At(300, Status(300, 1, "Available"))
            .At(301, Start(30, 1, 1000), Result(7), Stop(90, 7, 9000, $",'transactionData':[{Element(60, Wh(7000))}]")).Finish();

        charger.Kw("1", 2).ShouldBe([6, 2]);
        charger.Warnings.ShouldNotContain("wrong-clock");
    }

    [Theory]
    [InlineData(120)]
    [InlineData(-25 * 365 * 1440)]
    [InlineData(-OriginMs / 60_000 - 29)]
    public void A_wrong_clock_is_corrected_by_the_record_timestamps(long offsetMinutes)
    {
        var charger = new OcppNode().At(30, Start(30 + offsetMinutes, 1, 1000), Result(7)).At(60, Meter(60 + offsetMinutes, 1, 7, Wh(7000)))
            .At(95, Stop(90 + offsetMinutes, 7, 9000)).Finish();

        charger.Kw("1", 2).ShouldBe([6, 2]);
        charger.Sessions.ShouldHaveSingleItem()["endChargeTime"]!.ToString().ShouldBe(Local(90));
        charger.Warnings.ShouldContain("wrong-clock");
    }

    [Fact]
    public void An_invalid_sampled_value_is_reported_and_the_rest_of_its_message_is_used()
    {
        var charger = new OcppNode().At(30, Start(0, 1, 1000), Result(7), Stop(30, 7, 3000, $",'transactionData':[{Element(9, Watts(1, ",'unit':'V'"))}]"));

        charger.At(200).SessionKwh.ShouldBe([2]);
        charger.Node.DeadLetterReasons.ShouldBe(["bad-ocpp"]);
    }

    [Fact]
    public void A_stop_with_a_foreign_id_does_not_end_a_transaction_that_continues()
    {
        var charger = new OcppNode().At(0, Start(0, 1, 5000), Result(7)).At(12, Stop(12, 99, 2000)).At(20, Meter(20, 1, 7, Wh(7000))).At(50, Stop(50, 7, 9000));

        charger.At(900).SessionKwh.ShouldBe([4]);
        charger.Warnings.Distinct().ShouldBe(["unmatched-stop"]);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1_000_000)]
    public void A_power_sample_from_the_ramp_up_does_not_refute_the_stop(int startWh)
    {
        var charger = new OcppNode().At(1, Start(0, 1, startWh), Result(7), Meter(0.1, 1, 7, Wh(startWh), Watts(2000))).At(14, Stop(14, 7, startWh + 25_000));

        charger.Finish().SessionKwh.ShouldBe([25]);
        charger.Warnings.ShouldBeEmpty();
    }

    [Fact]
    public void Power_samples_of_a_long_session_do_not_replace_its_registers()
    {
        var charger = new OcppNode().At(0, Start(0, 1, 5000), Result(7));
        for (var minute = 30; minute < 1800; minute += 30) charger.At(minute, Meter(minute, 1, 7, Watts(minute < 120 ? 10_200 : 0)));

        charger.At(1800, Stop(1800, 7, 25_000)).Finish().SessionKwh.ShouldBe([20]);
    }

    [Fact]
    public void A_stop_without_a_register_long_after_the_last_reading_raises_a_warning() => new OcppNode()
        .At(1, Event("Started", 0, "t", 1, Wh(1000)), Event("Updated", 1, "t", 1, Wh(1000))).At(50, Event("Ended", 50, "t", 1))
        .Finish().Warnings.ShouldBe(["unknown-energy"]);

    [Fact]
    public void Preparing_after_Finishing_separates_two_sessions_whose_stop_and_start_are_lost() => new OcppNode()
        .At(20, Start(0, 1, 1000), Result(7), Meter(20, 1, 7, Wh(3000)), Status(20, 1, "Finishing")).At(30, Status(29, 1, "Preparing"), Status(30, 1, "Charging"))
        .At(40, Meter(40, 1, 8, Wh(4000))).At(60, Stop(60, 8, 6000)).Finish().SessionKwh.ShouldBe([2, 3]);

    [Fact]
    public void A_late_first_reading_of_a_fast_session_does_not_refute_a_start_of_0() => new OcppNode()
        .At(0, Start(0, 1, 0), Result(7)).At(30, Meter(30, 1, 7, Wh(76_000))).At(54, Stop(54, 7, 84_000)).Finish().SessionKwh.ShouldBe([84]);

    [Fact]
    public void An_outdated_start_register_does_not_count_the_previous_session_again() => new OcppNode()
        .At(60, Start(0, 1, 310_000), Result(7), Stop(60, 7, 328_000)).At(90, Start(90, 1, 310_000, "s2"), Result(8, "s2"))
        .At(120, Meter(120, 1, 8, Wh(331_000))).At(150, Stop(150, 8, 335_000)).Finish().SessionKwh.ShouldBe([18, 7]);

    [Fact]
    public void Readings_in_a_wrong_unit_do_not_refute_the_stop() => new OcppNode()
        .At(0, Start(0, 1, 310_000), Result(7)).At(5, Meter(5, 1, 7, Wh(311))).At(90, Meter(90, 1, 7, Wh(327))).At(95, Stop(95, 7, 328_000))
        .Finish().SessionKwh.ShouldBe([18]);

    [Fact]
    public void Retries_with_a_new_timestamp_count_once() => new OcppNode()
        .At(1, Event("Started", 0, "a", 1, Wh(1000)), Event("Started", 0.5, "a", 1, Wh(1000))).At(20, Event("Ended", 20, "a", 1, Wh(3000)))
        .At(30, Event("Started", 30, "b", 1, Wh(3000))).At(35, Event("Ended", 35, "a", 1, Wh(3000))).At(60, Event("Ended", 60, "b", 1, Wh(6000)))
        .Finish().SessionKwh.ShouldBe([2, 3]);

    [Fact]
    public void Charging_that_resumes_after_its_session_was_reported_is_another_session() => new OcppNode()
        .At(20, Start(0, 1, 1000), Result(7), Meter(20, 1, 7, Wh(3000), Watts(0))).At(25, Status(25, 1, "Available"))
        .At(120, Meter(120, 1, 7, Wh(4000), Watts(6000))).At(140, Stop(140, 7, 6000)).Finish().SessionKwh.ShouldBe([2, 3]);

    [Fact]
    public void A_stop_that_fits_two_guns_raises_a_warning() =>
        new OcppNode().At(0, Start(0, 1, 100_000), Start(0, 2, 110_000, "s2")).At(60, Stop(60, 0, 120_000)).Finish().Warnings.ShouldBe(["ambiguous-gun"]);

    [Fact]
    public void A_stop_that_fits_no_gun_becomes_a_dead_letter() => new OcppNode()
        .At(0, Status(0, 1, "Available"), Status(0, 2, "Available"), Stop(0, 7, 3000)).At(13 * 60).Node.DeadLetterReasons.ShouldBe(["unknown-transaction"]);

    [Fact]
    public void A_session_that_is_repeated_after_the_allowed_lateness_is_not_reported_again()
    {
        string[] frames = [Start(0, 1, 1000), Result(7), Stop(30, 7, 3000)];

        new OcppNode().At(30, frames).At(3000, Status(3000, 1, "Available")).At(3001, frames).At(3100).SessionKwh.ShouldBe([2]);
    }

    [Theory]
    [InlineData("", false)]
    [InlineData(""", "idTag": true """, true)]
    public void An_id_tag_reaches_a_module_only_if_it_is_declared(string options, bool isDeclared)
    {
        var charger = new OcppNode(options).At(
            30, Call("Authorize", "'idTag':'SECRET'"), Start(0, 1, 1000, idTag: "SECRET"), Result(7), Stop(30, 7, 3000, ",'idTag':'SECRET'"),
            Event("Started", 5, "t", 2, Wh(1)).Replace("'evse'", "'idToken':{'idToken':'SECRET','type':'ISO14443'},'evse'", StringComparison.Ordinal),
            Event("Ended", 25, "t", null, Wh(9)), Status(30, 1, "Available")).Finish();

        charger.Sessions.Select(session => (string?)session["idTag"]).ShouldBe(Enumerable.Repeat(isDeclared ? "SECRET" : null, 2));
        charger.Node.Calls.Where(call => call.Input.ToJsonString().Contains("SECRET", StringComparison.Ordinal)).Select(call => call.Module).Distinct()
            .ShouldBe(isDeclared ? ["sessions"] : []);
    }

    private static string TypeAt(int minute) => minute switch { 30 => "Started", 80 => "Ended", _ => "Updated" };

    private static Func<int, int, string[]> V2(Func<int, int, string[]> values) =>
        (at, wh) => [Event(TypeAt(at), at, "t", at == 30 ? 1 : null, values(at, wh))];

    private static Func<int, int, string[]> V16(int startWh, int stopWh, Func<int, int, string[]> meterValues) => (at, wh) => at switch
    {
        30 => [Start(at, 1, startWh), Result(7), .. meterValues(at, wh)],
        80 => [.. meterValues(at, wh), Stop(at, 7, stopWh)],
        _ => meterValues(at, wh),
    };
}
