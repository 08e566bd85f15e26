using System.Globalization;
using System.Text;
using System.Text.Unicode;

namespace Analytics.Actors.Node.Texts;

/// <summary>
/// Detects the encoding of a user's file. All encoding detection happens here. A file is decoded if it has a byte-order mark, if only one
/// encoding fits, or if the user names the encoding. Otherwise it is rejected and the likely encoding is suggested, because a wrong guess
/// would produce plausible ids that match no station.
/// </summary>
internal static class TextEncodings
{
    /// <summary>The encoding names that the option accepts, for error messages.</summary>
    public const string Known =
        "utf-8, utf-16, gbk, gb2312, gb18030, windows-1252, latin1, or another code page, such as big5 or windows-1251";

    private const string Gbk = "GBK";
    private const string Western = "WINDOWS-1252";

    // This many consecutive UTF-16 characters made of ASCII bytes are not Chinese. They are appended text in another encoding.
    private const int MaxAsciiPairs = 16;

    private static ReadOnlySpan<byte> Strange => [0x81, 0x82, 0x83, 0x84, 0x86, 0x87, 0x88, 0x89, 0x8B, 0x8D, 0x8F, 0x90, 0x98, 0x9B, 0x9D];

    /// <summary>Returns whether the name is a known encoding, in any common spelling.</summary>
    public static bool IsKnown(string name) => Find(name) is not null;

    /// <param name="named">The encoding that the user specified, if any. A byte-order mark takes precedence.</param>
    /// <exception cref="NotReadableException">The bytes are not text, or their encoding is ambiguous.</exception>
    public static string Decode(ReadOnlySpan<byte> bytes, string? named = null)
    {
        if (DetectBom(bytes) is var (marked, length)) return DecodeStrict(marked, bytes[length..]);
        if (named is not null && !IsUtf(named)) return Legacy(bytes, named);
        if (Unmarked16(bytes) is { } wide) return DecodeStrict(wide, bytes);
        if (named is not null && Find(named) is { } known && known.CodePage != Encoding.UTF8.CodePage) return DecodeStrict(known, bytes);
        if (!Utf8.IsValid(bytes)) throw NotUtf8(bytes);
        if (bytes.IndexOf((byte)0) is var zero and >= 0) throw At(bytes, zero, "found a NUL byte, so this is not a text file");
        if (named is null && CheckAmbiguous(bytes) is { } doubt) throw doubt;
        return Encoding.UTF8.GetString(bytes);
    }

    /// <summary>
    /// Returns the byte order mark that selects the encoding of a file with this beginning, and the line ends in that encoding.
    /// </summary>
    public static (byte[] Mark, byte[] LineFeed, byte[] CarriageReturn) Framing(ReadOnlySpan<byte> beginning, string? named)
    {
        var encoding = DetectBom(beginning)?.Encoding
            ?? (named is not null && !IsUtf(named)
                ? null : Unmarked16(beginning) ?? (named is null ? null : Find(named) as UnicodeEncoding));
        return encoding is null
            ? ([], [(byte)'\n'], [(byte)'\r']) : (encoding.GetBytes("\uFEFF"), encoding.GetBytes("\n"), encoding.GetBytes("\r"));
    }

    private static (Encoding Encoding, int Length)? DetectBom(ReadOnlySpan<byte> bytes) =>
        bytes.StartsWith((ReadOnlySpan<byte>)[0xEF, 0xBB, 0xBF]) ? (Encoding.UTF8, 3)
        : bytes.StartsWith((ReadOnlySpan<byte>)[0xFF, 0xFE, 0, 0]) ? (Encoding.UTF32, 4)
        : bytes.StartsWith((ReadOnlySpan<byte>)[0xFF, 0xFE]) ? (Encoding.Unicode, 2)
        : bytes.StartsWith((ReadOnlySpan<byte>)[0xFE, 0xFF]) ? (Encoding.BigEndianUnicode, 2)
        : bytes.StartsWith((ReadOnlySpan<byte>)[0x84, 0x31, 0x95, 0x33]) ? (Find("gb18030")!, 4)
        : null;

    // Machine-readable text contains spaces, quotes and digits. In UTF-16, each of them has a zero byte on the same side.
    private static Encoding? Unmarked16(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length % 2 != 0) return null;
        var little = 0;
        var big = 0;
        var begin = bytes[..Math.Min(bytes.Length, 4096)];
        for (var index = 0; index + 1 < begin.Length; index += 2)
        {
            if (begin[index + 1] == 0 && IsAscii(begin[index])) little++;
            if (begin[index] == 0 && IsAscii(begin[index + 1])) big++;
        }

        var least = Math.Max(1, begin.Length / 16);
        return little > Math.Max(4 * big, least) ? Encoding.Unicode : big > Math.Max(4 * little, least) ? Encoding.BigEndianUnicode : null;
    }

    private static string DecodeStrict(Encoding encoding, ReadOnlySpan<byte> bytes)
    {
        if (encoding is UnicodeEncoding) CheckWide(encoding.GetString(bytes));
        var strict = (Encoding)encoding.Clone();
        strict.DecoderFallback = DecoderFallback.ExceptionFallback;
        try
        {
            return strict.GetString(bytes);
        }
        catch (DecoderFallbackException broken)
        {
            // NotUtf8 finds the position and also inspects the following bytes.
            if (encoding is UTF8Encoding) throw NotUtf8(bytes);
            throw At(encoding.GetString(bytes[..Math.Clamp(broken.Index, 0, bytes.Length)]),
                $"invalid {encoding.WebName} character. The file is truncated or has another encoding");
        }
    }

    private static void CheckWide(string text)
    {
        var run = 0;
        for (var index = 0; index < text.Length; index++)
        {
            run = IsAscii((byte)text[index]) && IsAscii((byte)(text[index] >> 8)) ? run + 1 : 0;
            if (run == MaxAsciiPairs)
                throw At(text.AsSpan(0, index + 1 - run),
                    "the encoding changes here from UTF-16 to another encoding. Convert each file to UTF-8 before you concatenate them");
        }
    }

    private static string Legacy(ReadOnlySpan<byte> bytes, string name)
    {
        var encoding = Find(name)!;
        // Reject lines that are already UTF-8, because they would be garbled. Concatenated files can mix encodings, so check each line.
        for (var at = 0; at < bytes.Length;)
        {
            var end = bytes[at..].IndexOf((byte)'\n') is var length and >= 0 ? at + length : bytes.Length;
            var line = bytes[at..end];
            if (!Ascii.IsValid(line) && Utf8.IsValid(line)
                && (encoding.IsSingleByte
                    || line.ContainsAnyInRange((byte)0xE0, (byte)0xF4) && Encoding.UTF8.GetCharCount(line) < line.Length - 2))
                throw At(bytes, at + line.IndexOfAnyInRange((byte)0x80, (byte)0xFF), $"the text is UTF-8, not {name}. Omit --encoding");
            at = end + 1;
        }

        var text = DecodeStrict(encoding, bytes);
        // Bytes that the code page does not assign decode to control characters.
        var free = text.AsSpan().IndexOfAnyInRange('\u0080', '\u009F');
        return free < 0 ? text : throw At(text.AsSpan(0, free), $"invalid {name} character. The file has another encoding");
    }

    private static NotReadableException NotUtf8(ReadOnlySpan<byte> bytes)
    {
        var at = 0;
        while (Rune.DecodeFromUtf8(bytes[at..], out _, out var length) == System.Buffers.OperationStatus.Done) at += length;
        var rest = bytes[at..];
        if (rest.Length < 4 && rest[0] >= 0xC2 && Rune.DecodeFromUtf8(rest, out _, out _) == System.Buffers.OperationStatus.NeedMoreData
            && bytes[..at].IndexOfAnyInRange((byte)0x80, (byte)0xFF) >= 0)
            return At(bytes, at, "the file is truncated in the middle of a character");
        if (rest.StartsWith((ReadOnlySpan<byte>)[0xFF, 0xFE]) || rest.StartsWith((ReadOnlySpan<byte>)[0xFE, 0xFF]))
            return At(bytes, at, "the encoding changes here to UTF-16. Convert each file to UTF-8 before you concatenate them");
        var likely = Likely(rest);
        return At(bytes, at,
            likely is null
                ? "the text is not UTF-8, and its encoding cannot be detected. Save the file as UTF-8"
                : $"the text is not UTF-8 and appears to be {(likely == Western ? "Windows-1252 (Western European)" : likely)}", likely);
    }

    // Chinese text consists of pairs of high bytes, mostly common characters. Western accented letters appear between ASCII letters.
    private static string? Likely(ReadOnlySpan<byte> bytes)
    {
        var chinese = 0;
        var western = 0;
        var other = 0;
        bytes = bytes[..Math.Min(bytes.Length, 65_536)];
        for (var index = 0; index < bytes.Length;)
        {
            var begun = index;
            while (index < bytes.Length && bytes[index] >= 0x80) index++;
            var run = bytes[begun..index];
            if (run.Length == 0)
            {
                index++;
                continue;
            }

            var isWithinWord = begun > 0 && char.IsAsciiLetterLower((char)bytes[begun - 1])
                || index < bytes.Length && char.IsAsciiLetterLower((char)bytes[index]);
            // These bytes are unassigned in Windows-1252, or are symbols that rarely occur in text.
            if (run.IndexOfAny(Strange) >= 0) other++;
            // Pinyin letters, such as u with a diaeresis.
            else if (run is [0xA8, _]) chinese++;
            else if (run.Length == 1 || run.Length == 2 && isWithinWord) western++;
            else if (run.Length % 2 != 0) other++;
            else if (Pairs(run) is var (common, rare)) chinese += common > 0 ? 2 : rare == 1 ? 1 : 0;
        }

        return chinese > western + other ? Gbk : western >= other ? Western : null;
    }

    private static (int Common, int Rare) Pairs(ReadOnlySpan<byte> run)
    {
        var common = 0;
        var rare = 0;
        for (var index = 0; index + 1 < run.Length; index += 2)
        {
            if (run[index] is >= 0xB0 and <= 0xD7 or 0xA1 or 0xA3 && run[index + 1] >= 0xA1) common++;
            else rare++;
        }

        return (common, rare);
    }

    // A few common Chinese characters in GBK are also valid UTF-8. They decode to letters of scripts that such files never contain.
    private static NotReadableException? CheckAmbiguous(ReadOnlySpan<byte> bytes)
    {
        var found = -1;
        for (var index = 0; index < bytes.Length; index++)
        {
            if (bytes[index] < 0x80) continue;
            // A longer UTF-8 sequence is not Chinese text in GBK.
            if (bytes[index] >= 0xE0 || bytes[index + 1] < 0xA1 || bytes[index] > 0xD7) return null;
            if (bytes[index] is >= 0xC6 and <= 0xCD or >= 0xD4 && found < 0) found = index;
            index++;
        }

        if (found < 0) return null;
        var chinese = Find(Gbk)!.GetString(bytes.Slice(found, 2));
        return At(bytes, found,
            $"the encoding is ambiguous without a byte-order mark: the text is \"{chinese}\" in GBK and "
            + $"\"{Encoding.UTF8.GetString(bytes.Slice(found, 2))}\" in UTF-8", Gbk);
    }

    private static NotReadableException At(ReadOnlySpan<byte> bytes, int index, string why, string? likely = null) =>
        At(Encoding.UTF8.GetString(bytes[..index]), why, likely);

    private static NotReadableException At(ReadOnlySpan<char> before, string why, string? likely = null)
    {
        // Classic Mac OS files end lines with a lone carriage return.
        var lineEnd = before.Contains('\n') ? '\n' : '\r';
        return new NotReadableException(before.Count(lineEnd) + 1, before.Length - before.LastIndexOf(lineEnd), why, likely);
    }

    private static bool IsAscii(byte value) => value is >= 0x20 and < 0x7F or (byte)'\n' or (byte)'\r' or (byte)'\t';

    private static bool IsUtf(string name) => Find(name) is UnicodeEncoding or UTF8Encoding or UTF32Encoding;

    private static Encoding? Find(string name)
    {
        var plain = string.Concat(name.Where(char.IsAsciiLetterOrDigit)).ToLowerInvariant();
        switch (plain)
        {
            case "utf8" or "utf8sig" or "utf8bom": return Encoding.UTF8;
            case "utf16" or "utf16le" or "unicode" or "ucs2": return Encoding.Unicode;
            case "utf16be": return Encoding.BigEndianUnicode;
            // Each of these encodings is a subset of the next, and users rarely know which one they have.
            case "gb2312" or "gbk" or "gb18030" or "cp936" or "936" or "ms936" or "windows936" or "euccn": return CodePage(54936);
            // Files that users call Latin-1 either contain Windows-1252 characters or contain no bytes on which the two encodings differ.
            case "latin1" or "l1" or "iso88591" or "ansi1252" or "1252" or "cp1252" or "windows1252": return CodePage(1252);
        }

        if (plain.StartsWith("utf", StringComparison.Ordinal)) return null;
        var number = plain.AsSpan(
            plain.StartsWith("cp", StringComparison.Ordinal) ? 2 : plain.StartsWith("windows", StringComparison.Ordinal) ? 7 : 0);
        if (int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var page)) return CodePage(page);
        try
        {
            return CodePagesEncodingProvider.Instance.GetEncoding(name.Trim());
        }
        catch (ArgumentException)
        {
            return null;
        }
    }

    private static Encoding? CodePage(int number)
    {
        try
        {
            return number is > 0 and < 65_536 ? CodePagesEncodingProvider.Instance.GetEncoding(number) : null;
        }
        catch (Exception none) when (none is ArgumentException or NotSupportedException)
        {
            return null;
        }
    }
}
