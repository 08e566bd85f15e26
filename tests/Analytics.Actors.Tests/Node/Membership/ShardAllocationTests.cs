using System.Collections.Immutable;
using System.Globalization;
using Akka.Actor;
using Akka.TestKit.Xunit2;
using Analytics.Actors.Node.Membership;

namespace Analytics.Actors.Tests.Node.Membership;

public sealed class ShardAllocationTests() : TestKit("akka.test.single-expect-default = 60s")
{
    [Fact]
    public async Task No_shard_is_rebalanced_while_a_shard_is_unallocated()
    {
        var other = Sys.ActorOf(Props.Create(() => new Forwarder(TestActor)));
        var placed = ImmutableDictionary<IActorRef, IImmutableList<string>>.Empty.Add(TestActor, Numbers(0, 5)).Add(other, Numbers(5, 1));
        var allocation = new ShardAllocation(8);
        (await allocation.Rebalance(placed, ImmutableHashSet<string>.Empty)).ShouldBeEmpty();
    }

    private static ImmutableList<string> Numbers(int from, int count) =>
        [.. Enumerable.Range(from, count).Select(number => number.ToString(CultureInfo.InvariantCulture))];

    private sealed class Forwarder : ReceiveActor
    {
        public Forwarder(IActorRef to) => ReceiveAny(to.Forward);
    }
}
