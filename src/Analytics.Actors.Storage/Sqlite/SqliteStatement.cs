using System.Buffers;
using System.Text;
using Microsoft.Data.Sqlite;
using SQLitePCL;

namespace Analytics.Actors.Storage.Sqlite;

/// <summary>
/// A reusable prepared statement of one connection, executed with <see cref="Add"/> or <see cref="Read"/>. It calls the SQLite API directly, because
/// a checkpoint writes tens of thousands of rows, and an ADO.NET command boxes every parameter and creates a reader per execution.
/// </summary>
internal sealed class SqliteStatement : ISqlRow, ISqlRows, IDisposable
{
    /// <summary>Rejects unpaired surrogates. Replacing them with U+FFFD could make two keys equal.</summary>
    private static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    private readonly sqlite3 database;
    private readonly sqlite3_stmt statement;
    private string lastText = "";

    public SqliteStatement(sqlite3 database, string sql)
    {
        this.database = database;
        // SQLite treats $1 as a named parameter and ?1 as the first positional parameter.
        Check(raw.sqlite3_prepare_v3(database, sql.Replace('$', '?'), raw.SQLITE_PREPARE_PERSISTENT, out statement));
    }

    /// <summary>Runs a statement that returns no rows.</summary>
    public void Add(params ReadOnlySpan<SqlValue> values)
    {
        try
        {
            Bind(values);
            Step();
        }
        catch (SqliteException failure) when (failure.SqliteExtendedErrorCode is raw.SQLITE_CONSTRAINT_PRIMARYKEY or raw.SQLITE_CONSTRAINT_UNIQUE)
        {
            // The message lists the key columns, which are the table's first columns.
            var key = string.Join(", ", values[..Math.Min(values.Length, failure.Message.Split(", ").Length)].ToArray());
            throw new RepeatedKeyException(raw.sqlite3_db_filename(database, "main").utf8_to_string(), $"({key})", failure);
        }
        finally
        {
            Reset();
        }
    }

    /// <summary>Runs a statement and converts each of its rows to a value. The statement is reset before the method returns.</summary>
    public void Read<T>(List<T> rows, Func<ISqlRow, T> row, ReadOnlySpan<SqlValue> values)
    {
        try
        {
            Bind(values);
            while (Step()) rows.Add(row(this));
        }
        finally
        {
            Reset();
        }
    }

    public long Integer(int column) => raw.sqlite3_column_int64(statement, column);

    public bool Boolean(int column) => Integer(column) != 0;

    public double Real(int column) => raw.sqlite3_column_double(statement, column);

    public bool IsNull(int column) => raw.sqlite3_column_type(statement, column) == raw.SQLITE_NULL;

    /// <summary>Reads the text by its length and not up to the first zero byte, because an id may contain U+0000.</summary>
    // Consecutive rows often repeat a topic name. Nodes poll the positions of all shards, so the rows share one string.
    public string Text(int column)
    {
        const int SharedLengthMax = 256;
        var bytes = raw.sqlite3_column_blob(statement, column);
        if (bytes.Length > SharedLengthMax) return Utf8.GetString(bytes);
        return Ascii.Equals(bytes, lastText) ? lastText : lastText = Utf8.GetString(bytes);
    }

    public string Key(int column) => Text(column);

    public byte[] Blob(int column) => raw.sqlite3_column_blob(statement, column).ToArray();

    public void Dispose() => statement.Dispose();

    private void Bind(ReadOnlySpan<SqlValue> values)
    {
        for (var i = 0; i < values.Length; i++)
        {
            ref readonly var value = ref values[i];
            Check(value.Type switch
            {
                SqlValue.Kind.Text when value.Buffer is { } text => raw.sqlite3_bind_text(statement, i + 1, text.Written),
                SqlValue.Kind.Bytes when value.Buffer is { } blob => raw.sqlite3_bind_blob(statement, i + 1, blob.Written),
                SqlValue.Kind.Text or SqlValue.Kind.Key => Bind(i + 1, value.Text!),
                SqlValue.Kind.Bytes => value.Bytes is { } bytes ? raw.sqlite3_bind_blob(statement, i + 1, bytes) : raw.sqlite3_bind_null(statement, i + 1),
                SqlValue.Kind.Real => raw.sqlite3_bind_double(statement, i + 1, value.Real),
                _ => value.Number is { } number ? raw.sqlite3_bind_int64(statement, i + 1, number) : raw.sqlite3_bind_null(statement, i + 1),
            });
        }
    }

    private int Bind(int index, string text)
    {
        const int OnStack = 512;
        // An empty span has no address, so SQLite would bind null.
        if (text.Length == 0) return raw.sqlite3_bind_text(statement, index, "");
        var length = Utf8.GetMaxByteCount(text.Length);
        var rented = length > OnStack ? ArrayPool<byte>.Shared.Rent(length) : null;
        Span<byte> bytes = rented ?? stackalloc byte[OnStack];
        try
        {
            return raw.sqlite3_bind_text(statement, index, bytes[..Utf8.GetBytes(text, bytes)]);
        }
        finally
        {
            if (rented is not null) ArrayPool<byte>.Shared.Return(rented);
        }
    }

    private bool Step()
    {
        var result = raw.sqlite3_step(statement);
        if (result == raw.SQLITE_ROW) return true;
        if (result != raw.SQLITE_DONE) Check(result);
        return false;
    }

    /// <summary>
    /// Resets the statement and releases its bound values. The result is ignored, because it repeats the error of a failed step, which was already thrown.
    /// </summary>
    private void Reset()
    {
        raw.sqlite3_reset(statement);
        raw.sqlite3_clear_bindings(statement);
    }

    private void Check(int result)
    {
        if (result != raw.SQLITE_OK) SqliteException.ThrowExceptionForRC(result, database);
    }
}
