using System.Text.Json.Nodes;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Tests.Core.Pipeline;
using static Analytics.Actors.Tests.Engine.Batches.BatchTests;
using static Analytics.Actors.Tests.Engine.CoreNode;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Batches;

/// <summary>Tests outcomes that arrive after their batch has ended.</summary>
public class RevisionTests
{
    [Fact]
    public void Late_outcomes_are_uploaded_together_as_a_revision_that_contains_only_them()
    {
        var node = Late("S1");
        node.Complete("m", "S2", Result("""{"late":2}"""));
        node.Advance(400);
        node.Complete("m", "S3", Result("""{"late":3}"""));
        node.Advance(599);
        node.Uploads("m").Count.ShouldBe(1);
        node.Advance(1);
        var revision = node.Uploads("m")[1];
        ((string)revision["batch_id"]!).ShouldBe("METERS:0:0");
        revision["stations"]!.ToJsonString().ShouldBe("""[{"late":2,"station_id":"S2"},{"late":3,"station_id":"S3"}]""");
        ((int)revision["station_count"]!).ShouldBe(2);
        ((int)revision["expected_count"]!).ShouldBe(4);
        Texts(revision["missing"]).ShouldBe(["S4"], "results, errors and the last missing make up the expected");
        ((int)revision["revision"]!).ShouldBe(2);
        var entry = node.Logs("MODULE-OUTPUT-M").Last();
        entry.Key.ShouldBe("METERS:0:0"u8.ToArray());
        entry.Headers.ShouldContain(KeyValuePair.Create(Header.Batch, "METERS:0:0"));
        node.Events.OfType<BatchRevised>().ShouldHaveSingleItem().ShouldBe(new BatchRevised(new ShardId(0), "m", "METERS:0:0", 2, 2, 0));
        node.DeadLetters.ShouldBeEmpty();
        node.Shard.Batches.LateOutcomes.ShouldBe(0);
    }

    [Fact]
    public void The_last_late_outcome_is_uploaded_immediately_and_the_batch_is_removed()
    {
        var node = Late("S1", "S2");
        node.Complete("m", "S3", Result("{}"));
        node.Complete("m", "S4", Result("{}"));
        Revisions(node).ShouldBe(["1: S1 S2; ; S3 S4", "2: S3 S4; ; "]);
        node.Shard.Batches.Finished.ShouldBeEmpty();
        Rows(node).ShouldBeEmpty();
    }

    [Fact]
    public void A_batch_with_all_outcomes_in_time_leaves_no_state()
    {
        var node = Late("S1", "S2", "S3", "S4");
        node.Shard.Batches.Finished.ShouldBeEmpty();
        Rows(node).ShouldBeEmpty();
    }

    [Fact]
    public void A_late_error_causes_a_revision_but_a_late_empty_outcome_does_not()
    {
        var node = Late("S1");
        node.Complete("m", "S2", Nothing);
        node.Advance(2_000);
        Revisions(node).Count.ShouldBe(1);
        node.Complete("m", "S3", TimedOut);
        node.Advance(1_000);
        Revisions(node)[1].ShouldBe("2: ; S3; S2 S4");
        node.Complete("m", "S4", Nothing);
        Revisions(node).Count.ShouldBe(2);
        node.Shard.Batches.Finished.ShouldBeEmpty();
        node.DeadLetters.ShouldBeEmpty();
    }

    [Fact]
    public void The_first_result_of_a_batch_without_results_creates_a_complete_first_revision()
    {
        var node = new CoreNode(OneModule("\"retries\": 0")).Hold("m");
        node.Produce(Meters, Values(1, "S1", "S2", "S3"));
        node.Complete("m", "S1", Error("no"));
        node.Advance(5_000);
        node.Complete("m", "S2", Error("no"));
        node.Advance(1_000);
        node.Uploads("m").ShouldBeEmpty("a batch without any result is not uploaded");
        node.Complete("m", "S3", Result("{}"));
        Revisions(node).ShouldBe(["1: S3; S1 S2; "]);
        node.Events.OfType<BatchRevised>().ShouldBeEmpty();
    }

    [Fact]
    public void Outcomes_after_a_batch_has_reached_its_completeAt_share_become_revisions()
    {
        var node = new CoreNode(OneModule("\"batch\": { \"kind\": \"record\", \"completeAt\": 0.5 }")).Hold("m");
        node.Produce(Meters, Values(1, "S1", "S2", "S3", "S4"));
        foreach (var station in new[] { "S4", "S2", "S1" }) node.Complete("m", station, Result("{}"));
        node.Advance(1_000);
        node.Complete("m", "S3", Result("{}"));
        Revisions(node).ShouldBe(["1: S2 S4; ; S1 S3", "2: S1; ; S3", "3: S3; ; "]);
        node.Events.OfType<BatchCompleted>().ShouldHaveSingleItem().Results.ShouldBe(2);
        node.Advance(10_000);
        node.Events.OfType<BatchTimedOut>().ShouldBeEmpty();
    }

    [Fact]
    public void CompleteAt_zero_uploads_the_first_result_as_the_first_revision()
    {
        var node = new CoreNode(OneModule("\"batch\": { \"kind\": \"record\", \"completeAt\": 0.0 }"));
        node.Produce(Meters, Values(1, "S1", "S2"));
        Revisions(node).ShouldBe(["1: S1 S2; ; "]);
    }

    [Fact]
    public void A_call_that_could_not_start_earlier_is_never_too_late()
    {
        var node = new CoreNode(OneModule("\"batch\": { \"kind\": \"record\", \"retention\": \"1min\" }"), new CoreNodeOptions { Shards = 3 }).Hold("m");
        for (var number = 0; number < 3; number++) node.Produce(Meters, Values(number, "S1", "S2", "S3"));
        node.Produce(Meters, Values(3, "S1"));
        // The backlog and the following outage each last longer than the deadline and the retention.
        node.Advance(90_000);
        node.Crash();
        node.Start();
        node.Run();
        node.Advance(3_600_000);
        for (var number = 0; number < 3; number++)
        {
            foreach (var station in (string[])["S1", "S2", "S3"]) node.Complete("m", station, Result($$"""{"saw":{{number}}}""") with { DurationMs = 30_000 });
            node.Advance(3_600_000);
        }

        node.Complete("m", "S1", Result("{}"));
        node.Advance(1_000);
        Revisions(node).ShouldBe(["1: S1 S2 S3; ; ", "1: S1 S2 S3; ; ", "1: S1 S2 S3; ; ", "1: S1; ; "]);
        node.DeadLetters.ShouldBeEmpty();
        node.Core.Running.ShouldAllBe(shard => shard.Batches.Finished.Count == 0 && shard.Batches.LateOutcomes == 0);
        Rows(node).ShouldBeEmpty();
    }

    [Fact]
    public void A_call_that_runs_longer_than_the_retention_is_counted_and_dead_lettered()
    {
        var node = new CoreNode(OneModule("\"batch\": { \"kind\": \"record\", \"retention\": \"1min\" }")).Hold("m");
        node.Produce(Meters, Values(1, "S1", "S2", "S3", "S4"));
        node.Complete("m", "S1", Result("{}"));
        node.Advance(5_000 + 59_999);
        node.Complete("m", "S2", Result("""{"in":"time"}""") with { DurationMs = 64_999 });
        node.Advance(1_000);
        Revisions(node)[1].ShouldBe("2: S2; ; S3 S4");
        node.Complete("m", "S3", Result("""{"late":1}""") with { DurationMs = 65_999 });
        node.Complete("m", "S4", Nothing with { DurationMs = 65_999 });
        node.Uploads("m").Count.ShouldBe(2);
        node.Shard.Batches.LateOutcomes.ShouldBe(2);
        Rows(node).ShouldBeEmpty();
        var deadLetter = node.DeadLetters.ShouldHaveSingleItem();
        ((string)deadLetter["reason"]!).ShouldBe("late-answer");
        ((string)deadLetter["station"]!).ShouldBe("S3");
        ((string)deadLetter["topic"]!).ShouldBe(Meters);
        Convert.FromBase64String((string)deadLetter["bytes"]!).ShouldBe("""{"late":1}"""u8.ToArray());
        node.Restart();
        node.Shard.Batches.LateOutcomes.ShouldBe(2, "the count is kept");
    }

    [Fact]
    public void Revisions_and_their_collected_outcomes_survive_restarts()
    {
        var node = Late("S1");
        node.Advance(2_000);
        node.Restart();
        node.Complete("m", "S2", Result("""{"late":2}"""));
        node.Advance(300);
        node.Restart();
        node.Advance(699);
        node.Uploads("m").Count.ShouldBe(1);
        node.Advance(1);
        Revisions(node)[1].ShouldBe("2: S2; ; S3 S4");
        node.Advance(700_000);
        node.Restart();
        node.Shard.Batches.Finished.Count.ShouldBe(1);
        node.Complete("m", "S3", Result("{}"));
        node.Complete("m", "S4", Result("{}"));
        Revisions(node)[2].ShouldBe("3: S3 S4; ; ");
        node.Shard.Batches.Finished.ShouldBeEmpty();
        node.DeadLetters.ShouldBeEmpty();
    }

    [Fact]
    public void A_finished_batch_keeps_only_the_state_that_it_still_needs()
    {
        var node = Late("S1", "S2");
        var row = Rows(node).ShouldHaveSingleItem();
        row.Expected.ShouldBe(["S3", "S4"]);
        row.Outcomes.ShouldBeEmpty();
        row.ExpectedCount.ShouldBe(4);
    }

    [Fact]
    public void The_oldest_batches_are_evicted_when_too_many_stations_are_retained_for_late_outcomes()
    {
        var node = new CoreNode(OneModule(), new CoreNodeOptions { Adjust = settings => settings with { RetainedStationsMax = 4 } }).Hold("m");
        for (var number = 0; number < 3; number++)
        {
            node.Produce(Meters, Values(number, "A" + number, "B" + number, "C" + number));
            node.Complete("m", "A" + number, Result("{}"));
        }

        node.Advance(5_000);
        node.Shard.Batches.Finished.Keys.Select(key => key.BatchId).ShouldBe(["METERS:0:1", "METERS:0:2"], ignoreOrder: true);
        node.Events.OfType<BatchEvicted>().ShouldHaveSingleItem().BatchId.ShouldBe("METERS:0:0");
        node.Complete("m", "B0", Result("{}"));
        node.DeadLetterReasons.ShouldBe(["late-answer"]);
        // A pending revision is uploaded before its batch is evicted.
        node.Complete("m", "B1", Result("{}"));
        node.Produce(Meters, Values(3, "A3", "B3", "C3"));
        node.Complete("m", "A3", Result("{}"));
        node.Advance(500);
        node.Shard.Batches.Finished.Count.ShouldBe(2);
        node.Restart();
        node.Shard.Batches.Finished.Count.ShouldBe(2);
        node.Advance(5_000);
        node.Uploads("m").Select(upload => $"{upload["batch_id"]} {upload["revision"]}")
            .ShouldBe(["METERS:0:0 1", "METERS:0:1 1", "METERS:0:2 1", "METERS:0:1 2", "METERS:0:3 1"]);
    }

    [Fact]
    public void A_batch_larger_than_the_limit_is_kept_while_it_is_the_newest()
    {
        var node = new CoreNode(OneModule(Deadline), new CoreNodeOptions { Adjust = settings => settings with { RetainedStationsMax = 1 } }).Hold("m");
        node.Produce(Meters, Values(1, "S1", "S2", "S3"));
        node.Advance(5_000);
        node.Complete("m", "S1", Result("{}"));
        node.Advance(1_000);
        Revisions(node).ShouldBe(["1: S1; ; S2 S3"]);
    }

    [Fact]
    public void Redelivered_manifests_and_outcomes_do_not_change_a_finished_batch()
    {
        var node = Late("S1", "S2");
        RedeliverAll();
        node.Advance(2_000);
        RedeliverAll();
        node.Complete("m", "S3", Result("""{"late":3}"""));
        RedeliverAll();
        node.Advance(1_000);
        RedeliverAll();
        node.Complete("m", "S4", Result("""{"late":4}"""));
        RedeliverAll();
        node.Advance(20_000);
        Revisions(node).ShouldBe(["1: S1 S2; ; S3 S4", "2: S3; ; S4", "3: S4; ; "]);
        node.Events.OfType<BatchOpened>().Count().ShouldBe(1);
        node.Shard.Batches.Batches.ShouldBeEmpty();
        node.Shard.Batches.Finished.ShouldBeEmpty();
        node.Shard.Batches.LateOutcomes.ShouldBe(0);

        void RedeliverAll()
        {
            foreach (var message in node.Messages.ToList()) node.Redeliver(message);
        }
    }

    [Fact]
    public void An_outcome_of_an_unexpected_station_changes_nothing()
    {
        var node = Late("S1");
        ReceiveOutcomes(node, 0, OutcomeOf("S9", 0), OutcomeOf("S1", 0));
        node.Run();
        node.Advance(2_000);
        node.Uploads("m").Count.ShouldBe(1);
    }

    [Fact]
    public void The_deadline_of_a_dependent_module_follows_the_deadline_of_its_dependency()
    {
        const string modules = $$""" "first": { "topics": ["METERS"], {{Deadline}} }, "second": { "topics": [], "dependsOn": ["first"], {{Deadline}} } """;
        var node = new CoreNode(With(modules)).Hold("first");
        node.Produce(Meters, Values(1, "S1", "S2", "S3"));
        node.Complete("first", "S1", Result("{}"));
        node.Advance(9_000);
        node.Complete("first", "S2", Result("{}"));
        node.Advance(1_000);
        node.Complete("first", "S3", Result("{}"));
        Revisions(node, "first").ShouldBe(["1: S1; ; S2 S3", "2: S2; ; S3", "3: S3; ; "]);
        Revisions(node, "second").ShouldBe(["1: S1 S2; ; S3", "2: S3; ; "]);
    }

    [Fact]
    public void A_batch_is_dropped_when_its_module_is_removed()
    {
        var node = Late("S1");
        node.Restart(PipelineFiles.Valid(OneModule().Replace("\"m\"", "\"n\"")));
        // The stations report their removed calls late, and no revision can be uploaded for the removed module.
        node.Shard.Batches.Finished.ShouldBeEmpty();
        node.Advance(600_000);
        Rows(node).ShouldBeEmpty();
    }

    // Creates a batch of four stations, of which only these have an outcome by the deadline.
    private static CoreNode Late(params string[] inTime)
    {
        var node = new CoreNode(OneModule("\"retries\": 9")).Hold("m");
        node.Produce(Meters, Values(1, "S1", "S2", "S3", "S4"));
        foreach (var station in inTime) node.Complete("m", station, Result("{}"));
        node.Advance(5_000);
        return node;
    }

    internal static IReadOnlyList<string> Revisions(CoreNode node, string module = "m") => node.Uploads(module).Select(Describe).ToList();

    internal static string Describe(JsonObject upload) =>
        $"{upload["revision"]}: {string.Join(' ', StationIds(upload))}; {string.Join(' ', Texts(upload["failed"]))}; {string.Join(' ', Texts(upload["missing"]))}";

    private static List<BatchState> Rows(CoreNode node) => node.Checkpoints.SelectMany(checkpoint => checkpoint.Entities)
        .Where(entity => entity.Kind == EntityKind.Batch).GroupBy(entity => entity.Key).Select(rows => rows.Last().State)
        .Where(state => state is not null).Select(BatchState.Parser.ParseFrom).ToList();
}
