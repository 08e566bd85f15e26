using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Windows.Values;

namespace Analytics.Actors.Modules.Workers;

/// <summary>
/// Converts JSON to a pickle of the object that Python's <c>json.loads</c> would return. Inputs consist mostly of numbers, and Python
/// parses a number from digits ten times slower than from binary.
/// </summary>
/// <remarks>Invariant: the output contains only plain values, and never an opcode that imports or calls anything.</remarks>
internal static class Pickle
{
    // The maximum encoded size of any value other than a string or a long integer.
    private const int ValueBytesMax = 9;
    private const int TextHeadBytes = 5;

    private static readonly SearchValues<byte> OfNumbers = SearchValues.Create("+-.0123456789Ee"u8);

    // The opcodes of protocol 4, named as in Python's pickletools.
    private const byte Proto = 0x80, Stop = (byte)'.', Mark = (byte)'(', EmptyDict = (byte)'}', SetItems = (byte)'u', EmptyList = (byte)']',
        Appends = (byte)'e', None = (byte)'N', NewTrue = 0x88, NewFalse = 0x89, BinInt = (byte)'J', Long = (byte)'L', BinFloat = (byte)'G',
        BinUnicode = (byte)'X';

    public static ReadOnlySpan<byte> Start => [Proto, 4];

    /// <summary>Starts a pickle of protocol 5, which can refer to out-of-band buffers.</summary>
    public static ReadOnlySpan<byte> StartWithBuffers => [Proto, 5];

    /// <summary>Stands for the next out-of-band buffer.</summary>
    public static ReadOnlySpan<byte> NextBuffer => [0x97];

    public static ReadOnlySpan<byte> StartObject => [EmptyDict, Mark];

    public static ReadOnlySpan<byte> EndObject => [SetItems];

    public static ReadOnlySpan<byte> StartList => [EmptyList, Mark];

    public static ReadOnlySpan<byte> EndList => [Appends];

    public static ReadOnlySpan<byte> End => [Stop];

    /// <param name="json">One well-formed JSON value.</param>
    /// <returns>False if the JSON contains something that Python must interpret itself, such as an unpaired surrogate. The caller must then
    /// discard the output.</returns>
    public static bool TryWrite(ReadOnlySpan<byte> json, PooledBuffer to)
    {
        if (!TryAppend(json, to.Add(Start))) return false;
        to.Add(End);
        return true;
    }

    /// <summary>Appends one value to a pickle that the caller starts and ends. See <see cref="TryWrite"/>.</summary>
    public static bool TryAppend(ReadOnlySpan<byte> json, PooledBuffer to)
    {
        for (var at = 0; at < json.Length;)
        {
            var rest = json[at..];
            var length = rest[0] switch
            {
                (byte)',' or (byte)':' or <= (byte)' ' => 1,
                (byte)'-' or (>= (byte)'0' and <= (byte)'9') => Number(rest, to),
                (byte)'"' => Text(rest, to),
                (byte)'{' => Word(rest, "{"u8, [EmptyDict, Mark], to),
                (byte)'}' => Word(rest, "}"u8, [SetItems], to),
                (byte)'[' => Word(rest, "["u8, [EmptyList, Mark], to),
                (byte)']' => Word(rest, "]"u8, [Appends], to),
                (byte)'t' => Word(rest, "true"u8, [NewTrue], to),
                (byte)'f' => Word(rest, "false"u8, [NewFalse], to),
                _ => Word(rest, "null"u8, [None], to),
            };
            if (length == JsonScanner.Failed) return false;
            at += length;
        }

        return true;
    }

    public static void AppendText(string text, PooledBuffer to)
    {
        var span = to.GetSpan(TextHeadBytes + Encoding.UTF8.GetMaxByteCount(text.Length));
        EndText(span, Encoding.UTF8.GetBytes(text, span[TextHeadBytes..]), to);
    }

    private static void EndText(Span<byte> span, int length, PooledBuffer to)
    {
        span[0] = BinUnicode;
        BinaryPrimitives.WriteInt32LittleEndian(span[1..], length);
        to.Advance(TextHeadBytes + length);
    }

    // Each of the following methods converts the token at the start of the JSON and returns the token's length.

    private static int Word(ReadOnlySpan<byte> json, ReadOnlySpan<byte> word, ReadOnlySpan<byte> codes, PooledBuffer to)
    {
        to.Add(codes);
        return json.StartsWith(word) ? word.Length : JsonScanner.Failed;
    }

    private static int Text(ReadOnlySpan<byte> json, PooledBuffer to)
    {
        var end = JsonScanner.SkipString(json, 0);
        if (end == JsonScanner.Failed) return end;
        var text = json[1..(end - 1)];
        var span = to.GetSpan(TextHeadBytes + text.Length);
        var length = text.Length;
        if (!text.Contains((byte)'\\')) text.CopyTo(span[TextHeadBytes..]);
        else if (System.Text.Unicode.Utf8.IsValid(text)) length = Unescape(json[..end], span[TextHeadBytes..]);
        else return JsonScanner.Failed;
        EndText(span, length, to);
        return end;
    }

    private static int Unescape(ReadOnlySpan<byte> quoted, Span<byte> to)
    {
        var reader = new Utf8JsonReader(quoted);
        reader.Read();
        return reader.CopyString(to);
    }

    private static int Number(ReadOnlySpan<byte> json, PooledBuffer to)
    {
        var end = GridNumber.TryRead(json, 0, out var number);
        if (end == JsonScanner.Failed || (number.Decimals == 0 && number.Integer != (int)number.Integer)) return LongNumber(json, to);
        if (number.Decimals > 0)
        {
            Float(number.Value, to);
            return end;
        }

        var span = to.GetSpan(ValueBytesMax);
        span[0] = BinInt;
        BinaryPrimitives.WriteInt32LittleEndian(span[1..], (int)number.Integer);
        to.Advance(1 + sizeof(int));
        return end;
    }

    private static int LongNumber(ReadOnlySpan<byte> json, PooledBuffer to)
    {
        var number = json.IndexOfAnyExcept(OfNumbers) is >= 0 and var end ? json[..end] : json;
        if (!number.ContainsAny(".eE"u8)) to.Add([Long]).Add(number).Add("L\n"u8);
        else if (double.TryParse(number, NumberStyles.Float, CultureInfo.InvariantCulture, out var value)) Float(value, to);
        else return JsonScanner.Failed;
        return number.Length;
    }

    private static void Float(double value, PooledBuffer to)
    {
        var span = to.GetSpan(ValueBytesMax);
        span[0] = BinFloat;
        BinaryPrimitives.WriteDoubleBigEndian(span[1..], value);
        to.Advance(ValueBytesMax);
    }
}
