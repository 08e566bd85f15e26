using Akka.Cluster;

namespace Analytics.Actors.Node.Membership.Peers;

/// <summary>The members that this node's own failure detector has lost. Akka's view also contains those that only other members have lost.</summary>
internal sealed class Reachability(Cluster cluster, TimeProvider time)
{
    // The members of one partition are lost one after the other.
    private static readonly TimeSpan StableAfter = TimeSpan.FromSeconds(1);

    private HashSet<UniqueAddress> lost = [];
    private long changedAt;

    /// <summary>True if this node reaches more than half of the members, or half of them including the oldest.</summary>
    public bool IsInMajority { get; private set; }

    /// <summary>True if the member is lost, and no member was lost or has returned in the last second.</summary>
    public bool HasLost(Member member) => lost.Contains(member.UniqueAddress) && time.GetElapsedTime(changedAt) >= StableAfter;

    public void Update()
    {
        var state = cluster.State;
        var current = state.Unreachable.Where(member => !cluster.FailureDetector.IsAvailable(member.Address))
            .Select(member => member.UniqueAddress).ToHashSet();
        if (!current.SetEquals(lost)) changedAt = time.GetTimestamp();
        lost = current;
        var isReached = state.Members.Where(member => member.Status is MemberStatus.Up or MemberStatus.Leaving).Order(Member.AgeOrdering)
            .Select(member => !lost.Contains(member.UniqueAddress)).ToList();
        var surplus = (2 * isReached.Count(reached => reached)) - isReached.Count;
        IsInMajority = surplus > 0 || (surplus == 0 && isReached.FirstOrDefault());
    }
}
