using System.Globalization;
using System.Text;
using System.Text.Unicode;

namespace Analytics.Actors.Core.Records.Json;

/// <summary>
/// Repairs strings in JSON that was built by concatenation: raw line breaks, stray backslashes, truncated characters, and Python-style
/// single quotes. Unrecoverable characters become U+FFFD.
/// </summary>
internal static class StringRepair
{
    /// <summary>Returns the string as valid JSON, or null if it is already valid.</summary>
    /// <param name="quoted">The string with its matching quotes.</param>
    public static byte[]? Repair(ReadOnlySpan<byte> quoted)
    {
        if (quoted[0] == '"' && JsonScanner.SkipString(quoted, 0) == quoted.Length && Utf8.IsValid(quoted)) return null;
        var isPython = quoted[0] == '\'';
        var repaired = new List<byte>(quoted.Length + 16) { (byte)'"' };
        var inside = WithoutCutCharacter(quoted[1..^1], out var isCut);
        while (!inside.IsEmpty)
        {
            var length = 1;
            if (inside[0] < ' ') AddUnit(repaired, inside[0]);
            else if (inside[0] == '"') repaired.AddRange("\\\""u8);
            else if (inside[0] != '\\') repaired.Add(inside[0]);
            else length = RepairEscape(repaired, inside, isPython);
            inside = inside[length..];
        }

        if (isCut) repaired.AddRange("\uFFFD"u8);
        repaired.Add((byte)'"');
        return [.. repaired];
    }

    /// <summary>
    /// Creates the rejection for text that is not UTF-8. The detail names the probable encoding if the bytes suggest one.
    /// </summary>
    public static Rejection InvalidUtf8(string what, ReadOnlySpan<byte> text)
    {
        var areEven = text.ContainsAnyInRange((byte)0x80, (byte)0xFF);
        var areSingle = areEven;
        for (var rest = text; rest.IndexOfAnyInRange((byte)0x80, (byte)0xFF) is >= 0 and var start; )
        {
            rest = rest[start..];
            var length = rest.IndexOfAnyInRange((byte)0, (byte)0x7F) is >= 0 and var end ? end : rest.Length;
            areEven = areEven && length % 2 == 0 && !rest[..length].ContainsAnyInRange((byte)0x80, (byte)0xA0);
            areSingle = areSingle && length == 1;
            rest = rest[length..];
        }

        // In GBK, common Chinese characters are pairs of high bytes. In windows-1252, an accented letter is a single high byte between
        // ASCII bytes.
        var encoding = text.Count((byte)0) > text.Length / 4 ? "truncated UTF-16" : areEven ? "GBK" : areSingle ? "windows-1252" : null;
        return new Rejection("invalid-utf8",
            $"{what} is not valid UTF-8{(encoding is null ? "" : $" (probably {encoding})")}. Configure the producer to write UTF-8.");
    }

    /// <returns>The length of the escape sequence in bytes.</returns>
    private static int RepairEscape(List<byte> repaired, ReadOnlySpan<byte> inside, bool isPython)
    {
        var next = JsonScanner.At(inside, 1);
        if (next != 0 && "\"\\/bfnrt"u8.Contains(next))
        {
            repaired.AddRange(inside[..2]);
            return 2;
        }

        if (next == '\'')
        {
            repaired.Add(next);
            return 2;
        }

        if (JsonText.TryReadUnit(inside, out var unit))
        {
            var isPair = unit is >= 0xD800 and < 0xDC00 && JsonText.TryReadUnit(inside[6..], out var low) && low is >= 0xDC00 and <= 0xDFFF;
            if (isPair || unit is < 0xD800 or > 0xDFFF) repaired.AddRange(inside[..(isPair ? 12 : 6)]);
            else repaired.AddRange("\uFFFD"u8);
            return isPair ? 12 : 6;
        }

        var digits = isPython && next == 'x' && inside.Length >= 4 ? inside[2..4] : default;
        if (int.TryParse(digits, NumberStyles.HexNumber, CultureInfo.InvariantCulture, out var code))
        {
            AddUnit(repaired, code);
            return 4;
        }

        repaired.AddRange("\\\\"u8);
        return 1;
    }

    private static void AddUnit(List<byte> to, int unit) => to.AddRange(Encoding.ASCII.GetBytes($"\\u{unit:x4}"));

    // A string that was truncated to a byte limit may end inside its last character. If the rest of the string is ASCII, assume another
    // encoding instead.
    private static ReadOnlySpan<byte> WithoutCutCharacter(ReadOnlySpan<byte> text, out bool isCut)
    {
        var start = text.Length - 1;
        while (start > text.Length - 3 && start > 0 && (text[start] & 0xC0) == 0x80) start--;
        isCut = start > 0 && !Ascii.IsValid(text[..start])
            && Rune.DecodeFromUtf8(text[start..], out _, out _) == System.Buffers.OperationStatus.NeedMoreData;
        return isCut ? text[..start] : text;
    }
}
