using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Cluster;

namespace Analytics.Actors.Node.Membership;

/// <summary>
/// Repeats Akka's <c>AddressTerminated</c> for a downed member to this node's shard regions, proxies and coordinators. Akka publishes it once, and its remote
/// watcher silently drops a watch that starts just then. An actor with such a watch keeps the member as the home of a shard, which then gets no new owner.
/// </summary>
internal sealed class StaleShardHomes : ReceiveActor, IWithTimers
{
    // The first repeat precedes the next action of the leader, which can admit the node's next incarnation. The later ones are for busy machines.
    private static readonly TimeSpan[] RepeatAfter =
        [TimeSpan.FromMilliseconds(20), TimeSpan.FromMilliseconds(200), TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(5)];

    private readonly Cluster cluster = Cluster.Get(Context.System);

    public StaleShardHomes()
    {
        Receive<ClusterEvent.MemberRemoved>(removed => removed.PreviousStatus == MemberStatus.Down, ScheduleRepeats);
        Receive<Repeat>(repeat => Send(repeat.Address));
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

    private void Send(Address address)
    {
        // The message would also end the watches on a new member with this address.
        var hasNextIncarnation = cluster.State.Members.Any(member => member.Address == address && member.Status != MemberStatus.Joining);
        if (hasNextIncarnation) return;
        var guardian = Context.System.Settings.Config.GetString("akka.cluster.sharding.guardian-name", "sharding");
        var message = AddressTerminated(address);
        Context.ActorSelection($"/system/{guardian}/*").Tell(message);
        Context.ActorSelection($"/system/{guardian}/*/singleton/coordinator").Tell(message);
    }

    private sealed record Repeat(Address Address, TimeSpan Delay);
}
