using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tests.Core.Pipeline;
using static Analytics.Actors.Tests.Engine.Fetching.JoinNode;

namespace Analytics.Actors.Tests.Engine.Fetching;

/// <summary>Checks list records that have the timestamp of their first row, so that the other rows are ahead of the clock of a backlog.</summary>
public sealed class RowsAfterTimestampTests
{
    private const string Grid = """
        "mode": "merge", "period": "1h", "window": 6, "shape": { "kind": "grid", "times": "times", "rowSeries": [{ "from": "kw" }] }
        """;

    [Theory]
    [InlineData(Grid, "\"event\"")]
    [InlineData("""  "window": 6, "fields": ["kw"] """, """{ "window": "1h", "lateness": "0s" }""")]
    [InlineData("""  "window": 6, "ttl": "210min", "fields": ["kw"] """, """{ "event": ["TICKS"] }""")]
    [InlineData("""
        "period": "1h", "window": 6, "lateness": "0s", "shape": { "kind": "grid", "times": "times", "rowSeries": [{ "from": "kw", "kind": "delta" }] }
        """, "\"event\"")]
    public void A_backlog_has_the_values_of_a_running_node(string topic, string trigger)
    {
        var (live, backlog) = (Stopped(Pipeline(topic, trigger), new CoreNodeOptions()), Stopped(Pipeline(topic, trigger), new CoreNodeOptions()));
        live.Restart();
        foreach (var node in (CoreNode[])[live, backlog])
        {
            node.Produce("ROWS", Rows(Past), timestampMs: Past);
            node.Produce("TICKS", """{"stationId":"S1"}""");
        }

        backlog.Restart();
        foreach (var node in (CoreNode[])[live, backlog]) node.AdvanceWithEnds(Hour + Minute);
        backlog.DeadLetters.ShouldBeEmpty();
        Values(live).ShouldContain(values => values.Contains('5', StringComparison.Ordinal));
        Values(backlog).ShouldBe(Values(live));
    }

    [Fact]
    public void A_row_after_the_real_time_is_still_rejected()
    {
        var node = Stopped(Pipeline(Grid, "\"event\""), new CoreNodeOptions());
        node.Write("ROWS", Rows(CoreNode.StartMs - Hour - Minute), timestampMs: Past);
        node.Restart();
        node.DeadLetterReasons.ShouldBe(Enumerable.Repeat("time-ahead", 3));
    }

    [Fact]
    public void An_offline_run_accepts_the_rows()
    {
        using var output = new StringWriter();
        var line = $$"""{"topic":"ROWS","timestamp":{{Past}},"value":{{Rows(Past)}}}""";
        TraceFile.Run(PipelineFiles.Valid(Pipeline(Grid, "\"event\"")), new Dictionary<string, IModule>(), "records", line, output);
        output.ToString().ShouldContain("[0,1,2,3,4,5]");
    }

    private static string Pipeline(string topic, string trigger) => $$"""
        { "timeZone": "Z", "topics": { "ROWS": { "envelope": "list", "time": "at", {{topic}} }, "TICKS": { "triggers": {{(trigger.Contains("TICKS", StringComparison.Ordinal) ? "true" : "false")}} } },
          "modules": { "m": { "topics": ["ROWS", "TICKS"], "requires": ["ROWS"], "trigger": {{trigger}} } } }
        """;

    private static string Rows(long firstMs) =>
        new JsonArray([.. Enumerable.Range(0, 6).Select(hour => new JsonObject { ["stationId"] = "S1", ["at"] = firstMs + (hour * Hour), ["kw"] = hour })])
            .ToJsonString();

    private static List<string> Values(CoreNode node) => [.. node.Calls.Select(call => call.Input["kw"]?.ToJsonString() ?? "").Distinct()];
}
