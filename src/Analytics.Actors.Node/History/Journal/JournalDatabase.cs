using System.Data.Common;
using System.Net.Sockets;
using System.Runtime.Serialization;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Storage.PostgreSql;
using Analytics.Actors.Storage.Sqlite;
using Microsoft.Data.Sqlite;
using Npgsql;

namespace Analytics.Actors.Node.History.Journal;

/// <summary>
/// The SQLite file or PostgreSQL database of the journal: its connections, its table, and the settings of Akka.Persistence.Sql.
/// </summary>
internal sealed class JournalDatabase : IDisposable
{
    public const string Table = "history_journal";
    public const string Plugin = "analytics.history.journal";
    public const int QueriesMax = 4;

    private const int DefaultTimeoutSeconds = 8;
    private const int HostTimeoutSeconds = 3;

    // The circuit breaker waits longer than the driver, so that a failure has the database's message.
    private const int BreakerMarginSeconds = 2;
    private const int AkkaRecoverySeconds = 30;

    // An arbitrary number that differs from the lock of the store's migrations.
    private const long SchemaLock = 0x6161_6869_7374;

    private readonly string connectionString;
    private readonly string description;
    private readonly int timeoutSeconds;

    // SQLite calls block their thread, and PostgreSQL has few connections to spare.
    private readonly SemaphoreSlim queries = new(QueriesMax);

    private long statements;

    private JournalDatabase(string? path, string connectionString, string description, int timeoutSeconds)
    {
        Path = path;
        this.connectionString = connectionString;
        this.description = description;
        this.timeoutSeconds = timeoutSeconds;
    }

    /// <summary>The SQLite file, or null for PostgreSQL.</summary>
    public string? Path { get; }

    /// <summary>The number of queries and deletions so far. It does not include the writes of the journal plugin.</summary>
    public long Statements => Interlocked.Read(ref statements);

    /// <summary>The configuration of the journal plugin. It contains the password.</summary>
    public string Hocon => $$"""
        {{Plugin}} {
          class = "{{typeof(IndexedSqlJournal).AssemblyQualifiedName}}"
          plugin-id = "{{Plugin}}"
          plugin-dispatcher = "akka.actor.default-dispatcher"
          provider-name = "{{(Path is null ? "PostgreSQL.9.5" : "SQLite.MS")}}"
          connection-string = "{{connectionString.Replace("\\", "\\\\").Replace("\"", "\\\"")}}"
          auto-initialize = false
          tag-write-mode = Csv
          table-mapping = default
          default.journal.table-name = {{Table}}
          buffer-size = 50000
          batch-size = 500
          max-row-by-row-size = 1000000
          # The writes that arrive during a transaction share the next one. A second writer would halve the size of the transactions.
          parallelism = 1
          # The SQLite driver takes the write lock for every transaction, except at the level read-uncommitted.
          read-isolation-level = {{(Path is null ? "unspecified" : "read-uncommitted")}}
          # A write blocks its thread with SQLite, and must not delay the actors of the cluster.
          materializer-dispatcher = "{{(Path is null ? "akka.actor.default-dispatcher" : "analytics.history.sqlite-dispatcher")}}"
          replay-filter.mode = off
          # An actor whose recovery times out stops without a response, so the circuit breaker must act first.
          recovery-event-timeout = {{Math.Max(AkkaRecoverySeconds, timeoutSeconds + (2 * BreakerMarginSeconds))}} s
          circuit-breaker {
            max-failures = 10
            call-timeout = {{timeoutSeconds + BreakerMarginSeconds}} s
            reset-timeout = 1 s
          }
        }

        analytics.history.sqlite-dispatcher {
          type = Dispatcher
          executor = fork-join-executor
          fork-join-executor {
            parallelism-min = 2
            parallelism-max = 2
          }
        }
        """;

    /// <summary>
    /// Returns the default location. SQLite gets a separate file, so that the journal never holds the write lock of the checkpoints.
    /// </summary>
    public static JournalDatabase BesideStore(StoreOptions store, TimeSpan minTimeout = default) =>
        At(store.Path is { } path ? new StoreOptions { Path = FileBeside(path) } : store, minTimeout);

    public static string FileBeside(string storePath) =>
        System.IO.Path.ChangeExtension(storePath, $".history{System.IO.Path.GetExtension(storePath)}");

    /// <param name="minTimeout">Lengthens the timeout of each operation. Tests set it, so that a stalled machine does not change their
    /// result.</param>
    public static JournalDatabase At(StoreOptions database, TimeSpan minTimeout = default)
    {
        var timeoutSeconds = Math.Max(DefaultTimeoutSeconds, (int)minTimeout.TotalSeconds);
        if (database.Path is not null)
        {
            SqliteNative.EnsureLoaded();
            var path = System.IO.Path.GetFullPath(database.Path);
            var file = new SqliteConnectionStringBuilder { DataSource = path, DefaultTimeout = timeoutSeconds };
            return new JournalDatabase(path, file.ConnectionString, $"the SQLite file '{path}'", timeoutSeconds);
        }

        var address = PostgreSqlAddress.Parse(database.Url!);
        var settings = new NpgsqlConnectionStringBuilder(address.Settings.ConnectionString)
        {
            Pooling = true, MinPoolSize = 0, MaxPoolSize = 2 * QueriesMax, Timeout = timeoutSeconds, CommandTimeout = timeoutSeconds,
            CancellationTimeout = -1, NoResetOnClose = true, Enlist = false,
        };
        settings.ApplicationName ??= "analytics-history";
        DeadConnections.EnableKeepAlive(settings);
        settings.Remove("Target Session Attributes");
        if (settings.Host!.Contains(','))
        {
            settings.TargetSessionAttributes = "primary";
            // Npgsql tries the hosts in order. It skips a silent host for 10 s, but only if cancellation is enabled.
            settings.CancellationTimeout = 1;
            settings.Timeout = Math.Max(HostTimeoutSeconds, (int)minTimeout.TotalSeconds);
        }

        return new JournalDatabase(null, settings.ConnectionString, address.ToString(), timeoutSeconds);
    }

    /// <summary>
    /// Creates the table if it is missing. The library's own initialization has no lock, and fails if two nodes start together.
    /// </summary>
    public Task PrepareAsync(CancellationToken cancellation) => UseAsync(async connection =>
    {
        if (Path is not null)
        {
            await ExecuteAsync(connection, $"PRAGMA journal_mode = WAL; BEGIN IMMEDIATE; {Schema()} COMMIT", cancellation)
                .ConfigureAwait(false);
            return 0;
        }

        // CREATE INDEX waits for all writers even if the index exists, and it needs a privilege that a node may not have.
        await using var exists = Command(connection, $"SELECT to_regclass(quote_ident(current_schema()) || '.{Table}') IS NOT NULL");
        if (await exists.ExecuteScalarAsync(cancellation).ConfigureAwait(false) is true) return 0;
        await using var transaction = await connection.BeginTransactionAsync(System.Data.IsolationLevel.ReadCommitted, cancellation)
            .ConfigureAwait(false);
        await ExecuteAsync(connection, $"SELECT pg_advisory_xact_lock({SchemaLock}); {Schema()}", cancellation).ConfigureAwait(false);
        await transaction.CommitAsync(cancellation).ConfigureAwait(false);
        return 0;
    }, cancellation, createsFolder: true);

    /// <summary>Runs a query whose parameters are named <c>@p0</c>, <c>@p1</c> and so on.</summary>
    public Task<List<T>> QueryAsync<T>(string sql, object[] values, Func<DbDataReader, T> read, CancellationToken cancellation) =>
        QueryAsync(sql, values, read, _ => false, cancellation);

    /// <summary>Runs a query, and ignores the rows after the first one for which <paramref name="isLast"/> returns true.</summary>
    public Task<List<T>> QueryAsync<T>(
        string sql, object[] values, Func<DbDataReader, T> read, Predicate<T> isLast, CancellationToken cancellation) => UseAsync(async connection =>
    {
        await using var command = Command(connection, sql, values);
        await using var reader = await command.ExecuteReaderAsync(cancellation).ConfigureAwait(false);
        List<T> rows = [];
        while (await reader.ReadAsync(cancellation).ConfigureAwait(false))
        {
            rows.Add(read(reader));
            if (isLast(rows[^1])) break;
        }

        return rows;
    }, cancellation);

    /// <summary>
    /// Deletes the rows that match a condition, in short transactions that let the journal write in between. Returns their number.
    /// </summary>
    public async Task<long> DeleteAsync(string condition, object[] values, CancellationToken cancellation)
    {
        const int RowsMax = 2_000;
        for (var total = 0L; ;)
        {
            // The search takes no write lock.
            var rows = await QueryAsync(
                $"SELECT ordering FROM {Table} e WHERE {condition} LIMIT {RowsMax}", values, row => row.GetInt64(0), cancellation)
                .ConfigureAwait(false);
            if (rows.Count == 0) return total;
            var delete = $"DELETE FROM {Table} WHERE ordering IN ({string.Join(',', rows)})";
            total += await UseAsync(connection => ExecuteAsync(connection, delete, cancellation), cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Closes the idle connections.</summary>
    public void Dispose()
    {
        using var connection = Connect();
        if (connection is SqliteConnection sqlite) SqliteConnection.ClearPool(sqlite);
        else NpgsqlConnection.ClearPool((NpgsqlConnection)connection);
    }

    /// <summary>Closes the idle connections after a timeout, because each of them could cost another one. The journal plugin shares the pool.</summary>
    public void OnFailed(Exception failure)
    {
        if (Path is null && DeadConnections.IsTimeout(failure)) Dispose();
    }

    /// <summary>
    /// Ends the journal's sessions whose client has been silent during a write, such as that of a lost machine. PostgreSQL would keep their locks for
    /// hours. The plugin has no hook to set a timeout for its sessions, and poolers reject one in the connection string.
    /// </summary>
    public Task EndAbandonedWritesAsync(CancellationToken cancellation) => Path is not null ? Task.CompletedTask : QueryAsync(
        $"""
        SELECT pg_terminate_backend(pid) FROM pg_stat_activity
        WHERE datname = current_database() AND usename = session_user AND application_name = current_setting('application_name')
          AND wait_event = 'ClientRead' AND state_change < now() - interval '{timeoutSeconds} s'
          AND pid IN (SELECT pid FROM pg_locks WHERE relation = '{Table}'::regclass AND mode = 'RowExclusiveLock')
        """,
        [], row => row.GetBoolean(0), cancellation);

    public HistoryUnavailableException Unavailable(Exception cause) =>
        new($"Cannot use the history journal in {description}: {cause.Message}", cause);

    public override string ToString() => description;

    // The columns are those of the library's default mapping. Ranges of tags require the order of bytes.
    private string Schema() => $"""
        CREATE TABLE IF NOT EXISTS {Table} (
          ordering {(Path is null ? "BIGINT GENERATED BY DEFAULT AS IDENTITY PRIMARY KEY" : "INTEGER PRIMARY KEY AUTOINCREMENT")},
          created BIGINT NOT NULL,
          deleted BOOLEAN NOT NULL,
          persistence_id {TextType} NOT NULL,
          sequence_number BIGINT NOT NULL,
          tags {TextType},
          manifest TEXT,
          identifier INTEGER,
          writer_uuid TEXT,
          message {(Path is null ? "BYTEA" : "BLOB")} NOT NULL);
        CREATE UNIQUE INDEX IF NOT EXISTS {Table}_sequence ON {Table} (persistence_id, sequence_number);
        CREATE INDEX IF NOT EXISTS {Table}_time ON {Table} (persistence_id, tags);
        CREATE INDEX IF NOT EXISTS {Table}_span ON {Table} (persistence_id, {EventTags.SpanSql}) WHERE {EventTags.HasSpanSql};
        """;

    private string TextType => Path is null ? "TEXT COLLATE \"C\"" : "TEXT";

    private DbConnection Connect() => Path is null ? new NpgsqlConnection(connectionString) : new SqliteConnection(connectionString);

    private async Task<T> UseAsync<T>(Func<DbConnection, Task<T>> work, CancellationToken cancellation, bool createsFolder = false)
    {
        if (!await queries.WaitAsync(TimeSpan.FromSeconds(timeoutSeconds), cancellation).ConfigureAwait(false))
            throw new HistoryUnavailableException($"The history journal in {description} did not respond within {timeoutSeconds} s.");
        try
        {
            Interlocked.Increment(ref statements);
            // The SQLite driver completes synchronously, and must not block the caller's actor.
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            if (createsFolder && Path is not null)
            {
                Directory.CreateDirectory(System.IO.Path.GetDirectoryName(Path)!);
                PrivateFile.PrepareDatabase(Path);
            }

            await using var connection = Connect();
            await connection.OpenAsync(cancellation).ConfigureAwait(false);
            return await work(connection).ConfigureAwait(false);
        }
        catch (Exception failure)
            when (failure is DbException or IOException or SocketException or TimeoutException or UnauthorizedAccessException or SerializationException)
        {
            OnFailed(failure);
            throw Unavailable(failure);
        }
        finally
        {
            queries.Release();
        }
    }

    private static async Task<int> ExecuteAsync(DbConnection connection, string sql, CancellationToken cancellation)
    {
        await using var command = Command(connection, sql);
        return await command.ExecuteNonQueryAsync(cancellation).ConfigureAwait(false);
    }

    private static DbCommand Command(DbConnection connection, string sql, params object[] values)
    {
        var command = connection.CreateCommand();
        command.CommandText = sql;
        foreach (var (index, value) in values.Index())
        {
            var parameter = command.CreateParameter();
            parameter.ParameterName = $"@p{index}";
            parameter.Value = value;
            command.Parameters.Add(parameter);
        }

        return command;
    }
}
