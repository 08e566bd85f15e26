using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Storage;

/// <summary>The SQL for source partitions and pinned routing rules, which all nodes share. Methods that write must run inside a transaction.</summary>
internal static class SourceQueries
{
    /// <summary>
    /// Writes the changed rows according to <see cref="PartitionRow.MayReplace"/>, and returns all rows. Without that rule, a node that does not yet know
    /// of a re-created topic would restore the old incarnation, and deduplication would drop new records.
    /// </summary>
    public static ValueTask<IReadOnlyList<PartitionRow>> UpdateAsync(StoreSession session, IReadOnlyList<PartitionRow> changed)
    {
        // All nodes lock the rows in the same order, which prevents deadlocks.
        foreach (var source in changed.OrderBy(source => source.Partition))
        {
            session.Add(
                """
                INSERT INTO source (topic, partition, partition_count, incarnation, gap_from, gap_to, gap_reason, gap_at_ms,
                    next_offset, last_timestamp_ms, last_checksum, is_wanted, topic_id)
                VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13)
                ON CONFLICT (topic, partition) DO UPDATE SET partition_count = excluded.partition_count, incarnation = excluded.incarnation,
                    gap_from = excluded.gap_from, gap_to = excluded.gap_to, gap_reason = excluded.gap_reason, gap_at_ms = excluded.gap_at_ms,
                    next_offset = excluded.next_offset, last_timestamp_ms = excluded.last_timestamp_ms,
                    last_checksum = excluded.last_checksum, is_wanted = excluded.is_wanted, topic_id = excluded.topic_id
                WHERE excluded.incarnation > source.incarnation OR (excluded.incarnation = source.incarnation AND NOT excluded.is_wanted
                    AND (source.next_offset < 0 OR excluded.gap_reason <> ''
                        OR (excluded.next_offset = source.next_offset AND (excluded.gap_from <> source.gap_from OR excluded.gap_to = source.gap_to))))
                """,
                source.Partition.Topic, source.Partition.Partition, source.PartitionCount, source.Incarnation, source.GapFrom, source.GapTo, source.GapReason,
                source.GapAtMs, source.Next, source.LastTimestampMs, source.LastChecksum, source.IsSeekRequested, source.TopicId);
        }

        return ReadAsync(session);
    }

    public static async ValueTask<IReadOnlyList<PartitionRow>> ReadAsync(StoreSession session) => await session.ReadAsync(
        """
        SELECT topic, partition, partition_count, incarnation, gap_from, gap_to, gap_reason, gap_at_ms,
            next_offset, last_timestamp_ms, last_checksum, is_wanted, topic_id
        FROM source ORDER BY topic, partition
        """,
        row => new PartitionRow(
            new TopicPartition(row.Text(0), (int)row.Integer(1)), (int)row.Integer(2), (int)row.Integer(3), row.Integer(4), row.Integer(5), row.Text(6))
        {
            GapAtMs = row.Integer(7),
            Next = row.Integer(8),
            LastTimestampMs = row.Integer(9),
            LastChecksum = (uint)row.Integer(10),
            IsSeekRequested = row.Boolean(11),
            TopicId = row.Text(12),
        }).ConfigureAwait(false);

    /// <summary>The rules whose name begins with the prefix. Names are printable ASCII.</summary>
    public static async ValueTask<IReadOnlyList<RoutingRule>> ReadRulesAsync(StoreSession session, string prefix) => await session.ReadAsync(
        "SELECT name, rule FROM routing_rule WHERE name >= $1 AND name < $2", row => new RoutingRule(row.Text(0), row.Text(1)), prefix, prefix + '\u007f')
        .ConfigureAwait(false);

    public static async ValueTask<IReadOnlyList<ChangedRule>> PinRulesAsync(StoreSession session, IReadOnlyList<RoutingRule> rules)
    {
        await session.LockSchemaAsync(hasTimeout: false).ConfigureAwait(false);
        var stored = (await session.ReadAsync("SELECT name, rule FROM routing_rule", row => (Name: row.Text(0), Rule: row.Text(1))).ConfigureAwait(false))
            .ToDictionary(row => row.Name, row => row.Rule, StringComparer.Ordinal);
        var changed = rules.Where(rule => stored.TryGetValue(rule.Name, out var known) && known != rule.Rule)
            .Select(rule => new ChangedRule(rule.Name, stored[rule.Name], rule.Rule)).ToList();
        if (changed.Count > 0) return changed;
        foreach (var rule in rules.Where(rule => !stored.ContainsKey(rule.Name)))
            session.Add("INSERT INTO routing_rule (name, rule) VALUES ($1, $2)", rule.Name, rule.Rule);
        return changed;
    }
}
