using Analytics.Actors.Engine.Checkpoints;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace Analytics.Actors.Storage.Sqlite;

/// <summary>
/// A SQLite connection with its prepared statements, used by one caller at a time. After any failure, the store discards the connection and opens a
/// new one, so no code has to handle a connection in an unknown state.
/// </summary>
internal sealed class SqliteSession : StoreSession, IDisposable
{
    private const int InstructionsPerCheck = 10_000;

    private readonly SqliteConnection connection;
    private readonly Dictionary<string, SqliteStatement> statements = [];

    private SqliteSession(SqliteConnection connection) => this.connection = connection;

    public override string Kind => "sqlite";
    public override string Location => connection.DataSource;
    public override string NowMs => "CAST((julianday('now') - 2440587.5) * 86400000 AS INTEGER)";
    public override string VersionTableQuery => "SELECT 1 FROM sqlite_schema WHERE name = 'schema_version'";

    internal sqlite3 Database => connection.Handle!;

    /// <param name="exclusive">True to lock the file exclusively. The first access fails with "busy" if another connection has the file open.</param>
    /// <param name="creates">True to create the file if it is missing. Its directory must exist.</param>
    public static SqliteSession Open(string path, SqliteStoreOptions options, bool readOnly, bool exclusive = false, bool creates = true)
    {
        SqliteNative.EnsureLoaded();
        if (creates) PrivateFile.PrepareDatabase(path);
        var text = new SqliteConnectionStringBuilder
        {
            DataSource = path,
            // The store manages its few connections itself, and closing one must really release the file.
            Pooling = false,
            Mode = creates ? SqliteOpenMode.ReadWriteCreate : SqliteOpenMode.ReadWrite,
            DefaultTimeout = (int)Math.Ceiling(options.BusyTimeout.TotalSeconds),
        };
        var session = new SqliteSession(new SqliteConnection(text.ToString()));
        try
        {
            session.connection.Open();
            // This must come first, because a connection that has accessed the file once shares it permanently.
            if (exclusive) session.Run("PRAGMA locking_mode = EXCLUSIVE");
            session.Run($"PRAGMA busy_timeout = {(long)options.BusyTimeout.TotalMilliseconds}");
            // In WAL mode, NORMAL may lose acknowledged commits in a power failure.
            session.Run("PRAGMA synchronous = FULL");
            // The unit is pages. The commit that finds the WAL longer checkpoints it into the file. With a WAL checkpoint after every large commit, most
            // pages would soon be written again.
            session.Run("PRAGMA wal_autocheckpoint = 8000");
            // Shrinks the WAL after a burst. A WAL checkpoint truncates a longer file.
            session.Run("PRAGMA journal_size_limit = 67108864");
            session.Run($"PRAGMA cache_size = -{(readOnly ? options.ReadCacheKilobytes : options.CacheKilobytes)}");
            if (readOnly) session.Run("PRAGMA query_only = ON");
            return session;
        }
        catch
        {
            session.Dispose();
            throw;
        }
    }

    /// <summary>True if the file was moved, deleted or replaced since this connection opened it.</summary>
    public bool HasMoved => SqliteNative.HasMoved(Database);

    public override string BytesContain(string parameter) => $"instr(bytes, {parameter}) > 0";

    // The functions for text stop at U+0000, which a key may contain.
    public override string KeyEndsWith(string parameter) => $"substr(CAST(key AS BLOB), -length({parameter})) = {parameter}";

    public override List<T> Query<T>(string sql, Func<ISqlRow, T> row, params ReadOnlySpan<SqlValue> values)
    {
        List<T> rows = [];
        Prepare(sql).Read(rows, row, values);
        return rows;
    }

    public override void Add(string sql, params ReadOnlySpan<SqlValue> values) => Prepare(sql).Add(values);

    public override ISqlRows Each(string sql) => Prepare(sql);

    public override ISqlRows QueryEach<T>(string sql, Func<ISqlRow, T> row, List<T> results) => new RepeatedQuery<T>(Prepare(sql), row, results);

    public override IEnumerable<T> LastPerKey<T, TKey>(IEnumerable<T> rows, Func<T, TKey> key) => rows;

    public override void Lock(string sql, params ReadOnlySpan<SqlValue> values)
    {
    }

    public override ValueTask SendAsync() => ValueTask.CompletedTask;

    public override ValueTask LockSchemaAsync(bool hasTimeout) => ValueTask.CompletedTask;

    // Nothing to check, because the exclusive lock excludes other connections. See Open.
    public override ValueTask RequireUnusedAsync(bool mayForce) => ValueTask.CompletedTask;

    public override ValueTask ApplyAsync(Migration step, CancellationToken cancellation = default)
    {
        // A handler also sees a cancellation between two statements, which sqlite3_interrupt would miss.
        raw.sqlite3_progress_handler(Database, InstructionsPerCheck, _ => cancellation.IsCancellationRequested ? 1 : 0, null);
        try
        {
            Run(step.Sqlite);
        }
        catch (SqliteException failure) when (failure.SqliteErrorCode == raw.SQLITE_INTERRUPT)
        {
            throw new OperationCanceledException(cancellation);
        }
        finally
        {
            raw.sqlite3_progress_handler(Database, 0, null, null);
        }

        return ValueTask.CompletedTask;
    }

    /// <summary>Runs one or more statements that are used only once, such as settings and migrations.</summary>
    public void Run(string sql)
    {
        using var command = connection.CreateCommand();
        command.CommandText = sql;
        command.ExecuteNonQuery();
    }

    /// <summary>
    /// Runs the work in one write transaction. The write lock is taken at the start, so that the data that the work reads cannot change before it writes.
    /// <paramref name="commits"/> may decide to roll back instead of committing.
    /// </summary>
    /// <exception cref="CommitOutcomeUnknownException">COMMIT failed and nothing proves that it was rolled back.</exception>
    public async ValueTask<T> WriteAsync<T>(Func<StoreSession, ValueTask<T>> work, Func<T, bool>? commits = null)
    {
        Add("BEGIN IMMEDIATE");
        T result;
        bool worthCommitting;
        try
        {
            result = await work(this).ConfigureAwait(false);
            worthCommitting = commits?.Invoke(result) ?? true;
        }
        catch
        {
            RollBack();
            throw;
        }
        if (worthCommitting) Commit();
        else RollBack();
        return result;
    }

    /// <summary>Reads in one transaction, so that every statement sees the same snapshot.</summary>
    public async ValueTask<T> SnapshotAsync<T>(Func<StoreSession, ValueTask<T>> work)
    {
        Add("BEGIN");
        var result = await work(this).ConfigureAwait(false);
        Add("COMMIT");
        return result;
    }

    public void ReleaseCache() => _ = raw.sqlite3_exec(connection.Handle, "PRAGMA shrink_memory");

    public void Dispose()
    {
        foreach (var statement in statements.Values) statement.Dispose();
        connection.Dispose();
    }

    /// <summary>
    /// Commits the transaction. Only "busy" with the transaction still open proves that nothing was written. The transaction is then rolled back, and the
    /// failure is an ordinary one. Any other failure, such as a failed fsync or a full disk, may occur after the commit frame reached the WAL. The
    /// transaction would then appear committed when the file is next opened.
    /// </summary>
    private void Commit()
    {
        try
        {
            Add("COMMIT");
        }
        catch (SqliteException failure)
        {
            if (failure.SqliteErrorCode == raw.SQLITE_BUSY && TransactionIsOpen && RollBack()) throw;
            throw new CommitOutcomeUnknownException($"COMMIT failed in {Location}, and the transaction's outcome is unknown: {failure.Message}", failure);
        }
    }

    /// <summary>Returns false if even the rollback fails. The connection is closed afterwards, which rolls the transaction back.</summary>
    private bool RollBack()
    {
        try
        {
            if (TransactionIsOpen) Add("ROLLBACK");
            return true;
        }
        catch (SqliteException)
        {
            return false;
        }
    }

    /// <summary>Returns the prepared statement, and prepares it on first use.</summary>
    private SqliteStatement Prepare(string sql)
    {
        if (!statements.TryGetValue(sql, out var statement)) statements.Add(sql, statement = new SqliteStatement(Database, sql));
        return statement;
    }

    private bool TransactionIsOpen => raw.sqlite3_get_autocommit(Database) == 0;

    private sealed class RepeatedQuery<T>(SqliteStatement statement, Func<ISqlRow, T> row, List<T> results) : ISqlRows
    {
        public void Add(params ReadOnlySpan<SqlValue> values) => statement.Read(results, row, values);
    }
}
