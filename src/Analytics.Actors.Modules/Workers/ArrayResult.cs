using System.Buffers.Binary;
using System.Globalization;
using System.Runtime.InteropServices;
using Analytics.Actors.Core.Records.Binary;

namespace Analytics.Actors.Modules.Workers;

/// <summary>Converts a result with binary arrays to JSON. The format must match analytics_actors/array_results.py.</summary>
/// <remarks>The payload is the byte <c>A</c> and a sequence of parts. A part has the length of its JSON text, the rows and the columns of its array
/// (4 bytes each, little-endian), the text, and the array's doubles. A vector has 0 columns. The last part has 0 rows.</remarks>
internal static class ArrayResult
{
    private const int HeaderBytes = 12, NumberBytesMax = 32;

    // A number in this range with up to six decimals has at most 15 digits, so these digits are its shortest form.
    private const double ShortMin = 1e-4, ShortMax = 1e9;
    private const int Scale = 1_000_000;

    public static bool HasArrays(ReadOnlySpan<byte> payload) => payload is [(byte)'A', ..];

    /// <summary>Returns the result as JSON, or null if the payload is malformed.</summary>
    public static byte[]? ToJson(ReadOnlySpan<byte> payload)
    {
        using var json = new PooledBuffer();
        for (var rest = payload[1..]; rest.Length >= HeaderBytes;)
        {
            var length = BinaryPrimitives.ReadInt32LittleEndian(rest);
            var (rows, columns) = (BinaryPrimitives.ReadInt32LittleEndian(rest[4..]), BinaryPrimitives.ReadInt32LittleEndian(rest[8..]));
            rest = rest[HeaderBytes..];
            var count = (long)rows * Math.Max(1, columns);
            if ((length | rows | columns) < 0 || length > rest.Length || count > (rest.Length - length) / sizeof(double)) return null;
            json.Add(rest[..length]);
            if (rows == 0) return json.ToArray();
            var values = rest.Slice(length, (int)count * sizeof(double));
            AddArray(MemoryMarshal.Cast<byte, double>(values), columns, json);
            rest = rest[(length + values.Length)..];
        }

        return null;
    }

    private static void AddArray(ReadOnlySpan<double> values, int columns, PooledBuffer json)
    {
        json.Add("["u8);
        var step = Math.Max(1, columns);
        for (var index = 0; index < values.Length; index += step)
        {
            if (index > 0) json.Add(","u8);
            if (columns > 0) AddArray(values.Slice(index, columns), 0, json);
            else json.Advance(Format(values[index], json.GetSpan(NumberBytesMax)));
        }

        json.Add("]"u8);
    }

    // Like Python, this writes a whole number with a decimal point, so that readers get a float.
    private static int Format(double value, Span<byte> text)
    {
        if (!double.IsFinite(value)) return Append("null"u8, text, 0);
        var size = Math.Abs(value);
        if (size is >= ShortMin and < ShortMax && Math.Round(size * Scale) is var scaled && scaled / Scale == size)
            return FormatShort((long)scaled, text, value < 0 ? Append("-"u8, text, 0) : 0);
        value.TryFormat(text, out var length, provider: CultureInfo.InvariantCulture);
        text[..length].Replace((byte)'E', (byte)'e');
        return text[..length].ContainsAny((byte)'.', (byte)'e') ? length : Append(".0"u8, text, length);
    }

    private static int FormatShort(long scaled, Span<byte> text, int at)
    {
        var (whole, fraction) = Math.DivRem(scaled, Scale);
        whole.TryFormat(text[at..], out var length, provider: CultureInfo.InvariantCulture);
        at += length;
        text[at++] = (byte)'.';
        do
        {
            (var digit, fraction) = Math.DivRem(fraction * 10, Scale);
            text[at++] = (byte)('0' + digit);
        }
        while (fraction > 0);
        return at;
    }

    private static int Append(ReadOnlySpan<byte> more, Span<byte> text, int at)
    {
        more.CopyTo(text[at..]);
        return at + more.Length;
    }
}
