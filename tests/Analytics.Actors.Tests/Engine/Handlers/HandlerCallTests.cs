using System.Text;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Tests.Core.Pipeline;
using static Analytics.Actors.Tests.Engine.CoreNode;
using static Analytics.Actors.Tests.Engine.Handlers.HandlerRig;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Handlers;

/// <summary>Tests the input, the order and the outcomes of batch handler calls.</summary>
public class HandlerCallTests
{
    private const string Trace = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";

    [Theory]
    [InlineData("current")]
    [InlineData("legacy")]
    public void The_handler_receives_the_batch_and_its_value_is_the_upload(string format)
    {
        var node = new CoreNode(Handled($"\"retries\": 0, \"uploadFormat\": \"{format}\"")).Module(Handler, Echo)
            .Module("m", call => call.Station switch { "B" => Error("no"), "C" => Nothing, _ => Result("""{"kw":7}""") });
        node.Produce(Meters, Values(1, "D", "B", "C", "A"), traceParent: Trace);
        var record = node.Logs(Output).ShouldHaveSingleItem();
        Encoding.UTF8.GetString(record.Value).ShouldBe(
            """{"batch_id":"METERS:0:0","module":"m","results":[{"kw":7,"station_id":"D"},{"kw":7,"station_id":"A"}],"""
            + "\"failed\":[\"B\"],\"missing\":[\"C\"],\"expected_count\":4,\"revision\":1,\"version\":null}");
        Encoding.UTF8.GetString(record.Key!).ShouldBe(First);
        record.Headers.Select(header => header.Value).ShouldBe(["c0decafe0123.0.0.0", First, "1", "true", "", "0", Trace]);
        node.HandlerCalls().ShouldHaveSingleItem().Call.TraceParents.ShouldBe([Trace]);
        node.HandlerRows().ShouldBeEmpty();
    }

    [Fact]
    public void No_result_uploads_nothing_and_a_batch_without_results_calls_no_handler()
    {
        var node = new CoreNode(Handled("\"retries\": 0")).Module(Handler, _ => Nothing)
            .Module("m", call => call.Station == "bad" ? Error("no") : Result("{}"));
        node.Produce(Meters, Values(1, "bad"));
        node.HandlerCalls().ShouldBeEmpty();
        node.Produce(Meters, Values(1, "A"));
        (node.HandlerCalls().Count, node.Uploads("m").Count, node.DeadLetters.Count, node.Core.PendingCalls).ShouldBe((1, 0, 0, 0));
    }

    [Fact]
    public void Revisions_and_later_batches_wait_for_a_call_that_is_retried()
    {
        var node = new CoreNode(Handled()).Hold(Handler).Module("m", call => call.Station == "slow" ? null : Result("{}"));
        node.Produce(Meters, Values(1, "A", "slow"));
        node.Advance(10_000);
        node.Complete("m", "slow", Result("{}"));
        node.Produce(Meters, Values(2, "A"));
        node.Module(Handler, Echo).Complete(Handler, First, Error("try again"));
        node.HandlerCalls().Count.ShouldBe(1);
        node.Advance(60_000);
        node.Uploads("m").Select(upload => $"{upload["batch_id"]}/{upload["revision"]}/{upload["results"]![0]!["station_id"]}")
            .ShouldBe(["METERS:0:0/1/A", "METERS:0:0/2/slow", "METERS:0:1/1/A"]);
    }

    [Fact]
    public void A_timed_out_call_leaves_a_dead_letter_and_blocks_the_next_call_until_its_code_returns()
    {
        var node = new CoreNode(Handled()).Hold(Handler);
        node.Produce(Meters, Values(1, "A"));
        node.Produce(Meters, Values(2, "A"));
        node.Module(Handler, Echo).Complete(Handler, First, TimedOut, releases: false);
        node.Advance(60_000);
        node.DeadLetterReasons.ShouldBe(["handler-failed"]);
        node.Release(node.HandlerCalls().ShouldHaveSingleItem().Call.Id);
        ((string)node.Upload("m")["batch_id"]!).ShouldBe("METERS:0:1");
    }

    [Fact]
    public void A_retry_is_not_delayed_when_the_clock_is_set_back()
    {
        var node = new CoreNode(Handled()).Module(Handler, _ => Error("no"));
        node.Produce(Meters, Values(1, "A"));
        node.Core.Handle(new TimePassed(), node.NowMs - 3_600_000, []);
        node.Shard.Handlers.NextDueMs.ShouldBe(node.NowMs - 3_600_000 + 300, "the delay with the largest jitter");
    }

    [Theory]
    [InlineData(200, true)]
    [InlineData(2_000, false)]
    public void The_dead_letter_holds_all_results_and_its_replay_calls_the_handler_with_the_same_input(int resultBytes, bool fitsRecord)
    {
        var node = new CoreNode(Handled()).Module(Handler, _ => Error("the grid operator is down"))
            .Module("m", _ => Result($$"""{"text":"{{new string('x', resultBytes)}}"}"""));
        node.Produce(Meters, Values(1, [.. Enumerable.Range(0, 1_000).Select(number => $"S{number}")]));
        node.Advance(60_000);
        node.HandlerCalls().Count.ShouldBe(3);
        var deadLetter = node.FindDeadLetter().DeadLetter;
        deadLetter.Reason.Detail.ShouldBe("m.handler failed for batch METERS:0:0, revision 1: the grid operator is down");
        (deadLetter.IsTruncated, deadLetter.Station).ShouldBe((false, ""));
        Convert.FromBase64String((string)node.DeadLetters.ShouldHaveSingleItem()["bytes"]!).Length.ShouldBe(fitsRecord ? deadLetter.Bytes.Length : 65_536);
        DeadLetterReplay.FindObstacle(deadLetter, node.Settings.Pipeline).ShouldBeNull();

        node.Replay();
        node.Recover();
        node.Advance(60_000);
        node.FindDeadLetter(2).DeadLetter.ReplayOf.ShouldBe(deadLetter.Id);
        node.Module(Handler, Echo).Replay(2);
        node.Replay(2);
        node.Upload("m")["results"]!.AsArray().Count.ShouldBe(1_000);
        node.HandlerCalls().Select(call => call.Input.ToJsonString()).Distinct().Count().ShouldBe(1);
        node.FindDeadLetter(2).State.ShouldBe(DeadLetterState.Replayed);
    }

    [Theory]
    [InlineData(true, "the returned value is 9320 bytes as a record, which exceeds the limit of 8000 bytes (maxRecordBytes)")]
    [InlineData(false, CallOutcome.NoHandler)]
    public void A_value_that_is_too_large_and_a_handler_without_code_are_failures(bool hasCode, string reason)
    {
        var node = new CoreNode(Handled(), new CoreNodeOptions { Adjust = settings => settings with { OutputBytesMax = 8_000 } })
            .Module(Handler, _ => hasCode ? Result($$"""{"text":"{{new string('x', 9_000)}}"}""") : CallOutcome.WithoutCode);
        node.Produce(Meters, Values(1, "A"));
        node.Uploads("m").ShouldBeEmpty();
        node.FindDeadLetter().DeadLetter.Reason.Detail.ShouldEndWith(reason);
        Encoding.UTF8.GetString(node.FindDeadLetter().DeadLetter.Bytes.Span).ShouldContain("""[{"ok":true,"station_id":"A"}]""");
        node.Events.OfType<HandlerCallEnded>().ShouldHaveSingleItem().Outcome.ShouldBe(CallOutcomeKind.Error);
    }

    [Theory]
    [InlineData(3, 1_000_000)]
    [InlineData(1_000, 600)]
    public void Pending_calls_and_their_results_cause_backpressure(int callsMax, int bytesMax)
    {
        var options = new CoreNodeOptions { Adjust = settings => settings with { CallsInFlight = callsMax, OutboxBytesMax = bytesMax } };
        var node = new CoreNode(Handled(), options).Hold(Handler);
        for (var number = 0; number < 20; number++) node.Produce(Meters, Values(number, "A"));
        node.Core.HasWaitingRuns(node.Shard.Id).ShouldBeTrue();
        node.Shard.Handlers.PendingCount.ShouldBeInRange(2, 4);
        node.Module(Handler, Echo).Complete(Handler, First, Result("{}"));
        node.Advance(10_000);
        node.Uploads("m").Count.ShouldBe(20);
    }

    [Fact]
    public void A_dependent_module_gets_the_station_s_result_without_waiting_for_the_handler()
    {
        var node = new CoreNode(With("""
            "m": { "topics": ["METERS"], "batch": { "handler": true } }, "after": { "topics": [], "dependsOn": ["m"] }
            """)).Hold(Handler).Module("m", _ => Result("""{"kw":7}"""));
        node.Produce(Meters, Values(1, "A", "B"));
        node.Calls.Where(call => call.Module == "after").Select(call => (int)call.Input["kw"]!).ShouldBe([7, 7]);
        (node.Uploads("m").Count, node.Uploads("after").Count).ShouldBe((0, 1));
    }

    [Fact]
    public void A_dead_letter_of_a_removed_module_cannot_be_replayed()
    {
        var node = new CoreNode(Handled("\"retries\": 0")).Module(Handler, _ => Error("no"));
        node.Produce(Meters, Values(1, "A"));
        DeadLetterReplay.FindObstacle(node.FindDeadLetter().DeadLetter, PipelineFiles.Valid(Handled("\"enabled\": false")))
            .ShouldBe("Module m is disabled or is not declared in the pipeline. Enable the module first.");
    }
}
