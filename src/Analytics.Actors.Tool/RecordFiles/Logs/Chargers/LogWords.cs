using System.Text.RegularExpressions;
using Analytics.Actors.Charging.Logs;

namespace Analytics.Actors.Tool.RecordFiles.Logs.Chargers;

/// <summary>The position of a word in the text around a frame. Times and the usual words of logs are not counted.</summary>
/// <param name="Field">The name of the field whose value is the word, or null.</param>
/// <param name="Index">The position from the beginning of the prefix or the suffix, or a negative position from the end of the
/// prefix.</param>
/// <param name="JoinsWords">True if words with one space between them count as one word.</param>
internal readonly record struct WordPlace(string? Field, int Index = 0, bool IsInSuffix = false, bool JoinsWords = false)
{
    public string? Read(in LogEntry entry)
    {
        foreach (var word in LogWords.Of(entry, JoinsWords))
            if (word.Place == this) return word.Text;
        return null;
    }
}

/// <param name="Hint">The name of the field, or else the word directly in front of it.</param>
internal readonly record struct LogWord(WordPlace Place, string Text, string Hint);

/// <summary>Splits the text around a frame into the words that may be a charger id.</summary>
internal static partial class LogWords
{
    private const string WordCharacter = """[^\s\[\](){}<>|,;=:"']""";

    /// <summary>Returns each word once for each of its places.</summary>
    public static List<LogWord> Of(in LogEntry entry, bool joinsWords)
    {
        List<LogWord> found = [];
        foreach (var isInSuffix in (ReadOnlySpan<bool>)[false, true])
        {
            var words = Split(LogTimes.Remove(isInSuffix ? entry.Suffix : entry.Prefix), joinsWords);
            var count = words.Count(word => word.Place.Field is null);
            var index = 0;
            foreach (var word in words)
            {
                if (word.Place.Field is not null)
                {
                    if (!joinsWords) found.Add(word);
                    continue;
                }

                if (!isInSuffix) found.Add(word with { Place = new WordPlace(null, index - count, false, joinsWords) });
                found.Add(word with { Place = new WordPlace(null, index++, isInSuffix, joinsWords) });
            }
        }

        return found;
    }

    private static List<LogWord> Split(string text, bool joinsWords)
    {
        List<LogWord> words = [];
        var previous = (Text: "", End: -2);
        var joinableEnd = -2;
        foreach (Match match in Word().Matches(text))
        {
            var field = match.Groups["field"] is { Success: true } name ? name.Value : null;
            var word = match.Groups["word"].Value.Trim('-', '.', '/', ' ');
            // An MQTT topic names the direction beside the charger.
            if (word.Split('/') is [_, _, ..] levels && levels.Any(level => level is "in" or "out"))
                word = string.Join('/', levels.Where(level => level is not ("cs" or "cp") && !LoggedIds.IsLogWord(level)));
            if (!LoggedIds.IsLogWord(word))
            {
                if (joinsWords && field is null && match.Index == joinableEnd + 1 && text[joinableEnd] == ' ')
                    words[^1] = words[^1] with { Text = $"{words[^1].Text} {word}" };
                else
                    words.Add(new LogWord(new WordPlace(field), word, field ?? (match.Index == previous.End + 1 ? previous.Text : "")));
                joinableEnd = field is null ? match.Index + match.Length : -2;
            }

            previous = (word, match.Index + match.Length);
        }

        return words;
    }

    // A short text in quotes is one value. A longer one is a message with words of its own.
    [GeneratedRegex($$"""
        (?<field>{{WordCharacter}}+)(?:=|":[ ]?)(?:"(?<word>[^":]{0,64})"|(?<word>{{LoggedIds.Mac}}|{{WordCharacter}}+))
        | (?<word>{{LoggedIds.Mac}}|{{WordCharacter}}+)
        """, RegexOptions.IgnorePatternWhitespace | RegexOptions.ExplicitCapture)]
    private static partial Regex Word();
}
