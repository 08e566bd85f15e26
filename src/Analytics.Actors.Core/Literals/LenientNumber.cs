using System.Globalization;
using System.Text;

namespace Analytics.Actors.Core.Literals;

/// <summary>
/// Parses numbers in strings in the formats of many locales: 3.5, 3,5, 1,234.5, 1.234,5, 1 234, or full-width digits. Ambiguous strings are rejected:
/// 1,234 can mean 1.234 or 1234.
/// </summary>
internal static class LenientNumber
{
    // Longer than any real number. The limit bounds the work for text that is not a number.
    private const int LengthMax = 512;

    /// <summary>Returns the number as JSON with its exact digits, or null if the text is not a number or is ambiguous.</summary>
    /// <param name="text">The trimmed text.</param>
    public static byte[]? Read(ReadOnlySpan<byte> text)
    {
        if (text.Length > LengthMax) return null;
        Span<char> chars = stackalloc char[LengthMax];
        var length = 0;
        while (!text.IsEmpty)
        {
            Rune.DecodeFromUtf8(text, out var rune, out var count);
            if (Plain(rune) is not { } plain) return null;
            chars[length++] = plain;
            text = text[count..];
        }

        return Read(chars[..length]);
    }

    private static char? Plain(Rune rune) => rune.Value switch
    {
        >= '0' and <= '9' or '.' or ',' or '+' or '-' or '\'' or ' ' or 'e' or 'E' => (char)rune.Value,
        0xFF0E => '.',
        0xFF0C => ',',
        0xFF0B => '+',
        0xFF0D or 0x2212 => '-',
        0x2019 => '\'',
        0xA0 or 0x2009 or 0x202F or 0x3000 => ' ',
        _ => Rune.GetUnicodeCategory(rune) == UnicodeCategory.DecimalDigitNumber ? (char)('0' + (int)Rune.GetNumericValue(rune)) : null,
    };

    private static byte[]? Read(ReadOnlySpan<char> text)
    {
        var isNegative = text.StartsWith('-');
        if (isNegative || text.StartsWith('+')) text = text[1..];
        var exponent = text.IndexOfAny('e', 'E') is var exponentAt && exponentAt >= 0 ? text[exponentAt..] : default;
        if (exponentAt >= 0) text = text[..exponentAt];
        if (!exponent.IsEmpty && !AreDigits(exponent.Length > 2 && exponent[1] is '+' or '-' ? exponent[2..] : exponent[1..])) return null;

        if (!TryFindPoint(text, out var point)) return null;
        var whole = point < 0 ? text : text[..point];
        var fraction = point < 0 ? default : text[(point + 1)..];
        if (!fraction.IsEmpty && !AreDigits(fraction)) return null;
        Span<char> digits = stackalloc char[whole.Length];
        if (!TryJoin(whole, point < 0 ? '\0' : text[point], digits, out var count) || count + fraction.Length == 0) return null;
        var integer = digits[..count].TrimStart('0');
        var number = string.Concat(isNegative ? "-" : "", integer.IsEmpty ? "0" : integer, fraction.IsEmpty ? "" : ".", fraction);
        return Encoding.ASCII.GetBytes(string.Concat(number, exponent));
    }

    /// <summary>Finds the decimal separator, or -1 if there is none. Returns false if it could also be a thousands separator.</summary>
    private static bool TryFindPoint(ReadOnlySpan<char> text, out int point)
    {
        point = text.LastIndexOfAny('.', ',');
        if (point < 0) return true;
        var separator = text[point];
        var isAlone = text.IndexOf(separator) == point;
        var hasOther = text[..point].IndexOfAny(separator == '.' ? ',' : '.', ' ', '\'') >= 0;
        if (!isAlone)
        {
            // A separator that appears twice is a thousands separator, and no other kind of separator may appear with it.
            point = -1;
            return !hasOther;
        }

        // A single point is always a decimal point, because programs write it that way. A comma followed by three digits is ambiguous.
        return separator == '.' || hasOther || point > 3 || point == 0 || text[0] == '0' || text.Length - point - 1 != 3;
    }

    /// <summary>Joins groups of three digits. The first group may be shorter.</summary>
    private static bool TryJoin(ReadOnlySpan<char> whole, char point, Span<char> digits, out int count)
    {
        count = 0;
        if (whole.IsEmpty) return true;
        var first = whole.IndexOfAny(".,' ");
        if (first < 0)
        {
            whole.CopyTo(digits);
            count = whole.Length;
            return AreDigits(whole);
        }

        var separator = whole[first];
        if (separator == point || first is 0 or > 3) return false;
        foreach (var range in whole.Split(separator))
        {
            var group = whole[range];
            if (!AreDigits(group) || (count > 0 && group.Length != 3)) return false;
            group.CopyTo(digits[count..]);
            count += group.Length;
        }

        return true;
    }

    private static bool AreDigits(ReadOnlySpan<char> text) => !text.IsEmpty && !text.ContainsAnyExceptInRange('0', '9');
}
