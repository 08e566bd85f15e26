using System.Security.Cryptography;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Positions;
using Analytics.Actors.Engine.Routing;

namespace Analytics.Actors.Storage;

/// <summary>Migrates a database to this binary's schema version, and pins the store's id, group and shard count.</summary>
internal static class Schema
{
    /// <summary>
    /// Migrates and pins the store. Call this inside a transaction. If several nodes open a database concurrently, the first creates everything and the
    /// others find it complete.
    /// </summary>
    public static async ValueTask<StoreIdentity> OpenAsync(
        StoreSession session, string group, int shardCount, EarlierNodes earlierNodes, CancellationToken cancellation)
    {
        await session.LockSchemaAsync(hasTimeout: true).ConfigureAwait(false);
        var version = await ReadVersionAsync(session).ConfigureAwait(false);
        await earlierNodes.RequireStoppedAsync(session, version).ConfigureAwait(false);
        await MigrateAsync(session, version, cancellation).ConfigureAwait(false);
        return await PinAsync(session, group, shardCount).ConfigureAwait(false);
    }

    /// <summary>Returns the number of the last applied migration, or 0 if the database has no store yet.</summary>
    public static async ValueTask<int> ReadVersionAsync(StoreSession session)
    {
        if ((await session.ReadAsync(session.VersionTableQuery, row => true).ConfigureAwait(false)).Count == 0) return 0;
        var applied = (await session.ReadAsync(
            "SELECT version, name, applied_by FROM schema_version ORDER BY version DESC LIMIT 1",
            row => (Version: (int)row.Integer(0), Name: row.Text(1), By: row.Text(2))).ConfigureAwait(false)).FirstOrDefault();
        StoreChecks.RequireKnownVersion(session.Location, applied.Version, applied.Name, applied.By);
        return applied.Version;
    }

    /// <summary>Applies the missing migrations. Call this inside a transaction that holds the schema lock.</summary>
    /// <param name="version">The schema version, read under that lock.</param>
    public static async ValueTask MigrateAsync(StoreSession session, int version, CancellationToken cancellation = default)
    {
        await session.ApplyAsync(Migrations.VersionTable, cancellation).ConfigureAwait(false);
        List<Migration> missing = [.. Migrations.All.Where(migration => migration.Number > version)];
        if (version > 0 && missing.Count > 0)
            await session.LockTablesAsync([.. missing.SelectMany(step => step.Tables.Concat(step.AlteredTables)).Distinct()]).ConfigureAwait(false);
        foreach (var migration in missing)
        {
            // Restoring a backup from before this migration over a newer database may leave the migration's tables behind.
            if (version > 0) foreach (var table in migration.Tables) session.Add($"DROP TABLE IF EXISTS {table}");
            await session.ApplyAsync(migration, cancellation).ConfigureAwait(false);
            if (migration.RewritePipeline is { } rewrite) await ConfigQueries.RewriteAsync(session, rewrite).ConfigureAwait(false);
            session.Add("INSERT INTO schema_version (version, name, applied_by) VALUES ($1, $2, $3)", migration.Number, migration.Name, Migrations.Binary);
        }
    }

    private static async ValueTask<StoreIdentity> PinAsync(StoreSession session, string group, int shardCount)
    {
        var pinned = await session.ReadAsync(
            "SELECT store_id, consumer_group, shard_count, (SELECT count(*) FROM shard) FROM store",
            row => (StoreId: row.Text(0), Group: row.Text(1), ShardCount: row.Integer(2), Ever: (int)row.Integer(3))).ConfigureAwait(false);
        if (pinned is [var store])
        {
            StoreChecks.RequireSamePins(session.Location, store.Group, store.ShardCount, group, shardCount);
            return new StoreIdentity(store.StoreId, Migrations.Latest)
            {
                Earlier = await AdminQueries.ReadEarlierAsync(session).ConfigureAwait(false),
                ShardsEver = store.Ever,
                SkipRules = await ReadRulesAsync(session, SkippedRecord.RulePrefix).ConfigureAwait(false),
                NumberingRules = await ReadRulesAsync(session, StoreNumbering.RulePrefix).ConfigureAwait(false),
            };
        }

        var storeId = RandomNumberGenerator.GetHexString(12, lowercase: true);
        session.Add("INSERT INTO store (id, store_id, consumer_group, shard_count) VALUES (1, $1, $2, $3)", storeId, group, shardCount);
        var insert = session.Each("INSERT INTO shard (shard, epoch, checkpoint, owner, released, state) VALUES ($1, 0, 0, '', true, $2)");
        for (var shard = 0; shard < shardCount; shard++) insert.Add(shard, Array.Empty<byte>());
        return new StoreIdentity(storeId, Migrations.Latest) { ShardsEver = shardCount };
    }

    // Identities without rules are equal, because they share the empty array.
    private static async ValueTask<IReadOnlyList<RoutingRule>> ReadRulesAsync(StoreSession session, string prefix) =>
        await SourceQueries.ReadRulesAsync(session, prefix).ConfigureAwait(false) is { Count: > 0 } rules ? rules : Array.Empty<RoutingRule>();
}
