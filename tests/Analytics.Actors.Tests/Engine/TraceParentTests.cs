using Analytics.Actors.Engine.Outputs;
using static Analytics.Actors.Tests.Engine.CoreNode;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine;

/// <summary>Checks that Core propagates a record's trace context, as opaque text, to everything that the record causes.</summary>
public class TraceParentTests
{
    [Theory]
    [InlineData("")]
    [InlineData(""" "keyed": "station" """)]
    public void A_batch_has_the_trace_context_of_its_record_across_shards(string topicOptions)
    {
        var options = new CoreNodeOptions { Shards = 4, PartitionCounts = new Dictionary<string, int> { [Meters] = 4 } };
        var node = new CoreNode(OneModule(topicOptions: topicOptions), options).Module("m", _ => Result("{}"));
        node.Produce(Meters, Values(1, "S1", "S2", "S3", "S4", "S5", "S6"), traceParent: "first");
        node.Produce(Meters, Values(2, "S1", "S2", "S3"));
        node.Advance(1_000);
        node.Calls.Take(6).ShouldAllBe(call => call.Call.TraceParents.Single() == "first");
        node.Calls.Skip(6).ShouldAllBe(call => call.Call.TraceParents.Count == 0);
        TracesOf(node).ShouldBe(["first", ""], ignoreOrder: true);
    }

    [Fact]
    public void A_call_that_is_repeated_after_a_crash_keeps_its_trace_context()
    {
        var node = new CoreNode(OneModule()).Hold("m");
        node.Produce(Meters, Values(1, "S1"), traceParent: "first");
        node.Advance(1_000);
        node.Restart();
        node.Advance(1_000);
        node.Calls[^1].Call.TraceParents.ShouldBe(["first"]);
        node.Complete("m", "S1", Result("{}"));
        node.Advance(1_000);
        TracesOf(node).ShouldBe(["first"]);
    }

    [Fact]
    public void A_coalesced_call_has_all_trace_contexts_and_each_batch_has_its_own()
    {
        var node = new CoreNode(OneModule(""" "coalesce": "latest" """)).Hold("m");
        foreach (var trace in new[] { "running", "first", "second" }) node.Produce(Meters, Values(1, "S1"), traceParent: trace);
        node.Complete("m", "S1", Result("{}"));
        node.Calls[^1].Call.TraceParents.ShouldBe(["first", "second"]);
        node.Complete("m", "S1", Result("{}"));
        node.Advance(1_000);
        TracesOf(node).ShouldBe(["running", "first", "second"]);
    }

    [Fact]
    public void A_result_without_a_batch_has_the_trace_context()
    {
        var node = new CoreNode(OneModule(""" "batch": "none" """)).Module("m", _ => Result("{}"));
        node.Produce(Meters, Values(1, "S1"), traceParent: "first");
        node.Advance(1_000);
        TracesOf(node).ShouldBe(["first"]);
    }

    [Fact]
    public void A_window_batch_has_the_trace_contexts_of_its_records()
    {
        var node = new CoreNode(OneModule(""" "batch": { "kind": "window", "length": "10s", "deadline": "1h" } """)).Module("m", _ => Result("{}"));
        foreach (var trace in new[] { "first", "second", "second" }) node.Produce(Meters, Values(1, "S1"), traceParent: trace);
        node.Advance(60_000);
        node.Produce(Meters, Values(1, "S1"));
        node.Advance(1_000);
        TracesOf(node).First().ShouldBe("first second");
    }

    [Fact]
    public void The_dead_letter_of_a_record_or_a_call_has_the_trace_context()
    {
        var node = new CoreNode(OneModule(""" "batch": "none", "retries": 0 """)).Module("m", _ => Error("broken"));
        node.Produce(Meters, "no JSON", traceParent: "first");
        node.Produce(Meters, Values(1, "S1"), traceParent: "second");
        node.Advance(1_000);
        node.DeadLetterReasons.ShouldBe(["not-json", "call-failed"], ignoreOrder: true);
        TracesOf(node, node.Settings.DeadLetterTopic).ShouldBe(["first", "second"], ignoreOrder: true);
    }

    private static IEnumerable<string> TracesOf(CoreNode node, string topic = "MODULE-OUTPUT-M") => node.Logs(topic)
        .Select(upload => string.Join(' ', upload.Headers.Where(header => header.Key == Header.TraceParent).Select(header => header.Value)));
}
