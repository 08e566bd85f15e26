using System.Security.Cryptography;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Storage.Brokers;
using Analytics.Actors.Storage.Failover;

namespace Analytics.Actors.Storage;

/// <summary>The SQL behind the operator commands that describe a store, renew it and skip a record.</summary>
internal static class AdminQueries
{
    public static async ValueTask<StoreDescription> DescribeAsync(StoreSession session)
    {
        var version = await RequireStoreAsync(session).ConfigureAwait(false);
        var (storeId, group, _) = await ReadStoreAsync(session).ConfigureAwait(false);
        var shards = await session.ReadAsync(
            "SELECT shard, epoch, checkpoint, owner, released FROM shard WHERE shard < (SELECT shard_count FROM store) ORDER BY shard",
            row => new ShardDescription(row.Shard(0), new Epoch(row.Integer(1)), row.Integer(2), row.Text(3), row.Boolean(4)))
            .ConfigureAwait(false);
        return new StoreDescription(session.Kind, session.Location, storeId, group, version, shards)
        {
            KafkaCluster = version < Migrations.EarlierRuns ? null : await BrokerQueries.ReadClusterIdAsync(session).ConfigureAwait(false),
            EarlierIds = version < Migrations.EarlierRuns
                ? []
                : await session.ReadAsync("SELECT DISTINCT store_id FROM earlier_run ORDER BY store_id", row => row.Text(0))
                    .ConfigureAwait(false),
        };
    }

    /// <summary>Returns the schema version, and throws if there is no store.</summary>
    public static async ValueTask<int> RequireStoreAsync(StoreSession session) =>
        await Schema.ReadVersionAsync(session).ConfigureAwait(false) is > 0 and var version
            ? version : throw StoreChecks.NoStore(session.Location);

    /// <summary>
    /// Checks that the store exists and is unused, and migrates it to this binary's schema. Call this inside a transaction, before any
    /// change.
    /// </summary>
    /// <param name="force">True to continue even if the store is in use.</param>
    /// <param name="mayForce">True if the command can be forced.</param>
    public static async ValueTask PrepareAsync(StoreSession session, bool force, bool mayForce)
    {
        await session.LockSchemaAsync(hasTimeout: true).ConfigureAwait(false);
        var version = await RequireStoreAsync(session).ConfigureAwait(false);
        if (!force) await session.RequireUnusedAsync(mayForce).ConfigureAwait(false);
        await Schema.MigrateAsync(session, version).ConfigureAwait(false);
    }

    /// <summary>Renews the store. Call this inside a transaction.</summary>
    public static async ValueTask<StoreRenewal> RenewAsync(StoreSession session, bool force)
    {
        await PrepareAsync(session, force, mayForce: true).ConfigureAwait(false);
        var warnings = await ChangeLogRows.LockAndCompactAllAsync(session).ConfigureAwait(false);
        var (before, _, shardCount) = await ReadStoreAsync(session).ConfigureAwait(false);
        var after = RandomNumberGenerator.GetHexString(12, lowercase: true);
        var shards = await session.ReadAsync(
            "SELECT shard, epoch, state FROM shard ORDER BY shard",
            row => (Shard: (int)row.Integer(0), Epoch: row.Integer(1), State: row.Blob(2))).ConfigureAwait(false);
        // Only a database with change logs can have lost a compaction.
        foreach (var (shard, _, state) in session.HasPatches ? shards : [])
        {
            var (counted, stored) = (ShardState.Parser.ParseFrom(state).Stations, await CountStationsAsync(session, shard).ConfigureAwait(false));
            if (stored < counted) warnings.Add(LostCommits.Stations(new ShardId(shard), counted, stored));
        }

        var insert = session.Each("INSERT INTO earlier_run (store_id, shard, topic, partition, next_sequence) VALUES ($1, $2, $3, $4, $5)");
        foreach (var (run, next) in Renewals.EndsOf(before, shards.Select(shard => (shard.Shard, shard.State))))
            insert.Add(run.Store, run.Shard.Value, run.Topic, run.Partition, next);
        session.Add(
            "UPDATE shard SET epoch = $1", Renewals.EpochAbove(shards.Max(shard => shard.Epoch), DateTimeOffset.UtcNow));
        session.Add("UPDATE store SET store_id = $1", after);
        // A backup has the rows of the nodes that were running, which would count as crashed.
        if (!force) session.Add($"UPDATE cluster_node SET state = {(int)NodeState.Left} WHERE state <> {(int)NodeState.Down}");
        return new StoreRenewal(before, after, shardCount, warnings);
    }

    /// <summary>Marks a source record to be skipped. Call this inside a transaction.</summary>
    public static async ValueTask<SkippedRecord> SkipAsync(StoreSession session, RecordAddress record, string by)
    {
        await PrepareAsync(session, force: false, mayForce: false).ConfigureAwait(false);
        var row = (await SourceQueries.ReadAsync(session).ConfigureAwait(false)).FirstOrDefault(
            row => row.Partition == record.Partition && row.Next >= 0)
            ?? throw new StoreRefusedException(
                $"Cannot skip the record at {record}: no node has read this partition. Check the topic name and the partition number.");
        var positions = (await ShardStateReader.ReadPositionsAsync(session).ConfigureAwait(false))
            .Where(position => position.Position.Partition == record.Partition && position.Position.Incarnation == row.Incarnation)
            .ToDictionary(position => position.Shard, position => position.Position.Next);
        var (_, _, shardCount) = await ReadStoreAsync(session).ConfigureAwait(false);
        // The shard that is furthest behind writes the dead letter. A shard without a position starts where the incarnation begins.
        var isKeyed = RoutingRules.KeyedTopics(await SourceQueries.ReadRulesAsync(session, "").ConfigureAwait(false))
            .Contains(record.Partition.Topic);
        var writer = isKeyed
            ? new ShardId(record.Partition.Partition)
            : Enumerable.Range(0, shardCount).Select(shard => new ShardId(shard))
                .MinBy(shard => positions.GetValueOrDefault(shard, row.Next));
        // Events of a keyed topic may still be on their way to other shards.
        if (!isKeyed && positions.GetValueOrDefault(writer, row.Next) is var next && next > record.Offset)
            throw new StoreRefusedException(
                $"Cannot skip the record at {record}: every shard has already processed it. The next offset is {next}.");
        var skipped = new SkippedRecord(row.Source, record.Offset, writer, by);
        var rule = skipped.ToRule();
        session.Add("INSERT INTO routing_rule (name, rule) VALUES ($1, $2) ON CONFLICT (name) DO NOTHING", rule.Name, rule.Rule);
        return skipped;
    }

    public static async ValueTask<EarlierStores> ReadEarlierAsync(StoreSession session) =>
        await session.ReadAsync("SELECT store_id, shard, topic, partition, next_sequence FROM earlier_run", row =>
            new EarlierStream(new OriginStream(row.Text(0), row.Shard(1), row.Text(2), (int)row.Integer(3)), row.Integer(4)))
            .ConfigureAwait(false)
            is { Count: > 0 } runs ? new EarlierStores(runs) : EarlierStores.None;

    // A station may have only windows, whose keys begin with its id and U+001F.
    private static async ValueTask<long> CountStationsAsync(StoreSession session, int shard) => (await session.ReadAsync(
        """
        SELECT count(DISTINCT substr(key, 1, position('\x1f'::bytea IN key || '\x1f'::bytea) - 1)) FROM entity WHERE shard = $1 AND kind IN ($2, $3)
        """,
        row => row.Integer(0), shard, (int)EntityKind.Station, (int)EntityKind.Window).ConfigureAwait(false)).Single();

    private static async ValueTask<(string StoreId, string Group, int Shards)> ReadStoreAsync(StoreSession session) =>
        await session.ReadAsync(
            "SELECT store_id, consumer_group, shard_count FROM store", row => (row.Text(0), row.Text(1), (int)row.Integer(2)))
            .ConfigureAwait(false)
            is [var store] ? store : throw StoreChecks.NoStore(session.Location);
}
