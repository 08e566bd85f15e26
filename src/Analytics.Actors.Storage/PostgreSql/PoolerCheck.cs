using Analytics.Actors.Engine.Checkpoints;
using Npgsql;

namespace Analytics.Actors.Storage.PostgreSql;

/// <summary>
/// Detects a connection pooler that shares server sessions between clients, as PgBouncer does in transaction mode. Durability and lock timeouts are
/// session settings, operator commands detect running nodes by their sessions, and pg_dump changes the search path of its session.
/// </summary>
/// <param name="connectionString">The address of one host.</param>
/// <param name="database">The name of the database in messages.</param>
internal sealed class PoolerCheck(string connectionString, string database)
{
    public const string Remedy = "Set PgBouncer's pool_mode to session for this database, or connect to PostgreSQL directly.";

    private const string Setting = "analytics.session";

    // A pooler can return the same server session by chance.
    private const int Rounds = 8;

    private volatile bool hasPassed;
    private volatile bool sharesSessions;

    /// <summary>True if the check has found shared sessions.</summary>
    public bool SharesSessions => sharesSessions;

    /// <summary>Checks the host through a new connection. After one success, this method does nothing.</summary>
    /// <exception cref="StoreRefusedException">The host shares sessions, and its commits are not durable by default.</exception>
    public async Task RunAsync(NpgsqlConnection connection)
    {
        if (hasPassed) return;
        var session = new PostgreSqlSession(connection, database);
        // A pooler announces a process id of its own, in every mode.
        var isDirect = (await session.ReadAsync("SELECT pg_backend_pid()", row => row.Integer(0)).ConfigureAwait(false))[0] == connection.ProcessID;
        if (!isDirect && !await KeepsSessionsAsync(session).ConfigureAwait(false))
        {
            sharesSessions = true;
            // Another client may have changed the current value in this session.
            var defaults = await session.ReadAsync("SELECT reset_val FROM pg_settings WHERE name = 'synchronous_commit'", row => row.Text(0))
                .ConfigureAwait(false);
            if (defaults[0] == "off")
            {
                throw new StoreRefusedException(
                    $"Cannot use {database}: a connection pooler shares server sessions between clients, and synchronous_commit is off by default. "
                    + $"A database crash could lose committed checkpoints. {Remedy} Alternatively, set synchronous_commit to on for the database or role.");
            }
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
