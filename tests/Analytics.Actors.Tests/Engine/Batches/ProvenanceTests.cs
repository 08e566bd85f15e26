using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using static Analytics.Actors.Tests.Engine.CoreNode;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Batches;

/// <summary>Tests the fields <c>version</c>, <c>versions</c>, <c>pipeline_version</c> and <c>record_timestamp</c> of uploads and single results.</summary>
public class ProvenanceTests
{
    private const long RecordMs = StartMs - 1_500;

    private static CallOutcome By(string? version) => Result("""{"a":1}""") with { Version = version };

    private static long? RecordTime(JsonObject upload) => (double?)upload["record_timestamp"] is { } seconds ? (long)Math.Round(seconds * 1000) : null;

    [Theory]
    [InlineData("", 1)]
    [InlineData("", 5)]
    [InlineData(""" "uploadFormat": "legacy" """, 5)]
    [InlineData(""" "batch": "none" """, 5)]
    [InlineData(""" "batch": { "kind": "window", "length": "10s" } """, 5)]
    public void The_fields_survive_a_restart_with_pending_calls_and_resharding(string options, int shards)
    {
        var node = new CoreNode(OneModule(options), new CoreNodeOptions { Shards = shards, Adjust = settings => settings with { ConfigurationVersion = 7 } });
        node.Hold("m").Produce(Meters, Values(1, "S1", "S2", "S3"), timestampMs: RecordMs);
        node.Complete("m", "S1", By("abc"));
        node.Module("m", _ => By("abc")).Restart();
        node.Reshard(3).ShouldBeEmpty();
        node.Advance(120_000);
        node.Uploads("m").Select(upload => ((string?)upload["version"], (long?)upload["pipeline_version"], RecordTime(upload), upload.ContainsKey("versions")))
            .Distinct().ShouldBe([("abc", 7, RecordMs, false)]);
    }

    [Fact]
    public void A_batch_with_results_of_several_versions_names_the_others()
    {
        var pipelineVersion = 1;
        var node = new CoreNode(OneModule(), new CoreNodeOptions { Adjust = settings => settings with { ConfigurationVersion = pipelineVersion } }).Hold("m");
        node.Produce(Meters, Values(1, "S1", "S2", "S3", "S4"), timestampMs: RecordMs);
        node.Complete("m", "S3", By("old"));
        node.Complete("m", "S2", By("new"));
        node.Complete("m", "S4", By(null));
        pipelineVersion = 2;
        node.Module("m", _ => By("new")).Restart();
        node.Upload("m").ToJsonString().ShouldEndWith(
            """ "revision":1,"version":"new","versions":{"S3":"old","S4":null},"pipeline_version":2,"record_timestamp":1762999998.5}""".Trim());
    }

    [Fact]
    public void A_revision_has_the_version_of_its_own_results_and_the_time_of_the_same_record()
    {
        var node = new CoreNode(OneModule(""" "retries": 0 """)).Hold("m");
        node.Produce(Meters, Values(1, "S1", "S2", "S3"), timestampMs: RecordMs);
        node.Complete("m", "S1", By("old"));
        node.Advance(120_000);
        node.Restart();
        node.Complete("m", "S2", By("new"));
        node.Advance(5_000);
        node.Complete("m", "S3", Error("failed"));
        node.Uploads("m").Select(upload => ((string?)upload["version"], (long?)upload["pipeline_version"], RecordTime(upload)))
            .ShouldBe([("old", 0, RecordMs), ("new", 0, RecordMs), (null, 0, RecordMs)]);
    }

    [Theory]
    [InlineData("record", new[] { 0, 1, 2 })]
    [InlineData("none", new[] { 0, 2 })]
    public void A_coalesced_call_reports_each_batch_with_its_record_or_else_the_last_record(string batch, int[] expected)
    {
        var node = new CoreNode(OneModule($$""" "coalesce": "latest", "batch": "{{batch}}" """)).Hold("m");
        for (var index = 0; index < 3; index++) node.Produce(Meters, Values(index, "S1"), timestampMs: RecordMs + index);
        node.Module("m", _ => By("v")).Restart();
        node.Uploads("m").Select(RecordTime).ShouldBe(expected.Select(index => (long?)RecordMs + index));
    }

    [Theory]
    [InlineData("record", "record")]
    [InlineData("record", "none")]
    [InlineData("none", "record")]
    [InlineData("none", "none")]
    public void A_dependent_has_its_own_version_and_the_time_of_the_first_record(string first, string second)
    {
        var node = new CoreNode(With($$"""
            "m": { "topics": ["METERS"], "batch": "{{first}}" }, "d": { "topics": [], "dependsOn": ["m"], "batch": "{{second}}" }
            """)).Hold("m").Module("d", _ => By("of-d"));
        node.Produce(Meters, Values(1, "S1"), timestampMs: RecordMs);
        node.Module("m", _ => By("of-m")).Restart();
        ((string?)node.Upload("d")["version"], RecordTime(node.Upload("d"))).ShouldBe(("of-d", RecordMs));
        node.Calls[^1].Input.ToJsonString().ShouldNotContain("version");
        node.Calls[^1].Input.ToJsonString().ShouldNotContain("record_timestamp");
    }

    [Fact]
    public void A_window_batch_has_the_time_of_its_newest_record()
    {
        var node = new CoreNode(OneModule(""" "batch": { "kind": "window", "length": "10s" } """));
        node.Produce(Meters, Values(1, "S1"), timestampMs: StartMs - 2_000);
        node.Produce(Meters, Values(1, "S2"), timestampMs: StartMs - 7_000);
        node.Advance(120_000);
        RecordTime(node.Upload("m")).ShouldBe(StartMs - 2_000);
    }

    [Fact]
    public void An_interval_has_the_time_of_its_timer()
    {
        var node = new CoreNode(OneModule(""" "trigger": { "interval": "1min" } """)).Hold("m");
        node.Produce(Meters, Values(1, "S1"), timestampMs: RecordMs);
        node.Advance(62_000);
        node.Module("m", _ => By("v")).Restart();
        RecordTime(node.Upload("m")).ShouldBe(StartMs + 60_000);
    }

    [Fact]
    public void A_global_record_and_a_charging_order_pass_on_their_times()
    {
        var node = new CoreNode(With("""
            "g": { "topics": ["METERS", "CALENDAR"], "trigger": { "event": ["CALENDAR"] }, "batch": "none" }, "o": { "topics": ["ORDERS"] }
            """).Replace("\"triggers\": false", "\"triggers\": true", StringComparison.Ordinal));
        node.Produce(Meters, Values(1, "S1"));
        node.Produce(Calendar, """{"day":1}""", timestampMs: RecordMs);
        node.Produce(Orders, Order("S1", 1), timestampMs: RecordMs + 1);
        node.Advance(10_000);
        (RecordTime(node.Upload("g")), RecordTime(node.Upload("o"))).ShouldBe((RecordMs, RecordMs + 1));
    }

    [Fact]
    public void The_outcome_of_an_earlier_release_is_uploaded_with_nulls()
    {
        var node = new CoreNode(OneModule());
        var manifest = new Manifest { Topic = Meters, Partition = 77, PreviousOffset = -1, BatchId = "B", Modules = { "m" }, Stations = { "S1" } };
        var outcome = new BatchOutcome
        {
            Module = "m", BatchId = "B", Station = "S1", Topic = Meters, Partition = 77, Outcome = Outcome.Result, Kept = true,
            Result = Google.Protobuf.ByteString.CopyFromUtf8("{}"),
        };
        node.Receive(MessageChannel.Batches, new BatchEnvelope { Manifests = { manifest }, Outcomes = { outcome } });
        node.Upload("m").ToJsonString().ShouldEndWith(""","version":null,"pipeline_version":null,"record_timestamp":null}""");
    }
}
