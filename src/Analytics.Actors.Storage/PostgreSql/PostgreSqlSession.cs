using System.Collections;
using System.Collections.Concurrent;
using System.Data;
using System.Text;
using System.Text.RegularExpressions;
using Analytics.Actors.Engine.Checkpoints;
using Npgsql;

namespace Analytics.Actors.Storage.PostgreSql;

/// <summary>
/// A PostgreSQL connection for the duration of one operation. The statements that are queued between two calls of <see cref="SendAsync"/>
/// take one round trip. No method accepts a cancellation token: a started operation ends with its response or its timeout.
/// </summary>
internal sealed partial class PostgreSqlSession(NpgsqlConnection connection, string place) : StoreSession
{
    /// <summary>The approximate maximum size of one statement. The server reads a whole message into memory, up to 1 GB.</summary>
    private const int StatementBytesMax = 16 * 1024 * 1024;

    /// <summary>
    /// The advisory lock key, which is "analytic" in ASCII. A transaction that changes the schema or the pinned settings holds this lock
    /// until it ends. The lock is database-wide, so two schemas in one database wait for each other, which is harmless.
    /// </summary>
    private const long SchemaLock = 0x616e616c79746963;

    /// <summary>The number of checks for connected nodes, 100 ms apart, before an operator command is rejected.</summary>
    private const int PollsMax = 20;

    /// <summary>Rejects unpaired surrogates. Replacing them with U+FFFD could make two keys equal.</summary>
    private static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    private static readonly ConcurrentDictionary<(string Sql, int Values), string> ForAllRows = [];

    private readonly List<Statement> statements = [];
    private bool hasResponded;

    /// <summary>True if a connection pooler shares the server session with other clients.</summary>
    public bool IsShared { get; init; }

    public override string Kind => "postgresql";
    public override string Location => place;
    public override bool HasPatches => true;

    // Uses the current time and not the transaction's start time, because the transaction may have waited for a lock.
    public override string NowMs => "(extract(epoch FROM clock_timestamp()) * 1000)::bigint";
    public override string VersionTableQuery => "SELECT 1 WHERE to_regclass('schema_version') IS NOT NULL";

    public override string BytesContain(string parameter) => $"position({parameter} IN bytes) > 0";

    public override string KeyEndsWith(string parameter) => $"substr(key, length(key) - length({parameter}) + 1) = {parameter}";

    public override List<T> Query<T>(string sql, Func<ISqlRow, T> row, params ReadOnlySpan<SqlValue> values)
    {
        List<T> rows = [];
        Add(new Statement(sql, found => rows.Add(row(found))), values);
        return rows;
    }

    public override void Add(string sql, params ReadOnlySpan<SqlValue> values) => Add(new Statement(sql, null), values);

    public override ISqlRows Each(string sql) => Each(new Statement(sql, null));

    public override ISqlRows QueryEach<T>(string sql, Func<ISqlRow, T> row, List<T> results) =>
        Each(new Statement(sql, found => results.Add(row(found))));

    public override IEnumerable<T> LastPerKey<T, TKey>(IEnumerable<T> rows, Func<T, TKey> key)
    {
        Dictionary<TKey, T> last = new(rows.TryGetNonEnumeratedCount(out var count) ? count : 0);
        foreach (var row in rows) last[key(row)] = row;
        return last.Values;
    }

    // LOCK TABLE returns no rows.
    public override void Lock(string sql, params ReadOnlySpan<SqlValue> values) =>
        Add(new Statement(sql, sql.StartsWith("SELECT", StringComparison.Ordinal) ? _ => { } : null), values);

    public override async ValueTask SendAsync()
    {
        await using var batch = connection.CreateBatch();
        List<Action<ISqlRow>> handlers = [];
        foreach (var statement in statements)
        {
            foreach (var command in statement.Commands)
            {
                batch.BatchCommands.Add(command);
                if (statement.OnRow is { } handler) handlers.Add(handler);
            }
        }

        statements.Clear();
        if (batch.BatchCommands.Count == 0) return;
        try
        {
            await using var reader = await batch.ExecuteReaderAsync(CancellationToken.None).ConfigureAwait(false);
            hasResponded = true;
            var row = new Row(reader);
            foreach (var onRow in handlers)
            {
                while (await reader.ReadAsync(CancellationToken.None).ConfigureAwait(false)) onRow(row);
                // NextResultAsync skips statements that return no rows.
                await reader.NextResultAsync(CancellationToken.None).ConfigureAwait(false);
            }

            // Disposing the reader would skip results without a handler too, but it ignores a timeout, even that of COMMIT.
            while (await reader.NextResultAsync(CancellationToken.None).ConfigureAwait(false)) continue;
        }
        // An error that names no constraint is not about a key.
        catch (PostgresException failure) when (failure is { SqlState: PostgresErrorCodes.UniqueViolation, ConstraintName: not null })
        {
            throw new RepeatedKeyException(place, Repeated().Match(failure.Detail ?? "").Groups[1].Value, failure);
        }
    }

    public override async ValueTask LockSchemaAsync(bool hasTimeout)
    {
        if (!hasTimeout) Add("SET LOCAL lock_timeout = 0");
        Lock($"SELECT pg_advisory_xact_lock({SchemaLock})");
        try
        {
            await RequireUtf8Async().ConfigureAwait(false);
        }
        catch (PostgresException failure) when (failure.SqlState == PostgresErrorCodes.LockNotAvailable)
        {
            throw StoreChecks.SchemaLocked(place);
        }
    }

    /// <exception cref="StoreRefusedException">The database has another encoding.</exception>
    public async ValueTask RequireUtf8Async()
    {
        var encoding = (await ReadAsync("SHOW server_encoding", row => row.Text(0)).ConfigureAwait(false)).Single();
        if (encoding == "UTF8") return;
        throw new StoreRefusedException(
            $"The encoding of {place} is {encoding}, which cannot store all characters. Create a database with the encoding UTF8.");
    }

    /// <exception cref="StoreRefusedException">The session is shared.</exception>
    public void RequireOwnSession()
    {
        if (!IsShared) return;
        throw new StoreRefusedException(
            $"Cannot run this command on {place}: the command needs its own server session, but a connection pooler shares sessions between clients. "
            + PoolerCheck.Remedy);
    }

    public override async ValueTask RequireUnusedAsync(bool mayForce)
    {
        RequireOwnSession();
        // The sessions of a stopped node remain visible until the server has ended them.
        for (var poll = 1; await IsInUseAsync().ConfigureAwait(false); poll++)
        {
            if (poll == PollsMax) throw StoreChecks.NodesConnected(place, mayForce);
            Lock("SELECT pg_sleep(0.1), pg_stat_clear_snapshot()");
        }
    }

    public override ValueTask LockTablesAsync(IReadOnlyList<string> tables) => MigrationLocks.TakeAsync(this, tables);

    // Building an index takes as long as its table is large. A timeout would undo the work at every start.
    public override ValueTask ApplyAsync(Migration step, CancellationToken cancellation = default) =>
        RunAsync(step.PostgreSql, timeoutSeconds: 0, cancellation);

    /// <summary>Runs a script of several statements, which a batch does not accept as one command.</summary>
    /// <param name="timeoutSeconds">Replaces the connection's command timeout. Zero means no limit.</param>
    public async ValueTask RunAsync(string sql, int? timeoutSeconds = null, CancellationToken cancellation = default)
    {
        await SendAsync().ConfigureAwait(false);
        await using var command = connection.CreateCommand();
        command.CommandText = sql;
        command.CommandTimeout = timeoutSeconds ?? connection.CommandTimeout;
        await command.ExecuteNonQueryAsync(cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Terminates this user's sessions whose client has stalled in the middle of a request, because they keep rows locked. The server ends
    /// sessions that are idle between two requests by itself, but waits indefinitely within a request.
    /// </summary>
    public async Task<int> EndFrozenAsync(TimeSpan silent) => (await ReadAsync(
        """
        SELECT pg_terminate_backend(pid) FROM pg_stat_activity
        WHERE datname = current_database() AND usename = current_user AND pid <> pg_backend_pid()
            AND state = 'active' AND wait_event = 'ClientRead' AND xact_start < now() - make_interval(secs => $1)
        """,
        row => row.Boolean(0), silent.TotalSeconds).ConfigureAwait(false)).Count;

    /// <summary>
    /// Runs the work in one transaction. <paramref name="commits"/> may decide to roll it back instead of committing. COMMIT shares the round trip of
    /// the statements that the work has left in the queue. A failure in an earlier round trip leaves no changes, because the server rolls back a
    /// transaction whose client is gone.
    /// </summary>
    /// <exception cref="CommitOutcomeUnknownException">COMMIT failed and nothing proves that it was rolled back.</exception>
    public async Task<T> WriteAsync<T>(
        Func<StoreSession, ValueTask<T>> work, Func<T, bool>? commits = null, IsolationLevel isolation = IsolationLevel.ReadCommitted)
    {
        await using var transaction = await connection.BeginTransactionAsync(isolation, CancellationToken.None).ConfigureAwait(false);
        var result = await work(this).ConfigureAwait(false);
        // A pooled connection may have broken while it was idle. That must not make the outcome unknown.
        if (!hasResponded) await SendAsync().ConfigureAwait(false);
        if (commits?.Invoke(result) ?? true)
        {
            await CommitAsync().ConfigureAwait(false);
            return result;
        }

        await SendAsync().ConfigureAwait(false);
        await transaction.RollbackAsync(CancellationToken.None).ConfigureAwait(false);
        return result;
    }

    /// <summary>Returns the message with its inner cause, because the library's own message often states only that a read failed.</summary>
    public static string Explain(Exception failure) =>
        failure is NpgsqlException and not PostgresException && failure.InnerException is { } inner
            ? $"{failure.Message}: {inner.Message}" : failure.Message;

    /// <summary>
    /// Sends the queued statements and COMMIT. Any failure that does not prove a rollback may occur after the commit record was written: the
    /// connection may break or time out, or the server may shut down (57P01) or be asked to cancel (57014) while it waits for its standbys.
    /// During that wait, the server may even report success, with a warning that the standbys may lack the commit.
    /// </summary>
    private async Task CommitAsync()
    {
        var lastWrite = statements.SelectMany(statement => statement.Commands).LastOrDefault();
        Add("COMMIT");
        string? warning = null;
        void OnServerMessage(object? sender, NpgsqlNoticeEventArgs message)
        {
            var isCommitWarning = message.Notice.InvariantSeverity == "WARNING" && !IsUnanswered(lastWrite);
            if (isCommitWarning) warning ??= message.Notice.MessageText;
        }

        connection.Notice += OnServerMessage;
        try
        {
            await SendAsync().ConfigureAwait(false);
        }
        catch (Exception failure) when (!ProvesRollback(failure, lastWrite))
        {
            throw new CommitOutcomeUnknownException(
                $"COMMIT failed in {place}, and the transaction's outcome is unknown: {Explain(failure)}", failure);
        }
        finally
        {
            connection.Notice -= OnServerMessage;
        }

        if (warning is not null)
            throw new CommitOutcomeUnknownException(
                $"COMMIT returned a warning in {place}, so the transaction may not be durable: {warning}");
    }

    private static bool ProvesRollback(Exception failure, NpgsqlBatchCommand? lastWrite)
    {
        if (failure is not PostgresException error) return failure is RepeatedKeyException;
        var errorClass = error.SqlState[..2];
        // The server responds in order, and skips everything after an error. A fatal error, or one of class 08, can come from a pooler that has lost
        // the responses.
        var isFromServer = error.InvariantSeverity == "ERROR" && errorClass != "08";
        var isFromEarlierStatement = isFromServer && IsUnanswered(lastWrite);
        var isRollback = errorClass == "40" && error.SqlState != PostgresErrorCodes.StatementCompletionUnknown;
        var isConstraintViolation = errorClass == "23";
        return isFromEarlierStatement || isRollback || isConstraintViolation;
    }

    // A command gets its type with its response. By default, Npgsql does not set the BatchCommand of an error.
    private static bool IsUnanswered(NpgsqlBatchCommand? command) => command is { StatementType: Npgsql.StatementType.Unknown };

    // Nodes are identified by their application name, which this session also uses.
    private async Task<bool> IsInUseAsync() => (await ReadAsync(
        """
        SELECT 1 FROM pg_stat_activity
        WHERE datname = current_database() AND application_name = current_setting('application_name') AND pid <> pg_backend_pid()
        """,
        row => true).ConfigureAwait(false)).Count > 0;

    private void Add(Statement statement, ReadOnlySpan<SqlValue> values)
    {
        var command = new NpgsqlBatchCommand(statement.Sql);
        foreach (ref readonly var value in values) command.Parameters.Add(new NpgsqlParameter { Value = ValueOf(value) });
        statement.Commands.Add(command);
        statements.Add(statement);
    }

    private Statement Each(Statement statement)
    {
        statements.Add(statement);
        return statement;
    }

    private static object ValueOf(in SqlValue value) => value.Type switch
    {
        SqlValue.Kind.Integer => (int)value.Number!.Value,
        SqlValue.Kind.Boolean => value.Number != 0,
        SqlValue.Kind.Real => value.Real,
        SqlValue.Kind.Text => value.Text!,
        SqlValue.Kind.Key => Utf8.GetBytes(value.Text!),
        SqlValue.Kind.Bytes => value.Bytes ?? (object)DBNull.Value,
        _ => value.Number ?? (object)DBNull.Value,
    };

    private static IList ColumnOf(SqlValue.Kind type) => type switch
    {
        SqlValue.Kind.Integer => new List<int>(),
        SqlValue.Kind.Long => new List<long>(),
        SqlValue.Kind.Optional => new List<long?>(),
        SqlValue.Kind.Boolean => new List<bool>(),
        SqlValue.Kind.Real => new List<double>(),
        SqlValue.Kind.Text => new List<string>(),
        _ => new List<byte[]?>(),
    };

    /// <summary>
    /// Rewrites a single-row statement for many rows. The parameter values become the columns of a table that is inserted before WHERE.
    /// </summary>
    private static string ForAll(string sql, int values)
    {
        sql = OneRow().Replace(sql, "SELECT $1 WHERE true $2");
        var columns = string.Join(", ", Enumerable.Range(1, values).Select(column => $"p{column}"));
        var source = $"unnest({string.Join(", ", Enumerable.Range(1, values).Select(column => $"${column}"))})";
        var where = sql.IndexOf("WHERE", StringComparison.Ordinal);
        while (sql.AsSpan(0, where).Count('(') > sql.AsSpan(0, where).Count(')')) where = sql.IndexOf("WHERE", where + 1, StringComparison.Ordinal);
        var (before, after) = (Parameter().Replace(sql[..where], "given.p$1"), Parameter().Replace(sql[where..], "given.p$1"));
        return sql[0] == 'S'
            ? $"{before}, {source} WITH ORDINALITY AS given ({columns}, place) {after} ORDER BY place"
            : $"{before} {(sql[0] == 'D' ? "USING" : "FROM")} {source} AS given ({columns}) {after}";
    }

    [GeneratedRegex(@"VALUES \((.*?)\)\s*(ON CONFLICT|$)", RegexOptions.Singleline)]
    private static partial Regex OneRow();

    [GeneratedRegex(@"\$(\d+)")]
    private static partial Regex Parameter();

    // Matches the error detail "Key (shard, topic, partition, sequence)=(1, T, 7, 3) already exists."
    [GeneratedRegex(@"=(\(.*\)) ")]
    private static partial Regex Repeated();

    /// <summary>A queued statement. A statement for many rows is split into as many commands as its size requires.</summary>
    private sealed class Statement(string sql, Action<ISqlRow>? onRow) : ISqlRows
    {
        private IList[] columns = [];
        private long size;

        public string Sql => sql;
        public Action<ISqlRow>? OnRow => onRow;
        public List<NpgsqlBatchCommand> Commands { get; } = [];

        public void Add(params ReadOnlySpan<SqlValue> values)
        {
            if (columns.Length == 0) Begin(values);
            for (var i = 0; i < values.Length; i++) Add(columns[i], values[i]);
            if (size >= StatementBytesMax)
            {
                columns = [];
                size = 0;
            }
        }

        private void Begin(ReadOnlySpan<SqlValue> values)
        {
            var command = new NpgsqlBatchCommand(ForAllRows.GetOrAdd((sql, values.Length), text => ForAll(text.Sql, text.Values)));
            columns = new IList[values.Length];
            for (var i = 0; i < values.Length; i++)
                command.Parameters.Add(new NpgsqlParameter { Value = columns[i] = ColumnOf(values[i].Type) });
            Commands.Add(command);
        }

        private void Add(IList column, in SqlValue value)
        {
            switch (value.Type)
            {
                case SqlValue.Kind.Integer: ((List<int>)column).Add((int)value.Number!.Value); break;
                case SqlValue.Kind.Long: ((List<long>)column).Add(value.Number!.Value); break;
                case SqlValue.Kind.Optional: ((List<long?>)column).Add(value.Number); break;
                case SqlValue.Kind.Boolean: ((List<bool>)column).Add(value.Number != 0); break;
                case SqlValue.Kind.Real: ((List<double>)column).Add(value.Real); break;
                case SqlValue.Kind.Text: ((List<string>)column).Add(value.Text!); break;
                default:
                    var bytes = value.Type == SqlValue.Kind.Key ? Utf8.GetBytes(value.Text!) : value.Bytes;
                    ((List<byte[]?>)column).Add(bytes);
                    size += bytes?.Length ?? 0;
                    break;
            }
        }
    }

    private sealed class Row(NpgsqlDataReader reader) : ISqlRow
    {
        public long Integer(int column) => reader.GetInt64(column);
        public bool Boolean(int column) => reader.GetBoolean(column);
        public double Real(int column) => reader.GetDouble(column);
        public string Text(int column) => reader.GetString(column);
        public string Key(int column) => Utf8.GetString(Blob(column));
        public byte[] Blob(int column) => reader.GetFieldValue<byte[]>(column);
        public bool IsNull(int column) => reader.IsDBNull(column);
    }
}
