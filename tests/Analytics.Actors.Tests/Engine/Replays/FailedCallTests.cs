using System.Text;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Replays;
using static Analytics.Actors.Tests.Engine.CoreNode;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Replays;

/// <summary>Tests what the shards keep of a failed call, and what they upload for its replay.</summary>
public class FailedCallTests
{
    private const string First = """ "m": { "topics": ["METERS"], "retries": 0 } """;

    [Fact]
    public void A_failed_call_keeps_its_whole_input_and_state_in_the_store_and_writes_no_record()
    {
        var node = new CoreNode(OneModule("\"retries\": 0", "\"window\": 3")).Module("m", _ => Result("{}") with { State = """{"n":1}"""u8.ToArray() });
        node.Produce(Meters, $$"""[{"stationId":"S1","value":"{{new string('x', 100_000)}}"}]""");
        node.Module("m", _ => Error("bad") with { Version = "v2" }).Produce(Meters, Values(2, "S1"));

        var call = Open(node, "m").ShouldHaveSingleItem();
        (call.DeadLetter.Reason.Detail, call.DeadLetter.Call!.Version, call.DeadLetter.Call.Batch).ShouldBe(("m: bad", "v2", "METERS:0:1"));
        call.ToCall().Input.ToJson().ShouldBe(node.Calls[^1].Call.Input.ToJson());
        Encoding.UTF8.GetString(call.ToCall().Input.State.Span).ShouldBe("""{"n":1}""");
        node.DeadLetters.ShouldBeEmpty();
    }

    [Fact]
    public void A_replay_after_resharding_uploads_each_batch_once_and_changes_no_station()
    {
        var node = new CoreNode(With(First), new CoreNodeOptions { Shards = 4 }).Module("m", _ => Error("bad"));
        foreach (var value in (int[])[1, 2]) node.Produce(Meters, Values(value, "S1", "S2", "S3", "S4", "S5"));
        node.Reshard(3).ShouldBeEmpty();
        node.Checkpoints.Clear();
        node.Send(Replay(node, "m", input => input["stationId"]!.ToString() == "S5" ? Error("still bad") : Echo(input)));

        node.Uploads("m").Select(upload => $"{upload["batch_id"]} {upload["station_count"]} {upload["failed"]![0]} {upload["revision"]} {upload["recomputed"]}")
            .ShouldBe(["METERS:0:0 4 S5 1001001 true", "METERS:0:1 4 S5 1001006 true"]);
        Open(node, "m").Select(call => call.DeadLetter.Reason.Detail).ShouldBe(["m: still bad", "m: still bad"]);
        node.Checkpoints.SelectMany(checkpoint => checkpoint.Entities).ShouldBeEmpty();
        node.Restart();
        Replay(node, "m", Echo);
        ((int)node.Uploads("m")[2]["revision"]!).ShouldBeGreaterThan(1_002_006, "recompute may have used the next numbers");
    }

    [Fact]
    public void A_dependent_of_two_failed_calls_gets_both_results_also_if_a_crash_separates_the_failures()
    {
        var node = new CoreNode(With(First + """
            , "slow": { "topics": ["METERS"], "retries": 1 }, "both": { "dependsOn": ["m", "slow"] }, "last": { "dependsOn": ["both"] }
            """)).Module("m", _ => Error("bad")).Hold("slow");
        node.Produce(Meters, Values(1, "S1"));
        node.Module("slow", _ => TimedOut).Restart();
        node.Advance(1_000);

        Replay(node, "m", _ => Result("""{"a":2}"""));
        Open(node, "both").Single().InputObstacle!.ShouldContain("module slow");
        Replay(node, "slow", _ => Result("""{"b":3}"""));
        Replay(node, "both", input => Result($$"""{"value":{{input["a"]}}{{input["b"]}}}"""));
        Replay(node, "last", Echo);
        ((int)node.Upload("last")["stations"]![0]!["value"]!).ShouldBe(23);
    }

    [Fact]
    public void A_dependent_sees_the_earlier_results_in_a_declared_output_window()
    {
        var node = new CoreNode("""
            { "topics": { "METERS": { "envelope": "list" }, "OUT": { "shape": "fields", "window": 3, "fields": ["value"] } },
              "modules": { "m": { "topics": ["METERS"], "retries": 0, "output": "OUT" }, "after": { "dependsOn": ["m"] } } }
            """).Module("m", call => (int)call.Input["value"]! == 2 ? Error("bad") : Echo(call.Input));
        foreach (var value in (int[])[1, 2, 3]) node.Produce(Meters, Values(value, "S1"));
        Replay(node, "m", Echo);
        Open(node, "after").Single().ToCall().Input.GetElement("value").GetRawText().ShouldBe("[1,2]");
    }

    [Fact]
    public void A_dependent_is_not_called_if_the_replay_has_no_result()
    {
        var node = new CoreNode(With(First + """, "after": { "dependsOn": ["m"] }""")).Module("m", _ => Error("bad"));
        node.Produce(Meters, Values(1, "S1"));
        Replay(node, "m", _ => Nothing);
        (Open(node, "after").Single().IsNeeded, node.Uploads("m").Count).ShouldBe((false, 0));
    }

    [Fact]
    public void A_call_that_has_ended_the_process_keeps_its_dependent_and_needs_its_id()
    {
        var node = new CoreNode(With(First + """, "after": { "dependsOn": ["m"] }""")).Hold("m");
        node.Produce(Meters, Values(1, "S1"));
        for (var crash = 0; crash < 3; crash++) node.Restart();
        var call = Open(node, "m").Single();
        call.FindObstacle(isNamed: false, withHandler: true, node.NowMs)!.ShouldContain("by its id");
        call.FindObstacle(isNamed: true, withHandler: true, node.NowMs).ShouldBeNull();
        Open(node, "after").Single().DeadLetter.Call!.Causes.ShouldBe([call.DeadLetter.Id!.Value]);
    }

    [Fact]
    public void Dependents_that_stop_waiting_for_a_hanging_call_are_counted()
    {
        var node = new CoreNode(With(First + """, "after": { "dependsOn": ["m"] }""")).Hold("m");
        foreach (var value in (int[])[1, 2]) node.Produce(Meters, Values(value, "S1"));
        node.Complete("m", "S1", TimedOut, releases: false);
        node.Advance(120_000);
        node.Produce(Meters, Values(3, "S1"));
        Open(node, "after").Select(call => call.InputObstacle!.Contains("recompute", StringComparison.Ordinal)).ShouldBe([false, true, true]);
    }

    [Fact]
    public void A_replay_does_not_replace_a_newer_result_of_the_same_window()
    {
        var node = new CoreNode(OneModule("""  "retries": 0, "batch": { "kind": "window", "length": "1min" }""")).Module("m", _ => Error("bad"));
        foreach (var value in (int[])[1, 2]) node.Produce(Meters, Values(value, "S1", "S2"));
        node.Module("m", call => Echo(call.Input)).Restart();
        node.Produce(Meters, Values(3, "S1"));
        Open(node, "m")[0].FindObstacle(true, true, node.NowMs)!.ShouldContain("still open");
        node.Advance(600_000);
        Replay(node, "m", Echo);
        node.Uploads("m")[^1]["stations"]!.ToJsonString().ShouldBe("""[{"value":2,"station_id":"S2"}]""");
    }

    [Theory]
    [InlineData("every")]
    [InlineData("latest")]
    public void Replays_in_any_order_leave_each_window_with_the_result_of_its_last_call(string coalesce)
    {
        for (var seed = 0; seed < 20; seed++) Run(seed, fails: true).ShouldBe(Run(seed, fails: false), $"seed {seed}");

        SortedDictionary<string, int> Run(int seed, bool fails)
        {
            var random = TestSeed.Random(seed);
            var node = new CoreNode(With($$"""
                "m": { "topics": ["METERS", "PARAMS"], "retries": 0, "coalesce": "{{coalesce}}", "batch": { "kind": "window", "length": "1min", "lateness": "5min" } }
                """)).Hold("m");
            var completed = 0;
            for (var value = 1; value <= 12; value++)
            {
                var topic = (value <= 2 ? value : random.Next()) % 2 == 0 ? Meters : Params;
                node.Produce(topic, $$"""[{"stationId":"S1","value":{{value}},"capacity":{{value}}}]""", timestampMs: StartMs - (60_000 * random.Next(3)));
                for (; completed < node.Calls.Count && (value == 12 || random.Next(3) == 0); completed++)
                    node.Complete("m", "S1", random.Next(2) == 0 && fails ? Error("bad") : Sum(JsonNode.Parse(node.Calls[completed].Call.Input.ToJson())!));
            }

            node.Advance(600_000);
            while (Open(node, "m") is [_, ..] open) Replay(node, "m", Sum, [open[random.Next(open.Count)]]);
            SortedDictionary<string, int> latest = [];
            foreach (var upload in node.Uploads("m"))
                foreach (var result in upload["stations"]!.AsArray()) latest[$"{upload["batch_id"]}"] = (int)result!["sum"]!;
            latest.ShouldNotBeEmpty();
            return latest;
        }

        static CallOutcome Sum(JsonNode input) => Result($$"""{"sum":{{(int)input["value"]! + (int)input["capacity"]!}}}""");
    }

    [Fact]
    public void A_result_that_is_too_large_does_not_supersede_a_failed_call()
    {
        var node = new CoreNode(OneModule("""  "retries": 0, "batch": { "kind": "window", "length": "1min" }""")).Module("m", _ => Error("bad"));
        node.Produce(Meters, Values(1, "S1"));
        node.Module("m", _ => Result($$"""{"value":"{{new string('x', node.Settings.RecordBytesMax)}}"}""")).Produce(Meters, Values(2, "S1"));
        node.Advance(600_000);
        Replay(node, "m", Echo);
        node.Uploads("m")[^1]["stations"]!.ToJsonString().ShouldBe("""[{"value":1,"station_id":"S1"}]""");
    }

    [Fact]
    public void A_single_result_is_marked_as_recomputed_and_has_its_own_id()
    {
        var node = new CoreNode(OneModule("""  "retries": 0, "batch": "none" """)).Module("m", _ => Error("bad"));
        foreach (var value in (int[])[1, 2]) node.Produce(Meters, Values(value, "S1"));
        node.DeadLetters.Select(record => $"{record["id"]} {record["length"]}").ShouldBe(["0-1 0", "0-2 0"]);
        Replay(node, "m", Echo);
        node.Uploads("m").Select(upload => $"{upload["output"]!["value"]} {upload["recomputed"]}").ShouldBe(["1 true", "2 true"]);
        node.Logs("MODULE-OUTPUT-M").Select(entry => entry.Headers.Single(header => header.Key == Header.ResultId)).Distinct().Count().ShouldBe(2);
    }

    [Fact]
    public void Forgetting_a_station_deletes_only_its_calls_also_those_of_another_shard()
    {
        var node = new CoreNode(With(First), new CoreNodeOptions { Shards = 4 }).Module("m", _ => Error("bad"));
        node.Produce(Meters, Values(1, "S1", "S2", "S3"));
        node.Reshard(1).ShouldBeEmpty();
        foreach (var station in (string[])["S1", "S2"])
            node.Send(new StationCommandIssued(1, node.Shard.Id, node.Shard.Epoch, station, StationCommand.Forget, "anna"));
        node.FailedCalls.ShouldHaveSingleItem().DeadLetter.Station.ShouldBe("S3");
    }

    [Fact]
    public void The_retries_of_one_record_are_spread_over_half_of_their_delay()
    {
        var node = new CoreNode(OneModule("""  "retries": 1, "retryDelay": "1s" """)).Module("m", _ => Error("busy"));
        node.Produce(Meters, Values(1, [.. Enumerable.Range(0, 50).Select(number => $"S{number}")]));
        node.Advance(2_000);
        node.Calls.Skip(50).Select(call => (call.StartMs - StartMs) / 100).Distinct().ShouldBe([10, 11, 12, 13, 14]);
    }

    [Fact]
    public void Jitter_does_not_slow_down_the_backlog_of_a_failing_station()
    {
        var node = new CoreNode(OneModule("""  "retries": 1, "retryDelay": "1s" """)).Module("m", _ => Error("bad"));
        for (var value = 0; value < 50; value++) node.Produce(Meters, Values(value, "S1"));
        node.Advance(51_000);
        Open(node, "m").Count.ShouldBe(50);
    }

    [Fact]
    public void Replayed_calls_wait_for_all_live_calls()
    {
        var queue = new CallQueue<QueuedCall>();
        var bench = new Suspensions.SupervisorBench();
        foreach (var station in (string[])["replay 1", "live 1", "replay 2", "live 2"])
            queue.Add(new QueuedCall(bench.NewCall(station) with { Order = station[0] == 'r' ? CallOrder.Replay : default }));
        Enumerable.Range(0, 4).Select(_ => queue.Take()!.Call.Input.Station).ToList().ShouldBe(["live 1", "live 2", "replay 1", "replay 2"]);
    }

    [Theory]
    [InlineData("NaN in row 17 of north", "NaN in row 4 of south", true)]
    [InlineData("KeyError: 'kw'", "KeyError: 'price'", false)]
    public void Errors_are_grouped_without_their_station_and_numbers(string one, string other, bool areAlike) =>
        (CallDetails.ErrorHashOf(one, "north") == CallDetails.ErrorHashOf(other, "south")).ShouldBe(areAlike);

    private static CallOutcome Echo(JsonNode input) => Result($$"""{"value":{{input["value"]}}}""");

    private static List<KeptCall> Open(CoreNode node, string module) =>
    [
        .. node.FailedCalls.Where(new DeadLetterFilter(State: DeadLetterState.Open) { Module = module }.Matches)
            .Select(stored => new KeptCall(stored.DeadLetter, node.FailedCalls.ToDictionary(one => one.Id), node.Settings.Pipeline)),
    ];

    private static CallsReplayed Replay(CoreNode node, string module, Func<JsonNode, CallOutcome> code, List<KeptCall>? calls = null)
    {
        calls ??= Open(node, module);
        calls.ShouldAllBe(call => call.InputObstacle == null && call.IsNeeded);
        var message = new CallsReplayed(node.Shard.Epoch, module, calls.ConvertAll(call => call.Complete(code(JsonNode.Parse(call.ToCall().Input.ToJson())!))), "anna");
        node.Send(message);
        return message;
    }
}
