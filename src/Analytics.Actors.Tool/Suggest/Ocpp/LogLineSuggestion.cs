using System.Text.Json;
using System.Text.RegularExpressions;
using Analytics.Actors.Tool.RecordFiles.Logs;

namespace Analytics.Actors.Tool.Suggest.Ocpp;

/// <summary>
/// Recognizes records that carry the log lines of SteVe or of the Python library <c>ocpp</c>, as a log shipper sends them.
/// </summary>
internal static partial class LogLineSuggestion
{
    /// <summary>Returns true if enough of the texts are lines with a frame. Most lines of a log may have other content.</summary>
    public static bool AreLogLines(IEnumerable<string> texts, int count) =>
        texts.Count(text => WriterOf(text) is not null) * 50 >= Math.Max(1, count);

    /// <summary>Returns the transform and the evidence for it, or null if no field has log lines.</summary>
    public static (string Transform, string Evidence)? Find(RecordSample sample)
    {
        if (sample.Fields.Find(field => AreLogLines(Texts(field), sample.Documents.Count) && IsLog(sample, field)) is not { } found)
            return null;
        var (writer, count) = Texts(found).Select(WriterOf).OfType<LogWriter>().CountBy(writer => writer).MaxBy(counted => counted.Value);
        var line = found.Expression == "value" ? "value" : $"{found.Expression} || ''";
        var transform = writer == LogWriter.Steve
            ? $"let $parts = split({WithOneMarker(line, Texts(found))}, '] Received: ', `1`) in $parts[1] && "
                + "{charger: split(split($parts[0], 'chargeBoxId=')[1], ',')[0], frame: $parts[1]}"
            : $"let $parts = split(replace({line}, ': send [', ': receive message [', `1`), ': receive message [', `1`) in $parts[1] && "
                + $"{{charger: {PythonCharger(Texts(found))}, frame: join('', ['[', $parts[1]])}}";
        var program = writer == LogWriter.Steve ? "SteVe" : "the Python library ocpp";
        return (transform, $"{count:#,0} of {sample.Documents.Count:#,0} records are log lines of {program} with an OCPP-J frame. Other lines are skipped.");
    }

    // A table of sessions or faults may quote log lines in a note, so a few frames in a field are not enough evidence.
    private static bool IsLog(RecordSample sample, DocumentField field)
    {
        if (field.Expression == "value") return true;
        var frames = Texts(field).Select(TextLogLine.Parse).OfType<TextLogLine>()
            .Select(line => line.Text[(line.FrameStart + 1)..].TrimStart()).ToList();
        var hasCallsAndResults = frames.Exists(frame => frame is ['2', ..]) && frames.Exists(frame => frame is ['3', ..]);
        var hasLogEntries = IsMost(
            Texts(field).Count(text => WriterOf(text) is not null || LogEntry().IsMatch(TextLogLine.WithoutColors(text))));
        var hasEnergy = sample.Fields.Exists(other => EnergyName().IsMatch(other.PlainName) && IsMost(other.Values.Count)
            && other.Values.Values.Any(value => value.ToString() is [>= '0' and <= '9', ..]));
        return hasEnergy
            ? hasLogEntries && hasCallsAndResults : hasLogEntries || (hasCallsAndResults && ShipperName().IsMatch(field.PlainName));

        bool IsMost(int count) => count * 2 > sample.Documents.Count;
    }

    // The transform for an older SteVe also reads the current markers, so that it still works after an upgrade.
    private static string WithOneMarker(string line, IEnumerable<string> texts)
    {
        string[] older = ["] Received message: ", "] Sending message: "];
        var isOlder = texts.Any(text => text.Contains("chargeBoxId=", StringComparison.Ordinal)
            && older.Any(marker => text.Contains(marker, StringComparison.Ordinal)));
        return (isOlder ? older : []).Append("] Sending: ")
            .Aggregate(line, (inner, marker) => $"replace({inner}, '{marker}', '] Received: ', `1`)");
    }

    // An id may contain spaces and colons, so the text in front of it is a safer boundary than the last word.
    private static string PythonCharger(IEnumerable<string> texts)
    {
        var lines = texts.Select(TextLogLine.Parse).OfType<TextLogLine>().ToList();
        var boundary = ((string[])["INFO:ocpp:", "[ocpp] ", "INFO - "])
            .FirstOrDefault(text => lines.TrueForAll(line => line.Text.Contains($"{text}{line.Charger}: ", StringComparison.Ordinal)));
        return boundary is null ? "split(replace($parts[0], ':', ' '), ' ')[-1]" : $"split($parts[0], '{boundary}')[-1]";
    }

    private static IEnumerable<string> Texts(DocumentField field) =>
        field.Values.Values.Where(value => value.ValueKind == JsonValueKind.String).Select(value => value.GetString()!);

    private static LogWriter? WriterOf(string text) => TextLogLine.Parse(text) is { HasPlainFrame: true } line ? line.Writer : null;

    // The texts in a table of faults may contain ERROR and WARN too.
    [GeneratedRegex(@"\b(?:INFO|DEBUG|TRACE)\b|\[chargeBoxId=|^\s+at ")]
    private static partial Regex LogEntry();

    [GeneratedRegex("(?:message|msg|log|line|body|payload|original|raw|text|content|event|stringvalue|data|entry)$")]
    private static partial Regex ShipperName();

    [GeneratedRegex("energy|kwh")]
    private static partial Regex EnergyName();
}
