using Analytics.Actors.Core.Modules;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using static Analytics.Actors.Tests.Engine.CoreNode;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Suspensions;

/// <summary>Tests what the shards do with the calls of a suspended module.</summary>
public class SuspendedShardTests
{
    private static readonly ModuleSuspended Suspend = new("m");
    private static readonly ModuleResumed Resume = new("m");

    [Fact]
    public void A_checkpoint_writes_the_input_of_a_held_call_once_and_a_new_owner_passes_it_on_unchanged()
    {
        var pipeline = OneModule("\"coalesce\": \"every\"", "\"window\": 50");
        var (held, live) = (new CoreNode(pipeline, new CoreNodeOptions { Shards = 2 }), new CoreNode(pipeline));
        foreach (var node in (CoreNode[])[held, live]) node.Module("m", _ => Result("{}"));
        held.Send(Suspend);
        foreach (var value in Enumerable.Range(1_000_000, 100))
            foreach (var node in (CoreNode[])[held, live]) node.Produce(Meters, Values(value, "S1", "S2", "S3"));

        var rows = held.Checkpoints.SelectMany(checkpoint => checkpoint.Entities).ToList();
        var callRows = rows.Where(row => row.Kind == EntityKind.Call).ToList();
        callRows.Count.ShouldBeGreaterThanOrEqualTo(3 * 99);
        callRows.Select(row => row.Key).ShouldBeUnique();
        rows.Last(row => row.Kind == EntityKind.Station).State!.Length.ShouldBeLessThan(100 * 12);

        held.Crash();
        held.Rewrite(3).ShouldBeEmpty();
        held.Start();
        held.Run();
        static IEnumerable<string> Inputs(CoreNode node) => node.Calls.OrderBy(call => call.Station).Select(call => $"{call.Station} {call.Input["value"]}");
        Inputs(held).ShouldBe(Inputs(live));
        held.Checkpoints.SelectMany(checkpoint => checkpoint.Entities).Where(row => row is { Kind: EntityKind.Call, State: null })
            .Select(row => row.Key).ShouldBe(callRows.Select(row => row.Key), ignoreOrder: true);
    }

    [Fact]
    public void Crashes_during_a_suspension_use_no_attempts()
    {
        var node = new CoreNode(OneModule("\"retries\": 0")).Hold("m");
        node.Produce(Meters, Values(1, "S1"));
        for (var crash = 0; crash < 4; crash++)
        {
            node.Send(Suspend);
            node.Complete("m", "S1", CallOutcome.Deferred);
            node.Advance(10_000);
            node.Restart();
        }

        node.Calls.Select(call => call.Call.Id.Attempt).ShouldBe([1, 1, 1, 1, 1]);
        node.Complete("m", "S1", Result("{}"));
        ((int)node.Upload("m")["revision"]!).ShouldBe(1);
    }

    [Fact]
    public void A_dependent_that_another_topic_triggers_waits_for_the_held_result()
    {
        var node = new CoreNode(With("""
            "m": { "topics": ["METERS"] },
            "reader": { "topics": ["PARAMS"], "dependsOn": ["m"], "trigger": { "event": ["PARAMS"] } }
            """)).Module("m", call => Result($$"""{"seen":{{call.Input["value"]}}}""")).Module("reader", _ => Result("{}"));
        node.Produce(Meters, Values(1, "S1"));
        node.Send(Suspend);
        node.Produce(Meters, Values(2, "S1"));
        node.Produce(Params, """[{"stationId":"S1","capacity":7}]""");
        node.Produce(Meters, Values(3, "S1"));
        node.Advance(60_000);
        node.Send(Resume);
        ((int)node.Calls.Single(call => call.Module == "reader").Input["seen"]!).ShouldBe(2);
        ((int)node.Upload("reader")["revision"]!).ShouldBe(1);
    }

    [Fact]
    public void A_held_call_of_an_earlier_record_neither_triggers_a_dependent_nor_makes_its_input_stale()
    {
        var node = new CoreNode(With("""
            "m": { "topics": ["METERS"] }, "other": { "topics": ["PARAMS"] }, "reader": { "dependsOn": ["m", "other"], "requires": "any" }
            """)).Module("m", _ => Result("{}")).Module("other", _ => Nothing).Module("reader", _ => Result("{}"));
        node.Send(Suspend);
        node.Produce(Meters, Values(1, "S1"));
        node.Produce(Params, """[{"stationId":"S1","capacity":7}]""");
        node.Restart();
        node.Advance(60_000);
        node.Calls.Count(call => call.Module == "reader").ShouldBe(1);
    }

    [Fact]
    public void A_coalescing_module_holds_few_batches_per_call()
    {
        var node = new CoreNode(OneModule("\"coalesce\": \"latest\"")).Module("m", _ => Result("{}"));
        node.Send(Suspend);
        for (var value = 0; value < 160; value++) node.Produce(Meters, Values(value, "S1", "S2"));
        node.Shard.Calls.PendingCount.ShouldBe(20);
        node.Send(Resume);
        node.Uploads("m").Count.ShouldBe(160);
    }

    [Fact]
    public void A_shard_that_is_full_when_a_suspension_begins_reads_some_newer_records_for_the_probes()
    {
        var node = new CoreNode(OneModule(), new CoreNodeOptions { Adjust = settings => settings with { CallsInFlight = 100 } }).Hold("m");
        for (var value = 0; value < 150; value++) node.Produce(Meters, Values(value, "S1"));
        var before = node.Shard.Calls.PendingCount;
        node.Send(Suspend);
        node.Advance(1_000);
        node.Shard.Calls.PendingCount.ShouldBeInRange(before + 10, 100);
    }

    [Fact]
    public void After_a_pause_of_reading_only_the_modules_that_lag_stay_delayed()
    {
        var pipeline = With(""" "m": { "topics": ["METERS"] }, "fast": { "topics": ["METERS"] }, "slow": { "topics": ["PARAMS"] } """);
        var node = new CoreNode(pipeline, new CoreNodeOptions { Adjust = settings => settings with { CallsInFlight = 100 } })
            .Module("m", _ => Result("{}")).Module("fast", _ => Result("{}")).Hold("slow");
        node.Produce(Params, Values(1, "S1"));
        node.Send(Suspend);
        for (var value = 0; value < 120; value++) node.Produce(Meters, Values(value, "S1"));
        node.Advance(2_000);
        node.Send(Resume);
        node.Advance(10_000);
        node.Shard.Calls.Modules.Delayed.ShouldContain("slow");
        node.Shard.Calls.Modules.Delayed.ShouldNotContain("fast");
    }

    [Fact]
    public void The_deadlines_run_again_if_a_full_shard_waits_for_a_call_that_never_returns()
    {
        var node = new CoreNode(OneModule(), new CoreNodeOptions { Adjust = settings => settings with { CallsInFlight = 5 } })
            .Module("m", call => call.Station == "hangs" ? null : Result("{}"));
        node.Send(Suspend);
        for (var value = 0; value < 10; value++) node.Produce(Meters, Values(value, "hangs", "S2"));
        node.Send(Resume);
        node.Advance(30_000);
        node.Uploads("m").ShouldBeEmpty();
        node.Advance(50_000);
        node.Uploads("m").ShouldNotBeEmpty();
    }

    [Fact]
    public void A_forgotten_station_leaves_no_row_for_its_failure()
    {
        var node = new CoreNode(OneModule("\"retries\": 0")).Module("m", _ => Error("bad"));
        node.Produce(Meters, Values(1, "S1"));
        node.Send(new StationCommandIssued(1, node.Shard.Id, node.Shard.Epoch, "S1", StationCommand.Forget, "anna"));
        node.Checkpoints.SelectMany(checkpoint => checkpoint.Entities).Last(row => row.Kind == EntityKind.Station).State.ShouldBeNull();
    }

    [Fact]
    public void Whether_a_station_has_worked_survives_a_restart()
    {
        var node = new CoreNode(OneModule("\"retries\": 0")).Module("m", call => call.Station == "bad" ? Error("bad") : Result("{}"));
        node.Produce(Meters, Values(1, "good", "bad"));
        node.Restart();
        node.Produce(Meters, Values(2, "good", "bad", "new"));
        node.Calls.Where(call => call.Call.HasWorked).Select(call => call.Station).ShouldBe(["good"]);
    }
}
