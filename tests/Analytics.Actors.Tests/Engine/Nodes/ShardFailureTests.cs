using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Tests.Core.Pipeline;
using Analytics.Actors.Tests.Support;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Nodes;

/// <summary>Tests that an exception out of a shard names and stops that shard, and no other.</summary>
public class ShardFailureTests
{
    private static readonly string[] Stations = [.. Enumerable.Range(0, 16).Select(number => $"S{number}")];

    [Fact]
    public void A_failure_during_a_record_stops_its_shard_which_retries_ever_more_rarely_and_loses_nothing()
    {
        var isBroken = true;
        CoreNode node = null!;
        node = BreakingNode(shards: 4, () => isBroken && node.Core.CurrentShard == new ShardId(1));
        var epochs = node.Core.Running.ToDictionary(shard => shard.Id, shard => shard.Epoch);

        node.Produce(Meters, Values(1, Stations));

        var owner = epochs.Keys.Single(shard => node.Core.Find(shard) is null);
        node.Core.FailureOf(owner).ShouldBeOfType<RecordFailedException>().Message.ShouldBe(
            $"Cannot process the record at topic METERS, partition 0, offset 0: InvalidOperationException: broken (shard {owner})");
        node.Calls.Select(call => call.Station).ShouldBe(node.Core.Running.SelectMany(shard => shard.Stations.Keys), ignoreOrder: true);

        node.Advance(600_000);
        node.Warnings.Count.ShouldBeInRange(8, 13);
        node.Core.Running.ShouldAllBe(shard => shard.Epoch == epochs[shard.Id]);

        isBroken = false;
        node.Advance(300_000);
        node.Core.FailureOf(owner).ShouldBeNull();
        node.Calls.Select(call => call.Station).ShouldBe(Stations, ignoreOrder: true);
    }

    [Fact]
    public void The_pause_is_short_again_after_a_long_run_even_if_the_clock_was_set_back()
    {
        var isBroken = true;
        var node = BreakingNode(shards: 1, () => isBroken);
        node.Produce(Meters, Values(1, "S1"));
        node.Advance(600_000);
        isBroken = false;
        node.Advance(1_000_000);
        node.Advance(-3_600_000);
        node.Send(new TimePassed());

        isBroken = true;
        node.Produce(Meters, Values(2, "S1"));
        isBroken = false;
        node.Advance(30_000);

        node.Calls.Count.ShouldBe(2);
    }

    [Fact]
    public void A_failure_while_a_checkpoint_is_taken_leaves_the_other_shards_in_the_commit()
    {
        var node = new CoreNode(OneModule(), new CoreNodeOptions { Shards = 4 });
        node.Core.Find(new ShardId(2))!.TakeCheckpoint(release: false, node.NowMs);
        List<NodeEffect> effects = [];

        node.Core.Handle(new StopRequested(), node.NowMs, effects);
        node.Core.Settle(node.NowMs, effects);

        effects.OfType<ShardFailed>().ShouldHaveSingleItem().Text.ShouldStartWith("Shard 2 failed: InvalidOperationException: ");
        effects.OfType<Commit>().ShouldHaveSingleItem().Checkpoints.Select(checkpoint => checkpoint.Shard.Value).ShouldBe([0, 1, 3]);
    }

    [Fact]
    public void A_damaged_state_fails_the_takeover_of_its_shard()
    {
        var core = new NodeCore(new NodeSettings { Shards = new CoreNode(OneModule(), new CoreNodeOptions { Shards = 4 }).Settings });
        List<NodeEffect> effects = [];
        core.Handle(new ShardsAssigned([new ShardId(3)]), 0, effects);
        var taken = NullStore.Respond(effects.Single()).ShouldBeOfType<ShardTakenOver>();

        core.Handle(new ShardTakenOver(taken.Recovered with { ShardState = [0xFF] }), 0, effects);

        effects.OfType<ShardFailed>().ShouldHaveSingleItem().Failure.ShouldBeOfType<ShardFailedException>().Shard.ShouldBe(new ShardId(3));
        core.Phases.ShouldBe([(new ShardId(3), ShardPhase.Waiting)]);
    }

    [Fact]
    public void A_failure_of_the_node_names_no_shard()
    {
        var node = new CoreNode(OneModule(), new CoreNodeOptions { Shards = 4 });
        node.Produce(Meters, Values(1, "S1", "S2"));
        var failure = Should.Throw<NullReferenceException>(() => node.Send(new ShardsRevoked(null!)));
        node.Core.Attribute(failure).ShouldBeSameAs(failure);
    }

    private static CoreNode BreakingNode(int shards, Func<bool> isBroken)
    {
        var pipeline = Tripwire.In(PipelineFiles.Valid(OneModule()), () =>
        {
            if (isBroken()) throw new InvalidOperationException("broken");
        });
        return new CoreNode(pipeline, new CoreNodeOptions { Shards = shards, ExpectsFailures = true });
    }
}
