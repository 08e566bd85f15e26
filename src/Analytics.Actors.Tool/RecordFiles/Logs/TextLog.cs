using System.Text;
using System.Text.RegularExpressions;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Texts;
using Analytics.Actors.Node.Tracing;

namespace Analytics.Actors.Tool.RecordFiles.Logs;

/// <summary>The frames in a log of SteVe or of the Python library <c>ocpp</c>. Both log a message as the charger sent it, so a frame can span lines.</summary>
internal sealed partial class TextLog(string name, Func<IEnumerable<FileValue>> lines) : IFrameSource
{
    private long skipped;
    private LogWriter writer;

    public IEnumerable<LoggedFrame> Frames()
    {
        skipped = 0;
        OpenFrame? open = null;
        foreach (var (bytes, number) in lines())
        {
            // Invalid bytes in other lines, such as those that a power failure leaves, must not make the log unreadable.
            var text = LogLine.WithoutColors(Encoding.UTF8.GetString(bytes));
            var line = LogLine.Parse(text);
            if (open is not null && (line is not null || open.Length > TextLimit.Row.BytesMax || !Continuation().IsMatch(text)))
            {
                yield return open.ToFrame();
                open = null;
            }

            if (line is { } first) open = Begin(first, number);
            else if (open is not null) open.Append($"\n{text}");
            else skipped++;
            if (open is not { IsComplete: true }) continue;
            yield return open.ToFrame();
            open = null;
        }

        if (open is not null) yield return open.ToFrame();
    }

    public string Describe() => FormattableString.Invariant(
        $"from a log of {(writer == LogWriter.Steve ? "SteVe" : "the Python library ocpp")}. Lines without a frame were skipped: {skipped:N0}.");

    private OpenFrame Begin(LogLine line, long number)
    {
        if (line.Charger.Contains('\uFFFD', StringComparison.Ordinal))
            throw new BadArgumentsException($"{name}:{number}: the charger id is not UTF-8. Pass the file's --encoding, such as gbk or windows-1252.");
        writer = line.Writer;
        var frame = new OpenFrame(line, number);
        frame.Append(line.Text.AsSpan(line.FrameStart));
        return frame;
    }

    // A line that continues JSON. A new log entry may also begin with a bracket or a digit, as in "[INFO ]" and "2025-11-04".
    [GeneratedRegex("""^\s*(?:[{}\]",:]|\[\s*(?:$|[{\["\]])|(?:-?[0-9.]+|true|false|null)\s*(?:[,\]}]|$))""")]
    private static partial Regex Continuation();

    /// <summary>Collects the text of a frame up to its closing bracket. It does not validate the text, so that an invalid frame reaches the views.</summary>
    private sealed class OpenFrame(LogLine first, long number)
    {
        private readonly StringBuilder json = new();
        private int depth;
        private bool isInString;
        private bool isEscaped;

        public bool IsComplete { get; private set; }

        public int Length => json.Length;

        public void Append(ReadOnlySpan<char> text)
        {
            var length = 0;
            while (length < text.Length && !IsComplete) Read(text[length++]);
            json.Append(text[..length]);
        }

        public LoggedFrame ToFrame()
        {
            var frame = json.ToString();
            return new LoggedFrame(number, first.Time, first.Charger, frame, string.Concat(first.Text.AsSpan(0, first.FrameStart), frame));
        }

        private void Read(char character)
        {
            if (isEscaped) isEscaped = false;
            else if (character == '"') isInString = !isInString;
            else if (isInString) isEscaped = character == '\\';
            else if (character == '[') depth++;
            else if (character == ']') IsComplete = --depth == 0;
        }
    }
}
