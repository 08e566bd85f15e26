using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Storage;

/// <summary>
/// A database connection for the duration of one operation. It hides the differences between the databases, so each statement is written once, with
/// parameters numbered from $1. SQLite executes each statement immediately and synchronously. PostgreSQL queues the statements and sends them in
/// order when <see cref="SendAsync"/> is called. Results are valid only after that call.
/// </summary>
internal abstract class StoreSession
{
    /// <summary>The database type: sqlite or postgresql.</summary>
    public abstract string Kind { get; }

    /// <summary>The name of the database in messages. It contains no secret.</summary>
    public abstract string Location { get; }

    /// <summary>A SQL expression for the statement's time on the database's clock, in Unix milliseconds.</summary>
    public abstract string NowMs { get; }

    /// <summary>A query that returns a row if the <c>schema_version</c> table exists.</summary>
    public abstract string VersionTableQuery { get; }

    /// <summary>False if the database stores every entity whole. SQLite writes whole pages, so a patch would save nothing.</summary>
    public virtual bool HasPatches => false;

    /// <summary>Returns a SQL condition that holds if the column <c>key</c> ends with the UTF-8 bytes in a parameter.</summary>
    public abstract string KeyEndsWith(string parameter);

    /// <summary>Returns the condition that the column <c>bytes</c> contains the bytes of this parameter.</summary>
    public abstract string BytesContain(string parameter);

    /// <summary>Queues a statement that returns rows. The returned list contains them after the statement has been sent.</summary>
    public abstract List<T> Query<T>(string sql, Func<ISqlRow, T> row, params ReadOnlySpan<SqlValue> values);

    /// <summary>Queues a statement that returns no rows.</summary>
    public abstract void Add(string sql, params ReadOnlySpan<SqlValue> values);

    /// <summary>
    /// Queues a statement that runs once per row of parameters. PostgreSQL receives it once, with all rows as a table that is inserted before the
    /// first WHERE outside parentheses, or replaces VALUES.
    /// </summary>
    public abstract ISqlRows Each(string sql);

    /// <summary>
    /// Queues a statement that runs once per row of parameters and returns rows. A SELECT returns its rows in the order of the parameter rows.
    /// </summary>
    public abstract ISqlRows QueryEach<T>(string sql, Func<ISqlRow, T> row, List<T> results);

    /// <summary>Keeps only the last row per key if the database allows a statement to affect each row only once.</summary>
    public abstract IEnumerable<T> LastPerKey<T, TKey>(IEnumerable<T> rows, Func<T, TKey> key) where TKey : notnull;

    /// <summary>Locks rows against other writers. SQLite ignores the call, because it allows only one writer at a time.</summary>
    public abstract void Lock(string sql, params ReadOnlySpan<SqlValue> values);

    /// <summary>Sends the queued statements and waits until all have been executed.</summary>
    /// <exception cref="RepeatedKeyException">A row violates a unique key.</exception>
    public abstract ValueTask SendAsync();

    /// <summary>Takes the exclusive lock for changing the schema or the pinned settings. The lock is held until the transaction ends.</summary>
    /// <param name="hasTimeout">False for a caller that cannot report the wait and try again. It then waits as long as for any statement.</param>
    /// <exception cref="MigrationBlockedException">Another process holds the lock for long, as during the migration of a large store.</exception>
    public abstract ValueTask LockSchemaAsync(bool hasTimeout);

    /// <summary>Throws if nodes are connected to the database.</summary>
    /// <param name="mayForce">True if the operator command can be forced, which the message then mentions.</param>
    public abstract ValueTask RequireUnusedAsync(bool mayForce);

    /// <summary>Locks tables exclusively for a migration, without a long wait. Missing tables are skipped.</summary>
    /// <exception cref="MigrationBlockedException">Another session uses one of the tables.</exception>
    public virtual ValueTask LockTablesAsync(IReadOnlyList<string> tables) => ValueTask.CompletedTask;

    /// <summary>Runs the statements of one migration.</summary>
    public abstract ValueTask ApplyAsync(Migration step, CancellationToken cancellation = default);

    /// <summary>Runs a query and waits for its rows.</summary>
    public ValueTask<List<T>> ReadAsync<T>(string sql, Func<ISqlRow, T> row, params ReadOnlySpan<SqlValue> values) => SentAsync(Query(sql, row, values));

    private async ValueTask<List<T>> SentAsync<T>(List<T> rows)
    {
        await SendAsync().ConfigureAwait(false);
        return rows;
    }
}

/// <summary>Collects the parameter rows of a statement that runs once per row.</summary>
internal interface ISqlRows
{
    void Add(params ReadOnlySpan<SqlValue> values);
}

/// <summary>A row of a query result. Columns are numbered from 0.</summary>
internal interface ISqlRow
{
    long Integer(int column);
    bool Boolean(int column);
    double Real(int column);
    string Text(int column);

    /// <summary>Reads a column that was written with <see cref="SqlValue.Key"/>.</summary>
    string Key(int column);
    byte[] Blob(int column);
    bool IsNull(int column);

    ShardId Shard(int column) => new((int)Integer(column));
}

/// <summary>A row violates a unique key.</summary>
/// <param name="key">The values of the key columns, such as (1, upload, 0, 17).</param>
internal sealed class RepeatedKeyException(string place, string key, Exception failure)
    : StoreUnavailableException($"Duplicate key {key} in {place}: {failure.Message}", failure)
{
    public string Key => key;
}
