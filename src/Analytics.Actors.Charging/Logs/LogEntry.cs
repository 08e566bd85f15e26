using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Analytics.Actors.Core.Records.Lenient;

namespace Analytics.Actors.Charging.Logs;

/// <summary>An OCPP-J frame with the text that a log has around it.</summary>
/// <param name="Frame">It may be truncated or invalid, and then becomes a dead letter.</param>
internal readonly partial record struct LogEntry(string Prefix, string Frame, string Suffix)
{
    /// <summary>The limit of the prefix and of the suffix.</summary>
    public const int ContextCharsMax = 512;

    // A shipper may put the line of a logger that quotes its messages into a JSON string.
    private const int QuotingsMax = 3;

    private const int FailureCharsMax = 80;

    public string Text => string.Concat(Prefix, Frame, Suffix);

    /// <summary>False if only spaces and punctuation surround the frame.</summary>
    public bool HasContext => Prefix.Any(char.IsLetterOrDigit) || Suffix.Any(char.IsLetterOrDigit);

    // An entry that reports a failure quotes a frame that was not sent, or that has its own entry. An error frame is the failure itself.
    private bool IsQuoted =>
        Failure().IsMatch(Prefix.AsSpan(Math.Max(0, Prefix.Length - FailureCharsMax))) && !Frame.AsSpan(1).TrimStart().StartsWith('4');

    /// <summary>Returns the frames of a log entry, also if their quotes are escaped. The time is linear in its length.</summary>
    /// <param name="openStart">The index in the text without colors of a frame that may continue in the next line, or -1.</param>
    public static IReadOnlyList<LogEntry> Find(string text, out int openStart)
    {
        text = WithoutColors(text);
        var entries = FindPlain(text, out openStart);
        for (var level = 0; entries.Count == 0 && level < QuotingsMax && EscapedStart().IsMatch(text); level++)
        {
            text = WithoutColors(Escape().Replace(text, Unescape));
            entries = FindPlain(text, out _);
            openStart = -1;
        }

        return entries;
    }

    /// <summary>Returns the index of the first frame whose quotes are not escaped, or -1.</summary>
    public static int IndexOfPlainFrame(ReadOnlySpan<char> text)
    {
        var starts = FrameStart().EnumerateMatches(text);
        return starts.MoveNext() ? starts.Current.Index : -1;
    }

    public static string WithoutColors(string line) =>
        line.Contains('\u001b', StringComparison.Ordinal) ? ColorCode().Replace(line, "") : line;

    private static List<LogEntry> FindPlain(string text, out int openStart)
    {
        openStart = -1;
        List<LogEntry> found = [];
        var end = 0;
        var entryStart = 0;
        for (var distance = IndexOfFirstFrame(text); distance >= 0; distance = IndexOfPlainFrame(text.AsSpan(end)))
        {
            var start = end + distance;
            var prefix = text[Math.Max(end, start - ContextCharsMax)..start];
            if (found.Count > 0 && FirstBoundary().IsMatch(text.AsSpan(end, distance))) EndEntry();
            if (LastBoundary().Match(prefix) is { Success: true } boundary) prefix = prefix[(boundary.Index + 1)..];
            // A call and its result may share one time and one charger id.
            if (found.Count > entryStart && !BeginsEntry(prefix)) prefix = found[^1].Prefix;
            else entryStart = found.Count;
            var scanner = default(FrameScanner);
            end = start + scanner.Scan(text.AsSpan(start));
            if (!scanner.IsClosed) openStart = start;
            found.Add(new LogEntry(prefix, AsJson(text[start..end]), ""));
        }

        var tail = Math.Max(end, text.Length - ContextCharsMax);
        foreach (var beginning in UnfinishedStart().EnumerateMatches(text.AsSpan(tail))) openStart = tail + beginning.Index;
        EndEntry();
        found.RemoveAll(entry => entry.IsQuoted);
        return found;

        // Gives the frames of the current entry their suffix.
        void EndEntry()
        {
            if (entryStart == found.Count) return;
            var suffix = text[end..Math.Min(text.Length, end + ContextCharsMax)];
            if (FirstBoundary().Match(suffix) is { Success: true } next) suffix = suffix[..(next.Index + 1)];
            for (; entryStart < found.Count; entryStart++) found[entryStart] = found[entryStart] with { Suffix = suffix };
        }
    }

    // After a charger id, a list that only begins like a frame is a damaged frame, which the views must report.
    private static int IndexOfFirstFrame(string text) => IndexOfPlainFrame(text) is >= 0 and var index ? index
        : DamagedStart().Match(text) is { Success: true, Index: var start }
            && NamesCharger(text[Math.Max(0, start - ContextCharsMax)..start])
        ? start : -1;

    private static bool BeginsEntry(string prefix) => TimeOfDay().IsMatch(prefix) || NamesCharger(prefix);

    private static bool NamesCharger(string prefix) =>
        (LoggedIds.InField(new LogEntry(prefix, "", "")) ?? LoggedIds.BesideDirection(new LogEntry(prefix, "", ""))) is not null;

    // Python prints a list with single quotes.
    private static string AsJson(string frame) => frame.AsSpan().IndexOfAny('"', '\'') is >= 0 and var quote && frame[quote] == '\''
        && LenientReader.Read(Encoding.UTF8.GetBytes(frame), ValueSchema.Any) is { } json ? Encoding.UTF8.GetString(json.Span) : frame;

    private static string Unescape(Match escape) => escape.ValueSpan[1] switch
    {
        'u' => $"{(char)int.Parse(escape.ValueSpan[2..], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture)}",
        'n' => "\n",
        'r' => "\r",
        't' => "\t",
        var same => $"{same}",
    };

    // The type, the message id, and the action or the payload. Other lists may begin with a digit too.
    [GeneratedRegex("""
        \[\s*(?:(?:[2-6]|"[2-6]")\s*,\s*(?:"[^"\n]{0,128}"|'[^'\n]{0,128}'|[0-9]{1,20})\s*,\s*(?:"[A-Z]\w{2,63}"|'[A-Z]\w{2,63}')\s*(?:,|$)
        | 2\s*,\s*"[^"\n]{0,128}"\s*,\s*"[^"\n]{0,128}"\s*,\s*\{
        | [45]\s*,\s*"[^"\n]{0,128}"\s*,\s*"[^"\n]{0,256}"\s*,\s*(?:"|null)
        | 3\s*,\s*(?:"[^"\n]{0,128}"|'[^'\n]{0,128}'|[0-9]{1,20})\s*,\s*(?:\{|null\s*\]|\[\s*\]))
        """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex FrameStart();

    [GeneratedRegex("""\[\s*(?:[2-6]\s*(?:,\s*(?:(?:"[^"\n]{0,128}"|[0-9]{1,20})\s*(?:,\s*)?)?)?)?\z""")]
    private static partial Regex UnfinishedStart();

    [GeneratedRegex("""\[(?:\s|\\+[nrt])*[2-6](?:\s|\\+[nrt])*,(?:\s|[0-9]{1,20}\s*,)*\\""")]
    private static partial Regex EscapedStart();

    [GeneratedRegex("""\[\s*[2-6]\s*,\s*"(?!"[^,])""")]
    private static partial Regex DamagedStart();

    [GeneratedRegex("""\\(?:u[0-9A-Fa-f]{4}|[nrt"'/\\])""")]
    private static partial Regex Escape();

    // The entries of a log may be the objects of one JSON list.
    [GeneratedRegex("""\}\s{0,64},\s{0,64}\{""")]
    private static partial Regex FirstBoundary();

    [GeneratedRegex("""\}\s{0,64},\s{0,64}\{""", RegexOptions.RightToLeft)]
    private static partial Regex LastBoundary();

    [GeneratedRegex(@"\b(?:[Aa]ttempted|[Ff]ailed|[Uu]nable|[Cc]annot|[Cc]ould not) (?:to )?[a-z]")]
    private static partial Regex Failure();

    [GeneratedRegex("[0-9]:[0-9]{2}:[0-9]")]
    private static partial Regex TimeOfDay();

    [GeneratedRegex(@"\e\[[0-9;]{0,32}[mK]")]
    private static partial Regex ColorCode();
}
