using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using System.Text.Unicode;
using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Core.Records;

/// <summary>Turns record keys and header values into text. Bytes that are not text never become a valid id by trimming.</summary>
internal static class BinaryText
{
    // The type codes of AMQP 1.0, part 1, section 1.6.
    private const byte String8 = 0xA1, Symbol8 = 0xA3, String32 = 0xB1, Symbol32 = 0xB3, SmallInt = 0x54, SmallLong = 0x55, Int = 0x71, Long = 0x81;
    private const byte Timestamp = 0x83;

    /// <summary>
    /// True if the bytes are not text. At the length of an integer, text has no padding beyond one final NUL: the little-endian 49 is not the id 1.
    /// </summary>
    public static bool IsBinary(ReadOnlySpan<byte> bytes)
    {
        var mayBeInteger = KeyFormats.IntegerSerializerOf(bytes.Length) is not null;
        if (mayBeInteger && bytes[0] < ' ') return true;
        var text = bytes;
        if (!mayBeInteger) text = bytes.TrimEnd((byte)0);
        else if (bytes.Length > sizeof(short) && bytes[^1] == 0) text = bytes[..^1];
        return text.ContainsAnyInRange((byte)0, (byte)8) || text.ContainsAnyInRange((byte)14, (byte)31) || !Utf8.IsValid(text);
    }

    /// <summary>Returns the text for a transform. In binary data, U+FFFD replaces the control characters that are trimmed from an id.</summary>
    public static string Of(ReadOnlySpan<byte> bytes)
    {
        var text = Encoding.UTF8.GetString(bytes);
        return IsBinary(bytes) ? string.Concat(text.Select(character => character is '\0' or (>= '\t' and <= '\r') ? '\uFFFD' : character)) : text;
    }

    /// <summary>Returns the text of a key, or null if the key does not have the format.</summary>
    public static ReadOnlyMemory<byte>? DecodeKey(KeyFormat format, ReadOnlyMemory<byte> key) => (format, key.Length) switch
    {
        (KeyFormat.Unstated, _) => key,
        (KeyFormat.Text, _) => key.TrimEnd((byte)0),
        (KeyFormat.Short, sizeof(short)) => Digits(BinaryPrimitives.ReadInt16BigEndian(key.Span)),
        (KeyFormat.Integer, sizeof(int)) => Digits(BinaryPrimitives.ReadInt32BigEndian(key.Span)),
        (KeyFormat.Long, sizeof(long)) => Digits(BinaryPrimitives.ReadInt64BigEndian(key.Span)),
        (KeyFormat.Bytes, _) => Encoding.UTF8.GetBytes(Convert.ToHexStringLower(key.Span)),
        _ => default(ReadOnlyMemory<byte>?),
    };

    /// <summary>Returns the text of an AMQP string, integer or timestamp. Returns null for other bytes.</summary>
    public static byte[]? DecodeAmqp(ReadOnlySpan<byte> value) => value switch
    {
        [String8 or Symbol8, var length, .. var text] when length == text.Length => text.ToArray(),
        [String32 or Symbol32, _, _, _, _, .. var text] when BinaryPrimitives.ReadInt32BigEndian(value[1..]) == text.Length => text.ToArray(),
        [SmallInt or SmallLong, var number] => Digits(unchecked((sbyte)number)),
        [Int, .. { Length: sizeof(int) } number] => Digits(BinaryPrimitives.ReadInt32BigEndian(number)),
        [Long or Timestamp, .. { Length: sizeof(long) } number] => Digits(BinaryPrimitives.ReadInt64BigEndian(number)),
        _ => null,
    };

    public static bool IsAmqp(ReadOnlySpan<byte> value) => !Utf8.IsValid(value) && DecodeAmqp(value) is not null;

    /// <summary>Returns a sentence with the setting that decodes the record's key or headers, with a leading space. It is empty if all are text.</summary>
    public static string Advise(in LogRecord record)
    {
        if (record.Headers?.Any(header => IsAmqp(header.Value)) == true)
            return " The record has headers in the encoding of AMQP. Set \"headerFormat\": \"amqp\".";
        return record.Key is { } key ? Advise(key.Span) : "";
    }

    /// <inheritdoc cref="Advise(in LogRecord)"/>
    public static string Advise(ReadOnlySpan<byte> key) => !IsBinary(key) ? ""
        : $" The record key is binary ({key.Length} bytes), so it names no station. Set \"keyFormat\" to the producer's serializer, "
            + $"such as \"{KeyFormats.IntegerSerializerOf(key.Length) ?? "ByteArraySerializer"}\", or \"StringSerializer\" for padded text.";

    private static byte[] Digits(long number) => Encoding.UTF8.GetBytes(number.ToString(CultureInfo.InvariantCulture));
}
