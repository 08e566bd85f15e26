using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using System.Text.Json;

namespace Analytics.Actors.Core.Records.Json;

/// <summary>
/// Skips over JSON values without decoding them. The scanner is as strict as <see cref="Utf8JsonReader"/> and several times as fast, but gives no
/// error details. A scan fails on malformed JSON, on an unpaired surrogate and on excessive nesting. Like that reader, it does not check strings for
/// invalid UTF-8.
/// </summary>
internal static class JsonScanner
{
    /// <summary>The position that a failed scan returns.</summary>
    public const int Failed = -1;

    /// <summary>Returns the position of the next byte that is not whitespace.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int SkipSpace(ReadOnlySpan<byte> json, int at)
    {
        while ((uint)at < (uint)json.Length && json[at] <= ' ' && json[at] is (byte)' ' or (byte)'\n' or (byte)'\r' or (byte)'\t') at++;
        return at;
    }

    /// <summary>Returns the byte at a position, or 0 past the end. No JSON token starts with 0.</summary>
    public static byte At(ReadOnlySpan<byte> json, int at) => (uint)at < (uint)json.Length ? json[at] : (byte)0;

    /// <summary>Returns the position after the value that starts at <paramref name="at"/>.</summary>
    /// <param name="levels">The maximum nesting depth of objects and lists.</param>
    public static int SkipValue(ReadOnlySpan<byte> json, int at, int levels)
    {
        switch (At(json, at))
        {
            case (byte)'"':
                return SkipString(json, at);
            case (byte)'{':
                return levels > 0 ? Object(json, at, levels - 1) : Failed;
            case (byte)'[':
                return levels > 0 ? List(json, at, levels - 1) : Failed;
            case (byte)'t':
                return Literal(json, at, "true"u8);
            case (byte)'f':
                return Literal(json, at, "false"u8);
            case (byte)'n':
                return Literal(json, at, "null"u8);
            case >= (byte)'0' and <= (byte)'9':
                return Number(json, at);
            default:
                return AnyNumber(json, at);
        }
    }

    /// <summary>Returns the kind of a valid JSON value from its first byte.</summary>
    public static JsonTokenType Kind(byte first) => first switch
    {
        (byte)'"' => JsonTokenType.String,
        (byte)'{' => JsonTokenType.StartObject,
        (byte)'[' => JsonTokenType.StartArray,
        (byte)'t' => JsonTokenType.True,
        (byte)'f' => JsonTokenType.False,
        (byte)'n' => JsonTokenType.Null,
        _ => JsonTokenType.Number,
    };

    /// <summary>Like <see cref="SkipValue"/>, but faster for short strings and numbers.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int SkipShortValue(ReadOnlySpan<byte> json, int at, int levels)
    {
        var first = At(json, at);
        if (first == '"')
        {
            if (at < json.Length - Vector256<byte>.Count)
            {
                var stops = Stops(json, at + 1);
                var end = at + 1 + BitOperations.TrailingZeroCount(stops);
                if (stops != 0 && json[end] == '"') return end + 1;
            }

            return SkipString(json, at);
        }

        return (uint)(first - '0') <= 9 ? Number(json, at) : SkipValue(json, at, levels);
    }

    /// <summary>Returns the position after the string whose opening quote is at <paramref name="at"/>.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public static int SkipString(ReadOnlySpan<byte> json, int at)
    {
        at++;
        while ((uint)at < (uint)json.Length)
        {
            // Near the end of the input, the block starts before the current position, so its first bits are shifted out.
            var from = Math.Min(at, json.Length - Vector256<byte>.Count);
            if (from < 0) return EscapedText(json, at);
            var stops = Stops(json, from) >> (at - from);
            if (stops != 0)
            {
                at += BitOperations.TrailingZeroCount(stops);
                return json[at] == '"' ? at + 1 : EscapedText(json, at);
            }

            at = from + Vector256<byte>.Count;
        }

        return Failed;
    }

    /// <summary>Returns a mask with one bit for each quote, backslash or control character in the block.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static uint Stops(ReadOnlySpan<byte> json, int at)
    {
        var bytes = Vector256.LoadUnsafe(ref MemoryMarshal.GetReference(json), (nuint)at);
        return (Vector256.Equals(bytes, Vector256.Create((byte)'"')) | Vector256.Equals(bytes, Vector256.Create((byte)'\\'))
            | Vector256.LessThan(bytes, Vector256.Create((byte)' '))).ExtractMostSignificantBits();
    }

    /// <summary>Skips the rest of a string byte by byte, starting from a position inside the string.</summary>
    private static int EscapedText(ReadOnlySpan<byte> json, int at)
    {
        while ((uint)at < (uint)json.Length)
        {
            switch (json[at])
            {
                case (byte)'"':
                    return at + 1;
                case < (byte)' ':
                    return Failed;
                case (byte)'\\':
                    at = Escape(json, at);
                    if (at < 0) return Failed;
                    break;
                default:
                    at++;
                    break;
            }
        }

        return Failed;
    }

    private static int Escape(ReadOnlySpan<byte> json, int at)
    {
        switch (At(json, at + 1))
        {
            case (byte)'"' or (byte)'\\' or (byte)'/' or (byte)'b' or (byte)'f' or (byte)'n' or (byte)'r' or (byte)'t':
                return at + 2;
            case (byte)'u':
                if (!JsonText.TryReadUnit(json[at..], out var unit)) return Failed;
                at += 6;
                if (unit is < 0xD800 or > 0xDFFF) return at;
                return unit < 0xDC00 && JsonText.TryReadUnit(json[at..], out var low) && low is >= 0xDC00 and <= 0xDFFF ? at + 6 : Failed;
            default:
                return Failed;
        }
    }

    /// <summary>Skips the longest number that starts here with a digit. The caller checks that a valid token follows.</summary>
    /// <remarks>Callers must pass a signed number to <see cref="AnyNumber"/> instead. Published builds are compiled ahead of time, and there .NET 10.0.12
    /// drops a check for zero digits in this method, so the end of a negative number is not found.</remarks>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int Number(ReadOnlySpan<byte> json, int at)
    {
        if (at > json.Length - Vector128<byte>.Count) return AnyNumber(json, at);
        // Most numbers are short and have no sign or exponent. The mask has one bit for each byte that is not a digit.
        var bytes = Vector128.LoadUnsafe(ref MemoryMarshal.GetReference(json), (nuint)at);
        var nonDigits = Vector128.GreaterThan(bytes - Vector128.Create((byte)'0'), Vector128.Create((byte)9)).ExtractMostSignificantBits();
        var length = BitOperations.TrailingZeroCount(nonDigits);
        if (length > 1 && json[at] == '0') return AnyNumber(json, at);
        if (length < Vector128<byte>.Count && json[at + length] == '.')
        {
            var whole = length;
            length = BitOperations.TrailingZeroCount(nonDigits & (nonDigits - 1));
            if (length == whole + 1) return Failed;
        }

        return length < Vector128<byte>.Count && (json[at + length] | 0x20) != 'e' ? at + length : AnyNumber(json, at);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static int AnyNumber(ReadOnlySpan<byte> json, int at)
    {
        var next = At(json, at);
        if (next == '-') next = At(json, ++at);
        if (next == '0') next = At(json, ++at);
        else if (!Digits(json, ref at, ref next)) return Failed;
        if (next == '.')
        {
            next = At(json, ++at);
            if (!Digits(json, ref at, ref next)) return Failed;
        }

        if ((next | 0x20) == 'e')
        {
            next = At(json, ++at);
            if (next is (byte)'+' or (byte)'-') next = At(json, ++at);
            if (!Digits(json, ref at, ref next)) return Failed;
        }

        return at;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static bool Digits(ReadOnlySpan<byte> json, ref int at, ref byte next)
    {
        if ((uint)(next - '0') > 9) return false;
        do next = At(json, ++at);
        while ((uint)(next - '0') <= 9);
        return true;
    }

    private static int Literal(ReadOnlySpan<byte> json, int at, ReadOnlySpan<byte> literal) =>
        json[at..].StartsWith(literal) ? at + literal.Length : Failed;

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static int List(ReadOnlySpan<byte> json, int at, int levels)
    {
        at = SkipSpace(json, at + 1);
        if (At(json, at) == ']') return at + 1;
        var length = 0;
        while (true)
        {
            var end = SkipShortValue(json, at, levels);
            if (end < 0) return Failed;
            // An element usually has the same length as the previous one. With this branch, the CPU can speculatively start on the next element before it
            // knows where the current one ends.
            if (end - at == length)
            {
                at += length;
            }
            else
            {
                length = end - at;
                at = end;
            }

            at = SkipSpace(json, at);
            var next = At(json, at);
            if (next == ']') return at + 1;
            if (next != ',') return Failed;
            at = SkipSpace(json, at + 1);
        }
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static int Object(ReadOnlySpan<byte> json, int at, int levels)
    {
        at = SkipSpace(json, at + 1);
        if (At(json, at) == '}') return at + 1;
        while (true)
        {
            if (At(json, at) != '"') return Failed;
            at = SkipString(json, at);
            if (at < 0) return Failed;
            at = SkipSpace(json, at);
            if (At(json, at) != ':') return Failed;
            at = SkipValue(json, SkipSpace(json, at + 1), levels);
            if (at < 0) return Failed;
            at = SkipSpace(json, at);
            var next = At(json, at);
            if (next == '}') return at + 1;
            if (next != ',') return Failed;
            at = SkipSpace(json, at + 1);
        }
    }
}
