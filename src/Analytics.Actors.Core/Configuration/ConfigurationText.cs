using System.Text;
using System.Text.Json;
using System.Text.Unicode;

namespace Analytics.Actors.Core.Configuration;

/// <summary>
/// Parses a configuration file as JSON. Comments and trailing commas are allowed, and the syntax is otherwise strict. All strings are
/// validated, so reading the returned document does not throw.
/// </summary>
internal static class ConfigurationText
{
    private const int DepthMax = 64;

    /// <summary>Parses the file. If the bytes are not valid JSON, reports a problem and returns null.</summary>
    public static JsonDocument? Parse(ReadOnlyMemory<byte> utf8, ConfigurationProblems problems)
    {
        if (utf8.Span.StartsWith("\uFEFF"u8)) utf8 = utf8[3..];
        if (!Utf8.IsValid(utf8.Span))
        {
            problems.AddForFile("The file must be UTF-8 text. Save it as UTF-8.");
            return null;
        }

        try
        {
            if (!TextsAreValid(utf8.Span, problems)) return null;
            return JsonDocument.Parse(utf8, new JsonDocumentOptions
            {
                CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true, MaxDepth = DepthMax,
            });
        }
        catch (JsonException exception)
        {
            var text = Encoding.UTF8.GetString(utf8.Span);
            var (line, column) = Place(exception, text);
            var shown = problems.Mask is null ? LineOf(text, line).Trim().ToString() : "";
            problems.Add(
                $"line {line}, column {column}", shown, $"must be valid JSON (// comments are allowed): {Reason(exception, text)}");
            return null;
        }
    }

    // An unpaired surrogate escape such as \ud800 is well-formed JSON, but reading the string later would throw.
    private static bool TextsAreValid(ReadOnlySpan<byte> utf8, ConfigurationProblems problems)
    {
        var reader = new Utf8JsonReader(utf8, new JsonReaderOptions
        {
            CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true, MaxDepth = DepthMax,
        });
        while (reader.Read())
        {
            if (reader.TokenType is not (JsonTokenType.String or JsonTokenType.PropertyName) || !reader.ValueIsEscaped) continue;
            try
            {
                reader.GetString();
            }
            catch (InvalidOperationException)
            {
                var line = utf8[..(int)reader.TokenStartIndex].Count((byte)'\n') + 1;
                var shown = problems.Mask is null ? LineOf(Encoding.UTF8.GetString(utf8), line).Trim().ToString() : "";
                problems.Add($"line {line}", shown, "must be valid Unicode, but a string contains an unpaired surrogate escape");
                return false;
            }
        }

        return true;
    }

    /// <summary>Returns the 1-based line and column of a parse error. The column counts characters, not bytes.</summary>
    /// <param name="text">The text that was parsed.</param>
    public static (int Line, int Column) Place(JsonException failure, string text)
    {
        var line = (int)(failure.LineNumber ?? 0) + 1;
        var column = 1;
        var bytes = failure.BytePositionInLine ?? 0;
        foreach (var rune in LineOf(text, line).EnumerateRunes())
        {
            if ((bytes -= rune.Utf8SequenceLength) < 0) break;
            column += rune.Utf16SequenceLength;
        }

        return (line, column);
    }

    /// <summary>Returns the message of a parse error without its position.</summary>
    public static string Reason(JsonException failure, string text)
    {
        var message = failure.Message;
        var place = message.IndexOf(" LineNumber:", StringComparison.Ordinal);
        var reason = place < 0 ? message : message[..place];
        var (number, column) = Place(failure, text);
        var line = LineOf(text, number);
        if (line.ContainsAny('“', '”'))
            return $"{reason} The line contains typographic quotes (“ ”), which do not delimit a string. Replace them with straight quotes (\").";

        // The parser names only the first byte of a character, which may be invisible or look like ASCII.
        var isAtOtherCharacter = column <= line.Length && !char.IsAscii(line[column - 1]);
        return isAtOtherCharacter
            ? $"{reason} The character \"{line[column - 1]}\" (U+{(int)line[column - 1]:X4}) is valid only in a string. Replace it with ASCII, or remove it."
            : reason;
    }

    private static ReadOnlySpan<char> LineOf(ReadOnlySpan<char> text, int line)
    {
        for (; line > 1; line--)
        {
            var end = text.IndexOf('\n');
            if (end < 0) return "";
            text = text[(end + 1)..];
        }

        var length = text.IndexOf('\n');
        return length < 0 ? text : text[..length];
    }
}
