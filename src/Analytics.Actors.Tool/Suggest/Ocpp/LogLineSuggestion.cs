using System.Text.Json;
using Analytics.Actors.Tool.RecordFiles.Logs;

namespace Analytics.Actors.Tool.Suggest.Ocpp;

/// <summary>Recognizes records that carry the log lines of SteVe or of the Python library <c>ocpp</c>, as a log shipper sends them.</summary>
internal static class LogLineSuggestion
{
    /// <summary>Returns true if enough of the texts are lines with a frame. Most lines of a log may have other content.</summary>
    public static bool AreLogLines(IEnumerable<string> texts, int count) => texts.Count(text => WriterOf(text) is not null) * 50 >= Math.Max(1, count);

    /// <summary>Returns the transform and the evidence for it, or null if no field has log lines.</summary>
    public static (string Transform, string Evidence)? Find(Sample sample)
    {
        if (sample.Fields.Find(field => AreLogLines(Texts(field), sample.Documents.Count)) is not { } found) return null;
        var (writer, count) = Texts(found).Select(WriterOf).OfType<LogWriter>().CountBy(writer => writer).MaxBy(counted => counted.Value);
        var line = found.Expression == "value" ? "value" : $"{found.Expression} || ''";
        var transform = writer == LogWriter.Steve
            ? $"let $parts = split(replace({line}, '] Sending: ', '] Received: ', `1`), '] Received: ', `1`) in $parts[1] && "
                + "{charger: split(split($parts[0], 'chargeBoxId=')[1], ',')[0], frame: $parts[1]}"
            : $"let $parts = split(replace({line}, ': send [', ': receive message [', `1`), ': receive message [', `1`) in $parts[1] && "
                + $"{{charger: {PythonCharger(Texts(found))}, frame: join('', ['[', $parts[1]])}}";
        var program = writer == LogWriter.Steve ? "SteVe" : "the Python library ocpp";
        return (transform, $"{count:#,0} of {sample.Documents.Count:#,0} records are log lines of {program} with an OCPP-J frame. Other lines are skipped.");
    }

    // An id may contain spaces and colons, so the text in front of it is a safer boundary than the last word.
    private static string PythonCharger(IEnumerable<string> texts)
    {
        var lines = texts.Select(LogLine.Parse).OfType<LogLine>().ToList();
        var boundary = ((string[])["INFO:ocpp:", "[ocpp] ", "INFO - "])
            .FirstOrDefault(text => lines.TrueForAll(line => line.Text.Contains($"{text}{line.Charger}: ", StringComparison.Ordinal)));
        return boundary is null ? "split(replace($parts[0], ':', ' '), ' ')[-1]" : $"split($parts[0], '{boundary}')[-1]";
    }

    private static IEnumerable<string> Texts(DocumentField field) =>
        field.Values.Values.Where(value => value.ValueKind == JsonValueKind.String).Select(value => value.GetString()!);

    private static LogWriter? WriterOf(string text) => LogLine.Parse(text) is { HasPlainFrame: true } line ? line.Writer : null;
}
