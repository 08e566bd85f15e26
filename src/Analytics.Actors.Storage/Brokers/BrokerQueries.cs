using System.Globalization;
using Analytics.Actors.Core;
using Analytics.Actors.Engine.Brokers;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Engine.Positions;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Storage.Nodes;

namespace Analytics.Actors.Storage.Brokers;

/// <summary>
/// The SQL that ties a store to one Kafka cluster, and that switches it to another. The cluster id and the numbering are rules, which earlier releases
/// ignore. Methods that write must run inside a transaction.
/// </summary>
internal static class BrokerQueries
{
    private const string ClusterRule = "kafka cluster", AppliedRule = "kafka applied until", ProposalPrefix = "kafka proposal ";

    public static ValueTask<string?> ReadClusterIdAsync(StoreSession session) => ReadRuleAsync(session, ClusterRule);

    /// <inheritdoc cref="BrokerAdoption.AppliedUntilMs"/>
    public static async ValueTask<long?> ReadAppliedUntilAsync(StoreSession session) =>
        await ReadRuleAsync(session, AppliedRule).ConfigureAwait(false) is { } text ? long.Parse(text, CultureInfo.InvariantCulture) : null;

    /// <summary>Records which brokers a starting node has found, and returns the sessions of all nodes that have found the same.</summary>
    public static async ValueTask<IReadOnlyList<string>> ProposeAsync(StoreSession session, string node, string nodeSession, string clusterId)
    {
        WriteRules(session, [new RoutingRule(ProposalPrefix + node, $"{nodeSession} {clusterId}")]);
        var proposals = await SourceQueries.ReadRulesAsync(session, ProposalPrefix).ConfigureAwait(false);
        return [.. proposals.Select(proposal => proposal.Rule.Split(' ', 2)).Where(parts => parts[1] == clusterId).Select(parts => parts[0])];
    }

    /// <summary>Records a cluster id, unless another node has adopted brokers in the meantime.</summary>
    /// <returns>True if the id was recorded.</returns>
    public static async ValueTask<bool> AdoptAsync(StoreSession session, BrokerAdoption adoption)
    {
        await session.LockSchemaAsync(hasTimeout: false).ConfigureAwait(false);
        if (await ReadClusterIdAsync(session).ConfigureAwait(false) != adoption.Expected) return false;
        if (adoption.Proposer is { } node && await ReadRuleAsync(session, ProposalPrefix + node).ConfigureAwait(false) is null) return false;
        WriteRules(session, [new RoutingRule(ClusterRule, adoption.ClusterId)]);
        DeleteRules(session, ProposalPrefix);
        if (!adoption.RestartsSources) return true;
        LeaveSourcesBehind(session);
        if (adoption.AppliedUntilMs is { } untilMs) WriteRules(session, [new RoutingRule(AppliedRule, untilMs.ToString(CultureInfo.InvariantCulture))]);
        return true;
    }

    /// <summary>Reads the sources of a stopped store. This migrates the store and compacts its logs, so the caller should roll back.</summary>
    public static async ValueTask<StoredSources> ReadSourcesAsync(StoreSession session)
    {
        await AdminQueries.PrepareAsync(session, force: false, mayForce: false).ConfigureAwait(false);
        await ChangeLogRows.LockAndCompactAllAsync(session).ConfigureAwait(false);
        var rows = new ShardRows(session);
        var stored = rows.Read();
        var numbering = StoreNumbering.FromRules(await SourceQueries.ReadRulesAsync(session, StoreNumbering.RulePrefix).ConfigureAwait(false));
        List<ShardId> shards = [.. Enumerable.Range(0, stored.Count).Select(shard => new ShardId(shard))];
        var keyed = RoutingRules.KeyedTopics(stored.Rules).ToHashSet(StringComparer.Ordinal);
        var positions = stored.Positions.ToLookup(position => position.Position.Partition);
        var sources = (await SourceQueries.ReadAsync(session).ConfigureAwait(false)).Where(row => row.Next >= 0)
            .Select(row => StoredSource.Of(row, positions[row.Partition], keyed.Contains(row.Partition.Topic) ? [new(row.Partition.Partition)] : shards))
            .ToList();

        var open = new OpenRecords();
        // Only a shard that lags can meet a record of an open batch again.
        foreach (var shard in sources.Exists(source => source.Anchors.Count > 1) ? shards : [])
        {
            var outbox = OutboxRows.Query(session, shard);
            await session.SendAsync().ConfigureAwait(false);
            open.AddShard(rows, shard, outbox.SelectMany(entries => entries));
        }

        var destinations = await session.ReadAsync(
            "SELECT DISTINCT topic, partition FROM outbox", row => new TopicPartition(row.Text(0), (int)row.Integer(1))).ConfigureAwait(false);
        var heartbeats = await session.ReadAsync("SELECT seen_ms FROM cluster_node", row => (long?)row.Integer(0)).ConfigureAwait(false);
        return new StoredSources(
            stored.Group, await ReadClusterIdAsync(session).ConfigureAwait(false), numbering.Shift,
            sources.ConvertAll(source => source with { OpenRecords = open.In(source.Row.Source), Numbering = numbering.Of(source.Row.Source) }))
        {
            Configuration = await ConfigQueries.ReadAsync(session, number: null).ConfigureAwait(false),
            Starts = await SourceQueries.ReadRulesAsync(session, RoutingRule.StartPrefix).ConfigureAwait(false),
            Skipped = [.. (await SourceQueries.ReadRulesAsync(session, SkippedRecord.RulePrefix).ConfigureAwait(false)).Select(SkippedRecord.FromRule)],
            Destinations = destinations.Where(destination => !MessageChannel.Is(destination)).ToHashSet(),
            LastUsedMs = heartbeats.Max(),
            Revision = await ReadRevisionAsync(session).ConfigureAwait(false),
        };
    }

    /// <summary>Switches a stopped store. It also renews the store, so that no node from before the switch can take a shard.</summary>
    public static async ValueTask<StoreRenewal> SwitchAsync(StoreSession session, BrokerSwitch change)
    {
        await AdminQueries.PrepareAsync(session, force: false, mayForce: false).ConfigureAwait(false);
        if (await ReadRevisionAsync(session).ConfigureAwait(false) != change.Revision)
            throw new StoreRefusedException($"A node has used {session.Location} during the search. Nothing was changed. Stop all nodes, and try again.");
        var renewal = await AdminQueries.RenewAsync(session, force: false).ConfigureAwait(false);

        LeaveSourcesBehind(session);
        var update = session.Each("UPDATE source SET topic_id = $3, gap_to = $4 WHERE topic = $1 AND partition = $2");
        foreach (var row in change.Rows) update.Add(row.Partition.Topic, row.Partition.Partition, row.TopicId, row.GapTo);
        CheckpointWriter.WritePositions(session, change.Positions);
        WriteRules(session, [new RoutingRule(ClusterRule, change.ClusterId), .. change.Rules]);
        foreach (var record in change.Unskipped) session.Add("DELETE FROM routing_rule WHERE name = $1", record.ToRule().Name);
        if (change.Numbering.Shift > 0) WriteNumbering(session, change.Numbering);
        var detail = $"switched the store to Kafka cluster {change.ClusterId}";
        NodeQueries.Append(session, [new ClusterEvent("steered", "", null, null, change.By, detail)]);
        return renewal;
    }

    private static void WriteNumbering(StoreSession session, StoreNumbering numbering)
    {
        DeleteRules(session, StoreNumbering.RulePrefix);
        WriteRules(session, numbering.ToRules());
    }

    private static async ValueTask<string?> ReadRuleAsync(StoreSession session, string name) =>
        (await session.ReadAsync("SELECT rule FROM routing_rule WHERE name = $1", row => row.Text(0), name).ConfigureAwait(false)).SingleOrDefault();

    private static void DeleteRules(StoreSession session, string prefix) =>
        session.Add("DELETE FROM routing_rule WHERE name >= $1 AND name < $2", prefix, prefix + '\u007f');

    public static void WriteRules(StoreSession session, IEnumerable<RoutingRule> rules)
    {
        var upsert = session.Each("INSERT INTO routing_rule (name, rule) VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET rule = excluded.rule");
        foreach (var rule in rules) upsert.Add(rule.Name, rule.Rule);
    }

    private static void LeaveSourcesBehind(StoreSession session) => session.Add("UPDATE source SET topic_id = $1", PartitionRow.LeftBehind);

    private static async ValueTask<long> ReadRevisionAsync(StoreSession session) =>
        (await session.ReadAsync("SELECT epoch + checkpoint FROM shard", row => row.Integer(0)).ConfigureAwait(false)).Sum();
}
