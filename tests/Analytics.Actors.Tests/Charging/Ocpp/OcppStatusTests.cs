using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Tests.Core.Pipeline;
using static Analytics.Actors.Tests.Charging.Ocpp.OcppFrames;

namespace Analytics.Actors.Tests.Charging.Ocpp;

/// <summary>The views <c>status</c> and <c>errors</c>, and messages that no view needs.</summary>
public sealed class OcppStatusTests
{
    [Fact]
    public void Each_gun_has_its_newest_status_and_connector_0_is_no_gun()
    {
        var charger = new OcppNode { Restarts = true }.At(9, Status(0, 0, "Available"), Status(9, 1, "Charging"), Status(1, 2, "Available"))
            .At(10, Status(4, 1, "Preparing"), Status(9, 1, "Charging")).Finish();

        charger.List("status", "gunNo").ShouldBe(["1", "2"]);
        charger.Statuses.ShouldBe(["Charging", "Available"]);
    }

    [Fact]
    public void A_charger_that_uses_connector_0_for_its_only_connector_has_one_gun()
    {
        var charger = new OcppNode().At(0, Start(0, 0, 1000), Result(7), Status(0, 0, "Charging")).At(30, Stop(30, 7, 4000), Status(30, 0, "Available"));

        charger.Finish().Statuses.ShouldBe(["Available"]);
        charger.Kw("1").ShouldBe([3]);
    }

    [Fact]
    public void Connector_0_of_a_charger_with_two_guns_adds_no_energy() => new OcppNode()
        .At(0, Meter(0, 0, null, Wh(1000)), Status(0, 1, "Available"), Status(0, 2, "Available")).At(30, Meter(30, 0, null, Wh(9000)))
        .Finish().Kw("1").ShouldBe([0]);

    [Fact]
    public void An_EVSE_is_occupied_while_its_other_connector_is_unavailable()
    {
        var charger = new OcppNode().At(1, Connector(0, 1, "Occupied"), Connector(1, 2, "Unavailable")).Finish();

        charger.Statuses.ShouldBe(["Occupied"]);

        static string Connector(int minute, int connector, string status) =>
            Call("StatusNotification", $"'evseId':3,'connectorId':{connector},'connectorStatus':'{status}','timestamp':'{Time(minute)}'");
    }

    [Fact]
    public void An_OCPP_2_1_availability_event_is_a_status()
    {
        var charger = new OcppNode().At(0, Notify(0, "Connector", "AvailabilityState", "Faulted")).Finish();

        charger.List("status", "gunNo").ShouldBe(["2"]);
        charger.Statuses.ShouldBe(["Faulted"]);
        charger.List("errors", "terminalError").ShouldBe(["Faulted"]);
    }

    [Fact]
    public void An_error_lasts_until_a_newer_status_clears_it()
    {
        var charger = new OcppNode { Restarts = true }.At(5, Status(5, 0, "Faulted", "HighTemperature"), Status(5, 1, "Faulted", "GroundFailure"))
            .At(10, Status(4, 1, "Available"));
        charger.List("errors", "hostError").ShouldBe(["HighTemperature"]);
        charger.List("errors", "terminalError").ShouldBe(["GroundFailure"]);

        charger.At(11, Status(11, 1, "Available")).List("errors", "terminalError").ShouldBeEmpty();
        charger.List("errors", "hostError").ShouldBe(["HighTemperature"]);
    }

    [Fact]
    public void A_problem_of_an_OCPP_2_component_is_an_error_until_it_ends()
    {
        var charger = new OcppNode().At(0, Notify(0, "RCD", "Tripped", "true"));
        charger.List("errors", "terminalError").ShouldBe(["RCD.Tripped"]);

        charger.At(1, Notify(1, "RCD", "Tripped", "false")).List("errors", "terminalError").ShouldBeEmpty();
    }

    [Fact]
    public void Messages_that_no_view_needs_are_skipped_and_counted()
    {
        var charger = new OcppNode().At(
            0, Call("DataTransfer", "'vendorId':'v'"), Call("UnlockConnector", "'connectorId':1"), "[3,'m',{'status':'Rejected'}]",
            "[4,'m','NotSupported','',{}]", "[5,'m','FormatViolation','',{}]").Finish();

        charger.Node.Events.OfType<RecordFiltered>().Count().ShouldBe(5);
        charger.Node.Calls.ShouldBeEmpty();
    }

    [Fact]
    public void An_event_with_a_time_in_the_future_does_not_hide_later_events()
    {
        var future = Notify(1, "Connector", "Problem", "true")
            .Replace($"'timestamp':'{Time(1)}'", $"'timestamp':'{Time(500_000)}'", StringComparison.Ordinal);
        var charger = new OcppNode().At(1, future);
        charger.List("errors", "terminalError").ShouldBe(["Connector.Problem"]);
        charger.At(2, Notify(2, "Connector", "Problem", "false")).List("errors", "terminalError").ShouldBeEmpty();
    }

    [Fact]
    [Trait("Tier", "Gate")]
    public void A_session_that_was_evicted_by_newer_transactions_is_not_reported_again()
    {
        var charger = new OcppNode().At(1, Session(0));
        charger.At(120, Enumerable.Range(1, 1_000).SelectMany(Session)).At(121, Session(0)).Finish();
        charger.Sessions.Count.ShouldBe(1_001);

        static string[] Session(int number) =>
            [Event("Started", number / 10.0, $"t{number}", 1, Wh(number)), Event("Ended", number / 10.0 + 0.05, $"t{number}", null, Wh(number + 1))];
    }

    [Theory]
    [InlineData("power")]
    [InlineData("sessions")]
    [InlineData("status")]
    [InlineData("errors")]
    public void The_dead_letter_of_a_frame_can_be_replayed_whichever_view_is_first(string view)
    {
        var pipeline = PipelineFiles.Valid($$"""{ "topics": { "V": { "source": "frames", "ocpp": "{{view}}" } }, "modules": {} }""");
        var deadLetter = DeadLetter.Of(new SourcePartition("V", 0, 0), 0, 0, "CP1", new Rejection("bad-ocpp", ""), "[2]"u8.ToArray(), OriginMs);
        DeadLetterReplay.FindObstacle(deadLetter with { Form = RejectedForm.Item }, pipeline).ShouldBeNull();
    }

    private static string Notify(int minute, string component, string variable, string value) => Call(
        "NotifyEvent",
        $"'generatedAt':'{Time(minute)}','eventData':[{{'timestamp':'{Time(minute)}','trigger':'Delta','actualValue':'{value}',"
        + $"'component':{{'name':'{component}','evse':{{'id':2,'connectorId':1}}}},'variable':{{'name':'{variable}'}}}}]");
}
