using Analytics.Actors.Engine.Cluster;

namespace Analytics.Actors.Storage.Nodes;

/// <summary>The SQL for cluster formation, the lease and removed members. Methods that write must run inside a transaction.</summary>
internal static class MembershipQueries
{
    /// <summary>If two nodes find no cluster at the same time, the second waits on this lock for the first node's decision.</summary>
    private const string Lock = "SELECT 1 FROM cluster_founder FOR UPDATE";

    public static async ValueTask<string> FoundAsync(StoreSession session, string founder, string cluster, IReadOnlyCollection<Heartbeat> dead)
    {
        session.Lock(Lock);
        var members = await session.ReadAsync(
            $"""
            SELECT founded.cluster, node.session, node.seen_ms FROM cluster_founder AS founded, cluster_node AS node
            WHERE founded.cluster <> '' AND node.session <> $1 AND {NodeQueries.IsExpected} AND founded.cluster IN (node.cluster, node.member)
            """,
            row => (Cluster: row.Text(0), Heartbeat: new Heartbeat(row.Text(1), row.Integer(2))), founder).ConfigureAwait(false);
        if (members.Exists(member => !dead.Contains(member.Heartbeat))) return members[0].Cluster;
        session.Add("UPDATE cluster_founder SET cluster = $1, lease_owner = '', lease_until_ms = 0", cluster);
        return cluster;
    }

    public static async ValueTask<bool> LeaseAsync(StoreSession session, string member, TimeSpan duration)
    {
        session.Lock(Lock);
        return (await session.ReadAsync(
            $"""
            UPDATE cluster_founder SET lease_owner = $1, lease_until_ms = {session.NowMs} + $2
            WHERE (lease_owner IN ($1, '') OR lease_until_ms - {session.NowMs} NOT BETWEEN 0 AND $2
                    OR NOT EXISTS (SELECT 1 FROM cluster_node WHERE member = lease_owner AND {NodeQueries.IsExpected}))
                AND NOT EXISTS (SELECT 1 FROM cluster_node WHERE removed = $1)
            RETURNING id
            """,
            row => row.Integer(0), member, (long)duration.TotalMilliseconds).ConfigureAwait(false)).Count > 0;
    }

    public static void ReleaseLease(StoreSession session, string member) =>
        session.Add("UPDATE cluster_founder SET lease_owner = '', lease_until_ms = 0 WHERE lease_owner = $1", member);

    public static async ValueTask<bool> NoteRemovedAsync(StoreSession session, string by, IReadOnlyList<string> members)
    {
        // The row of a frozen member can stay locked for seconds. The lease must not wait for that, so this method does not take its lock.
        foreach (var member in members) session.Lock("SELECT 1 FROM cluster_node WHERE member IN ($1, $2) ORDER BY node FOR UPDATE", by, member);
        var ownRemoval = await session.ReadAsync("SELECT 1 FROM cluster_node WHERE removed = $1", _ => true, by).ConfigureAwait(false);
        if (ownRemoval.Count > 0) return false;
        foreach (var member in members) session.Add("UPDATE cluster_node SET removed = member WHERE member = $1", member);
        return true;
    }
}
