using System.Text;
using System.Text.RegularExpressions;
using Analytics.Actors.Charging.Logs;
using Analytics.Actors.Node.Texts;
using Analytics.Actors.Node.Tracing;

namespace Analytics.Actors.Tool.RecordFiles.Logs;

/// <summary>The frames in a text log of any layout. An entry may have a heading, and its frame may span lines.</summary>
/// <param name="mayGrow">True if further lines may follow, so that an unfinished entry at the end is left out.</param>
internal sealed partial class TextLog(Func<IEnumerable<FileValue>> lines, bool mayGrow = false) : IFrameSource
{
    private const int HeadingLinesMax = 4;

    // The latest lines without a frame.
    private readonly List<(long Line, string Text)> recent = [];
    private LoggedFrame? previous;

    public long Skipped { get; private set; }

    public string? Columns => null;

    public (long Count, long FirstLine) Wrapped { get; private set; }

    /// <summary>
    /// After an enumeration, the first line that may belong to an entry that further lines complete. Null if there is none.
    /// </summary>
    public long? UnfinishedLine { get; private set; }

    public IEnumerable<LoggedFrame> Frames()
    {
        Skipped = 0;
        Wrapped = default;
        recent.Clear();
        previous = null;
        OpenEntry? open = null;
        foreach (var (bytes, number) in lines())
        {
            // Invalid bytes in other lines, such as those that a power failure leaves, must not make the log unreadable.
            var text = LogEntry.WithoutColors(Encoding.UTF8.GetString(bytes));
            if (open is not null)
            {
                var isTaken = open.TryAppend(text);
                if (isTaken && !open.IsClosed) continue;
                if (!isTaken && RestOfFrame().IsMatch(text) && LogEntry.IndexOfPlainFrame(text) < 0)
                    Wrapped = (Wrapped.Count + 1, Wrapped.Count == 0 ? open.Line : Wrapped.FirstLine);
                foreach (var frame in FramesOf(open)) yield return frame;
                open = null;
                if (isTaken) continue;
            }

            var entries = LogEntry.Find(text, out var openStart);
            if (openStart >= 0) open = new OpenEntry(number, text, openStart);
            else foreach (var frame in FramesOf(entries, number, text, 1)) yield return frame;
        }

        UnfinishedLine = recent.Count > 0 ? recent[0].Line : open?.Line;
        if (open is null || mayGrow) yield break;
        foreach (var frame in FramesOf(open)) yield return frame;
    }

    private LoggedFrame[] FramesOf(OpenEntry open) => FramesOf(LogEntry.Find(open.Text, out _), open.Line, "", open.LineCount);

    private LoggedFrame[] FramesOf(IReadOnlyList<LogEntry> entries, long line, string text, int lineCount)
    {
        if (entries.Count == 0)
        {
            Skipped += lineCount;
            if (recent.Count == HeadingLinesMax) recent.RemoveAt(0);
            recent.Add((line, text[..Math.Min(text.Length, LogEntry.ContextCharsMax)]));
            return [];
        }

        var frames = new LoggedFrame[entries.Count];
        for (var index = 0; index < frames.Length; index++)
        {
            var entry = entries[index];
            var time = LogTimes.Find(entry.Prefix) ?? (entry.Suffix.Length > 0 ? LogTimes.Find(entry.Suffix) : null);
            var frame = time is null ? WithHeading(line, entry) : new LoggedFrame(line, time, entry);
            // A result may stand below its call, without a time of its own.
            if (frame.Time.Length == 0 && previous is { IsCall: true } call && call.MessageId.SequenceEqual(frame.MessageId))
                frame = frame with { Time = call.Time };
            previous = frames[index] = frame;
        }

        Skipped -= frames[0].Entry.Prefix.AsSpan().Count('\n') - entries[0].Prefix.AsSpan().Count('\n');
        recent.Clear();
        return frames;
    }

    // The heading begins with the latest line that has a time. Without such a line, only a frame that stands alone has a heading.
    private LoggedFrame WithHeading(long line, LogEntry entry)
    {
        var start = recent.FindLastIndex(earlier => LogTimes.Find(earlier.Text) is not null);
        if (start < 0 && (recent.Count == 0 || entry.HasContext)) return new LoggedFrame(line, "", entry);
        var heading = recent[(start < 0 ? recent.Count - 1 : start)..].ConvertAll(earlier => earlier.Text);
        return new LoggedFrame(
            line, LogTimes.Find(heading[0]) ?? "", entry with { Prefix = $"{string.Join('\n', heading)}\n{entry.Prefix}" });
    }

    // A line that continues JSON. A new log entry may also begin with a bracket or a digit, as in "[INFO ]" and "2025-11-04".
    [GeneratedRegex("""^\s*(?:[{}\]",:]|\[\s*(?:$|[{\["\]])|(?:-?[0-9.]+|true|false|null)\s*(?:[,\]}]|$))""")]
    private static partial Regex Continuation();

    // A field name or a closing bracket comes before any opening bracket.
    [GeneratedRegex("""^[^\[{]*(?:"\s?:|[}\]])""")]
    private static partial Regex RestOfFrame();

    /// <summary>Collects the lines of an entry up to the closing bracket of its frame.</summary>
    private sealed class OpenEntry
    {
        private readonly StringBuilder text;
        private readonly string prefix;
        private FrameScanner scanner;

        public OpenEntry(long line, string first, int frameStart)
        {
            Line = line;
            text = new StringBuilder(first);
            prefix = first[..frameStart];
            scanner.Scan(first.AsSpan(frameStart));
        }

        public long Line { get; }

        public int LineCount { get; private set; } = 1;

        public bool IsClosed => scanner.IsClosed;

        public string Text => text.ToString();

        /// <summary>Returns false if the line does not continue the frame.</summary>
        public bool TryAppend(string line)
        {
            if (text.Length > TextLimit.Row.BytesMax || LogEntry.IndexOfPlainFrame(line) >= 0) return false;
            var content = Continuation().IsMatch(line) ? line : line.AsSpan(RepeatedPrefixLength(line));
            if (!Continuation().IsMatch(content)) return false;
            scanner.Scan(content);
            text.Append('\n').Append(content);
            LineCount++;
            return true;
        }

        // Syslog and container runtimes put their prefix, with a new time, in front of every line.
        private int RepeatedPrefixLength(string line)
        {
            var length = 0;
            for (var index = 0; index < Math.Min(prefix.Length, line.Length); index++)
            {
                if (prefix[index] != line[index] && !(char.IsAsciiDigit(prefix[index]) && char.IsAsciiDigit(line[index]))) break;
                if (line[index] == ' ') length = index + 1;
            }

            return line.AsSpan(length).Trim() is "[" ? 0 : length;
        }
    }
}
