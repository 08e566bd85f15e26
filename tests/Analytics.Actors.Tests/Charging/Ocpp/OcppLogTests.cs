using System.Text.RegularExpressions;
using static Analytics.Actors.Tests.Charging.Ocpp.OcppFrames;

namespace Analytics.Actors.Tests.Charging.Ocpp;

/// <summary>Replayed logs, and the irregularities of the logs of chargers and backends.</summary>
public sealed partial class OcppLogTests
{
    private const double Unset = -25 * 365 * 1440, MonthsLater = 100 * 1440;

    private static readonly string Heartbeat = Call("Heartbeat", "");

    private static readonly Dictionary<string, string[]> Openings = new()
    {
        ["a transaction"] = [],
        ["a status without a time"] = [Call("BootNotification", ""), Untimed("Available"), Heartbeat],
        ["a status from a clock that is not set"] = [Status(Unset, 1, "Available"), Heartbeat],
        ["a heartbeat with its result"] = [Heartbeat, ServerTime(5), Untimed("Available"), Heartbeat],
        ["a clock that is reset later"] = [Status(5, 1, "Available"), Call("BootNotification", ""), Status(Unset, 1, "Available")],
    };

    public static TheoryData<string> OpeningNames => [.. Openings.Keys];

    [Theory, MemberData(nameof(OpeningNames))]
    public void A_replayed_log_keeps_its_own_times(string opening)
    {
        foreach (var (restarts, pauseMinutes) in ((bool, double)[])[(false, 0), (true, 0), (false, 5)])
        {
            var charger = new OcppNode(startMinute: MonthsLater) { Restarts = restarts }.At(MonthsLater, [.. Openings[opening], Start(30, 1, 1000), Result(7)]);
            string[] log =
            [
                Untimed("Charging"), Heartbeat, Meter(60, 1, 7, Wh(7000)), Stop(80, 7, 11_000), Untimed("Finishing"), Heartbeat,
                Status(85, 1, "Available"), Start(130, 1, 11_000, "s2"), Result(8, "s2"), Stop(140, 8, 12_000), Status(141, 1, "Faulted", "GroundFailure"),
                Status(100, 1, "Reserved"), Status(200, 2, "Available"),
            ];
            foreach (var (index, frame) in log.Index()) charger.At(MonthsLater + index * pauseMinutes, frame);

            charger.Finish().Kw("1", 3).ShouldBe([6, 4, 1]);
            charger.SessionKwh.ShouldBe([10, 1]);
            charger.Statuses.ShouldBe(["Faulted", "Available"]);
            charger.List("errors", "terminalError").ShouldBe(["GroundFailure"]);
        }
    }

    [Fact]
    public void A_live_charger_that_sends_no_times_is_idle_at_its_record_timestamps() =>
        new OcppNode().At(5, Untimed("Available")).At(10, Heartbeat).At(70, Heartbeat).Finish().Kw("1", 2).ShouldBe([0, 0]);

    [Theory]
    [InlineData(7, false)]
    [InlineData(8, false)]
    [InlineData(7, true)]
    public void A_start_that_received_two_results_may_stop_with_either_id(int id, bool restarts)
    {
        var charger = new OcppNode { Restarts = restarts }.At(0, Start(0, 1, 1000), Start(0, 1, 1000, "s2"), Result(7), Result(8, "s2"))
            .At(10, Meter(10, 1, id, Wh(2000))).At(20, Stop(20, id, 4000)).Finish();

        charger.SessionKwh.ShouldBe([3]);
        ((string?)charger.Sessions[0]["transactionSerialNo"]).ShouldBe(id == 7 ? "7" : "8");
    }

    [Fact]
    public void A_result_whose_call_precedes_the_log_does_not_name_a_later_start()
    {
        var charger = new OcppNode().At(0, Result(6)).At(10, Start(10, 1, 0), Result(7)).At(20, Stop(20, 7, 6000))
            .At(30, Start(30, 1, 0), Result(8)).At(40, Stop(40, 8, 4000)).Finish();

        charger.Sessions.Select(session => $"{session["transactionSerialNo"]} {session["chargedEnergy"]}").ShouldBe(["7 6", "8 4"]);
    }

    [Fact]
    public void Registers_that_are_rounded_to_whole_Wh_cause_no_warning()
    {
        var charger = new OcppNode().At(30, Start(0, 1, 5001), Result(7), Meter(1, 1, 7, Wh(5000.6)), Meter(29, 1, 7, Wh(8001.2)), Stop(30, 7, 8001)).Finish();

        charger.Kw("1").ShouldBe([3]);
        charger.Warnings.ShouldBeEmpty();
    }

    [Fact]
    public void A_stop_that_repeats_the_register_of_the_start_uses_the_last_reading() =>
        new OcppNode().At(30, Start(0, 1, 5000), Result(7), Meter(29, 1, 7, Wh(8000)), Stop(30, 7, 5000)).Finish().SessionKwh.ShouldBe([3]);

    [Fact]
    public void Field_names_may_be_in_snake_case()
    {
        string[] frames =
        [
            Start(0, 1, 1000, idTag: "a_b"), Result(7), Meter(10, 1, 7, Wh(2000)), Stop(20, 7, 3000), Status(21, 1, "Faulted", "GroundFailure"),
            Event("Started", 5, "t", 2, "{'value':1,'unitOfMeasure':{'unit':'kWh'}}"), Event("Ended", 25, "t", null, Wh(6000)),
        ];
        var charger = new OcppNode(""", "idTag": true """).At(30, frames.Select(frame => FieldName().Replace(frame, ToSnakeCase))).Finish();

        charger.SessionKwh.ShouldBe([2, 5]);
        charger.Sessions[0]["idTag"]!.ToString().ShouldBe("a_b");
        charger.List("errors", "terminalError").ShouldBe(["GroundFailure"]);

        static string ToSnakeCase(Match name) => System.Text.Json.JsonNamingPolicy.SnakeCaseLower.ConvertName(name.Value);
    }

    [Fact]
    public void A_field_in_snake_case_does_not_replace_the_standard_field() =>
        new OcppNode().At(30, Start(0, 1, 1000), Result(7), Stop(20, 7, 3000, ",'transaction_id':99")).At(31).SessionKwh.ShouldBe([2]);

    private static string Untimed(string status) => Call("StatusNotification", $"'connectorId':1,'status':'{status}','errorCode':'NoError'");

    private static string ServerTime(double minute) => $"[3,'m',{{'currentTime':'{Time(minute)}'}}]";

    [GeneratedRegex(@"\w+(?=':)")]
    private static partial Regex FieldName();
}
