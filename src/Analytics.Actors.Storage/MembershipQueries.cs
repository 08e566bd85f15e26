using Analytics.Actors.Engine.Cluster;

namespace Analytics.Actors.Storage;

/// <summary>The SQL for cluster formation, the lease and removed members. Methods that write must run inside a transaction.</summary>
internal static class MembershipQueries
{
    /// <summary>If two nodes find no cluster at the same time, the second waits on this lock for the first node's decision.</summary>
    private const string Lock = "SELECT 1 FROM cluster_founder FOR UPDATE";

    public static async ValueTask<string> FoundAsync(StoreSession session, string founder, string cluster)
    {
        session.Lock(Lock);
        var living = await session.ReadAsync(
            $"""
            SELECT cluster FROM cluster_founder AS founded WHERE cluster <> '' AND EXISTS (
                SELECT 1 FROM cluster_node AS node
                WHERE node.session <> $1 AND {Alive(session)} AND (node.cluster = founded.cluster OR node.member = founded.cluster))
            """,
            row => row.Text(0), founder).ConfigureAwait(false);
        if (living.Count > 0) return living[0];
        session.Add("UPDATE cluster_founder SET cluster = $1, lease_owner = '', lease_until_ms = 0", cluster);
        return cluster;
    }

    public static async ValueTask<bool> LeaseAsync(StoreSession session, string member, TimeSpan duration)
    {
        session.Lock(Lock);
        return (await session.ReadAsync(
            $"""
            UPDATE cluster_founder SET lease_owner = $1, lease_until_ms = {session.NowMs} + $2
            WHERE (lease_owner IN ($1, '') OR lease_until_ms < {session.NowMs}
                    OR NOT EXISTS (SELECT 1 FROM cluster_node WHERE member = lease_owner AND {Alive(session)}))
                AND NOT EXISTS (SELECT 1 FROM cluster_node WHERE removed = $1)
            RETURNING id
            """,
            row => row.Integer(0), member, (long)duration.TotalMilliseconds).ConfigureAwait(false)).Count > 0;
    }

    public static void ReleaseLease(StoreSession session, string member) =>
        session.Add("UPDATE cluster_founder SET lease_owner = '', lease_until_ms = 0 WHERE lease_owner = $1", member);

    public static void NoteRemoved(StoreSession session, IReadOnlyList<string> members)
    {
        foreach (var member in members) session.Add("UPDATE cluster_node SET removed = member WHERE member = $1", member);
    }

    /// <summary>Returns the SQL condition for a node that has sent a recent heartbeat and has neither left nor been declared down.</summary>
    private static string Alive(StoreSession session) => $"{NodeQueries.IsExpected} AND {session.NowMs} - seen_ms <= {NodeRow.VanishedAfterMs}";
}
