using Analytics.Actors.Core.Checkpoints;
using Npgsql;

namespace Analytics.Actors.Storage.PostgreSql;

/// <summary>
/// Rejects a host whose connection pooler shares server sessions between clients, as PgBouncer does in transaction mode. The store needs its own
/// sessions: durability and lock timeouts are session settings, operator commands detect running nodes by their sessions, and pg_dump changes the
/// search path of its session.
/// </summary>
/// <param name="connectionString">The address of one host.</param>
/// <param name="database">The name of the database in messages.</param>
internal sealed class PoolerCheck(string connectionString, string database)
{
    private const string Setting = "analytics.session";

    // A pooler can return the same server session by chance.
    private const int Rounds = 8;

    private volatile bool hasPassed;

    /// <summary>Checks the host through a new connection. After one success, this method does nothing.</summary>
    /// <exception cref="StoreRefusedException">The host does not keep sessions apart.</exception>
    public async Task RequireSessionsAsync(NpgsqlConnection connection)
    {
        if (hasPassed) return;
        var session = new PostgreSqlSession(connection, database);
        // A pooler announces a process id of its own, in every mode.
        var isDirect = (await session.ReadAsync("SELECT pg_backend_pid()", row => row.Integer(0)).ConfigureAwait(false))[0] == connection.ProcessID;
        if (!isDirect && !await KeepsSessionsAsync(session).ConfigureAwait(false))
        {
            throw new StoreRefusedException(
                $"Cannot use {database}: a connection pooler shares server sessions between clients, so durable commits and lock timeouts are not "
                + "guaranteed. Set PgBouncer's pool_mode to session for this database, or connect to PostgreSQL directly.");
        }

        hasPassed = true;
    }

    // Two clients write different values to one session setting. Each client must then always read its own value.
    private async Task<bool> KeepsSessionsAsync(PostgreSqlSession first)
    {
        await using var other = new NpgsqlConnection(new NpgsqlConnectionStringBuilder(connectionString) { Pooling = false }.ConnectionString);
        await other.OpenAsync().ConfigureAwait(false);
        var clients = new[] { first, new PostgreSqlSession(other, database) }.Select(session => (Session: session, Value: $"{Guid.NewGuid():n}")).ToList();
        foreach (var (session, value) in clients) await session.RunAsync($"SET {Setting} = '{value}'").ConfigureAwait(false);
        foreach (var (session, value) in clients.SelectMany(client => Enumerable.Repeat(client, Rounds)))
        {
            var read = await session.ReadAsync($"SELECT coalesce(current_setting('{Setting}', true), '')", row => row.Text(0)).ConfigureAwait(false);
            if (read[0] != value) return false;
        }

        return true;
    }
}
