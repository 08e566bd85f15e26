using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Node.Upgrade;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Node.Http;

namespace Analytics.Actors.Tests.Node.Tracing;

/// <summary>Tests recorded records with a pipeline whose declarations have sources, transforms and lookups.</summary>
[Trait("Tier", "Component")]
public sealed class DerivedTraceTests
{
    private const string Text = """
        {
          "timeZone": "Z",
          "lookups": { "sites": { "source": "SITES", "transform": "{id: value.chargerId, station: value.siteId}" } },
          "topics": {
            "POWER": { "source": "RAW", "time": "at", "transform": "value.kw && {stationId: headers.site, kw: value.kw, at: value.sampledAt}" },
            "ALARMS": { "source": "RAW", "transform": "value.alarm && {stationId: headers.site, alarm: value.alarm}" },
            "GUNS": { "source": "FRAMES", "ocpp": "status" }
          },
          "modules": { "m": { "topics": ["POWER"] } }
        }
        """;

    [Fact]
    public void A_transform_reads_recorded_headers_and_the_trace_names_the_declarations()
    {
        using var output = new StringWriter();
        TraceFile.Run(PipelineFiles.Valid(Text), new Dictionary<string, IModule>(), "records", """
            {"topic": "RAW", "headers": {"site": "S1"}, "value": {"kw": 7, "alarm": "hot", "sampledAt": "2024-03-01T10:00:00Z"}}
            {"topic": "ALARMS", "headers": ["site", "S2"], "value": {"alarm": "cold"}}
            """, output);
        output.ToString().Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => JsonNode.Parse(line)!)
            .Where(effect => (string?)effect["event"] is "applied" or "skipped" or "dead-letter" or "notice")
            .Select(effect => $"{effect["event"]} {effect["station"]} {effect["topic"]}")
            .ShouldBe(["applied S1 POWER", "applied S1 ALARMS", "applied S2 ALARMS", "skipped  POWER"], ignoreOrder: true);
    }

    [Fact]
    public void Lines_without_a_timestamp_get_the_newest_event_time_so_far()
    {
        using var input = RecordedLines.FromText("""
            {"topic": "SITES", "value": {"chargerId": "CP1", "siteId": "S1"}}
            {"topic": "RAW", "headers": {"site": "S1"}, "value": {"kw": 7, "sampledAt": "2024-03-01T10:00:00Z"}}
            {"topic": "FRAMES", "key": "CP1", "value": [2, "1", "StatusNotification", {"connectorId": 1, "status": "Charging", "errorCode": "NoError", "timestamp": "2024-03-01T12:00:00Z"}]}
            {"topic": "FRAMES", "key": "CP1", "value": [3, "1", {}]}
            {"topic": "RAW", "headers": {"site": "S1"}, "value": {"kw": 7, "sampledAt": "2024-03-01T08:00:00Z"}}
            """);
        RecordDefaults.Apply(PipelineFiles.Valid(Text), "records", [.. new RecordedLines("records").Read(input)])
            .Select(line => DateTimeOffset.FromUnixTimeMilliseconds(line.TimestampMs!.Value))
            .ShouldBe(((int[])[10, 10, 12, 12, 12]).Select(hour => new DateTimeOffset(2024, 3, 1, hour, 0, 0, TimeSpan.Zero)));
    }

    [Theory]
    [InlineData("""{"kw": 7, "sampledAt": 1}""", "RAW")]
    [InlineData("""{"chargerId": "CP1", "siteId": "S1"}""", "SITES")]
    [InlineData("""[2, "1", "MeterValues", {"connectorId": 1, "meterValue": [{"sampledValue": [{"value": "1"}]}]}]""", "FRAMES")]
    [InlineData("""{"other": 1}""", null)]
    public void The_inferred_topic_is_a_Kafka_topic(string value, string? topic) =>
        RecordDefaults.InferTopic(PipelineFiles.Valid(Text), [new RecordedLine(1, null, Encoding.UTF8.GetBytes(value))]).ShouldBe(topic);

    [Theory]
    [InlineData("SITES", "lookups.sites.source")]
    [InlineData("FRAMES", "topics.GUNS.source")]
    public void A_source_must_not_be_an_internal_topic(string source, string path) =>
        PipelineCheck.Compare("pipeline.json", PipelineFiles.Valid(Text.Replace(source, $"{LiveNode.Group}.replays", StringComparison.Ordinal)),
            LiveNode.Options("", "")).ShouldHaveSingleItem().Path.ShouldBe(path);

    [Fact]
    public void A_store_upgrade_does_not_take_sources_for_outputs() => LegacyOutputs.TopicsOf(PipelineFiles.Valid(Text)).ShouldBeEmpty();
}
