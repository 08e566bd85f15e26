using System.Text;

namespace Analytics.Actors.Core.Literals;

/// <summary>Helpers for strings that appear where another type is expected: trims padding, and recognizes placeholders for a missing value.</summary>
internal static class LenientText
{
    // Whitespace and control characters, including the zero byte that terminates C strings.
    private static readonly byte[] Padding = [.. Enumerable.Range(0, ' ' + 1).Select(character => (byte)character), 0x7F];

    // Unicode spaces and the byte order mark.
    private static readonly byte[][] WideBlanks = [.. "\uFEFF\u00A0\u3000\u200B\u2009\u202F".Select(blank => Encoding.UTF8.GetBytes(blank.ToString()))];

    private static readonly byte[][] Placeholders =
        [.. new[] { "null", "(null)", "none", "nil", "undefined", "n/a", "#n/a", "na" }.Select(Encoding.UTF8.GetBytes)];

    private static readonly byte[][] NonFiniteNames = [.. new[] { "nan", "inf", "infinity" }.Select(Encoding.UTF8.GetBytes)];

    public static ReadOnlySpan<byte> Trim(ReadOnlySpan<byte> text)
    {
        while (true)
        {
            var length = text.Length;
            text = text.Trim(Padding);
            foreach (var blank in WideBlanks)
            {
                if (text.StartsWith(blank)) text = text[blank.Length..];
                if (text.EndsWith(blank)) text = text[..^blank.Length];
            }

            if (text.Length == length) return text;
        }
    }

    /// <summary>True if the text can only mean a missing value where a number, a list or an object is expected.</summary>
    /// <param name="text">The trimmed text.</param>
    public static bool IsPlaceholder(ReadOnlySpan<byte> text)
    {
        if (text.IsEmpty || IsNonFinite(text)) return true;
        foreach (var placeholder in Placeholders)
            if (Ascii.EqualsIgnoreCase(text, placeholder)) return true;
        // A run of dashes, such as "--" or "—", is also a placeholder.
        foreach (var character in Encoding.UTF8.GetString(text[..Math.Min(text.Length, 16)]))
            if (character is not ('-' or '\u2013' or '\u2014')) return false;
        return text.Length <= 16;
    }

    /// <summary>Converts an unquoted Python or JavaScript literal to JSON. Returns null if the literal is unknown.</summary>
    public static byte[]? ReadLiteral(ReadOnlySpan<byte> word) =>
        IsNonFinite(word) || word.SequenceEqual("None"u8) || word.SequenceEqual("undefined"u8) ? "null"u8.ToArray()
        : word.SequenceEqual("True"u8) ? "true"u8.ToArray() : word.SequenceEqual("False"u8) ? "false"u8.ToArray() : null;

    /// <summary>Converts JSON from UTF-16 to UTF-8. Returns null if the first bytes do not indicate UTF-16.</summary>
    public static byte[]? FromUtf16(ReadOnlySpan<byte> json)
    {
        if (json.Length < 4 || json.Length % 2 != 0) return null;
        var isBigEndian = json.StartsWith((byte[])[0xFE, 0xFF]) || (json[0] == 0 && json[1] != 0 && json[2] == 0 && json[3] != 0);
        if (!isBigEndian && !json.StartsWith((byte[])[0xFF, 0xFE]) && !(json[0] != 0 && json[1] == 0 && json[2] != 0 && json[3] == 0)) return null;
        return Encoding.UTF8.GetBytes((isBigEndian ? Encoding.BigEndianUnicode : Encoding.Unicode).GetString(json));
    }

    /// <summary>True for the usual spellings of non-finite numbers, such as NaN, -Infinity and inf.</summary>
    public static bool IsNonFinite(ReadOnlySpan<byte> word)
    {
        if (word.Length > 1 && word[0] is (byte)'+' or (byte)'-') word = word[1..];
        foreach (var other in NonFiniteNames)
            if (Ascii.EqualsIgnoreCase(word, other)) return true;
        return false;
    }
}
