using System.Text.Json.Nodes;
using Analytics.Actors.Core.Windows.Validation;
using Analytics.Actors.Engine.Outputs;
using static Analytics.Actors.Tests.Engine.CoreNode;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Stations;

/// <summary>Tests the times that stations report: daylight saving time, wrong clocks, late updates and history that is too old.</summary>
public class TimesTests
{
    private const string Grid =
        """ "mode": "replace", "time": "at", "period": "1h", "fill": "missing", "shape": { "kind": "grid", "times": "at", "rowSeries": ["kw"] } """;

    [Theory]
    [InlineData("\"timeZone\": \"Europe/Berlin\"", "")]
    [InlineData("\"timeZone\": \"+01:00\"", "\"timeZone\": \"Europe/Berlin\",")]
    [InlineData("\"timeZone\": \"+01:00\", \"stationTimeZone\": { \"topic\": \"PARAMS\", \"member\": \"zone\" }", "")]
    [InlineData("\"timeZone\": \"+01:00\", \"stationTimeZone\": { \"topic\": \"PARAMS\", \"member\": \"site.zone\" }", "")]
    public void A_day_of_25_hours_keeps_every_hour_wherever_the_time_zone_is_configured(string ofPipeline, string ofTopic)
    {
        var node = GridNode(ofPipeline, ofTopic + "\"window\": 5,");
        node.Produce("PARAMS", """{"stationId":"S1","zone":"Europe/Berlin","site":{"zone":"Europe/Berlin"}}""");
        node.Produce("GRID", Rows("S1", "2025-10-26 00:00", "2025-10-26 01:00", "2025-10-26 02:00", "2025-10-26 02:00", "2025-10-26 03:00"));
        Seen(node).ShouldBe("""[1,2,3,4,5] ["2025-10-26 00:00:00","2025-10-26 01:00:00","2025-10-26 02:00:00","2025-10-26 02:00:00","2025-10-26 03:00:00"]""");
        node.Restart();
        // Rows in descending time order are resolved too.
        node.Produce("GRID", Rows("S1", "2025-10-26 03:00", "2025-10-26 02:00", "2025-10-26 02:00", "2025-10-26 01:00", "2025-10-26 00:00"));
        Seen(node).ShouldStartWith("[5,4,3,2,1] ");
        node.Events.OfType<WarningsRaised>().ShouldBeEmpty();
    }

    [Fact]
    public void The_hour_skipped_by_daylight_saving_time_leaves_no_gap()
    {
        var node = GridNode("\"timeZone\": \"Europe/Berlin\"", "\"window\": 3,");
        node.Produce("GRID", Rows("S1", "2025-03-30 01:00", "2025-03-30 03:00", "2025-03-30 04:00"));
        Seen(node).ShouldBe("""[1,2,3] ["2025-03-30 01:00:00","2025-03-30 03:00:00","2025-03-30 04:00:00"]""");
    }

    [Fact]
    public void Two_rows_with_the_same_time_raise_a_warning()
    {
        var node = GridNode("\"timeZone\": \"+01:00\"", "\"window\": 2,");
        node.Produce("GRID", Rows("S1", "2025-10-26 02:00", "2025-10-26 02:00", "2025-10-26 03:00"));
        Seen(node).ShouldStartWith("[2,3] ");
        node.Events.OfType<WarningsRaised>().ShouldHaveSingleItem().Warnings.Repeated.ShouldBe(1);
    }

    [Theory]
    [InlineData("2036-02-07 06:28:16")]
    [InlineData("2025-11-14 17:00:00")]
    [InlineData("20991231")]
    public void A_row_in_the_far_future_is_rejected_without_affecting_other_rows(string at)
    {
        var node = GridNode("\"timeZone\": \"+08:00\"", "\"window\": 2,");
        node.Produce("GRID", Rows("S1", "2025-10-27 14:00", at, "2025-10-27 15:00"));
        Seen(node).ShouldStartWith("[1,3] ");
        node.DeadLetterReasons.ShouldBe(["time-ahead"]);
    }

    [Fact]
    public void An_outdated_record_does_not_replace_newer_rows()
    {
        var node = GridNode("\"timeZone\": \"+08:00\"", "\"window\": 2,");
        node.Produce("GRID", Rows("S1", "2025-10-27 14:00", "2025-10-27 15:00"));
        node.Produce("GRID", Rows("S1", "2025-10-27 12:00", "2025-10-27 13:00"));
        node.Calls.Count.ShouldBe(1);
        node.Events.OfType<WarningsRaised>().ShouldHaveSingleItem().Warnings.Outdated.ShouldBe(2);
    }

    [Theory]
    [InlineData("\"mode\": \"device\", \"device\": \"id\", \"shape\": { \"kind\": \"devices\", \"member\": \"value\" }")]
    [InlineData("\"mode\": \"append\"")]
    [InlineData("\"mode\": \"replace\"")]
    public void A_late_update_does_not_replace_a_newer_one(string mode)
    {
        var node = new CoreNode(Build($$""" "METERS": { "time": "at", "fields": ["value"], {{mode}} } """, """ "m": { "topics": ["METERS"] } """));
        foreach (var (value, at) in new[] { (1, "02:00:00Z"), (2, "01:59:59Z"), (3, "01:00:00Z"), (4, "02:00:00Z") })
            node.Produce(Meters, $$"""{"stationId":"S1","id":"D1","value":{{value}},"at":"2025-11-13T{{at}}"}""");
        node.Calls.Count.ShouldBe(2);
        node.Calls[^1].Input["value"]!.ToJsonString().ShouldContain("4");
        // An appended item is an event, which no call has seen.
        var isEvent = mode == "\"mode\": \"append\"";
        node.DeadLetterReasons.ShouldBe(isEvent ? ["late-entry", "late-entry"] : []);
        node.Events.OfType<WarningsRaised>().Sum(raised => raised.Warnings.Outdated).ShouldBe(isEvent ? 0 : 2);
    }

    [Fact]
    public void Records_older_than_the_ttl_are_counted()
    {
        var node = new CoreNode(OneModule("", "\"ttl\": \"1h\""));
        for (var hour = 5; hour >= 0; hour--) node.Produce(Meters, Values(hour, "S1"), timestampMs: StartMs - hour * 3_600_000);
        node.Calls.Count.ShouldBe(2);
        var raised = node.Events.OfType<WarningsRaised>().ToList();
        raised.Count.ShouldBe(4);
        WindowWarnings.Format(4_000, raised[0].Warnings.Describe("S1").Single().What)
            .ShouldBe("4,000 records older than the ttl of 1h were skipped.");
    }

    private static CoreNode GridNode(string ofPipeline, string ofTopic) => new($$"""
        { {{ofPipeline}}, "topics": {
            "PARAMS": { "fields": ["zone"], "triggers": false },
            "GRID": { "envelope": "rows", {{ofTopic}} {{Grid}} }
          }, "modules": { "m": { "topics": ["GRID"] } } }
        """);

    private static string Rows(string station, params string[] times) =>
        new JsonObject { ["rows"] =
            new JsonArray([.. times.Select((at, index) => new JsonObject { ["stationId"] = station, ["at"] = at, ["kw"] = index + 1 })]) }.ToJsonString();

    private static string Seen(CoreNode node) => $"{node.Calls[^1].Input["kw"]!.ToJsonString()} {node.Calls[^1].Input["at"]!.ToJsonString()}";
}
