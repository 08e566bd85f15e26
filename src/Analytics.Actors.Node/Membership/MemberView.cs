using Akka.Cluster;

namespace Analytics.Actors.Node.Membership;

/// <summary>A cluster member as this node sees it, in Akka's terms.</summary>
/// <param name="Address">See <see cref="Engine.Cluster.MemberEntry.Address"/>.</param>
/// <param name="Status">One of joining, up, leaving, exiting and down.</param>
/// <param name="IsReachable">Whether the failure detector considers the member reachable.</param>
/// <param name="IsLeader">Whether the member is the leader, which admits and removes members.</param>
/// <param name="IsOldest">Whether the member is the oldest with the shard role, which allocates the shards.</param>
internal sealed record MemberView(string Address, string Status, bool IsReachable, bool IsLeader, bool IsOldest)
{
    internal static IReadOnlyList<MemberView> Of(Cluster cluster)
    {
        var state = cluster.State;
        var oldest = state.Members.Where(member => member.HasRole(ClusterSystem.ShardRole) && member.Status is not MemberStatus.Joining)
            .Order(Member.AgeOrdering).FirstOrDefault();
        return
        [
            .. state.Members.Select(member => new MemberView(
                ClusterSystem.NameOf(member.UniqueAddress), member.Status.ToString().ToLowerInvariant(), !state.Unreachable.Contains(member),
                member.Address == state.Leader, member.UniqueAddress == oldest?.UniqueAddress)),
        ];
    }
}
