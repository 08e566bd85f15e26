using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Tests.Core.Pipeline;
using static Analytics.Actors.Tests.Engine.Batches.BatchTests;
using static Analytics.Actors.Tests.Engine.CoreNode;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Stations;

/// <summary>Tests when and how often a module is called, and that every call gets an outcome.</summary>
public class TriggerTests
{
    [Fact]
    public void Requires_all_waits_for_every_topic()
    {
        var node = new CoreNode(With(""" "m": { "topics": ["METERS", "PARAMS"], "onIncomplete": "wait" } """));
        node.Produce(Meters, Values(1, "S1"));
        node.Advance(60_000);
        node.Calls.ShouldBeEmpty();
        node.Events.OfType<BatchCompleted>().ShouldHaveSingleItem().Results.ShouldBe(0, "it has answered: nothing, as it is not ready");
        node.Produce(Params, """[{"stationId":"S1","capacity":5}]""");
        var call = node.Calls.ShouldHaveSingleItem();
        ((int)call.Input["value"]!).ShouldBe(1);
        ((int)call.Input["capacity"]!).ShouldBe(5);
        StationIds(node.Upload("m")).ShouldBe(["S1"]);
    }

    [Fact]
    public void Requires_any_needs_one_topic()
    {
        var node = new CoreNode(With(""" "m": { "topics": ["METERS", "PARAMS"], "requires": "any", "onIncomplete": "wait" } """));
        node.Produce(Params, """[{"stationId":"S1","capacity":5}]""");
        var quality = node.Calls.ShouldHaveSingleItem().Input["_data_quality"]!;
        Texts(quality["missing_topics"]).ShouldBe([Meters]);
        ((double)quality["availability_ratio"]!).ShouldBe(0.5);
    }

    [Fact]
    public void A_required_list_needs_those_topics_and_no_other()
    {
        var node = new CoreNode(With(""" "m": { "topics": ["METERS", "PARAMS"], "requires": ["PARAMS"], "onIncomplete": "wait" } """));
        node.Produce(Meters, Values(1, "S1"));
        node.Calls.ShouldBeEmpty();
        node.Produce(Params, """[{"stationId":"S2","capacity":5}]""");
        node.Calls.ShouldHaveSingleItem().Station.ShouldBe("S2");
    }

    [Fact]
    public void On_incomplete_call_calls_once_per_trigger_after_the_delay()
    {
        var node = new CoreNode(With(""" "m": { "topics": ["METERS", "PARAMS"], "onIncomplete": { "call": "2s" } } """));
        node.Produce(Meters, Values(1, "S1"));
        node.Advance(1_999);
        node.Calls.ShouldBeEmpty();
        node.Advance(1);
        Texts(node.Calls.ShouldHaveSingleItem().Input["_data_quality"]!["missing_topics"]).ShouldBe([Params]);
        node.Events.OfType<TimerFired>().ShouldContain(fired => fired.Kind == "incomplete");
        node.Advance(600_000);
        node.Calls.Count.ShouldBe(1, "a station that stays incomplete is not called again and again");
        node.Produce(Meters, Values(2, "S1"));
        node.Advance(2_000);
        node.Calls.Count.ShouldBe(2);
    }

    [Fact]
    public void A_missing_topic_that_arrives_within_the_delay_completes_the_input()
    {
        var node = new CoreNode(With(""" "m": { "topics": ["METERS", "PARAMS"] } """));
        node.Produce(Meters, Values(1, "S1"));
        node.Advance(1_000);
        node.Restart();
        node.Produce(Params, """[{"stationId":"S1","capacity":5}]""");
        node.Calls.Count.ShouldBe(2, "one for the trigger that waited, one for its own");
        node.Calls.ShouldAllBe(call => call.Input["_data_quality"]!["missing_topics"]!.AsArray().Count == 0);
        node.Uploads("m").Count.ShouldBe(2);
    }

    [Fact]
    public void The_delay_of_an_incomplete_trigger_survives_a_restart()
    {
        var node = new CoreNode(With(""" "m": { "topics": ["METERS", "PARAMS"] } """));
        node.Produce(Meters, Values(1, "S1"));
        node.Advance(1_500);
        node.Restart();
        node.Advance(499);
        node.Calls.ShouldBeEmpty();
        node.Advance(1);
        node.Calls.Count.ShouldBe(1);
    }

    [Fact]
    public void Calls_of_one_station_and_module_never_overlap_while_other_calls_run_concurrently()
    {
        var node = new CoreNode(With(""" "m": { "topics": ["METERS"] }, "n": { "topics": ["METERS"] } """)).Hold("m").Hold("n");
        node.Produce(Meters, Values(1, "S1"));
        node.Produce(Meters, Values(2, "S1", "S2"));
        node.Calls.Select(call => (call.Module, call.Station)).ShouldBe([("m", "S1"), ("n", "S1"), ("m", "S2"), ("n", "S2")]);
        node.Complete("m", "S1", Result("{}"));
        node.Calls.Count.ShouldBe(5);
        ((int)node.Calls[^1].Input["value"]!).ShouldBe(2);
        node.Calls[^1].Module.ShouldBe("m");
    }

    [Fact]
    public void Coalesce_every_calls_the_module_for_each_trigger_with_the_input_of_that_time()
    {
        var node = new CoreNode(OneModule()).Hold("m");
        for (var value = 1; value <= 3; value++) node.Produce(Meters, Values(value, "S1"));
        for (var value = 1; value <= 3; value++) node.Complete("m", "S1", Result("{}"));
        node.Calls.Select(call => (int)call.Input["value"]!).ShouldBe([1, 2, 3]);
        node.Uploads("m").Select(upload => (string)upload["batch_id"]!).ShouldBe(["METERS:0:0", "METERS:0:1", "METERS:0:2"]);
    }

    [Fact]
    public void Coalesce_latest_serves_all_waiting_batches_with_one_call()
    {
        var node = new CoreNode(OneModule("\"coalesce\": \"latest\"")).Hold("m");
        for (var value = 1; value <= 4; value++) node.Produce(Meters, Values(value, "S1"));
        node.Calls.Count.ShouldBe(1);
        node.Complete("m", "S1", Result("""{"n":1}"""));
        node.Complete("m", "S1", Result("""{"n":2}"""));
        node.Calls.Select(call => (int)call.Input["value"]!).ShouldBe([1, 4]);
        node.Uploads("m").Select(upload => ((string)upload["batch_id"]!, (int)upload["stations"]![0]!["n"]!)).ShouldBe(
            [("METERS:0:0", 1), ("METERS:0:1", 2), ("METERS:0:2", 2), ("METERS:0:3", 2)]);
    }

    [Fact]
    public void An_interval_triggers_calls_without_events_and_only_for_its_own_module()
    {
        var node = new CoreNode(With(""" "m": { "topics": ["METERS"], "trigger": { "interval": "10s" } }, "n": { "topics": ["METERS"] } """));
        node.Produce(Meters, Values(1, "S1"));
        node.Calls.Select(call => call.Module).ShouldBe(["n"]);
        node.Advance(9_999);
        node.Calls.Count.ShouldBe(1);
        node.Advance(1);
        node.Advance(5_000);
        node.Restart();
        node.Advance(4_999);
        node.Calls.Count(call => call.Module == "m").ShouldBe(1);
        node.Advance(1);
        node.Calls.Count(call => call.Module == "m").ShouldBe(2);
        node.Calls.Count(call => call.Module == "n").ShouldBe(1);
        node.Uploads("m").Count.ShouldBe(2, "nobody asked for a batch: each goes alone");
        node.Events.OfType<TimerFired>().Count(fired => fired.Kind == "interval").ShouldBe(2);
    }

    [Fact]
    public void Intervals_do_not_pile_up_behind_a_call_that_does_not_return()
    {
        var node = new CoreNode(OneModule("\"trigger\": { \"interval\": \"10s\" }")).Hold("m");
        node.Produce(Meters, Values(1, "S1"));
        node.Advance(1_000_000);
        node.Shard.Stations["S1"].Calls.Count.ShouldBe(2, "one runs, one waits");
        node.Complete("m", "S1", Result("{}"));
        node.Calls.Count.ShouldBe(2);
    }

    [Fact]
    public void An_interval_can_be_combined_with_event_triggers()
    {
        var node = new CoreNode(OneModule("\"trigger\": { \"event\": true, \"interval\": \"10s\" }"));
        node.Produce(Meters, Values(1, "S1"));
        node.Calls.Count.ShouldBe(1);
        node.Advance(10_000);
        node.Calls.Count.ShouldBe(2);
    }

    [Fact]
    public void A_topic_that_triggers_nothing_only_adds_to_the_input()
    {
        var node = new CoreNode(Build(
            """ "METERS": { "envelope": "list", "fields": ["value"] }, "PARAMS": { "envelope": "list", "fields": ["capacity"], "triggers": false } """,
            """ "m": { "topics": ["METERS", "PARAMS"] } """));
        node.Produce(Params, """[{"stationId":"S1","capacity":5}]""");
        node.Advance(10_000);
        node.Calls.ShouldBeEmpty();
        node.Log(Group + ".batch-results").ShouldBeEmpty();
        node.Produce(Meters, Values(1, "S1"));
        node.Calls.Count.ShouldBe(1);
    }

    [Fact]
    public void A_disabled_module_is_neither_called_nor_expected()
    {
        var node = new CoreNode(With(""" "m": { "topics": ["METERS"], "enabled": false }, "n": { "topics": ["METERS"] } """));
        node.Produce(Meters, Values(1, "S1"));
        node.Calls.Select(call => call.Module).ShouldBe(["n"]);
        node.Events.OfType<BatchOpened>().Select(opened => opened.Module).ShouldBe(["n"]);
    }

    [Fact]
    public void Errors_are_retried_with_exponential_backoff_and_the_last_error_is_the_outcome()
    {
        var node = new CoreNode(OneModule("\"retries\": 2, \"retryDelay\": \"200ms\", \"batch\": { \"kind\": \"record\", \"deadline\": \"1min\" }"));
        node.Module("m", call => Error("attempt " + call.Call.Id.Attempt));
        node.Produce(Meters, Values(1, "S1", "S2"));
        node.Calls.Count.ShouldBe(2);
        node.Advance(199);
        node.Calls.Count.ShouldBe(2);
        node.Advance(101);
        node.Calls.Count.ShouldBe(4);
        node.Advance(299);
        node.Calls.Count.ShouldBe(4);
        node.Advance(301);
        node.Calls.Count.ShouldBe(6);
        node.Advance(50_000);
        node.Calls.Count.ShouldBe(6);
        node.Events.OfType<CallEnded>().Where(ended => ended.Station == "S1").Select(ended => ended.Reason).ShouldBe(["attempt 1", "attempt 2", "attempt 3"]);
        node.Events.OfType<TimerFired>().Count(fired => fired.Kind == "retry").ShouldBe(4);
        node.Events.OfType<BatchCompleted>().ShouldHaveSingleItem().Results.ShouldBe(0);
    }

    [Fact]
    public void A_retry_runs_before_later_triggers_and_keeps_its_own_input()
    {
        var node = new CoreNode(OneModule());
        node.Module("m", call => call.Call.Id.Attempt == 1 && (int)call.Input["value"]! == 1 ? Error("once") : Result("{}"));
        node.Produce(Meters, Values(1, "S1"));
        node.Produce(Meters, Values(2, "S1"));
        node.Calls.Count.ShouldBe(1);
        node.Advance(300);
        node.Calls.Select(call => (int)call.Input["value"]!).ShouldBe([1, 1, 2]);
    }

    [Fact]
    public void An_error_that_no_batch_waits_for_is_dead_lettered()
    {
        var node = new CoreNode(OneModule("\"batch\": \"none\", \"retries\": 0")).Module("m", _ => Error("broken"));
        node.Produce(Meters, Values(1, "S1"));
        var deadLetter = node.DeadLetters.ShouldHaveSingleItem();
        ((string)deadLetter["reason"]!).ShouldBe("call-failed");
        ((string)deadLetter["detail"]!).ShouldContain("broken");
        ((string)deadLetter["station"]!).ShouldBe("S1");
    }

    [Fact]
    public void A_timed_out_call_has_an_outcome_but_keeps_its_slot()
    {
        var node = new CoreNode(OneModule()).Hold("m");
        node.Produce(Meters, Values(1, "S1"));
        var stuck = node.Calls[0].Call.Id;
        node.Complete("m", "S1", TimedOut, releases: false);
        node.Events.OfType<BatchCompleted>().ShouldHaveSingleItem();
        node.Shard.Calls.Stuck.ShouldBe([("S1", "m")]);
        node.Produce(Meters, Values(2, "S1", "S2"));
        node.Calls.Count.ShouldBe(2, "S2 is called, S1 waits");
        node.Advance(4_000);
        node.Release(stuck);
        node.Shard.Calls.Stuck.ShouldBeEmpty();
        node.Calls.Count.ShouldBe(3);
        node.Complete("m", "S1", Result("{}"));
        node.Complete("m", "S2", Result("{}"));
        StationIds(node.Upload("m")).ShouldBe(["S1", "S2"]);
    }

    [Fact]
    public void A_stuck_call_keeps_its_slot_after_the_station_data_has_expired()
    {
        var node = new CoreNode(OneModule(topicOptions: "\"ttl\": \"1min\"")).Hold("m");
        node.Produce(Meters, Values(1, "S1"));
        var stuck = node.Calls[0].Call.Id;
        node.Complete("m", "S1", TimedOut, releases: false);
        node.Advance(300_000);
        node.Produce(Meters, Values(2, "S1"));
        node.Calls.Count.ShouldBe(1);
        node.Release(stuck);
        node.Calls.Count.ShouldBe(2);
    }

    [Fact]
    public void A_graceful_stop_between_two_crashes_does_not_reset_the_count_of_crashes()
    {
        var node = new CoreNode(OneModule("\"retries\": 2, \"batch\": { \"kind\": \"record\", \"deadline\": \"1h\" }")).Hold("m");
        node.Produce(Meters, Values(1, "S1"));
        for (var crash = 0; crash < 2; crash++)
        {
            node.Restart();
            node.Send(new StopRequested());
            node.Advance(6_000);
            node.Core.Phases.ShouldBeEmpty();
            node.Checkpoints[^1].Release.ShouldBeTrue();
            node.Restart();
        }

        node.Restart();
        node.Calls.Select(call => call.Call.Id.Attempt).ShouldBe([1, 2, 2, 3, 3]);
        node.DeadLetterReasons.ShouldBe(["call-failed"]);
    }

    [Fact]
    public void A_call_that_waits_for_isolation_keeps_its_crashes_across_a_graceful_stop()
    {
        var node = new CoreNode(OneModule("\"retries\": 1, \"batch\": { \"kind\": \"record\", \"deadline\": \"1h\" }")).Hold("m");
        node.Produce(Meters, Values(1, "S1", "S2", "S3"));
        node.Restart();
        node.Send(new StopRequested());
        node.Advance(6_000);
        node.Restart();
        node.WaitingCalls.ShouldHaveSingleItem("each last attempt runs alone").Call.Id.Attempt.ShouldBe(2);
    }

    [Fact]
    public void A_trigger_that_repeatedly_crashes_the_process_becomes_an_error_and_a_dead_letter()
    {
        var node = new CoreNode(OneModule("\"retries\": 2, \"batch\": { \"kind\": \"record\", \"deadline\": \"1h\" }")).Hold("m");
        node.Produce(Meters, Values(1, "S1", "S2"));
        node.Complete("m", "S2", Result("{}"));
        node.Restart();
        node.Calls.Count(call => call.Station == "S1").ShouldBe(2);
        node.Restart();
        node.Calls.Count(call => call.Station == "S1").ShouldBe(3, "the last attempt runs alone");
        node.Restart();
        node.Calls.Count(call => call.Station == "S1").ShouldBe(3, "the process also died during the last attempt");
        node.Calls.Count(call => call.Station == "S2").ShouldBe(1);
        Texts(node.Upload("m")["failed"]).ShouldBe(["S1"]);
        var deadLetter = node.DeadLetters.ShouldHaveSingleItem();
        ((string)deadLetter["reason"]!).ShouldBe("call-failed");
        ((int)deadLetter["offset"]!).ShouldBe(0);
        node.Restart();
        node.Calls.Count.ShouldBe(4);
        node.DeadLetters.Count.ShouldBe(1);
    }

    [Fact]
    public void A_failed_attempt_does_not_count_as_a_crash()
    {
        var node = new CoreNode(OneModule("\"retries\": 2, \"batch\": { \"kind\": \"record\", \"deadline\": \"1h\" }")).Hold("m");
        node.Produce(Meters, Values(1, "S1"));
        node.Complete("m", "S1", Error("1"));
        node.Advance(300);
        node.Complete("m", "S1", Error("2"));
        // Two attempts have failed and none is running, so the third attempt is still due.
        node.Restart();
        node.Advance(1_000);
        node.Calls.Count.ShouldBe(3);
        node.Complete("m", "S1", Result("{}"));
        StationIds(node.Upload("m")).ShouldBe(["S1"]);
        node.DeadLetters.ShouldBeEmpty();
    }

    [Fact]
    public void After_a_crash_a_call_begins_only_when_its_attempt_is_recorded()
    {
        var node = new CoreNode(OneModule()).Hold("m");
        node.Produce(Meters, Values(1, "S1"));
        node.Crash();
        node.Start();
        while (node.Calls.Count == 1 && node.Step()) { }
        var attempts = node.Checkpoints[^1].Entities.Single(entity => entity.Kind == EntityKind.Station);
        Analytics.Actors.Core.Protocol.StationState.Parser.ParseFrom(attempts.State!).Triggers.Single().Attempts.ShouldBe(2);
    }

    [Fact]
    public void A_graceful_stop_does_not_count_as_an_attempt()
    {
        var node = new CoreNode(OneModule("\"retries\": 1")).Hold("m");
        node.Produce(Meters, Values(1, "S1"));
        for (var stop = 0; stop < 3; stop++)
        {
            node.Send(new StopRequested());
            node.Advance(5_000);
            node.Core.Phases.ShouldBeEmpty();
            node.Restart();
        }

        node.DeadLetters.ShouldBeEmpty();
        node.Calls.Count.ShouldBe(4);
        node.Calls.ShouldAllBe(call => call.Call.Id.Attempt == 1);
    }

    /// <summary>Simulates a worker that runs out of memory, after which the service manager stops its node.</summary>
    [Fact]
    public void A_failed_attempt_counts_even_if_its_node_stops_and_another_node_continues()
    {
        var node = new CoreNode(OneModule("\"retries\": 2, \"batch\": \"none\"")).Hold("m");
        node.Produce(Meters, Values(1, "S1"));
        for (var stop = 0; stop < 5 && node.DeadLetters.Count == 0; stop++)
        {
            node.Complete("m", "S1", Error("the worker process ran out of memory"));
            node.Send(new StopRequested());
            node.Advance(5_000);
            node.Restart();
            node.Advance(5_000);
        }

        node.Calls.Select(call => call.Call.Id.Attempt).ShouldBe([1, 2, 3]);
        node.DeadLetters.ShouldHaveSingleItem();
    }

    [Fact]
    public void Pending_calls_end_when_their_module_is_disabled()
    {
        var before = With(""" "m": { "topics": ["METERS"] }, "n": { "topics": ["METERS"] } """);
        var node = new CoreNode(before, new CoreNodeOptions { Adjust = settings => settings with { CallsInFlight = 3 } }).Hold("m");
        node.Produce(Meters, Values(1, "S1"));
        node.Produce(Meters, Values(2, "S1"));
        node.Produce(Meters, Values(3, "S1"));
        node.Shard.IsFull.ShouldBeTrue();
        node.Restart(PipelineFiles.Valid(With(""" "m": { "topics": ["METERS"], "enabled": false }, "n": { "topics": ["METERS"] } """)));
        node.Shard.IsFull.ShouldBeFalse("nothing is owed any more");
        node.Shard.Batches.Batches.ShouldBeEmpty();
        node.Produce(Meters, Values(4, "S1"));
        node.Calls[^1].Module.ShouldBe("n");
        ((int)node.Calls[^1].Input["value"]!).ShouldBe(4);
    }

    [Fact]
    public void An_interval_that_was_removed_from_the_configuration_stops_firing()
    {
        var node = new CoreNode(OneModule("\"trigger\": { \"event\": true, \"interval\": \"10s\" }"));
        node.Produce(Meters, Values(1, "S1"));
        node.Restart(PipelineFiles.Valid(OneModule()));
        node.Advance(60_000);
        node.Calls.Count.ShouldBe(1);
    }

    [Fact]
    public void Reading_pauses_while_pending_calls_are_at_the_limit()
    {
        var node = new CoreNode(OneModule(), new CoreNodeOptions { Adjust = settings => settings with { CallsInFlight = 2 } }).Hold("m");
        for (var value = 1; value <= 5; value++) node.Produce(Meters, Values(value, "S1"));
        node.Shard.Positions[new TopicPartition(Meters, 0)].Next.ShouldBe(2);
        for (var value = 1; value <= 5; value++) node.Complete("m", "S1", Result("{}"));
        node.Calls.Count.ShouldBe(5);
        node.Uploads("m").Count.ShouldBe(5);
    }

    [Fact]
    public void Checkpoints_serialize_the_input_of_a_waiting_call_only_once()
    {
        var node = new CoreNode(OneModule(), new CoreNodeOptions { CheckpointIdleMs = 60_000 }).Hold("m");
        var text = new string('x', 50_000);
        void Produce(int number) => node.Produce(Meters, $$"""[{"stationId":"S1","value":"{{number}}{{text}}"}]""");
        long AllocatedByCheckpoint()
        {
            var before = GC.GetAllocatedBytesForCurrentThread();
            node.Shard.Committed(node.Shard.TakeCheckpoint(release: false, node.NowMs).Number);
            return GC.GetAllocatedBytesForCurrentThread() - before;
        }

        for (var number = 0; number < 50; number++) Produce(number);
        var first = AllocatedByCheckpoint();
        Produce(50);
        AllocatedByCheckpoint().ShouldBeLessThan(first * 2 / 3);
    }
}
