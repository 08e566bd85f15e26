using Akka.Actor;
using Akka.Cluster;

namespace Analytics.Actors.Node.Membership;

/// <summary>
/// Reports the members that can relay to the <see cref="RelayTransport"/>. It derives them from the cluster's events, because
/// <see cref="Cluster.State"/> is updated by another subscriber and may not contain an event yet.
/// </summary>
internal sealed class RelayMemberListener : UntypedActor
{
    private readonly RelayTransport transport;
    private readonly string self = ClusterSystem.NameOf(Cluster.Get(Context.System).SelfUniqueAddress);
    private readonly SortedSet<string> up = new(StringComparer.Ordinal);
    private readonly HashSet<string> unreachable = new(StringComparer.Ordinal);

    public RelayMemberListener(RelayTransport transport)
    {
        this.transport = transport;
        Cluster.Get(Context.System).Subscribe(
            Self, ClusterEvent.SubscriptionInitialStateMode.InitialStateAsEvents, typeof(ClusterEvent.IMemberEvent), typeof(ClusterEvent.IReachabilityEvent));
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ClusterEvent.UnreachableMember lost:
                unreachable.Add(NameOf(lost.Member));
                break;
            case ClusterEvent.ReachableMember found:
                unreachable.Remove(NameOf(found.Member));
                break;
            case ClusterEvent.IMemberEvent { Member: var member }:
                if (member.Status == MemberStatus.Up && member.HasRole(ClusterSystem.ShardRole) && member.HasRole(ClusterSystem.RelayRole))
                    up.Add(NameOf(member));
                else up.Remove(NameOf(member));
                if (message is ClusterEvent.MemberRemoved) unreachable.Remove(NameOf(member));
                break;
        }

        transport.Update(self, up.Contains(self) ? [.. up.Where(name => name == self || !unreachable.Contains(name))] : []);
    }

    protected override void PostStop() => transport.Update(self, []);

    private static string NameOf(Member member) => ClusterSystem.NameOf(member.UniqueAddress);
}
