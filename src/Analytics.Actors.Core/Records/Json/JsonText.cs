using System.Buffers.Text;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;

namespace Analytics.Actors.Core.Records.Json;

/// <summary>
/// Helpers for raw JSON text, such as whether a double holds a number exactly and whether an escaped string can be decoded. The methods do not throw.
/// </summary>
internal static class JsonText
{
    public static readonly byte[] Null = "null"u8.ToArray();
    public static readonly byte[] Zero = "0"u8.ToArray();

    /// <summary>Returns true if the number is written as an integer. For example, 10 qualifies, but 10.0 and 1e1 do not.</summary>
    public static bool IsInteger(ReadOnlySpan<byte> number) => number.IndexOfAny((byte)'.', (byte)'e', (byte)'E') < 0;

    public static bool IsNull(ReadOnlySpan<byte> value) => value.SequenceEqual("null"u8);

    /// <summary>
    /// Reads a JSON number. <paramref name="exact"/> is true if formatting the double gives the same value, and the same digits for an integer. Otherwise
    /// the caller must keep the original text.
    /// </summary>
    public static double ReadNumber(ReadOnlySpan<byte> text, out bool exact)
    {
        if (!double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var value))
        {
            exact = false;
            return double.NaN;
        }

        // A double distinguishes all decimals that have up to 15 digits and no exponent.
        exact = (text.Length <= 15 && text.IndexOfAny((byte)'e', (byte)'E') < 0) || IsExact(text, value);
        return value;
    }

    /// <summary>Writes a finite double as the shortest text that round-trips, so 10.0 becomes 10. The destination needs 32 bytes.</summary>
    public static int FormatNumber(double value, Span<byte> destination)
    {
        value.TryFormat(destination, out var written, default, CultureInfo.InvariantCulture);
        return written;
    }

    /// <summary>Returns true if an escaped string contains an unpaired surrogate. Such a string is valid JSON but cannot be decoded or stored.</summary>
    public static bool HasLoneSurrogate(ReadOnlySpan<byte> escaped)
    {
        while (true)
        {
            var backslash = escaped.IndexOf((byte)'\\');
            if (backslash < 0 || backslash + 1 >= escaped.Length) return false;
            escaped = escaped[backslash..];
            if (escaped[1] != (byte)'u')
            {
                escaped = escaped[2..];
                continue;
            }

            if (!TryReadUnit(escaped, out var unit)) return true;
            escaped = escaped[6..];
            if (unit is < 0xD800 or > 0xDFFF) continue;
            if (unit >= 0xDC00 || !TryReadUnit(escaped, out var low) || low is < 0xDC00 or > 0xDFFF) return true;
            escaped = escaped[6..];
        }
    }

    /// <summary>Decodes a quoted JSON string to UTF-8. The string must not contain unpaired surrogates.</summary>
    public static byte[] Decode(ReadOnlySpan<byte> quoted)
    {
        var reader = new Utf8JsonReader(quoted);
        reader.Read();
        var decoded = new byte[quoted.Length];
        return decoded[..reader.CopyString(decoded)];
    }

    /// <summary>
    /// Returns the content of a JSON string, or an empty span if it cannot be decoded. The result is a slice of the input unless the string has
    /// escapes.
    /// </summary>
    public static ReadOnlySpan<byte> Unescape(ReadOnlySpan<byte> quoted) =>
        !quoted.Contains((byte)'\\') ? quoted[1..^1] : HasLoneSurrogate(quoted) || !Utf8.IsValid(quoted) ? default : Decode(quoted);

    /// <summary>Makes untrusted text safe for a message: truncates it, and escapes control characters and invisible characters.</summary>
    public static string Display(ReadOnlySpan<byte> written)
    {
        const int shownMax = 64;
        var shown = new StringBuilder();
        foreach (var rune in Encoding.UTF8.GetString(written[..Math.Min(written.Length, 4 * shownMax)]).EnumerateRunes())
        {
            if (shown.Length >= shownMax) return shown.Append("...").ToString();
            var isPlain = rune.Value == ' ' || Rune.GetUnicodeCategory(rune) is not (UnicodeCategory.Control or UnicodeCategory.Format
                or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator or UnicodeCategory.SpaceSeparator or UnicodeCategory.OtherNotAssigned);
            if (isPlain) shown.Append(rune.ToString());
            else shown.Append(CultureInfo.InvariantCulture, $"\\u{rune.Value:x4}");
        }

        return shown.ToString();
    }

    /// <summary>Returns the description of a JSON value kind for rejection messages.</summary>
    public static string KindName(JsonTokenType kind) => kind switch
    {
        JsonTokenType.String => "a string",
        JsonTokenType.Number => "a number",
        JsonTokenType.True or JsonTokenType.False => "a boolean",
        JsonTokenType.StartArray => "a list",
        JsonTokenType.StartObject => "an object",
        JsonTokenType.Null => "null",
        _ => "absent",
    };

    internal static bool TryReadUnit(ReadOnlySpan<byte> text, out int unit)
    {
        unit = 0;
        return text.Length >= 6 && text[0] == (byte)'\\' && text[1] == (byte)'u'
            // int.TryParse would ignore trailing zero bytes.
            && Utf8Parser.TryParse(text.Slice(2, 4), out unit, out int read, 'x') && read == 4;
    }

    private static bool IsExact(ReadOnlySpan<byte> text, double value)
    {
        if (!double.IsFinite(value)) return false;
        Span<byte> buffer = stackalloc byte[32];
        ReadOnlySpan<byte> written = buffer[..FormatNumber(value, buffer)];
        // A large integer that is formatted with an exponent keeps its value, but most readers do not treat it as an integer.
        if (IsInteger(text) && !IsInteger(written)) return false;
        return SignificantDigits.Of(text).SameAs(SignificantDigits.Of(written));
    }

    /// <summary>The digits of a decimal number without leading and trailing zeros, and the magnitude of its first digit.</summary>
    private readonly ref struct SignificantDigits
    {
        private readonly ReadOnlySpan<byte> digits;
        private readonly long magnitude;

        private SignificantDigits(ReadOnlySpan<byte> digits, long magnitude)
        {
            this.digits = digits;
            this.magnitude = magnitude;
        }

        public static SignificantDigits Of(ReadOnlySpan<byte> text)
        {
            var mantissa = text.IndexOfAny((byte)'e', (byte)'E') is var exponentAt && exponentAt >= 0 ? text[..exponentAt] : text;
            if (!mantissa.IsEmpty && mantissa[0] == (byte)'-') mantissa = mantissa[1..];
            long exponent = 0;
            if (exponentAt >= 0)
            {
                // An exponent that overflows a long cannot belong to a finite, nonzero double. The exponent of zero is ignored.
                if (!long.TryParse(text[(exponentAt + 1)..], NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out exponent))
                    exponent = int.MaxValue;
                exponent = Math.Clamp(exponent, int.MinValue, int.MaxValue);
            }

            var point = mantissa.IndexOf((byte)'.');
            var whole = point < 0 ? mantissa.Length : point;
            var first = mantissa.IndexOfAnyInRange((byte)'1', (byte)'9');
            if (first < 0) return default;
            var last = mantissa.LastIndexOfAnyInRange((byte)'1', (byte)'9');
            var place = first < whole ? whole - first : whole - first + 1;
            return new SignificantDigits(mantissa[first..(last + 1)], place + exponent);
        }

        public bool SameAs(SignificantDigits other)
        {
            if (magnitude != other.magnitude) return false;
            var left = digits;
            var right = other.digits;
            while (true)
            {
                if (!left.IsEmpty && left[0] == (byte)'.') left = left[1..];
                if (!right.IsEmpty && right[0] == (byte)'.') right = right[1..];
                if (left.IsEmpty || right.IsEmpty) return left.IsEmpty && right.IsEmpty;
                if (left[0] != right[0]) return false;
                left = left[1..];
                right = right[1..];
            }
        }
    }
}
