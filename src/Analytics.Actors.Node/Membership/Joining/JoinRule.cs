using Analytics.Actors.Engine.Cluster;

namespace Analytics.Actors.Node.Membership.Joining;

/// <summary>
/// Decides whether a node may join. It must reach every live member. Of two joining nodes that cannot reach each other, only one may join, or the cluster
/// would remove both again. They use Lamport's one-bit mutual exclusion, with <see cref="NodeReport.MayJoin"/> as the bit: a node publishes its bit, and
/// joins if it then reaches all nodes whose bit is set. In a conflict, the node with the higher id clears its bit.
/// </summary>
internal static class JoinRule
{
    /// <summary>Returns the other nodes that a node with this id must reach.</summary>
    public static List<NodeEntry> MustReach(IEnumerable<NodeRow> rows, string node) =>
        [.. rows.Where(row => row.Entry.Node != node && HasIncarnation(row) && (IsMember(row.Entry) || row.Entry.Report.MayJoin)).Select(row => row.Entry)];

    /// <summary>Returns whether a node must clear its bit because it cannot reach this peer. Otherwise it waits for the peer to clear its own.</summary>
    public static bool YieldsTo(NodeEntry peer, string node) => IsMember(peer) || string.CompareOrdinal(peer.Node, node) < 0;

    private static bool IsMember(NodeEntry entry) => entry.Member.Cluster.Length > 0;

    private static bool HasIncarnation(NodeRow row) => row.IsAlive && row.Entry.Member.Address.Length > 0 && row.Removed != row.Entry.Member.Address;
}
