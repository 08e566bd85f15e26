using System.Text.Json.Nodes;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Tests.Core.Pipeline;
using static Analytics.Actors.Tests.Engine.Batches.BatchTests;
using static Analytics.Actors.Tests.Engine.CoreNode;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Stations;

/// <summary>
/// Tests execution plans. A record calls each module of a station at most once, after its dependencies and with their new outputs. All results carry
/// the record's id.
/// </summary>
public class ExecutionPlanTests
{
    // All three modules read the record's topic, so the record triggers each of them.
    private const string Chain = """
        "a": { "topics": ["METERS"] }, "b": { "topics": ["METERS"], "dependsOn": ["a"] }, "c": { "topics": ["METERS"], "dependsOn": ["b"] }
        """;

    [Fact]
    public void Each_module_is_called_once_per_record_with_the_outputs_of_its_dependencies()
    {
        var node = Adding(new CoreNode(With(Chain)));
        node.Produce(Meters, Values(1, "S1", "S2"));
        node.Produce(Meters, Values(5, "S1"));
        node.Calls.Where(call => call.Station == "S1").Select(call => call.Module).ShouldBe(["a", "b", "c", "a", "b", "c"]);
        node.Uploads("c").Select(upload => ((string)upload["batch_id"]!, (int)upload["stations"]![0]!["c"]!)).ShouldBe([("METERS:0:0", 3), ("METERS:0:1", 15)]);
        foreach (var module in (string[])["a", "b"]) node.Uploads(module).Select(upload => (string)upload["batch_id"]!).ShouldBe(["METERS:0:0", "METERS:0:1"]);
        node.Shard.Positions.Keys.Select(position => position.Topic).ShouldBe([Meters], "nothing is read back");
    }

    [Fact]
    public void Later_records_do_not_change_the_inputs_of_an_earlier_record()
    {
        var node = Adding(new CoreNode(With(Chain))).Hold("a");
        for (var value = 1; value <= 3; value++) node.Produce(Meters, Values(value, "S1"));
        node.Restart();
        for (var value = 1; value <= 3; value++) node.Complete("a", "S1", Result($$"""{"a":{{10 * value}}}"""));
        node.Calls.Where(call => call.Module == "b").Select(call => ((int)call.Input["value"]!, (int)call.Input["a"]!)).ShouldBe([(1, 10), (2, 20), (3, 30)]);
        node.Uploads("c").Select(upload => (int)upload["stations"]![0]!["c"]!).ShouldBe([12, 24, 36]);
    }

    [Fact]
    public void A_module_that_lacks_a_required_topic_does_not_wait_for_its_dependencies()
    {
        var node = new CoreNode(With("""
            "a": { "topics": ["METERS"] },
            "b": { "topics": ["METERS", "PARAMS"], "dependsOn": ["a"], "onIncomplete": "wait", "trigger": { "event": ["METERS"] } }
            """)).Hold("a");
        node.Produce(Params, """[{"stationId":"S2","capacity":1}]""");
        node.Produce(Meters, Values(1, "S1", "S2"));
        node.Shard.Stations["S1"].Calls.Count.ShouldBe(1);
        node.Shard.Stations["S2"].Calls.Count.ShouldBe(2, "the awaited output does not count as missing");
        foreach (var station in (string[])["S1", "S2"]) node.Complete("a", station, Result("""{"a":1}"""));
        node.Calls.Where(call => call.Module == "b").Select(call => call.Station).ShouldBe(["S2"]);
        node.Events.OfType<BatchCompleted>().Count(completed => completed.Module == "b").ShouldBe(1);
    }

    [Fact]
    public void The_dependents_of_a_failed_call_are_skipped_and_their_batches_end()
    {
        var node = new CoreNode(
            With(""" "a": { "topics": ["METERS"], "retries": 0 }, "b": { "topics": ["METERS"], "dependsOn": ["a"] }, "c": { "topics": [], "dependsOn": ["a"] } """));
        node.Module("a", call => (int)call.Input["value"]! == 1 ? Result("""{"a":7}""") : Error("broken"));
        node.Produce(Meters, Values(1, "S1"));
        node.Produce(Meters, Values(2, "S1"));
        node.Calls.Select(call => call.Module).ShouldBe(["a", "b", "c", "a"]);
        Texts(node.Calls[1].Input["_data_quality"]!["stale_topics"]).ShouldBeEmpty();
        node.Uploads("c").Count.ShouldBe(1, "only the missing output would have called it");
        node.Events.OfType<BatchCompleted>().Count(completed => completed.Module == "c").ShouldBe(2, "it has answered nothing");
    }

    [Fact]
    public void A_dependent_never_gets_the_result_of_a_later_record()
    {
        var node = new CoreNode(
            With(""" "a": { "topics": ["METERS"] }, "b": { "topics": ["METERS"] }, "c": { "topics": ["METERS"], "dependsOn": ["a", "b"] } """)).Hold("b");
        node.Module("a", call => (int)call.Input["value"]! == 1 ? Nothing : Result("""{"a":7}"""));
        node.Produce(Meters, Values(1, "S1"));
        node.Produce(Meters, Values(2, "S1"));
        node.Restart();
        for (var value = 1; value <= 2; value++) node.Complete("b", "S1", Result("""{"b":1}"""));
        node.Calls.Where(call => call.Module == "c").Select(call => ((int)call.Input["value"]!, Texts(call.Input["_data_quality"]!["stale_topics"]).Count()))
            .ShouldBe([(2, 0)]);
    }

    [Fact]
    public void A_dependent_never_gets_the_result_of_the_previous_record()
    {
        var node = new CoreNode(
            With(""" "a": { "topics": ["METERS"] }, "b": { "topics": [], "dependsOn": ["a"] }, "c": { "topics": ["METERS"], "dependsOn": ["b"] } """)).Hold(
                "b");
        node.Module("a", call => (int)call.Input["value"]! == 3 ? Nothing : Result("""{"a":7}"""));
        for (var value = 1; value <= 3; value++) node.Produce(Meters, Values(value, "S1"));
        node.Restart();
        for (var value = 1; value <= 2; value++) node.Complete("b", "S1", Result($$"""{"b":{{value}}}"""));
        node.Calls.Where(call => call.Module == "c").Select(call => ((int)call.Input["value"]!, (int)call.Input["b"]!)).ShouldBe([(1, 1), (2, 2)]);
    }

    [Fact]
    public void A_call_that_lacks_a_required_output_starts_when_the_output_arrives()
    {
        var node = new CoreNode(
            With(""" "a": { "topics": ["METERS"] }, "b": { "topics": ["METERS"], "dependsOn": [{ "module": "a", "wait": false }] } """)).Hold("a");
        node.Produce(Meters, Values(1, "S1"));
        node.Calls.Select(call => call.Module).ShouldBe(["a"]);
        node.Complete("a", "S1", Result("""{"a":7}"""));
        node.Calls.Select(call => call.Module).ShouldBe(["a", "b"]);
    }

    [Fact]
    public void A_dependent_that_does_not_wait_uses_the_last_output_and_is_not_triggered_by_it()
    {
        var node = new CoreNode(
            With(""" "a": { "topics": ["METERS"] }, "b": { "topics": ["METERS"], "dependsOn": [{ "module": "a", "wait": false }], "requires": ["METERS"] } """)).Hold("a");
        node.Produce(Meters, Values(1, "S1"));
        node.Calls.Select(call => call.Module).ShouldBe(["a", "b"]);
        node.Complete("a", "S1", Result("""{"a":7}"""));
        node.Calls.Count.ShouldBe(2);
        node.Produce(Meters, Values(2, "S1"));
        ((int)node.Calls[^1].Input["a"]!).ShouldBe(7);
    }

    [Fact]
    public void A_module_that_reads_its_own_last_result_sees_every_result_even_with_queued_calls()
    {
        var node = new CoreNode(With(""" "sum": { "topics": ["METERS"], "dependsOn": [{ "module": "sum", "wait": false }] } """)).Hold("sum");
        for (var value = 1; value <= 3; value++) node.Produce(Meters, Values(value, "S1"));
        for (var call = 0; call < 3; call++)
        {
            if (call == 1) node.Restart();
            var input = node.Calls[^1].Input;
            node.Complete("sum", "S1", Result($$"""{"sum":{{((int?)input["sum"] ?? 0) + (int)input["value"]!}}}"""));
        }

        node.Calls.Count(call => (int)call.Input["value"]! == 3).ShouldBe(1);
        node.Uploads("sum").Select(upload => (int)upload["stations"]![0]!["sum"]!).ShouldBe([1, 3, 6]);
    }

    [Fact]
    public void A_hung_call_blocks_the_dependents_of_queued_calls_for_at_most_one_call_timeout()
    {
        var node = new CoreNode(
            With(""" "a": { "topics": ["METERS"], "retries": 0, "callTimeout": "10s" }, "b": { "topics": ["METERS"], "dependsOn": ["a"], "requires": ["METERS"] } """)).Hold("a");
        node.Produce(Meters, Values(1, "S1"));
        node.Produce(Meters, Values(2, "S1"));
        node.Complete("a", "S1", TimedOut, releases: false);
        node.Advance(9_999);
        EndedBatches().ShouldBe(1);
        node.Advance(1);
        EndedBatches().ShouldBe(2);
        node.Produce(Meters, Values(3, "S1"));
        EndedBatches().ShouldBe(3, "nobody waits for what stands behind it any more");
        node.Release(node.Calls[0].Call.Id);
        node.Complete("a", "S1", Result("""{"a":7}"""));
        node.Calls.ShouldNotContain(call => call.Module == "b", "it was skipped for these records");

        int EndedBatches() => node.Events.OfType<BatchCompleted>().Count(completed => completed.Module == "b");
    }

    [Fact]
    public void Coalesced_calls_complete_each_record_once()
    {
        var node = Adding(new CoreNode(With(Chain.Replace("\"b\": {", "\"b\": { \"coalesce\": \"latest\",", StringComparison.Ordinal)))).Hold("b");
        for (var value = 1; value <= 4; value++) node.Produce(Meters, Values(value, "S1"));
        node.Complete("b", "S1", Result("""{"b":1}"""));
        node.Complete("b", "S1", Result("""{"b":4}"""));
        node.Calls.Where(call => call.Module == "b").Select(call => ((int)call.Input["value"]!, (int)call.Input["a"]!)).ShouldBe([(1, 1), (4, 4)]);
        node.Uploads("c").Select(upload => (int)upload["stations"]![0]!["c"]!).ShouldBe([2, 6, 7, 8]);
    }

    [Fact]
    public void Dependents_of_a_timer_call_use_the_origin_of_its_result_as_their_batch_id()
    {
        var node = new CoreNode(With("""
            "a": { "topics": ["METERS"], "trigger": { "interval": "10s" } }, "b": { "topics": [], "dependsOn": ["a"] }, "c": { "topics": [], "dependsOn": ["b"] }
            """));
        node.Produce(Meters, Values(1, "S1"));
        node.Advance(10_000);
        var id = "MODULE-OUTPUT-A:" + node.Logs("MODULE-OUTPUT-A").ShouldHaveSingleItem().Origin;
        ((string)node.Upload("a")["station_id"]!).ShouldBe("S1");
        foreach (var module in (string[])["b", "c"])
        {
            ((string)node.Upload(module)["batch_id"]!).ShouldBe(id);
            StationIds(node.Upload(module)).ShouldBe(["S1"]);
        }
    }

    [Fact]
    public void An_external_output_starts_its_own_execution_plan_and_our_own_output_is_skipped()
    {
        var node = new CoreNode(Build(
            """ "METERS": { "envelope": "list", "fields": ["value"] }, "MODULE-OUTPUT-A": { "external": true } """,
            """ "a": { "topics": ["METERS"] }, "b": { "topics": [], "dependsOn": ["a"] } """)).Module("a", _ => Result("""{"a":7}"""));
        node.Produce(Meters, Values(1, "S1"));
        node.Calls.Select(call => call.Module).ShouldBe(["a", "b"]);
        var offset = node.Produce("MODULE-OUTPUT-A", """{"stations":[{"station_id":"S1","a":8}]}""");
        ((int)node.Calls[^1].Input["a"]!).ShouldBe(8);
        node.Calls.Count.ShouldBe(3);
        ((string)node.Uploads("b")[^1]["batch_id"]!).ShouldBe($"MODULE-OUTPUT-A:0:{offset}");
    }

    [Fact]
    public void Calls_that_wait_for_a_module_continue_when_that_module_is_removed()
    {
        var node = new CoreNode(With(Chain)).Hold("a");
        node.Produce(Meters, Values(1, "S1"));
        node.Restart(PipelineFiles.Valid(With(""" "b": { "topics": ["METERS"] } """)));
        node.Calls.Select(call => call.Module).ShouldBe(["a", "b"]);
        node.Shard.Calls.PendingCount.ShouldBe(0);
    }

    // Each module returns the record's value plus the output of the previous module.
    private static CoreNode Adding(CoreNode node)
    {
        static int Of(JsonNode? number) => (int?)number ?? 0;
        return node.Module("a", call => Result($$"""{"a":{{Of(call.Input["value"])}}}"""))
            .Module("b", call => Result($$"""{"b":{{Of(call.Input["value"]) + Of(call.Input["a"])}}}"""))
            .Module("c", call => Result($$"""{"c":{{Of(call.Input["value"]) + Of(call.Input["b"])}}}"""));
    }
}
