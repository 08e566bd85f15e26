using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Storage.Nodes;

namespace Analytics.Actors.Storage;

/// <summary>
/// The SQL for configuration versions and the offsets from which each version applies, which all nodes share. A writing transaction first locks the
/// store's row: exclusively to change the configuration, and shared to read the rules. Later statements see everything that was committed before the
/// lock was granted.
/// </summary>
internal static class ConfigQueries
{
    public const string Lock = "SELECT 1 FROM store FOR NO KEY UPDATE";

    private static readonly string CommonSchema =
        $"SELECT coalesce(min(supported_schema), {Migrations.Latest}) FROM cluster_node WHERE {NodeQueries.IsExpected}";

    private const string Current = "SELECT coalesce(max(number), 0) FROM configuration";

    public static async ValueTask<long> ReadNumberAsync(StoreSession session) =>
        (await session.ReadAsync(Current, row => row.Integer(0)).ConfigureAwait(false)).Single();

    /// <summary>Returns true if the current version has the formats of release 0.10, although no node needs them any more.</summary>
    public static async ValueTask<bool> IsUpgradeDueAsync(StoreSession session)
    {
        var schemas = await session.ReadAsync(
            $"SELECT common_schema, ({CommonSchema}) FROM configuration WHERE number = ({Current})",
            row => (Applied: row.Integer(0), Common: row.Integer(1))).ConfigureAwait(false);
        return schemas is [{ Applied: < Migrations.OrderedBatches, Common: >= Migrations.OrderedBatches }];
    }

    public static async ValueTask RewriteAsync(StoreSession session, Func<string, string> rewrite)
    {
        // A text can take megabytes.
        foreach (var number in await session.ReadAsync("SELECT number FROM configuration", row => row.Integer(0)).ConfigureAwait(false))
        {
            var texts = await session.ReadAsync("SELECT text FROM configuration WHERE number = $1", row => row.Text(0), number).ConfigureAwait(false);
            var rewritten = rewrite(texts[0]);
            if (rewritten != texts[0]) session.Add("UPDATE configuration SET text = $2 WHERE number = $1", number, rewritten);
        }
    }

    public static async ValueTask<ConfigurationVersion?> ReadAsync(StoreSession session, long? number) =>
        await session.ReadAsync($"{Select("text")} WHERE number = coalesce(nullif($1, 0), ({Current}))", VersionOf, number ?? 0L)
            .ConfigureAwait(false) is [var version]
            ? version with { Deployment = await DeploymentQueries.ReadAsync(session, version.Number).ConfigureAwait(false) }
            : null;

    public static async ValueTask<IReadOnlyList<ConfigurationVersion>> ListAsync(StoreSession session) =>
        await session.ReadAsync($"{Select("''")} ORDER BY number DESC", VersionOf).ConfigureAwait(false);

    public static async ValueTask<ConfigurationOutcome> ApplyAsync(StoreSession session, ConfigurationChange change)
    {
        session.Lock(Lock);
        var current = await ReadNumberAsync(session).ConfigureAwait(false);
        if (current != change.Expected) return new ConfigurationOutcome(false, current);
        // The upgrade moves batches to other shards.
        var isUpgrade = await IsUpgradeDueAsync(session).ConfigureAwait(false);
        if ((change.Reroutes || isUpgrade) && current > 0) Reroute(session, current);
        var commonSchema = isUpgrade ? $"{Migrations.Latest}" : $"coalesce((SELECT max(common_schema) FROM configuration), ({CommonSchema}))";
        session.Add(
            "INSERT INTO configuration (number, text, applied_by, applied_ms, comment, waves, common_schema) "
            + $"VALUES ($1, $2, $3, $4, $5, true, {commonSchema})",
            current + 1, change.Text, change.By, change.AppliedMs, change.Comment);
        foreach (var pin in change.Pins)
            session.Add("INSERT INTO routing_rule (name, rule) VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET rule = excluded.rule", pin.Name, pin.Rule);
        return new ConfigurationOutcome(true, current + 1);
    }

    public static async ValueTask<IReadOnlyList<SourceRules>> ReadRulesAsync(StoreSession session, IReadOnlyList<SourcePartition> sources)
    {
        session.Lock("SELECT 1 FROM store FOR SHARE");
        var begin = session.Each($"""
            INSERT INTO rules_from (topic, partition, incarnation, version, from_offset)
            SELECT $1, $2, $3, ({Current}), 0
            WHERE NOT EXISTS (SELECT 1 FROM rules_from AS r WHERE r.topic = $1 AND r.partition = $2 AND r.incarnation = $3)
            ORDER BY 1, 2, 3 ON CONFLICT DO NOTHING
            """);
        List<(SourcePartition Source, RulesFrom Rules)> rows = [];
        var read = session.QueryEach(
            "SELECT topic, partition, incarnation, version, from_offset FROM rules_from WHERE topic = $1 AND partition = $2 AND incarnation = $3",
            row => (new SourcePartition(row.Text(0), (int)row.Integer(2), (int)row.Integer(1)), new RulesFrom(row.Integer(3), row.Integer(4))), rows);
        // All nodes lock the rows in the same order, which prevents deadlocks.
        foreach (var source in sources.Distinct().Order())
        {
            begin.Add(source.Topic, source.Partition, source.Incarnation);
            read.Add(source.Topic, source.Partition, source.Incarnation);
        }

        await session.SendAsync().ConfigureAwait(false);
        var rules = rows.ToLookup(row => row.Source, row => row.Rules);
        return [.. sources.Select(source => new SourceRules(
            new TopicPartition(source.Topic, source.Partition), source.Incarnation, [.. rules[source].OrderBy(from => from.Version)]))];
    }

    private static string Select(string text) =>
        $"SELECT number, {text}, applied_by, applied_ms, comment, waves, coalesce(summary, ''), common_schema "
        + "FROM configuration LEFT JOIN deployment ON version = number";

    private static ConfigurationVersion VersionOf(ISqlRow row) =>
        new(row.Integer(0), row.Text(1), row.Text(2), row.Integer(3), row.Text(4))
        {
            HasExecutionPlans = row.Boolean(5), CodeChange = row.Text(6), PrecedesUpgrade = row.Integer(7) < Migrations.OrderedBatches,
        };

    private static void Reroute(StoreSession session, long current)
    {
        // Lock all shards first, in order. From here on, no node can commit work done under older rules, and the statements below see all earlier commits.
        session.Lock("SELECT 1 FROM shard ORDER BY shard FOR NO KEY UPDATE");
        session.Add("UPDATE shard SET rules = $1", current + 1);
        session.Add(
            """
            INSERT INTO rules_from (topic, partition, incarnation, version, from_offset)
            SELECT topic, partition, incarnation, $1, 0 FROM source
            WHERE NOT EXISTS (
                SELECT 1 FROM rules_from AS r WHERE r.topic = source.topic AND r.partition = source.partition AND r.incarnation = source.incarnation)
            """,
            current);
        session.Add(
            """
            INSERT INTO rules_from (topic, partition, incarnation, version, from_offset)
            SELECT topic, partition, incarnation, $1, max(reached) FROM (
                SELECT topic, partition, incarnation, from_offset AS reached FROM rules_from
                UNION ALL SELECT topic, partition, incarnation, next_offset FROM position
                UNION ALL SELECT topic, partition, incarnation, next_offset FROM source
                UNION ALL SELECT topic, partition, incarnation, granted FROM source_grant) AS known
            WHERE EXISTS (SELECT 1 FROM rules_from AS r WHERE r.topic = known.topic AND r.partition = known.partition AND r.incarnation = known.incarnation)
            GROUP BY topic, partition, incarnation
            """,
            current + 1);
    }
}
