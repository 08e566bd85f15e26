using Analytics.Actors.Engine.Checkpoints;
using Npgsql;

namespace Analytics.Actors.Storage.PostgreSql;

/// <summary>
/// Takes the table locks of a migration. Every later statement on a table queues behind a waiting exclusive lock, so a migration that waited for a
/// backup would stop the checkpoints of all running nodes.
/// </summary>
internal static class MigrationLocks
{
    // The longest time for which one attempt delays running nodes. A transaction that is already older is not awaited.
    private const string Wait = "500ms";

    /// <exception cref="MigrationBlockedException">Another session uses one of the tables.</exception>
    public static async ValueTask TakeAsync(StoreSession session, IReadOnlyList<string> tables)
    {
        var existing = await session.ReadAsync(
            "SELECT name FROM unnest(string_to_array($1, ',')) AS name WHERE to_regclass(name) IS NOT NULL", row => row.Text(0), string.Join(',', tables))
            .ConfigureAwait(false);
        var names = string.Join(',', existing);
        // The server hides the start of another role's transaction, and a prepared transaction has no session.
        var blockers = await session.ReadAsync(
            $"""
            SELECT DISTINCT format('session %s (user "%s", application "%s")', coalesce(locks.pid::text, 'none'), usename, application_name)
            FROM pg_locks AS locks LEFT JOIN pg_stat_activity AS activity ON activity.pid = locks.pid
            WHERE granted AND database = (SELECT oid FROM pg_database WHERE datname = current_database())
                AND relation IN (SELECT to_regclass(name) FROM unnest(string_to_array($1, ',')) AS name) AND locks.pid IS DISTINCT FROM pg_backend_pid()
                AND coalesce(xact_start < clock_timestamp() - interval '{Wait}', true)
            ORDER BY 1
            """,
            row => row.Text(0), names).ConfigureAwait(false);
        if (blockers.Count > 0)
            throw StoreChecks.TablesInUse(session.Location, $"its tables are in use by a transaction of {string.Join(" and ", blockers)}");
        try
        {
            session.Add($"SET LOCAL lock_timeout = '{Wait}'");
            // The role or the server may have limits that a migration of a large table exceeds. The second one exists from PostgreSQL 17 on.
            session.Lock("SELECT set_config(name, '0', true) FROM pg_settings WHERE name IN ('statement_timeout', 'transaction_timeout')");
            if (existing.Count > 0) session.Lock($"LOCK TABLE {names} IN ACCESS EXCLUSIVE MODE");
            await session.SendAsync().ConfigureAwait(false);
        }
        catch (PostgresException failure) when (failure.SqlState is PostgresErrorCodes.LockNotAvailable or PostgresErrorCodes.DeadlockDetected)
        {
            throw StoreChecks.TablesInUse(session.Location, "another transaction has just begun to use its tables");
        }
    }
}
