using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Cluster;
using Analytics.Actors.Storage.Nodes;

namespace Analytics.Actors.Storage.PostgreSql;

/// <summary>What a machine that has never run a node can read from a database, without opening or migrating its store.</summary>
/// <param name="NowMs">The database's clock, in Unix milliseconds.</param>
/// <param name="Pins">The group and the shard count of the store; null if the database has no store yet.</param>
internal sealed record PostgreSqlInspection(long NowMs, (string Group, int Shards)? Pins, IReadOnlyList<NodeRow> Nodes)
{
    /// <inheritdoc cref="StoreIdentity.Warning"/>
    public string? Warning { get; init; }

    /// <exception cref="StoreRefusedException">A node could not use the database.</exception>
    public static async ValueTask<PostgreSqlInspection> ReadAsync(PostgreSqlSession session)
    {
        await session.RequireUtf8Async().ConfigureAwait(false);
        var server = (await session.ReadAsync(
            $"SELECT {session.NowMs}, current_setting('transaction_read_only') = 'on', coalesce(has_schema_privilege(current_schema(), 'CREATE'), false)",
            row => (NowMs: row.Integer(0), IsReadOnly: row.Boolean(1), MayCreate: row.Boolean(2))).ConfigureAwait(false)).Single();
        if (server.IsReadOnly) throw new StoreRefusedException($"Cannot write to {session.Location}, because it is read-only. Use the address of the primary.");
        if (!server.MayCreate)
            throw new StoreRefusedException($"The role may not create tables in {session.Location}. Make it the owner of the database, or grant CREATE.");

        var version = await Schema.ReadVersionAsync(session).ConfigureAwait(false);
        if (version == 0) return new PostgreSqlInspection(server.NowMs, null, []);
        var pins = await session.ReadAsync("SELECT consumer_group, shard_count FROM store", row => (row.Text(0), (int)row.Integer(1))).ConfigureAwait(false);
        // The nodes of an older schema cannot be in one cluster with this release.
        var nodes = version < Migrations.CurrentNodeRows ? [] : await NodeQueries.ReadAsync(session).ConfigureAwait(false);
        return new PostgreSqlInspection(server.NowMs, pins.Count == 0 ? null : pins[0], nodes);
    }
}
