using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Tests.Core.Pipeline;
using static Analytics.Actors.Tests.Engine.CoreNode;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Shards;

/// <summary>
/// Tests the commands that pause, resume and forget a station. A command has taken effect when it is confirmed, and no batch waits for the station.
/// </summary>
public class StationAdminTests
{
    private const string Both = """ "m": { "topics": ["METERS", "PARAMS"], "requires": ["METERS"] } """;

    private static long number;

    private static long Issue(CoreNode node, StationCommand command, string station = "S1", Epoch? epoch = null)
    {
        node.Send(new StationCommandIssued(++number, new ShardId(0), epoch ?? node.Shard.Epoch, station, command, "anna"));
        return number;
    }

    private static void ShouldEnd(CoreNode node, long command, StationCommandOutcome outcome) =>
        node.CommandsEnded.Where(ended => ended.Number == command).ShouldHaveSingleItem().Outcome.ShouldBe(outcome);

    [Fact]
    public void A_paused_station_makes_no_calls_but_keeps_updating_its_windows()
    {
        var node = new CoreNode(With(Both));
        node.Produce(Meters, Values(1, "S1", "S2"));
        node.Advance(100);
        node.Calls.Clear();
        ShouldEnd(node, Issue(node, StationCommand.Pause), StationCommandOutcome.Done);

        node.Produce(Meters, Values(2, "S1", "S2"));
        node.Advance(100);
        node.Calls.ShouldHaveSingleItem().Station.ShouldBe("S2");
        var upload = node.Uploads("m")[^1];
        ((int)upload["expected_count"]!).ShouldBe(2);
        upload["missing"]!.AsArray().Select(station => (string)station!).ShouldBe(["S1"]);

        ShouldEnd(node, Issue(node, StationCommand.Resume), StationCommandOutcome.Done);
        node.Calls.Clear();
        node.Produce(Params, """[{"stationId":"S1","capacity":5}]""");
        ((int)node.Calls.ShouldHaveSingleItem().Input["value"]!).ShouldBe(2, "the window took the record that came while it was paused");
        node.Events.OfType<StationCommandExecuted>().Select(executed => (executed.Command, executed.By))
            .ShouldBe([(StationCommand.Pause, "anna"), (StationCommand.Resume, "anna")]);
    }

    [Fact]
    public void Forgetting_a_station_also_removes_its_windows_from_earlier_pipelines()
    {
        var windowed = With(""" "m": { "topics": ["METERS"], "trigger": { "window": "1h" } } """);
        var node = new CoreNode(windowed);
        node.Produce(Meters, Values(1, "S1", "S2"));
        node.Produce(Params, """[{"stationId":"S1","capacity":5}]""");
        node.Restart(
            PipelineFiles.Valid(Build($$""" "{{Params}}": { "envelope": "list", "fields": ["capacity"] }""", """ "other": { "topics": ["PARAMS"] } """)));
        ShouldEnd(node, Issue(node, StationCommand.Forget), StationCommandOutcome.Done);
        node.Restart(PipelineFiles.Valid(windowed));
        Rows(node).ShouldBe(["S2 METERS", "S2 METERS@m"]);
    }

    private static IEnumerable<string> Rows(CoreNode node) =>
        node.Store.ReadPageAsync(new ShardId(0), EntityKind.Window, null, 100, default).AsTask().GetAwaiter().GetResult()
        .Select(row => row.Key.Replace('\u001f', ' '));

    [Theory]
    [InlineData(StationCommand.Pause)]
    [InlineData(StationCommand.Forget)]
    internal void Pending_calls_end_immediately_and_a_running_call_keeps_its_slot_until_it_returns(StationCommand command)
    {
        var node = new CoreNode(With(Both)).Hold("m");
        node.Produce(Meters, Values(1, "S1"));
        node.Produce(Meters, Values(2, "S1"));
        ShouldEnd(node, Issue(node, command), StationCommandOutcome.Done);
        node.Advance(100);
        node.Shard.Batches.Batches.ShouldBeEmpty("both batches have their answer");
        node.Shard.IsFull.ShouldBeFalse();
        node.Shard.Calls.RunningCount.ShouldBe(0);

        if (command == StationCommand.Pause) Issue(node, StationCommand.Resume);
        node.Produce(Meters, Values(3, "S1"));
        node.Calls.Count.ShouldBe(1, "the code of the first call still runs");
        node.Complete("m", "S1", Result("""{"late":1}"""));
        node.Calls.Count.ShouldBe(2);
        node.Complete("m", "S1", Result("""{"new":1}"""));
        node.Advance(100);
        node.Uploads("m").ShouldHaveSingleItem()["stations"]!.AsArray().ShouldHaveSingleItem()!["new"].ShouldNotBeNull();
    }

    [Fact]
    public void A_paused_station_stays_paused_after_passivation_and_a_crash()
    {
        var node = new CoreNode(With(Both), new CoreNodeOptions { Adjust = settings => settings with { Entities = 0, PassivateAfterMs = 1_000 } });
        node.Produce(Meters, Values(1, "S1"));
        node.Advance(130_000);
        node.Shard.Stations.ShouldBeEmpty();
        ShouldEnd(node, Issue(node, StationCommand.Pause), StationCommandOutcome.Done);
        node.Advance(130_000);
        node.Shard.Stations.ShouldBeEmpty();
        node.Restart();
        node.Advance(2_000);
        node.Calls.Clear();
        node.Produce(Meters, Values(2, "S1"));
        node.Calls.ShouldBeEmpty();
        node.Advance(2_000);
        node.Shard.Batches.Batches.ShouldBeEmpty();
        Issue(node, StationCommand.Resume);
        node.Produce(Meters, Values(3, "S1"));
        node.Calls.ShouldHaveSingleItem();
    }

    [Fact]
    public void A_forgotten_station_is_deleted_from_the_store_and_its_next_record_recreates_it()
    {
        var node = new CoreNode(With(Both));
        node.Produce(Params, """[{"stationId":"S1","capacity":5}]""");
        node.Produce(Meters, Values(1, "S1"));
        node.Produce(Orders, SmallPipelines.Order("S1", 1));
        node.Advance(100);
        node.Shard.StationCount.ShouldBe(1);
        ShouldEnd(node, Issue(node, StationCommand.Forget), StationCommandOutcome.Done);
        node.Shard.StationCount.ShouldBe(0);
        node.Advance(200_000);
        node.Shard.Stations.ShouldBeEmpty();
        node.Calls.Clear();
        node.Produce(Meters, Values(2, "S1"));
        var input = node.Calls.ShouldHaveSingleItem().Input;
        input.ContainsKey("capacity").ShouldBeFalse();
        ((int)input["value"]!).ShouldBe(2);
        node.Shard.StationCount.ShouldBe(1);
        node.Advance(100);
        node.TakeOverAll()[0].Entities.Where(row => row.Kind == Analytics.Actors.Engine.Checkpoints.EntityKind.Window).Select(row => row.Key.Split('\u001f')[1])
            .ShouldBe([Meters]);
    }

    [Fact]
    public void A_record_that_arrives_with_the_forget_command_recreates_the_station_in_the_same_checkpoint()
    {
        var node = new CoreNode(With(Both), new CoreNodeOptions { CheckpointIdleMs = 1_000 });
        node.Produce(Params, """[{"stationId":"S1","capacity":5}]""");
        node.Advance(2_000);
        var before = node.Checkpoints.Count;
        node.Write(Meters, Values(2, "S1"));
        var command = Issue(node, StationCommand.Forget);
        node.Advance(2_000);
        ShouldEnd(node, command, StationCommandOutcome.Done);
        node.Checkpoints.Count.ShouldBeGreaterThan(before);
        node.Restart();
        node.Calls.Clear();
        node.Produce(Meters, Values(3, "S1"));
        node.Advance(2_000);
        node.Calls.ShouldHaveSingleItem().Input.ContainsKey("capacity").ShouldBeFalse();
    }

    [Fact]
    public void A_command_of_another_epoch_or_for_an_unknown_station_does_nothing()
    {
        var node = new CoreNode(With(Both));
        ShouldEnd(node, Issue(node, StationCommand.Pause, "nobody"), StationCommandOutcome.UnknownStation);
        node.Produce(Meters, Values(1, "S1"));
        var earlier = node.Shard.Epoch;
        node.Restart();
        ShouldEnd(node, Issue(node, StationCommand.Pause, epoch: earlier), StationCommandOutcome.NotCarriedOut);
        node.Calls.Clear();
        node.Produce(Meters, Values(2, "S1"));
        node.Calls.ShouldHaveSingleItem();
    }

    [Fact]
    public void A_command_is_done_only_after_its_checkpoint_has_committed()
    {
        var node = new CoreNode(With(Both));
        node.Produce(Meters, Values(1, "S1"));
        node.Advance(100);
        List<NodeEffect> effects = [];
        node.Core.Handle(new StationCommandIssued(77, new ShardId(0), node.Shard.Epoch, "S1", StationCommand.Pause, "anna"), node.NowMs, effects);
        node.Core.Settle(node.NowMs + 20, effects);
        effects.OfType<StationCommandEnded>().ShouldBeEmpty();
        var commit = effects.OfType<Commit>().ShouldHaveSingleItem();
        effects.Clear();
        node.Core.Handle(new CommitFinished([.. commit.Checkpoints.Select(_ => Analytics.Actors.Engine.Checkpoints.CheckpointOutcome.Fenced)]), node.NowMs,
            effects);
        effects.OfType<StationCommandEnded>().ShouldHaveSingleItem().Outcome.ShouldBe(StationCommandOutcome.Unknown);
    }

    [Fact]
    public void Recent_outcomes_of_a_station_are_listed_newest_first()
    {
        var node = new CoreNode(With(Both));
        for (var value = 1; value <= 3; value++) node.Produce(Meters, Values(value, "S1", "S2"));
        Issue(node, StationCommand.Pause);
        node.Produce(Meters, Values(4, "S1"));
        var recent = node.Shard.Outputs.Recent.Of("S1", 3);
        recent.Select(outcome => outcome.BatchId).ShouldBe([$"{Meters}:0:3", $"{Meters}:0:2", $"{Meters}:0:1"]);
        recent[0].Reason.ShouldBe("the station is paused");
        recent[1].Attempt.ShouldBe(1);
    }

    [Fact]
    public void A_recent_outcome_keeps_its_batch_id_for_any_length_and_characters()
    {
        string[] ids = [.. Enumerable.Range(0, 100).Select(length => new string('x', length)), "ZÄHLER:0:1", "a:0:站"];
        var recent = new Analytics.Actors.Engine.Outputs.RecentOutcomes();
        foreach (var id in ids) recent.Add(new(0, "S1", "m", id, Analytics.Actors.Core.Protocol.Outcome.Result, "", 1));
        recent.Of("S1", ids.Length).Select(outcome => outcome.BatchId).Reverse().ShouldBe(ids);
    }
}
