using System.Data.Common;
using System.Net.Sockets;
using System.Runtime.Serialization;
using System.Text.Json;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Storage.PostgreSql;
using Analytics.Actors.Storage.Sqlite;
using Microsoft.Data.Sqlite;
using Npgsql;

namespace Analytics.Actors.Node.History.Journal;

/// <summary>An event as the journal's table holds it.</summary>
internal readonly record struct JournalRow(string PersistenceId, long Sequence, string Tags, string Manifest, byte[] Message);

/// <summary>The SQLite file or PostgreSQL database of the journal. Its table has the layout of Akka.Persistence.Sql, whose queries can read it.</summary>
internal sealed class JournalDatabase : IDisposable
{
    public const string Table = "history_journal";

    private const int QueriesMax = 4;
    private const int DefaultTimeoutSeconds = 8;
    private const int HostTimeoutSeconds = 3;
    private const int SqliteUniqueViolation = 2067;

    private static readonly string Insert = FormattableString.Invariant($"""
        INSERT INTO {Table} (identifier, deleted, created, persistence_id, sequence_number, tags, manifest, message)
        SELECT {HistorySerializer.Id}, false, @p0,
        """);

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

    /// <summary>The number of queries, inserts and deletions so far.</summary>
    public long Statements => Interlocked.Read(ref statements);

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
    /// Creates the table if it is missing. Several nodes may call this at once.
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

    /// <summary>Runs a query over the table <c>wanted(request, p0, p1, p2)</c>, which has one row per request, numbered from 0.</summary>
    public Task<List<T>> QueryEachAsync<T>(string select, string[][] requests, Func<DbDataReader, T> read, CancellationToken cancellation)
    {
        if (requests.Length == 0) return Task.FromResult<List<T>>([]);
        const string Values = "value ->> 0, value ->> 1, value ->> 2";
        var wanted = Path is null
            ? $"SELECT ordinality - 1, {Values} FROM jsonb_array_elements(CAST(@p0 AS jsonb)) WITH ORDINALITY"
            : $"SELECT key, {Values} FROM json_each(@p0)";
        return QueryAsync($"WITH wanted(request, p0, p1, p2) AS ({wanted}) {select}", [JsonSerializer.Serialize(requests)], read, cancellation);
    }

    /// <summary>Inserts all rows or none. PostgreSQL gets one statement, so that a lost machine leaves no open transaction.</summary>
    public Task InsertAsync(List<JournalRow> rows, DateTimeOffset now, CancellationToken cancellation) => UseAsync(async connection =>
    {
        if (Path is not null) return InsertEach(connection, rows, now);
        await using var insert = Command(
            connection, $"{Insert} * FROM unnest(@p1, @p2, @p3, @p4, @p5)", now.UtcTicks, rows.ConvertAll(row => row.PersistenceId),
            rows.ConvertAll(row => row.Sequence), rows.ConvertAll(row => row.Tags), rows.ConvertAll(row => row.Manifest), rows.ConvertAll(row => row.Message));
        return await insert.ExecuteNonQueryAsync(cancellation).ConfigureAwait(false);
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

    /// <summary>True if a write has failed because another node has written an event of the same station.</summary>
    public static bool IsConflict(Exception? failure) => failure is SqliteException { SqliteExtendedErrorCode: SqliteUniqueViolation }
        or PostgresException { SqlState: PostgresErrorCodes.UniqueViolation or PostgresErrorCodes.DeadlockDetected };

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
            // The SQLite driver completes synchronously, and must not block the feed's stream.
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
            // After a timeout, each idle connection could cost another one.
            if (Path is null && DeadConnections.IsTimeout(failure)) Dispose();
            throw new HistoryUnavailableException($"Cannot use the history journal in {description}: {failure.Message}", failure);
        }
        finally
        {
            queries.Release();
        }
    }

    private static int InsertEach(DbConnection connection, List<JournalRow> rows, DateTimeOffset now)
    {
        using var transaction = connection.BeginTransaction();
        using var insert = Command(connection, $"{Insert} @p1, @p2, @p3, @p4, @p5", now.UtcTicks, "", 0L, "", "", Array.Empty<byte>());
        foreach (var row in rows)
        {
            object[] values = [row.PersistenceId, row.Sequence, row.Tags, row.Manifest, row.Message];
            for (var index = 0; index < values.Length; index++) insert.Parameters[index + 1].Value = values[index];
            insert.ExecuteNonQuery();
        }
        transaction.Commit();
        return rows.Count;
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
