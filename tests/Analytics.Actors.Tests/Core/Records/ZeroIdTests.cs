using System.Text;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tests.Core.Pipeline;

namespace Analytics.Actors.Tests.Core.Records;

/// <summary>Tests the key <c>allowZeroId</c> on each way in which a record can name its station.</summary>
public sealed class ZeroIdTests
{
    private const string Text = """
        {
          "lookups": { "sites": { "source": "SITES" } },
          "topics": {
            "PLAIN": { "allowZeroId": ALLOWS },
            "LISTED": { "envelope": "rows", "allowZeroId": ALLOWS },
            "MAPPED": { "source": "raw", "transform": "{stationId: value.site}", "allowZeroId": ALLOWS },
            "LOOKED": { "station": { "lookup": "sites", "by": "device" }, "allowZeroId": ALLOWS },
            "OTHER": {}
          },
          "modules": { "m": { "topics": ["PLAIN", "LISTED", "MAPPED", "LOOKED"], "requires": "any" } }
        }
        """;

    [Theory]
    [InlineData("""{"topic":"PLAIN","value":{"stationId":0}}""")]
    [InlineData("""{"topic":"PLAIN","value":{"stationId":"0"}}""")]
    [InlineData("""{"topic":"PLAIN","value":{"stationId":" 0"}}""")]
    [InlineData("""{"topic":"PLAIN","value":{"stationId":-0.0}}""")]
    [InlineData("""{"topic":"PLAIN","key":"0","value":{"kw":1}}""")]
    [InlineData("""{"topic":"LISTED","value":{"rows":[{"stationId":0}]}}""")]
    [InlineData("""{"topic":"raw","value":{"site":0}}""")]
    [InlineData("""{"topic":"SITES","value":{"id":"d","station":0}} {"topic":"LOOKED","value":{"device":"d"}}""")]
    public void Zero_is_a_station_only_if_the_topic_allows_it(string records)
    {
        Trace(true, records).ShouldContain("\"event\":\"call\",\"module\":\"m\",\"station\":\"0\"");
        Trace(false, records).ShouldNotContain("\"event\":\"call\"");
        Trace(false, records).ShouldContain("allowZeroId");
    }

    [Fact]
    public void Output_topics_follow_and_other_topics_do_not()
    {
        var pipeline = PipelineFiles.Valid(With(true));
        var split = new SplitRecord();
        RecordSplitter.Split(pipeline.Topics[pipeline.Modules["m"].OutputTopic], Encoding.UTF8.GetBytes("""{"stations":[{"station_id":"0"}]}"""), split);
        split.Events.ShouldHaveSingleItem().StationText.ShouldBe("0");
        Trace(true, """{"topic":"OTHER","value":{"stationId":0}}""").ShouldContain("invalid-id");
        RoutingRules.Changes(PipelineFiles.Valid(With(false)), pipeline).Select(rule => rule.Name).ShouldContain("topic PLAIN");
    }

    private static string With(bool allows) => Text.Replace("ALLOWS", allows ? "true" : "false", StringComparison.Ordinal);

    private static string Trace(bool allows, string records)
    {
        using var output = new StringWriter();
        TraceFile.Run(PipelineFiles.Valid(With(allows)), new Dictionary<string, IModule>(), "records", records, output, settleMs: 60_000);
        return output.ToString();
    }
}
