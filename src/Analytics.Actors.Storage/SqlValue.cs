using System.Text;
using Analytics.Actors.Core.Records.Binary;

namespace Analytics.Actors.Storage;

/// <summary>A typed SQL parameter. Each database binds it in its own way, and binding it for SQLite needs no boxing.</summary>
internal readonly struct SqlValue
{
    private readonly object? reference;
    private readonly long number;

    private SqlValue(Kind type, long number)
    {
        Type = type;
        this.number = number;
    }

    private SqlValue(Kind type, object? reference)
    {
        Type = type;
        this.reference = reference;
    }

    internal enum Kind : byte
    {
        Integer, Long,

        /// <summary>A nullable integer.</summary>
        Optional, Boolean, Real, Text, Key, Bytes,
    }

    public Kind Type { get; }

    /// <summary>The value for the types up to <see cref="Kind.Boolean"/>, or null if an optional value is absent.</summary>
    public long? Number => Type == Kind.Optional ? (long?)reference : number;
    public double Real => BitConverter.Int64BitsToDouble(number);
    public string? Text => reference is PooledBuffer buffer ? Encoding.UTF8.GetString(buffer.Written) : (string?)reference;
    public byte[]? Bytes => reference is PooledBuffer buffer ? buffer.ToArray() : (byte[]?)reference;

    /// <summary>The buffer that holds the value, or null. A database that binds values immediately can read it without a copy.</summary>
    public PooledBuffer? Buffer => reference as PooledBuffer;

    /// <summary>
    /// Refers to the UTF-8 text in a buffer. The buffer must not be empty, and may be reused after the value has been added to a session.
    /// </summary>
    public static SqlValue TextIn(PooledBuffer buffer) => new(Kind.Text, buffer);

    /// <summary>Like <see cref="TextIn"/>, but for bytes. An empty buffer means null.</summary>
    public static SqlValue BytesIn(PooledBuffer buffer) => new(Kind.Bytes, buffer.Written.IsEmpty ? null : buffer);

    /// <summary>
    /// Creates a text value that may contain U+0000. PostgreSQL's text type cannot store that character, so its column holds the UTF-8
    /// bytes.
    /// </summary>
    public static SqlValue Key(string text) => new(Kind.Key, text);

    public static implicit operator SqlValue(int value) => new(Kind.Integer, value);
    public static implicit operator SqlValue(long value) => new(Kind.Long, value);
    public static implicit operator SqlValue(long? value) => new(Kind.Optional, (object?)value);
    public static implicit operator SqlValue(bool value) => new(Kind.Boolean, value ? 1 : 0);
    public static implicit operator SqlValue(double value) => new(Kind.Real, BitConverter.DoubleToInt64Bits(value));
    public static implicit operator SqlValue(string text) => new(Kind.Text, text);
    public static implicit operator SqlValue(byte[]? bytes) => new(Kind.Bytes, bytes);

    public override string ToString() => Type == Kind.Real ? $"{Real}" : $"{reference ?? number}";
}
