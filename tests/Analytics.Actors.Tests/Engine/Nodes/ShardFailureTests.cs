using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Shards;
using static Analytics.Actors.Tests.Engine.SmallPipelines;

namespace Analytics.Actors.Tests.Engine.Nodes;

/// <summary>Tests that an exception out of the core names the shard concerned, and no other.</summary>
public class ShardFailureTests
{
    [Fact]
    public void A_failure_during_a_record_names_the_record_and_the_shard()
    {
        var node = new CoreNode(OneModule(), new CoreNodeOptions
        {
            Shards = 4, Adjust = settings => settings with { ApplyTimes = (_, offset) => offset.Offset == 1 ? throw new InvalidOperationException("broken") : 1 },
        });
        node.Produce(Meters, Values(1, "S1"));
        var owner = node.Core.Running.Single(shard => shard.Stations.ContainsKey("S1")).Id;
        var failure = node.Core.Attribute(Should.Throw<Exception>(() => node.Produce(Meters, Values(2, "S1"))));
        failure.ShouldBeOfType<RecordFailedException>().Message.ShouldBe(
            $"Cannot process the record at topic METERS, partition 0, offset 1: InvalidOperationException: broken (shard {owner})");
    }

    [Fact]
    public void A_failure_while_a_checkpoint_is_taken_names_the_shard()
    {
        var node = new CoreNode(OneModule(), new CoreNodeOptions { Shards = 4 });
        node.Core.Find(new ShardId(2))!.TakeCheckpoint(release: false, node.NowMs);
        var failure = node.Core.Attribute(Should.Throw<InvalidOperationException>(() => node.Send(new StopRequested())));
        failure.ShouldBeOfType<ShardFailedException>().Message.ShouldStartWith("Shard 2 failed: InvalidOperationException: ");
    }

    [Fact]
    public void A_failure_during_a_takeover_names_the_shard()
    {
        var core = new NodeCore(new NodeSettings { Shards = new CoreNode(OneModule(), new CoreNodeOptions { Shards = 4 }).Settings });
        List<NodeEffect> effects = [];
        core.Handle(new ShardsAssigned([new ShardId(3)]), 0, effects);
        var taken = NullStore.Respond(effects.Single()).ShouldBeOfType<ShardTakenOver>();
        var damaged = new ShardTakenOver(taken.Recovered with { ShardState = [0xFF] });
        core.Attribute(Should.Throw<Exception>(() => core.Handle(damaged, 0, effects))).ShouldBeOfType<ShardFailedException>().Shard.ShouldBe(new ShardId(3));
    }

    [Fact]
    public void A_failure_of_the_node_names_no_shard()
    {
        var node = new CoreNode(OneModule(), new CoreNodeOptions { Shards = 4 });
        node.Produce(Meters, Values(1, "S1", "S2"));
        var failure = Should.Throw<ArgumentOutOfRangeException>(() => node.Send(new Unknown()));
        node.Core.Attribute(failure).ShouldBeSameAs(failure);
    }

    private sealed record Unknown : NodeMessage;
}
