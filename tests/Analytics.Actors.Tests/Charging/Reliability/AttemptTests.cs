using Analytics.Actors.Tests.Core.Pipeline;
using static Analytics.Actors.Tests.Charging.Ocpp.OcppFrames;
using static Analytics.Actors.Tests.Charging.Reliability.FleetNode;

namespace Analytics.Actors.Tests.Charging.Reliability;

public sealed class AttemptTests
{
    private static FleetNode Idle(int guns = 1) => new FleetNode().At(0, Enumerable.Range(1, guns).Select(gun => Status(0, gun, "Available")));

    private static FleetNode Charging() => Idle().At(1, Status(1, 1, "Preparing")).At(2, Start(2, 1, 3000), Result(7), Status(2, 1, "Charging"));

    private static string[] Authorize(string status, string id = "a") => [Call("Authorize", "'idTag':'CARD'", id), $"[3,'{id}',{{'idTagInfo':{{'status':'{status}'}}}}]"];

    [Theory]
    [InlineData(3100, "Local", "ok")]
    [InlineData(9000, "EVDisconnected", "ok")]
    [InlineData(9000, "Other", "ok")]
    [InlineData(3099, "Local", "no-energy")]
    [InlineData(3000, "DeAuthorized", "not-authorized")]
    [InlineData(9000, "HardReset", "fault")]
    [InlineData(9000, "EmergencyStop", "fault")]
    public void The_energy_and_the_stop_reason_decide(int wh, string reason, string outcome) => Charging()
        .At(30, Stop(30, 7, wh, $",'reason':'{reason}'"), Status(30, 1, "Finishing")).At(50, Status(50, 1, "Available")).Attempts().ShouldBe($"1 {outcome} 1-50");

    [Theory]
    [InlineData(29.9)]
    [InlineData(30.1)]
    public void A_fault_around_the_stop_fails_the_attempt_and_counts_once(double minute)
    {
        var fleet = Charging().At(31, Stop(30, 7, 9000)).At(31, Status(minute, 1, "Faulted", "GroundFailure")).At(500, Status(500, 1, "Available"));

        fleet.Attempts().ShouldBe("1 fault 1-30 GroundFailure");
        fleet.Input("attempts")["guns"]!.ToJsonString().ShouldBe("""[{"gunNo":"1","charger":"CP1","firstDay":"2025-11-04","attempts":[1],"failed":[1]}]""");
    }

    [Fact]
    public void A_fault_from_which_the_transaction_recovers_is_no_failure() => Charging().At(10, Status(10, 1, "Faulted", "OverVoltage"))
        .At(11, Status(11, 1, "Charging")).At(30, Stop(30, 7, 9000), Status(30, 1, "Available")).Attempts().ShouldBe("1 ok 1-30 OverVoltage");

    [Fact]
    public void An_attempt_is_not_reported_before_its_outcome_is_known()
    {
        var fleet = Charging().At(30, Status(30, 1, "Available"));
        fleet.Attempts().ShouldBe("");

        fleet.At(30.1, Stop(30.1, 7, 9000)).Attempts().ShouldBe("1 ok 1-30.1");
    }

    [Fact]
    public void A_plug_in_without_a_transaction_fails() => Idle().At(1, Status(1, 1, "Preparing")).At(3, Status(3, 1, "Available"))
        .At(10, Status(10, 1, "Preparing")).At(11, Status(11, 1, "Faulted", "ConnectorLockFailure"))
        .Attempts().ShouldBe("1 no-transaction 1-3, 1 fault 10-11 ConnectorLockFailure");

    [Fact]
    public void A_retry_without_unplugging_continues_the_attempt() => Charging().At(3, Stop(3, 7, 3000), Status(3, 1, "Finishing"))
        .At(4, Status(4, 1, "Preparing")).At(5, Start(5, 1, 3000, "s2"), Result(8, "s2")).At(40, Stop(40, 8, 9000), Status(40, 1, "Available")).Until(41)
        .Attempts().ShouldBe("1 ok 1-40");

    [Fact]
    public void Preparing_after_a_success_is_an_attempt_only_if_a_transaction_follows()
    {
        var fleet = Charging().At(30, Stop(30, 7, 9000)).At(31, Status(31, 1, "Preparing")).At(33, Status(33, 1, "Available"));
        fleet.Attempts().ShouldBe("1 ok 1-33");

        Charging().At(30, Stop(30, 7, 9000)).At(31, Status(31, 1, "Preparing")).At(32, Start(32, 1, 9000, "s2"), Result(8, "s2")).At(60, Stop(60, 8, 12_000))
            .Attempts().ShouldBe("1 ok 1-30, 1 ok 31-60");
    }

    [Theory]
    [InlineData(1, "Invalid", "1 not-authorized 1-1")]
    [InlineData(2, "Blocked", "0 not-authorized 1-1")]
    [InlineData(1, "Accepted", "1 no-transaction 1-1")]
    public void An_id_without_a_plug_in_times_out(int guns, string status, string expected)
    {
        var fleet = Idle(guns).At(1, Authorize(status)).Until(5.9);
        fleet.Attempts().ShouldBe("");

        fleet.Until(6.1).Attempts().ShouldBe(expected);
    }

    [Fact]
    public void An_id_belongs_to_the_gun_that_is_plugged_in_and_the_id_of_the_stop_is_no_attempt() => Idle(2).At(1, Authorize("Invalid"))
        .At(1.5, Authorize("Accepted", "b")).At(2, Status(2, 2, "Preparing")).At(3, Start(3, 2, 3000), Result(7)).At(39.9, Authorize("Accepted", "c"))
        .At(40, Stop(40, 7, 9000), Status(40, 2, "Available")).Until(60).Attempts().ShouldBe("2 ok 1-40");

    [Fact]
    public void The_id_of_a_stop_is_no_attempt_if_the_clock_is_slow() =>
        Charging().At(40, Authorize("Accepted")).At(40.1, Stop(38.1, 7, 9000), Status(38.1, 1, "Available")).Until(60).Attempts().ShouldBe("1 ok 1-38.1");

    [Fact]
    public void A_parked_vehicle_is_no_attempt_after_a_reboot() => Charging().At(30, Stop(30, 7, 9000), Status(30, 1, "Finishing"))
        .At(199, Status(199, 1, "Unavailable")).At(200, Status(200, 1, "Preparing")).At(400, Status(400, 1, "Available")).Attempts().ShouldBe("1 ok 1-30");

    [Fact]
    public void An_id_at_a_faulted_gun_fails_with_its_error() => Idle().At(1, Status(1, 1, "Faulted", "GroundFailure")).At(10, Authorize("Accepted")).Until(20)
        .Attempts().ShouldBe("1 fault 10-10 GroundFailure");

    [Fact]
    public void An_OCPP_2_start_with_a_rejected_id_fails() => Idle()
        .At(1, Event("Started", 1, "t", 1, Wh(3000)).Replace("'eventType'", "'idToken':{'idToken':'X'},'eventType'", StringComparison.Ordinal))
        .At(1, "[3,'m',{'idTokenInfo':{'status':'Invalid'}}]").At(3, Event("Ended", 3, "t", 1, Wh(3000))).Until(4).Attempts().ShouldBe("1 not-authorized 1-3");

    [Fact]
    public void A_view_that_is_added_later_gets_the_recent_attempts()
    {
        var fleet = new FleetNode();
        var both = fleet.Node.Settings.Pipeline;
        fleet.Node.Restart(PipelineFiles.Valid("""{ "topics": { "A": { "source": "frames", "ocpp": "availability" } }, "modules": {} }"""));
        fleet.At(1, Status(1, 1, "Preparing")).At(2, Start(2, 1, 3000), Result(7)).At(30, Stop(30, 7, 9000)).Node.Restart(both);

        fleet.At(31, Status(31, 1, "Available")).Attempts().ShouldBe("1 ok 1-31");
        ((int)fleet.Input("attempts")["guns"]![0]!["attempts"]![0]!).ShouldBe(1);
    }

    [Fact]
    public void A_rejected_start_and_an_unused_remote_start_fail() => Idle(2)
        .At(1, Start(1, 1, 3000), "[3,'s',{'idTagInfo':{'status':'Expired'},'transactionId':7}]").At(1.5, Stop(1.5, 7, 3000))
        .At(20, Call("RemoteStartTransaction", "'idTag':'APP','connectorId':2")).Until(30).Attempts().ShouldBe("1 not-authorized 1-1.5, 2 no-transaction 20-20");

    [Fact]
    public void An_OCPP_2_transaction_that_starts_at_the_plug_in_fails_if_its_id_is_rejected()
    {
        var token = Event("Updated", 2, "t", 1).Replace("'m'", "'u'", StringComparison.Ordinal).Replace("'eventType'", "'idToken':{'idToken':'X'},'eventType'", StringComparison.Ordinal);

        Idle().At(1, Status(1, 1, "Occupied"), Event("Started", 1, "t", 1, Wh(3000))).At(2, token, "[3,'u',{'idTokenInfo':{'status':'Invalid'}}]")
            .At(3, Event("Ended", 3, "t", 1, Wh(3000)), Status(3, 1, "Available")).Until(4).Attempts().ShouldBe("1 not-authorized 1-3");
    }

    [Fact]
    public void Sessions_without_a_start_or_a_stop_and_without_statuses_count()
    {
        Idle().At(1, Status(1, 1, "Preparing")).At(2, Status(2, 1, "Charging")).At(10, Meter(10, 1, 7, Wh(4000))).At(30, Stop(30, 7, 9000), Status(30, 1, "Available"))
            .Until(60).Attempts().ShouldBe("1 ok 1-30");
        Charging().At(10, Meter(10, 1, 7, Wh(4000))).At(30, Status(30, 1, "Available")).Until(100).Attempts().ShouldBe("1 ok 1-30");
        new FleetNode().At(1, Start(1, 1, 3000), Result(7)).At(2, Stop(2, 7, 3000)).At(3, Start(3, 1, 3000, "s2"), Result(8, "s2")).At(30, Stop(30, 8, 9000))
            .Attempts().ShouldBe("1 no-energy 1-2, 1 ok 3-30");
    }

    [Fact]
    public void A_session_of_several_days_and_old_repeats_count_once()
    {
        var fleet = Charging();
        for (var minute = 600; minute < 5_000; minute += 600) fleet.At(minute, Status(minute, 2, "Available"), Meter(minute, 1, 7, Wh(3000 + minute)));
        fleet.At(5_000, Stop(5_000, 7, 9000)).At(8_000, Status(8_000, 2, "Faulted")).At(9_000, Status(9_000, 1, "Available"));
        fleet.At(12_000, Status(12_000, 2, "Available")).At(12_001, Status(1, 1, "Preparing"), Start(2, 1, 3000), Result(7)).At(12_002, Heartbeat).Until(12_100);

        fleet.Attempts().ShouldBe("1 ok 1-9000");
    }
}
