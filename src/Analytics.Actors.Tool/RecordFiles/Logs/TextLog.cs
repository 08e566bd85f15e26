using System.Text;
using System.Text.RegularExpressions;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Texts;
using Analytics.Actors.Node.Tracing;

namespace Analytics.Actors.Tool.RecordFiles.Logs;

/// <summary>
/// The frames in a log of SteVe or of the Python library <c>ocpp</c>. Both log a message as the charger sent it, so a frame can span lines.
/// </summary>
internal sealed partial class TextLog(string name, Func<IEnumerable<FileValue>> lines) : IFrameSource
{
    private long skipped;
    private LogWriter writer;

    public long Skipped => skipped;

    public IEnumerable<LoggedFrame> Frames()
    {
        skipped = 0;
        OpenFrame? open = null;
        foreach (var (bytes, number) in lines())
        {
            // Invalid bytes in other lines, such as those that a power failure leaves, must not make the log unreadable.
            var text = TextLogLine.WithoutColors(Encoding.UTF8.GetString(bytes));
            var line = TextLogLine.Parse(text);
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

    private OpenFrame Begin(TextLogLine line, long number)
    {
        if (line.Charger.Contains('\uFFFD', StringComparison.Ordinal))
            throw new BadArgumentsException(
                $"{name}:{number}: the charger id is not UTF-8. Pass the file's --encoding, such as gbk or windows-1252.");
        writer = line.Writer;
        return new OpenFrame(line, number);
    }

    // A line that continues JSON. A new log entry may also begin with a bracket or a digit, as in "[INFO ]" and "2025-11-04".
    [GeneratedRegex("""^\s*(?:[{}\]",:]|\[\s*(?:$|[{\["\]])|(?:-?[0-9.]+|true|false|null)\s*(?:[,\]}]|$))""")]
    private static partial Regex Continuation();

    /// <summary>
    /// Collects the text of a frame up to its closing bracket. It does not validate the text, so that an invalid frame reaches the views.
    /// </summary>
    private sealed class OpenFrame
    {
        private readonly LoggedFrame firstLine;
        private StringBuilder? allLines;
        private (int Depth, bool IsInString, bool IsEscaped) state;

        public OpenFrame(TextLogLine line, long number) =>
            firstLine = new LoggedFrame(number, line.Time, line.Charger, Scan(line.Text.AsSpan(line.FrameStart)).ToString(), line.Prefix);

        public bool IsComplete => state.Depth == 0;

        public int Length => allLines?.Length ?? firstLine.Json.Length;

        public void Append(ReadOnlySpan<char> text) => (allLines ??= new StringBuilder(firstLine.Json)).Append(Scan(text));

        public LoggedFrame ToFrame() => allLines is null ? firstLine : firstLine with { Json = allLines.ToString() };

        // Returns the part of the text that belongs to the frame.
        private ReadOnlySpan<char> Scan(ReadOnlySpan<char> text)
        {
            var (depth, isInString, isEscaped) = state;
            var length = isEscaped ? 1 : 0;
            while (length < text.Length)
            {
                var character = text[length++];
                if (character == '"') isInString = !isInString;
                else if (character is < '[' or > ']') continue;
                else if (isInString) length += character == '\\' ? 1 : 0;
                else if (character == '[') depth++;
                else if (character == ']' && --depth == 0) break;
            }

            state = (depth, isInString, length > text.Length);
            return text[..Math.Min(length, text.Length)];
        }
    }
}
