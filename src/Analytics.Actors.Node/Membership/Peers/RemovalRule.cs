using Akka.Cluster;

namespace Analytics.Actors.Node.Membership.Peers;

/// <summary>Why a member is removed.</summary>
internal enum RemovalCause
{
    None,

    /// <summary>The member has given up its shards, or another member has downed it.</summary>
    Down,

    /// <summary>The row of the member's node names another incarnation or none.</summary>
    Replaced,

    PortClosed,

    /// <summary>The member responds, but cannot make progress on its shards.</summary>
    WithoutStore,

    Unreachable,
}

/// <summary>
/// The facts about one other member, and the rule that decides from them. A wrong removal is safe because of the epoch fence.
/// </summary>
/// <remarks>
/// If two members cannot reach each other, both apply this rule, and the store accepts only the first removal. Akka's split-brain resolver would remove
/// both, and with competing leaders the whole cluster. It therefore waits longer, and decides only what this rule leaves open.
/// </remarks>
internal sealed record RemovalRule
{
    public required MemberStatus Status { get; init; }

    public bool IsReplaced { get; init; }

    /// <inheritdoc cref="PortWatch.HasClosed"/>
    public bool HasPortClosed { get; init; }

    /// <summary>True if this node cannot connect to most members. A firewall may then have cut it off, and a closed port alone proves nothing.</summary>
    public bool HaveMostPortsFailed { get; init; }

    public bool HasMissedHeartbeat { get; init; }

    public bool HasLostStore { get; init; }

    /// <inheritdoc cref="Reachability.HasLost"/>
    public bool IsUnreachable { get; init; }

    /// <inheritdoc cref="Reachability.IsInMajority"/>
    public bool IsInMajority { get; init; }

    /// <summary>True if a graceful leave explains the cause. The gossip about its end may still be on its way.</summary>
    public bool MayHaveLeft => Status is MemberStatus.Leaving or MemberStatus.Exiting;

    public RemovalCause Decide() => this switch
    {
        { Status: MemberStatus.Down } => RemovalCause.Down,
        { IsReplaced: true } => RemovalCause.Replaced,
        { HasPortClosed: true, HaveMostPortsFailed: false } => RemovalCause.PortClosed,
        { HasPortClosed: true, HasMissedHeartbeat: true } => RemovalCause.PortClosed,
        { HasLostStore: true, Status: MemberStatus.Up } => RemovalCause.WithoutStore,
        { IsUnreachable: true, IsInMajority: true } => RemovalCause.Unreachable,
        { IsUnreachable: true, HasMissedHeartbeat: true } => RemovalCause.Unreachable,
        _ => RemovalCause.None,
    };
}
