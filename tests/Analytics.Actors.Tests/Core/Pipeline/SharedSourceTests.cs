using System.Text;
using Analytics.Actors.Charging;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Routing;

namespace Analytics.Actors.Tests.Core.Pipeline;

/// <summary>Tests the section <c>sources</c> and the key <c>format</c>.</summary>
public sealed class SharedSourceTests
{
    private const string Frame = """[2,"m1","Heartbeat",{}]""";

    [Theory]
    [InlineData(""" "unwrap": "text", "transform": "{charger: key, frame: value}", "start": "earliest", "keyed": true """, null)]
    [InlineData(""" "transform": "{charger: value.chargePointId, frame: value.message}" """, "aws")]
    [InlineData(""" "transform": "let $context = value.context || value._context, $payload = not_null(value.payload, value._payload) in """
        + """{charger: not_null($context.stationId, $context.ocppConnectionName), """
        + """frame: (value.state || value._state) == `1` && [`2`, $context.correlationId, value.action || """
        + """value._action, $payload] || [`3`, $context.correlationId, $payload]}" """, "citrineos")]
    [InlineData(""" "transform": "{charger: split(key, '/')[-1], frame: value.type == `2` && [`2`, value.id, value.action, value.request] || """
        + """[value.type, value.id, value.response]}" """, "maeve")]
    [InlineData(""" "transform": "let $m = from_json(value.payload) in {charger: split(value.topic, '/')[2], frame: $m.MessageTypeId == `2` && """
        + """[`2`, $m.UniqueId, $m.Action, $m.Payload] || [$m.MessageTypeId, $m.UniqueId, $m.Payload]}" """, "emqx")]
    [InlineData(""" "transform": "{charger: key, frame: value.MessageTypeId == `2` && [`2`, value.UniqueId, value.Action, value.Payload] || """
        + """[value.MessageTypeId, value.UniqueId, value.Payload]}" """, "emqx-payload")]
    public void Moving_keys_to_the_source_is_no_change(string keys, string? format)
    {
        var plan = ConfigurationPlan.Of(Valid("", $", {keys}"), Valid(format is null ? keys : $"\"format\": \"{format}\""));
        (plan.Changes.Count, plan.Refused.Count, plan.Rerouted.Count).ShouldBe((0, 0, 0));
    }

    [Fact]
    public void A_new_pattern_takes_effect_at_an_offset()
    {
        var plan = ConfigurationPlan.Of(Valid(""" "format": "log" """), Valid(""" "format": "log", "chargerPattern": "id=(.)" """));
        plan.Changes.Select(change => change.Change).ShouldBe(Enumerable.Repeat("chargerPattern default -> \"id=(.)\"", 2));
        plan.Rerouted.ShouldNotBeEmpty();
    }

    [Fact]
    public void A_declaration_overrides_its_source_and_only_views_take_the_format()
    {
        var topics = PipelineFiles.Valid("""
            { "timeZone": "+08:00", "sources": { "F": { "format": "log", "chargerPattern": "x", "timeZone": "+01:00", /* shared */ "allowZeroId": true, } },
              "topics": { "F": {}, "A": { "source": "F", "ocpp": "power", "format": "log" },
                          "B": { "source": "F", "ocpp": "status", "transform": "value", "timeZone": "+02:00" } }, "modules": {} }
            """).Topics.Values;
        topics.Select(topic => $"{topic.Entries?.Rule}|{topic.Transform}|{topic.TimeZone!.Text}|{topic.AllowsZeroId}")
            .ShouldBe(["||+01:00|True", "log x||+01:00|True", "|value|+02:00|True"]);
    }

    [Theory]
    [InlineData(""" "format": "steve" """, "sources.F.format", "must be \"log\", \"citrineos\"")]
    [InlineData(""" "format": "aws", "transform": "value" """, "sources.F.transform", "cannot be combined")]
    [InlineData(""" "chargerPattern": "x" """, "sources.F.chargerPattern", "applies only to")]
    [InlineData(""" "format": "log", "chargerPattern": "(a)\\1" """, "sources.F.chargerPattern", "backreferences")]
    [InlineData(""" "transform": "value..x" """, "sources.F.transform", "JMESPath")]
    [InlineData(""" "window": 3 """, "sources.F.window", "unknown key")]
    [InlineData(""" }, "G": { """, "sources.G", "no entry of \"topics\" reads this topic")]
    public void A_problem_is_reported_once_at_its_source(string keys, string path, string rule)
    {
        var problem = ChargingPipeline.Read(Encoding.UTF8.GetBytes(Text(keys, "")), "p").Problems.ShouldHaveSingleItem();
        problem.Path.ShouldBe(path);
        problem.Rule.ShouldContain(rule);
    }

    [Theory]
    [InlineData(null, "host", $"[chargeBoxId=CP1, sessionId=7] Received: {Frame}", "CP1")]
    [InlineData(null, null, $"recv CP1: {Frame}", "CP1")]
    [InlineData(null, "CP1", $"Received blob: {Frame}", "CP1")]
    [InlineData(null, null, """{"log":"msg=\"recv CP1: [2,\\\"m1\\\",\\\"Heartbeat\\\",{}]\"\n"}""", "CP1")]
    [InlineData(null, null, $"[MO] Send: {Frame}", "no-id")]
    [InlineData(null, null, "Started [2 threads]", "")]
    [InlineData("<(.+?)>", "host", $"<CP1> {Frame}", "CP1")]
    [InlineData("<(.+?)>", "CP1", Frame, "CP1")]
    [InlineData("<(.+?)>", "host", $"CP1 {Frame}", "no-id")]
    [InlineData("<(.+?)>", null, $"<0> {Frame}", "no-id")]
    public void A_node_reads_each_log_entry_on_its_own(string? pattern, string? key, string value, string expected)
    {
        var source = Valid($"\"format\": \"log\"{(pattern is null ? "" : $", \"chargerPattern\": \"{pattern}\"")}").Sources["F"];
        var split = new SplitRecord();
        new SourceSplitter(source, 1_000_000).Split(new LogRecord(
            new TopicPartition("F", 0), 0, 0, Encoding.UTF8.GetBytes(value), key is null ? default(ReadOnlyMemory<byte>?) : Encoding.UTF8.GetBytes(key)), split);
        split.Events.Select(found => found.StationText).Concat(split.Rejected.Select(rejected => rejected.Reason.Code)).ShouldBe([expected]);
        split.Items.ShouldAllBe(item => Encoding.UTF8.GetString(item.ToArray()) == Frame);
    }

    [Fact]
    public void A_damaged_frame_with_a_key_reaches_the_views()
    {
        var split = new SplitRecord();
        var record = new LogRecord(new TopicPartition("F", 0), 0, 0, "[2,\"m1\",\"Hear"u8.ToArray(), "CP1"u8.ToArray());
        new SourceSplitter(Valid("\"format\": \"log\"").Sources["F"], 1_000_000).Split(record, split);
        split.Events.ShouldHaveSingleItem().StationText.ShouldBe("CP1");
    }

    private static PipelineConfiguration Valid(string source, string view = "") => PipelineFiles.Valid(Text(source, view));

    private static string Text(string source, string view) => $$"""
        { "timeZone": "+08:00", "sources": { "F": { {{source}} } }, "modules": {},
          "topics": { "A": { "source": "F", "ocpp": "power" {{view}} }, "B": { "source": "F", "ocpp": "sessions" {{view}} } } }
        """;
}
