using System.Globalization;
using System.Runtime.InteropServices;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Windows.Values;

namespace Analytics.Actors.Modules.Workers;

/// <summary>The type of a value in the buffer of an input. The values must match analytics_actors/arrays.py.</summary>
internal enum ArrayKind : byte { Vector, Matrix, Times, Json }

/// <summary>The type and the size of one array.</summary>
/// <param name="Rows">The length of the first dimension. For <see cref="ArrayKind.Json"/>, the number of bytes.</param>
internal readonly record struct ArrayShape(ArrayKind Kind, int Rows, int Columns = 1);

/// <summary>Parses JSON lists into the 8-byte elements of NumPy arrays. A method that returns null has appended nothing.</summary>
internal static class ArrayLists
{
    private const double ExactIntegerMax = 9_007_199_254_740_991;
    private const int QuotedTimeLength = 21;
    private const long NotATime = long.MinValue;

    /// <summary>Appends a list of numbers, or a list of equally long lists of numbers. A JSON null becomes NaN.</summary>
    /// <param name="mayRound">If false, the list is refused if it has an integer that is too large for a double, because that is probably
    /// an id.</param>
    public static ArrayShape? TryAddNumbers(ReadOnlySpan<byte> json, bool mayRound, PooledBuffer to)
    {
        var at = JsonScanner.SkipSpace(json, 1);
        if (JsonScanner.At(json, at) is (byte)'"' or (byte)'{') return null;
        var values = Reserve<double>(json.Count((byte)',') + 1, to);
        var count = 0;
        if (JsonScanner.At(json, at) != '[')
        {
            if (ReadRow(json, 0, mayRound, values, ref count) < 0) return null;
            to.Advance(count * sizeof(double));
            return new ArrayShape(ArrayKind.Vector, count);
        }

        var (rows, columns) = (0, 0);
        while (true)
        {
            if (JsonScanner.At(json, at) != '[' || (at = ReadRow(json, at, mayRound, values, ref count)) < 0) return null;
            if (rows++ == 0) columns = count;
            if (count != (long)rows * columns) return null;
            at = JsonScanner.SkipSpace(json, at);
            if (JsonScanner.At(json, at) != ',') break;
            at = JsonScanner.SkipSpace(json, at + 1);
        }

        if (JsonScanner.At(json, at) != ']') return null;
        to.Advance(count * sizeof(double));
        return new ArrayShape(ArrayKind.Matrix, rows, columns);
    }

    /// <summary>Appends a list of local times in a grid's format, as seconds since 1970. A JSON null becomes NaT.</summary>
    public static ArrayShape? TryAddTimes(ReadOnlySpan<byte> json, PooledBuffer to)
    {
        var seconds = Reserve<long>(json.Count((byte)',') + 1, to);
        var count = 0;
        for (var at = JsonScanner.SkipSpace(json, 1); JsonScanner.At(json, at) != ']'; at = JsonScanner.SkipSpace(json, at + 1))
        {
            var isNull = json[at..].StartsWith("null"u8);
            if ((isNull ? NotATime : ReadTime(json[at..])) is not { } time) return null;
            seconds[count++] = time;
            at = JsonScanner.SkipSpace(json, at + (isNull ? "null"u8.Length : QuotedTimeLength));
            if (JsonScanner.At(json, at) == ']') break;
            if (JsonScanner.At(json, at) != ',') return null;
        }

        to.Advance(count * sizeof(long));
        return new ArrayShape(ArrayKind.Times, count);
    }

    /// <summary>Returns room for elements at the end of the buffer. The caller advances the buffer.</summary>
    public static Span<T> Reserve<T>(int count, PooledBuffer to) where T : unmanaged =>
        MemoryMarshal.Cast<byte, T>(to.GetSpan(checked(count * sizeof(long))))[..count];

    // Reads the list that starts at the position, and returns the position after it.
    private static int ReadRow(ReadOnlySpan<byte> json, int at, bool mayRound, Span<double> values, ref int count)
    {
        at = JsonScanner.SkipSpace(json, at + 1);
        if (JsonScanner.At(json, at) == ']') return at + 1;
        while (true)
        {
            var end = GridNumber.TryRead(json, at, out var number);
            if (end >= 0) values[count++] = number.Value;
            else if ((end = ReadOther(json, at, mayRound, out var value)) >= 0) values[count++] = value;
            else return JsonScanner.Failed;
            at = JsonScanner.SkipSpace(json, end);
            if (JsonScanner.At(json, at) != ',') return JsonScanner.At(json, at) == ']' ? at + 1 : JsonScanner.Failed;
            at = JsonScanner.SkipSpace(json, at + 1);
        }
    }

    private static int ReadOther(ReadOnlySpan<byte> json, int at, bool mayRound, out double value)
    {
        value = double.NaN;
        if (json[at..].StartsWith("null"u8)) return at + "null"u8.Length;
        if (JsonScanner.At(json, at) is not ((byte)'-' or (>= (byte)'0' and <= (byte)'9'))) return JsonScanner.Failed;
        var end = JsonScanner.SkipValue(json, at, 1);
        if (end < 0 || !double.TryParse(json[at..end], NumberStyles.Float, CultureInfo.InvariantCulture, out value))
            return JsonScanner.Failed;
        if (!JsonText.IsInteger(json[at..end])) return end;
        // Python reads the integer -0 as 0.
        value += 0.0;
        return mayRound || Math.Abs(value) <= ExactIntegerMax ? end : JsonScanner.Failed;
    }

    private static long? ReadTime(ReadOnlySpan<byte> json)
    {
        if (json.Length < QuotedTimeLength || json[0] != '"' || json[QuotedTimeLength - 1] != '"') return null;
        Span<char> text = stackalloc char[QuotedTimeLength - 2];
        for (var index = 0; index < text.Length; index++) text[index] = json[index + 1] == ' ' ? 'T' : (char)json[index + 1];
        return DateTime.TryParseExact(text, "s", CultureInfo.InvariantCulture, DateTimeStyles.None, out var time)
            ? (time - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerSecond
            : null;
    }
}
