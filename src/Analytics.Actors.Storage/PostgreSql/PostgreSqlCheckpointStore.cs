using System.Data;
using System.Net.Sockets;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Storage.ChangeLog;
using Npgsql;

namespace Analytics.Actors.Storage.PostgreSql;

/// <summary>
/// The checkpoint store for a cluster: a PostgreSQL database that all nodes share. An acknowledged checkpoint is as durable as the server's COMMIT,
/// which always waits for the disk and the synchronous standbys. Transactions use READ COMMITTED. They avoid races by locking a shard's row before
/// they change any of the shard's data.
/// </summary>
internal sealed class PostgreSqlCheckpointStore : CheckpointStore
{
    private readonly PostgreSqlAddress address;
    private readonly PostgreSqlStoreOptions options;
    private readonly PostgreSqlPool sessions;
    private readonly SemaphoreSlim committing = new(1);
    private readonly SemaphoreSlim registering = new(1);
    private readonly SemaphoreSlim others;
    private bool disposed;

    public PostgreSqlCheckpointStore(PostgreSqlAddress address, PostgreSqlStoreOptions? options = null)
        : base((options ?? new PostgreSqlStoreOptions()).ParallelCommits)
    {
        this.address = address;
        this.options = options ?? new PostgreSqlStoreOptions();
        ArgumentOutOfRangeException.ThrowIfLessThan(this.options.Connections, 2, "Connections");
        others = new SemaphoreSlim(this.options.Connections - 1);
        sessions = new PostgreSqlPool(address, this.options);
        ChangeLogs = new OwnedChangeLogs(this.options.ChangeLog);
    }

    protected override string? Warning => sessions.SharesSessions
        ? $"A connection pooler shares the server sessions of {address} between clients, so the node's session settings may not apply. "
            + "A frozen node can keep its locks and block failover, and commits are only as durable as the server's default synchronous_commit. "
            + $"Backups and most other store commands are refused. {PoolerCheck.Remedy}"
        : null;

    /// <inheritdoc cref="PostgreSqlInspection.ReadAsync"/>
    public async Task<PostgreSqlInspection> InspectAsync(CancellationToken cancellation) =>
        await Use(others, (_, session) => PostgreSqlInspection.ReadAsync(session).AsTask(), cancellation).ConfigureAwait(false) with { Warning = Warning };

    public override async ValueTask BackUpAsync(Stream to, CancellationToken cancellation)
    {
        var backup = await Use(others, async (connection, session) =>
        {
            session.RequireOwnSession();
            await AdminQueries.RequireStoreAsync(session).ConfigureAwait(false);
            return await PrepareBackupAsync(connection, session).ConfigureAwait(false);
        }, cancellation).ConfigureAwait(false);
        await backup.WriteAsync(to, cancellation).ConfigureAwait(false);
    }

    public override async ValueTask<string?> RestoreAsync(Stream from, CancellationToken cancellation)
    {
        var (backup, publications) = await Use(others, async (connection, session) =>
        {
            await session.RequireUnusedAsync(mayForce: false).ConfigureAwait(false);
            var names = await session.ReadAsync(
                """
                SELECT DISTINCT pubname::text
                FROM pg_publication JOIN pg_publication_rel ON prpubid = pg_publication.oid JOIN pg_class ON pg_class.oid = prrelid
                WHERE relnamespace = (SELECT relnamespace FROM pg_class WHERE oid = to_regclass('store')) ORDER BY 1
                """,
                row => row.Text(0)).ConfigureAwait(false);
            return (await PrepareBackupAsync(connection, session).ConfigureAwait(false), names);
        }, cancellation).ConfigureAwait(false);
        await backup.RestoreAsync(from, cancellation).ConfigureAwait(false);
        return publications.Count == 0 ? null
            : $"The restored tables are no longer in these publications: {string.Join(", ", publications)}. "
                + "Add the tables again, and give the subscribers a new snapshot.";
    }

    private async Task<PostgreSqlBackup> PrepareBackupAsync(NpgsqlConnection connection, PostgreSqlSession session)
    {
        var schema = address.Settings.ShouldSerialize("Search Path") ? await ReadSchemaAsync(session).ConfigureAwait(false) : null;
        var storeSchemas = schema is null ? await session.ReadAsync(BackupServer.StoreSchemasSql, row => row.Text(0)).ConfigureAwait(false) : [schema];
        var parameters = await session.ReadAsync("SELECT name FROM pg_settings", row => row.Text(0)).ConfigureAwait(false);
        var schemas = await session.ReadAsync("SELECT nspname::text FROM pg_namespace", row => row.Text(0)).ConfigureAwait(false);
        var server = new BackupServer(connection.PostgreSqlVersion.Major, schemas, storeSchemas, parameters.ToHashSet(StringComparer.OrdinalIgnoreCase));
        var roles = await session.ReadAsync("SELECT rolname::text FROM pg_roles WHERE pg_has_role(oid, 'USAGE')", row => row.Text(0)).ConfigureAwait(false);
        return new PostgreSqlBackup(address, server with { Roles = roles }, options.Programs ?? PostgreSqlPrograms.Installed());
    }

    private async Task<string> ReadSchemaAsync(PostgreSqlSession session) =>
        (await session.ReadAsync("SELECT current_schema()", row => row.IsNull(0) ? null : row.Text(0)).ConfigureAwait(false)).Single()
        ?? throw new StoreRefusedException($"The schema \"{address.Settings.SearchPath}\" does not exist in {address}. Create it first.");

    public override async ValueTask DisposeAsync()
    {
        await committing.WaitAsync().ConfigureAwait(false);
        try
        {
            if (disposed) return;
            disposed = true;
            await registering.WaitAsync().ConfigureAwait(false);
            for (var i = 1; i < options.Connections; i++) await others.WaitAsync().ConfigureAwait(false);
            await sessions.DisposeAsync().ConfigureAwait(false);
            ChangeLogs!.Dispose();
            others.Release(options.Connections - 1);
            registering.Release();
        }
        finally
        {
            committing.Release();
        }
    }

    /// <summary>Runs work on a connection that is configured like the store's own, for tests that inspect its settings.</summary>
    internal Task<T> WithSession<T>(Func<PostgreSqlSession, ValueTask<T>> work) => Use(others, (_, session) => work(session).AsTask(), CancellationToken.None);

    protected override Task<T> ReadAsync<T>(Func<StoreSession, ValueTask<T>> work, CancellationToken cancellation, bool isSnapshot = false) => Use(
        others,
        (_, session) => isSnapshot ? session.WriteAsync(work, commits: _ => false, IsolationLevel.RepeatableRead) : work(session).AsTask(),
        cancellation);

    protected override async Task<T> WriteAsync<T>(
        WriteKind kind, Func<StoreSession, ValueTask<T>> work, CancellationToken cancellation, Func<T, bool>? commits = null)
    {
        try
        {
            var slots = kind switch { WriteKind.Checkpoints => committing, WriteKind.Nodes => registering, _ => others };
            // A parallel checkpoint borrows an idle connection, but never queues behind reads.
            var isBorrowed = kind == WriteKind.Checkpoints && committing.CurrentCount == 0 && others.Wait(0, CancellationToken.None);
            return await Use(isBorrowed ? others : slots, (_, session) => session.WriteAsync(work, commits), cancellation, isBorrowed).ConfigureAwait(false);
        }
        catch (StoreUnavailableException failure)
            when (kind == WriteKind.Takeover && failure.InnerException is PostgresException { SqlState: PostgresErrorCodes.LockNotAvailable })
        {
            // The caller retries the takeover.
            await Use(others, (_, session) => session.EndFrozenAsync(options.LockTimeout), cancellation).ConfigureAwait(false);
            throw;
        }
    }

    private async Task<T> Use<T>(
        SemaphoreSlim slots, Func<NpgsqlConnection, PostgreSqlSession, Task<T>> work, CancellationToken cancellation, bool isAcquired = false)
    {
        if (!isAcquired) await slots.WaitAsync(cancellation).ConfigureAwait(false);
        DeadConnections.Guard? guard = null;
        try
        {
            ObjectDisposedException.ThrowIf(disposed, this);
            await using var connection = await sessions.OpenAsync(cancellation).ConfigureAwait(false);
            guard = DeadConnections.Watch(connection);
            var session = new PostgreSqlSession(connection, address.ToString()) { IsShared = sessions.SharesSessions };
            return await work(connection, session).ConfigureAwait(false);
        }
        catch (CommitOutcomeUnknownException failure) when (DeadConnections.IsTimeout(failure))
        {
            sessions.Clear();
            throw;
        }
        catch (Exception failure) when (failure is NpgsqlException or IOException or SocketException or TimeoutException)
        {
            var isReadOnly = failure is PostgresException { SqlState: PostgresErrorCodes.ReadOnlySqlTransaction };
            if (isReadOnly || DeadConnections.IsTimeout(failure)) sessions.Clear();
            var cause = guard is { HasEnded: true }
                ? $"the server has acknowledged no packet for {DeadConnections.DeadAfter.TotalSeconds:0} s" : PostgreSqlSession.Explain(failure);
            throw new StoreUnavailableException($"{address}: {cause}", failure);
        }
        finally
        {
            guard?.Dispose();
            slots.Release();
        }
    }
}
