using System.Text;
using System.Text.RegularExpressions;

namespace Analytics.Actors.Node.Texts;

/// <summary>
/// Normalizes hand-typed or pasted JSON. Outside strings, it converts Unicode whitespace, typographic quotes and full-width punctuation to
/// their ASCII equivalents. Each character is replaced by exactly one character, so line and column numbers are preserved.
/// </summary>
internal static partial class JsonNormalizer
{
    private const string Curly = "“”„‟″＂";

    /// <param name="isSequence">Whether the text is a sequence of values, as in a record file. If so, commas and comments between the
    /// values are removed. So are trailing commas before a closing bracket, which would otherwise end up in a record.</param>
    /// <exception cref="NotReadableException">The end of a string is ambiguous.</exception>
    public static string Normalize(string text, bool isSequence = false) => Normalize(text, isSequence, out _);

    /// <summary>
    /// Normalizes a sequence of values that arrives in chunks of whole lines. Each returned chunk ends between two values.
    /// </summary>
    /// <exception cref="NotReadableException">The end of a string is ambiguous, or a value exceeds the limit.</exception>
    public static IEnumerable<string> NormalizeSequence(IEnumerable<string> chunks, TextLimit limit)
    {
        var pending = new StringBuilder();
        var lines = 0;
        var retryAt = 0L;
        foreach (var chunk in chunks)
        {
            // Waiting until an unfinished value has doubled keeps the work linear.
            if (pending.Append(chunk).Length < retryAt) continue;
            var whole = NormalizePending(out var length)[..length];
            pending.Remove(0, length);
            lines += whole.AsSpan().Count('\n');
            retryAt = Math.Min(2L * pending.Length, limit.BytesMax + 1L);
            yield return whole;
            if (pending.Length > limit.BytesMax) throw new NotReadableException(lines + 1, 1, limit.Problem);
        }

        yield return NormalizePending(out _);

        string NormalizePending(out int length)
        {
            try
            {
                return Normalize(pending.ToString(), isSequence: true, out length);
            }
            catch (NotReadableException wrong)
            {
                throw wrong.After(lines);
            }
        }
    }

    // wholeLength is the position after the last line end that is outside all values and comments.
    private static string Normalize(string text, bool isSequence, out int wholeLength)
    {
        wholeLength = 0;
        char[]? plain = null;
        var depth = 0;
        var comma = -1;
        for (var index = 0; index < text.Length; index++)
        {
            var character = text[index];
            if (character is '"' || Curly.Contains(character, StringComparison.Ordinal))
            {
                comma = -1;
                var end = character == '"' ? End(text, index) : CurlyEnd(text, index);
                if (character != '"')
                {
                    Changed()[index] = '"';
                    Changed()[end] = '"';
                }

                index = end;
                continue;
            }

            if ((!isSequence || depth == 0) && character == '/' && index + 1 < text.Length && text[index + 1] is '/' or '*')
            {
                var isLine = text[index + 1] == '/';
                var end = text.IndexOf(isLine ? "\n" : "*/", index + 2, StringComparison.Ordinal);
                end = end < 0 ? text.Length : end;
                var last = Math.Min(isLine ? end - 1 : end + 1, text.Length - 1);
                // The JSON reader rejects U+2028 and U+2029 in comments as line breaks, and it accepts no comments between records.
                for (var at = index; at <= last; at++) if (text[at] is '\u2028' or '\u2029' || isSequence && text[at] != '\n')
                    Changed()[at] = ' ';
                index = last;
                continue;
            }

            var ascii = ToAscii(character);
            if (ascii != character) Changed()[index] = ascii;
            if (ascii == '\n' && depth == 0) wholeLength = index + 1;
            if (ascii is ' ' or '\n' or '\t' or '\r') continue;
            if (ascii is '{' or '[') depth++;
            else if (ascii is '}' or ']')
            {
                depth = Math.Max(0, depth - 1);
                if (isSequence && comma >= 0) Changed()[comma] = ' ';
            }

            comma = ascii == ',' ? index : -1;
            if (isSequence && ascii == ',' && depth <= 0) Changed()[index] = ' ';
        }

        return plain is null ? text : new string(plain);

        char[] Changed() => plain ??= text.ToCharArray();
    }

    private static char ToAscii(char character) => character switch
    {
        < '\u0080' => character,
        '，' => ',',
        '：' => ':',
        '｛' => '{',
        '｝' => '}',
        '［' => '[',
        '］' => ']',
        // Byte order marks, direction marks and zero-width characters.
        '\uFEFF' or '\u2060' or '\u180E' or (>= '\u200B' and <= '\u200F') or (>= '\u202A' and <= '\u202E') => ' ',
        _ => char.IsWhiteSpace(character) ? ' ' : character,
    };

    // A string cannot span lines. The JSON reader reports an unterminated string.
    private static int End(string text, int begin)
    {
        var index = begin + 1;
        for (; index < text.Length && text[index] is not ('"' or '\n'); index++) if (text[index] == '\\') index++;
        return Math.Min(index, text.Length - 1);
    }

    // The end is unambiguous if the next quote is typographic and the following character may follow a string.
    private static int CurlyEnd(string text, int begin)
    {
        var end = begin + 1;
        while (end < text.Length && text[end] is not ('"' or '\n' or '\\') && !Curly.Contains(text[end], StringComparison.Ordinal)) end++;
        var next = end + 1;
        while (next < text.Length && ToAscii(text[next]) is ' ' or '\n' or '\t') next++;
        if (end < text.Length && Curly.Contains(text[end], StringComparison.Ordinal)
            && (next >= text.Length || ToAscii(text[next]) is ',' or ':' or '}' or ']' or '/'))
            return end;
        var before = text.AsSpan(0, begin);
        throw new NotReadableException(
            before.Count('\n') + 1, begin - before.LastIndexOf('\n'),
            $"the string starts with the typographic quote {text[begin]}, and its end is ambiguous. Enclose the string in straight quotes (\")");
    }

    /// <summary>
    /// Replaces the NaN and Infinity literals that Python and other producers write with null, as nodes do when they read a record.
    /// </summary>
    public static string ReplaceNonFinite(string text) =>
        !text.Contains("nan", StringComparison.OrdinalIgnoreCase) && !text.Contains("inf", StringComparison.OrdinalIgnoreCase) ? text
        : StringOrNonFinite().Replace(text, found => found.Value[0] == '"' ? found.Value : "null");

    [GeneratedRegex("""
        "(?>(?:[^"\\]|\\.)*)"?|(?<![\w.])[-+]?(?:nan|inf|infinity)(?!\w)
        """, RegexOptions.IgnoreCase | RegexOptions.CultureInvariant | RegexOptions.Singleline | RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex StringOrNonFinite();
}
