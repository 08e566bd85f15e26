using Akka.Cluster;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Node.LogEvents;
using Microsoft.Extensions.Logging;

namespace Analytics.Actors.Node.Membership.Peers;

/// <summary>Applies the <see cref="RemovalRule"/> to the other members of one incarnation, and records all removals in the store.</summary>
internal sealed class MemberRemovals(ClusterSystem system, ClusterRegistrar registrar, PortWatch ports, TimeProvider time, ILogger logger)
{
    private static readonly TimeSpan StoreLostAfter = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan HeartbeatMissedAfter = ClusterRegistrar.Interval * 1.5;
    private static readonly TimeSpan LeaveGossipLimit = TimeSpan.FromSeconds(1);

    private readonly long createdAt = time.GetTimestamp();
    private readonly Reachability reachability = new(system.Cluster, time);
    private readonly Dictionary<string, KnownMember> known = new(StringComparer.Ordinal);

    /// <exception cref="StoreUnavailableException">The store is unreachable. The next call repeats the work.</exception>
    public async Task ReviewAsync(CancellationToken cancellation)
    {
        // A node that was removed sees all other members disappear, and must not record them as removed.
        if (system.Cluster.SelfMember.Status is MemberStatus.Down or MemberStatus.Removed) return;
        var members = system.OtherMembers.ToDictionary(member => ClusterSystem.NameOf(member.UniqueAddress));
        var departed = known.Keys.Except(members.Keys).ToList();
        var haveMostPortsFailed = 2 * members.Keys.Count(ports.HasFailed) > members.Count + 1;
        var rows = registrar.Rows;
        reachability.Update();
        List<Removal> ended = [];
        foreach (var (name, member) in members)
        {
            var row = rows.FirstOrDefault(row => row.Entry.Member.Address == name);
            var state = Track(name, row);
            // A missed heartbeat may decide, so the rows are read early.
            if (ports.HasClosed(name) && row?.AgeMs > HeartbeatMissedAfter.TotalMilliseconds) registrar.Wake();
            var rule = Facts(name, member, row) with { IsReplaced = row is null && state.Row is not null, HaveMostPortsFailed = haveMostPortsFailed };
            var cause = rule.Decide();
            if (cause == RemovalCause.None || state.IsRemoved) continue;
            state.EndedAt ??= time.GetTimestamp();
            var awaitsGossip = rule.MayHaveLeft && time.GetElapsedTime(state.EndedAt.Value) < LeaveGossipLimit;
            if (!awaitsGossip) ended.Add(new Removal(member, cause, state));
        }

        if (departed.Count + ended.Count == 0) return;

        List<string> names = [.. departed, .. ended.Select(removal => ClusterSystem.NameOf(removal.Member.UniqueAddress))];
        if (!await registrar.Store.NoteRemovedAsync(system.Address, names, cancellation).ConfigureAwait(false))
        {
            registrar.Wake();
            return;
        }

        foreach (var name in departed) known.Remove(name);
        foreach (var removal in ended) Remove(removal);
    }

    private KnownMember Track(string name, NodeRow? row)
    {
        if (!known.TryGetValue(name, out var state)) known.Add(name, state = new KnownMember());
        state.Row = row ?? state.Row;
        return state;
    }

    private RemovalRule Facts(string name, Member member, NodeRow? row)
    {
        // The registrar can have another clock than the membership.
        var mayJudgeStore = time.GetElapsedTime(createdAt) >= StoreLostAfter;
        return new RemovalRule
        {
            Status = member.Status,
            IsUnreachable = reachability.HasLost(member),
            IsInMajority = reachability.IsInMajority,
            HasPortClosed = ports.HasClosed(name),
            HasMissedHeartbeat = row is not null && registrar.HasSeenSilence(row, HeartbeatMissedAfter),
            HasLostStore = row is not null && mayJudgeStore && registrar.HasSeenSilence(row, StoreLostAfter),
        };
    }

    private void Remove(Removal removal)
    {
        var row = removal.State.Row;
        switch (removal.Cause)
        {
            case RemovalCause.Replaced: logger.MemberEnded(row!.Entry.Node, "its row in the store no longer names this member"); break;
            case RemovalCause.PortClosed: logger.MemberEnded(row!.Entry.Node, $"its port {PortStatus.EndpointOf(row.Entry.Member)} has closed"); break;
            case RemovalCause.Unreachable: logger.MemberUnreachable(row?.Entry.Node ?? removal.Member.Address.ToString()); break;
            case RemovalCause.WithoutStore: logger.NodeWithoutStore(row!.Entry.Node, row.AgeMs / 1000.0); break;
        }

        removal.State.IsRemoved = true;
        system.Remove(removal.Member);
    }

    private sealed record Removal(Member Member, RemovalCause Cause, KnownMember State);

    private sealed class KnownMember
    {
        /// <summary>The last row that has named the member. The rows of this node may be older than the member.</summary>
        public NodeRow? Row { get; set; }

        public long? EndedAt { get; set; }

        public bool IsRemoved { get; set; }
    }
}
