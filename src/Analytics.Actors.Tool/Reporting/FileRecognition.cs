using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Analytics.Actors.Charging;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.RecordFiles;
using Analytics.Actors.Tool.Suggest;

namespace Analytics.Actors.Tool.Reporting;

/// <summary>Finds out how a file carries OCPP messages, for a report without a pipeline.</summary>
internal static partial class FileRecognition
{
    public const int SampleSize = 2_000;

    private const int LinesPerOffset = 97;

    private const string Expected =
        "Pass a log with OCPP-J frames such as [2,\"m1\",\"Heartbeat\",{}], a table with a column of frames, or OCPP messages as JSON records. "
        + "For another format, pass --pipeline FILE with an OCPP view. For a table of sessions, pass --start, --end and --energy. "
        + "For a history of statuses, pass --status and --status-map.";

    /// <summary>Returns null if the file has no OCPP messages.</summary>
    /// <exception cref="BadArgumentsException">The file is empty, cannot be read, or is an export that shows no figures.</exception>
    public static ReportViews? Recognize(InputFile file, FileSettings settings)
    {
        var quiet = settings with { Error = TextWriter.Null, IgnoresTimes = true };
        var format = file.Format(settings.Separator);
        ReportViews? views;
        try
        {
            views = Find(file, format, quiet);
        }
        catch (BadArgumentsException failure) when (format is FileFormat.Csv or FileFormat.Json)
        {
            // The reader has taken another kind of text for a table or for JSON, so its advice would mislead.
            var isOtherText = file.IsPlainText() || failure is TraceInputException;
            if ((UnreadableExports.OfDump(file) ?? (isOtherText ? UnreadableExports.OfText(file) : null)) is not { } kind) throw;
            throw new BadArgumentsException(kind);
        }

        if (views is not null)
        {
            views.Declared[0]["allowZeroId"] = true;
            // Daylight saving time may begin or end after the sample.
            if (views.Zone is not { Zone.IsFixed: true } || format is not (FileFormat.Json or FileFormat.Csv)) return views;
            var lines = file.Lines().Where((_, index) => index % LinesPerOffset == 0).Select(line => Encoding.UTF8.GetString(line.Bytes));
            return PipelineZone.OfOffsets(lines.Select(PipelineZone.WithPlusSigns)) is { } whole && (!whole.Zone.IsFixed || whole.HasOtherOffsets)
                ? views with { Zone = whole } : views;
        }

        var refusal = file.IsPlainText() ? UnreadableExports.OfText(file) : null;
        if (format != FileFormat.Json) refusal ??= UnreadableExports.OfTable(file.Table(format, _ => false, quiet));
        return refusal is null ? null : throw new BadArgumentsException(refusal);
    }

    /// <summary>Returns the error for a file that has neither OCPP messages nor sessions.</summary>
    public static BadArgumentsException NotRecognized(InputFile file, string? topic) => new(
        (topic is null && file.Format() == FileFormat.Json ? UnreadableExports.OfText(file) : null)
        ?? $"{file.Name} has no OCPP messages{(topic is null ? "" : $" of the topic {topic}")} in its first 2,000 records, and is not a table of sessions. "
        + $"The report does not support tables of meter readings. {Expected}");

    private static ReportViews? Find(InputFile file, FileFormat format, FileSettings settings)
    {
        var topic = settings.Topic ?? ReportViews.DefaultTopic;
        var frames = new ReportViews(topic, [new JsonObject { [OcppFormats.Key] = OcppFormats.Log, ["allowZeroId"] = true }], []);
        if (FileRecords.FramesOf(file, format, settings) is not null) return frames;
        if (format == FileFormat.Json) return OfJson(file, settings.Topic, frames);

        var undeclared = frames.Pipeline(LocalClock.Utc, null) with
        {
            Topics = new Dictionary<string, TopicConfiguration>(), Sources = new Dictionary<string, SourceConfiguration>(),
        };
        using var table = TableWarnings.Collect(
            settings with { Topic = topic }, collecting => TableRecords.Read(undeclared, file, format, collecting));
        var rows = table.Records().Take(SampleSize).Select(row => row with { Key = null, TimestampMs = null });
        return ReportViews.Recognize(topic, rows);
    }

    /// <param name="ofLog">The views of a file that is read as a log.</param>
    private static ReportViews? OfJson(InputFile file, string? topic, ReportViews ofLog)
    {
        if (!file.Lines().Any()) throw new BadArgumentsException($"{file.Name} is empty. {Expected}");
        List<RecordedLine> records;
        try
        {
            using var text = RecordedLines.FromText(file.Text());
            var all = new RecordedLines(file.Name, topic).Read(text);
            records = [.. all.Where(record => record.IsRecord && (topic is null || record.Topic == topic)).Take(SampleSize)];
        }
        catch (BadArgumentsException) when (FileRecords.IsLogInJson(file))
        {
            return ofLog;
        }
        catch (TraceInputException invalid) when (file.IsPlainText())
        {
            throw new BadArgumentsException(
                $"{file.Name} has no line with an OCPP frame, and is not JSON ({invalid.Message.Split(". ")[0]}). {Expected}");
        }

        var found = records.GroupBy(record => record.Topic ?? ReportViews.DefaultTopic, ReportViews.Recognize)
            .OfType<ReportViews>().ToList();
        // Frames without keys have no charger, and log entries have their own times.
        var isLog = (found.Count > 0 && records is [{ Value: [(byte)'[', ..] }, ..])
            || found.Exists(views => views.Declared[0].ContainsKey(OcppFormats.Key));
        // A table of sessions may quote frames in a note.
        isLog |= found.Count == 0 && !records.Exists(record => EnergyField().IsMatch(Encoding.UTF8.GetString(record.Value ?? [])));
        if (isLog && FileRecords.IsLogInJson(file)) return ofLog;
        return found switch
        {
            [var only] => only,
            [] => null,
            _ => throw new BadArgumentsException(
                $"{file.Name} has OCPP messages of several topics: {string.Join(", ", found.Select(views => views.Topic))}. Select one with --topic."),
        };
    }

    [GeneratedRegex("""(?:energy|kwh)[^"\\]{0,32}"\s*:""", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex EnergyField();
}
