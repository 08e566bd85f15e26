using Analytics.Actors.Core;
using Analytics.Actors.Engine.Cluster;

namespace Analytics.Actors.Storage.Nodes;

/// <summary>The SQL for node registrations and cluster events. Methods that write must run inside a transaction.</summary>
internal static class NodeQueries
{
    /// <summary>The maximum length of a row's list of superseded sessions, which is about fifty sessions.</summary>
    private const int SupersededMax = 1_700;

    /// <summary>The SQL condition for a node that has neither left nor been declared down.</summary>
    public static readonly string IsExpected = $"state IN ({(int)NodeState.Starting}, {(int)NodeState.Running}, {(int)NodeState.Leaving})";

    public static ValueTask<IReadOnlyList<NodeRow>> RegisterAsync(StoreSession session, NodeEntry entry)
    {
        var load = entry.Load;
        session.Add(
            $"""
            INSERT INTO cluster_node (node, session, address, version, roles, state, started_ms, shards, records_per_second, calls_running,
                cpu_share, memory_bytes, configuration_version, protocol, member, certificate, cluster, has_brokers, seen_ms, supported_schema)
            VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16, $17, $18, {session.NowMs}, {Migrations.Latest})
            ON CONFLICT (node) DO UPDATE SET
                superseded = CASE WHEN cluster_node.session = excluded.session THEN cluster_node.superseded
                    ELSE substr(cluster_node.session || ' ' || cluster_node.superseded, 1, {SupersededMax}) END,
                session = excluded.session, address = excluded.address, version = excluded.version, roles = excluded.roles, state = excluded.state,
                started_ms = excluded.started_ms, shards = excluded.shards, records_per_second = excluded.records_per_second,
                calls_running = excluded.calls_running, cpu_share = excluded.cpu_share, memory_bytes = excluded.memory_bytes,
                configuration_version = excluded.configuration_version, protocol = excluded.protocol, member = excluded.member,
                certificate = excluded.certificate, cluster = excluded.cluster, has_brokers = excluded.has_brokers, seen_ms = excluded.seen_ms,
                supported_schema = excluded.supported_schema
            WHERE CASE WHEN cluster_node.session = excluded.session THEN cluster_node.state <> {(int)NodeState.Down}
                ELSE replace(cluster_node.superseded, excluded.session, '') = cluster_node.superseded END
            """,
            entry.Node, entry.Session, entry.Address, entry.Version, string.Join(',', entry.Roles), (int)entry.State, entry.StartedMs, entry.Shards,
            load.RecordsPerSecond, load.CallsRunning, load.CpuShare, load.MemoryBytes, entry.ConfigurationVersion,
            entry.Member.Protocol, entry.Member.Address, entry.Member.Certificate, entry.Member.Cluster, entry.Member.HasBrokers);
        NodeReports.Write(session, entry);
        return ReadAsync(session);
    }

    public static async ValueTask<IReadOnlyList<NodeRow>> ReadAsync(StoreSession session) => await session.ReadAsync(
        $"""
        SELECT node, session, address, version, roles, state, started_ms, shards, records_per_second, calls_running,
            cpu_share, memory_bytes, configuration_version, {session.NowMs} - seen_ms, protocol, member, certificate, cluster, removed, has_brokers,
            seen_ms, {NodeReports.Columns}
        FROM cluster_node ORDER BY node
        """,
        row => new NodeRow(
            new NodeEntry(
                row.Text(0), row.Text(1), row.Text(2), row.Text(3), row.Text(4).Split(',', StringSplitOptions.RemoveEmptyEntries), (NodeState)row.Integer(5),
                row.Integer(6), (int)row.Integer(7), new NodeLoad(row.Real(8), (int)row.Integer(9), row.Real(10), row.Integer(11)), row.Integer(12))
            {
                Member = new MemberEntry(row.Text(15), row.Text(16), row.Text(17), (int)row.Integer(14), row.Boolean(19)),
                Report = NodeReports.Parse(row.Text(21), row.Text(1)),
            },
            Math.Max(0, row.Integer(13)), row.Text(18))
        {
            SeenMs = row.Integer(20),
            Rival = row.Text(22),
        }).ConfigureAwait(false);

    public static void Forget(StoreSession session, string node)
    {
        session.Add("DELETE FROM cluster_node WHERE node = $1", node);
        NodeReports.Delete(session, node);
    }

    public static async ValueTask<IReadOnlyList<ShardOwnerRow>> ReadOwnersAsync(StoreSession session) => await session.ReadAsync(
        "SELECT shard, CASE WHEN released THEN '' ELSE owner END, epoch, released FROM shard WHERE shard < (SELECT shard_count FROM store) ORDER BY shard",
        row => new ShardOwnerRow(row.Shard(0), row.Text(1), new Epoch(row.Integer(2)), row.Boolean(3))).ConfigureAwait(false);

    public static async ValueTask<IReadOnlyList<ShardId>> FenceAsync(StoreSession session, string node, string by)
    {
        // Lock in the same order as a group commit, to prevent deadlocks.
        session.Lock("SELECT 1 FROM shard WHERE owner = $1 ORDER BY shard FOR NO KEY UPDATE", node);
        // The released flag stays unchanged, because the calls of a shard that was not released gracefully may still have to be counted.
        var fenced = await session.ReadAsync(
            $"UPDATE shard SET {ChangeLogRows.RaiseEpoch("1")}, owner = '' WHERE owner = $1 RETURNING shard", row => row.Shard(0), node)
            .ConfigureAwait(false);
        fenced.Sort();
        session.Add($"UPDATE cluster_node SET state = {(int)NodeState.Down} WHERE node = $1 AND state <> {(int)NodeState.Left}", node);
        Append(session, [ClusterEvent.Down(node, by, fenced)]);
        return fenced;
    }

    public static void SaveActivity(StoreSession session, string process, IReadOnlyList<(long StartMs, string Counters)> steps, long keptFromMs)
    {
        var upsert = session.Each("""
            INSERT INTO node_activity (session, start_ms, counters) VALUES ($1, $2, $3)
            ON CONFLICT (session, start_ms) DO UPDATE SET counters = excluded.counters
            """);
        foreach (var (startMs, counters) in steps) upsert.Add(process, startMs, counters);
        session.Add("DELETE FROM node_activity WHERE start_ms < $1", keptFromMs);
    }

    public static void Append(StoreSession session, IReadOnlyList<ClusterEvent> events)
    {
        // Numbers are assigned before the commit. Without the lock, a reader could see event 11 before event 10 and would never read 10.
        session.Lock("LOCK TABLE cluster_event IN SHARE ROW EXCLUSIVE MODE");
        foreach (var clusterEvent in events)
        {
            session.Add(
                $"INSERT INTO cluster_event (at_ms, kind, node, shard, duration_ms, ordered_by, detail) VALUES ({session.NowMs}, $1, $2, $3, $4, $5, $6)",
                clusterEvent.Kind, clusterEvent.Node, (long?)clusterEvent.Shard?.Value, clusterEvent.DurationMs, SqlValue.Key(clusterEvent.By),
                    SqlValue.Key(clusterEvent.Detail));
        }

        foreach (var isCommand in events.Select(clusterEvent => clusterEvent.IsCommand).Distinct())
        {
            var kind = isCommand ? "length(ordered_by) > 0" : "length(ordered_by) = 0";
            session.Add($"""
                DELETE FROM cluster_event
                WHERE {kind} AND number <= (SELECT number FROM cluster_event WHERE {kind} ORDER BY number DESC LIMIT 1 OFFSET {ClusterEvent.Kept})
                """);
        }
    }

    public static async ValueTask<IReadOnlyList<NumberedEvent>> ReadEventsAsync(StoreSession session, long? after, int limit)
    {
        var events = await session.ReadAsync(
            $"""
            SELECT number, at_ms, kind, node, shard, duration_ms, ordered_by, detail FROM cluster_event
            WHERE number > $2 ORDER BY number {(after is null ? "DESC" : "")} LIMIT $1
            """,
            row => new NumberedEvent(
                row.Integer(0), row.Integer(1),
                new ClusterEvent(
                    row.Text(2), row.Text(3), row.IsNull(4) ? null : row.Shard(4),
                    row.IsNull(5) ? null : row.Integer(5), row.Key(6), row.Key(7))),
            limit, after ?? 0L).ConfigureAwait(false);
        // The query for the newest events returns them in descending order.
        if (after is null) events.Reverse();
        return events;
    }
}
