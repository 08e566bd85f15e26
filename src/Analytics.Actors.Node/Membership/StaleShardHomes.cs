using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Cluster;

namespace Analytics.Actors.Node.Membership;

/// <summary>
/// Tells this node's shard regions and proxies again that a downed member is gone. Akka tells them only once, while the shard coordinator may still name
/// that member as the home of a shard. A region that accepts such a home just then keeps it forever, and the shard gets no new owner.
/// </summary>
internal sealed class StaleShardHomes : ReceiveActor, IWithTimers
{
    private static readonly TimeSpan[] RepeatAfter = [TimeSpan.FromMilliseconds(200), TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(5)];

    private readonly Cluster cluster = Cluster.Get(Context.System);

    public StaleShardHomes()
    {
        Receive<ClusterEvent.MemberRemoved>(removed => removed.PreviousStatus == MemberStatus.Down, ScheduleRepeats);
        Receive<Repeat>(repeat => Announce(repeat.Address));
        cluster.Subscribe(Self, ClusterEvent.SubscriptionInitialStateMode.InitialStateAsEvents, typeof(ClusterEvent.MemberRemoved));
    }

    public ITimerScheduler Timers { get; set; } = null!;

    // This message is internal to Akka. An actor that receives it gets Terminated for each actor that it watches at the address.
    [UnsafeAccessor(UnsafeAccessorKind.Constructor)]
    [return: UnsafeAccessorType("Akka.Actor.AddressTerminated, Akka")]
    private static extern object AddressTerminated(Address address);

    private void ScheduleRepeats(ClusterEvent.MemberRemoved removed)
    {
        foreach (var delay in RepeatAfter)
        {
            var repeat = new Repeat(removed.Member.Address, delay);
            Timers.StartSingleTimer(key: repeat, repeat, delay);
        }
    }

    private void Announce(Address address)
    {
        var hasNextIncarnation = cluster.State.Members.Any(member => member.Address == address && member.Status != MemberStatus.Joining);
        if (hasNextIncarnation) return;
        var guardian = Context.System.Settings.Config.GetString("akka.cluster.sharding.guardian-name", "sharding");
        Context.ActorSelection($"/system/{guardian}/*").Tell(AddressTerminated(address));
    }

    private sealed record Repeat(Address Address, TimeSpan Delay);
}
