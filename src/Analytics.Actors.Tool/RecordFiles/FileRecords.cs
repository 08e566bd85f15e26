using System.Text;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.RecordFiles.Logs;

namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>The records of one topic that a table or a log gives. They can be read several times, also after the file is closed.</summary>
internal interface IFileRecords : IDisposable
{
    /// <summary>The Kafka topic of the records.</summary>
    string Topic { get; }

    /// <summary>An upper bound for the number of records.</summary>
    long Count { get; }

    IEnumerable<RecordedLine> Records();
}

/// <summary>Selects the reader for a file that is not JSON: a table, a log of OCPP frames, or lines of text.</summary>
internal static class FileRecords
{
    private const int SearchedLinesMax = 2_000;

    /// <summary>Reads and validates the whole file. Returns null if the file must be read as JSON.</summary>
    /// <param name="logs">Collects the frames of several files by topic. The caller must complete and dispose them.</param>
    /// <exception cref="BadArgumentsException">The file cannot be read, or its topic is unknown.</exception>
    public static IFileRecords? Read(
        PipelineConfiguration pipeline, InputFile file, FileFormat format, FileSettings settings, Dictionary<string, FrameRecords> logs)
    {
        var ocppTopics = TopicsWith(pipeline, settings, reader => reader.Views.Count > 0);
        var textTopics = TopicsWith(pipeline, settings, reader => reader.ReadsText);
        // A log that is not for OCPP views is ordinary text. A topic that is not in the pipeline gets the frames.
        var isForText = textTopics.Count > 0 && (format == FileFormat.OcppLog ? ocppTopics.Count == 0 : file.IsPlainText());
        if (isForText && textTopics is [var textTopic]
            && (settings.Topic is not null || format != FileFormat.Csv || pipeline.KafkaTopics.Count(IsInput) == 1))
            return new TextRecords(file, textTopic);
        if (ocppTopics.Count > 0 && FrameFile.Find(file, format) is { } dumped) return Frames(dumped);
        var readsLogs = settings.NamesChargers || TopicsWith(pipeline, settings, reader => reader.Entries is not null).Count > 0;
        if (format == FileFormat.OcppLog || (format == FileFormat.Json && readsLogs && IsLogInJson(file)))
            return Frames(new TextLog(file.Lines));
        if (format == FileFormat.Json) return null;

        // A transform that names the column of frames reads the rows itself.
        return ocppTopics.Count > 0 && FindFrames(file, format, settings) is { } table
            && !ocppTopics.Exists(topic => table.FrameColumns.Any(column => new TopicFields(pipeline, topic).Find(column) is not null))
            ? Frames(table)
            : TableRecords.Read(pipeline, file, format, settings);

        FrameRecords Frames(IFrameSource source)
        {
            var topic = TopicOfLogs(pipeline, file.Name, settings);
            if (!logs.TryGetValue(topic, out var records)) logs.Add(topic, records = new FrameRecords(pipeline, topic, settings));
            records.Add(file.Name, source);
            return records;
        }
    }

    /// <summary>Returns the Kafka topic that the user has named, or else the only one with OCPP views.</summary>
    public static string TopicOfLogs(PipelineConfiguration pipeline, string file, FileSettings settings) =>
        NamedTopic(pipeline, settings) ?? OnlyTopic(file, TopicsWith(pipeline, settings, reader => reader.Views.Count > 0));

    /// <summary>
    /// Returns true for a file that begins as JSON does and has frames, unless it holds saved records. Those have their own keys and times.
    /// </summary>
    public static bool IsLogInJson(InputFile file)
    {
        try
        {
            using var text = RecordedLines.FromText(file.Text());
            var first = new RecordedLines(file.Name).Read(text).FirstOrDefault();
            if (first is not { IsRecord: true, Topic: null, Key: null, TimestampMs: null }) return false;
        }
        catch (BadArgumentsException)
        {
            // A log may begin with a line that only looks like JSON.
        }

        return new TextLog(() => file.Lines().Take(SearchedLinesMax)).Frames().Any();
    }

    /// <summary>Returns the frames of a log or a table, or null if the file has none.</summary>
    public static IFrameSource? FramesOf(InputFile file, FileFormat format, FileSettings settings) => format switch
    {
        _ when FrameFile.Find(file, format) is { } dumped => dumped,
        FileFormat.Json => settings.NamesChargers && IsLogInJson(file) ? new TextLog(file.Lines) : null,
        FileFormat.OcppLog => new TextLog(file.Lines),
        _ => FindFrames(file, format, settings),
    };

    // If the table has no frames, its next reader reports the same warnings.
    private static FrameTable? FindFrames(InputFile file, FileFormat format, FileSettings settings)
    {
        var warnings = new DeferredWriter();
        try
        {
            var frames = FrameTable.Find(file.Table(format, _ => false, settings with { Error = warnings }));
            if (frames is not null) warnings.ForwardTo(settings.Error);
            return frames;
        }
        catch (BadArgumentsException) when (format == FileFormat.Csv && !FrameTable.MayBeIn(file.Text().FirstOrDefault() ?? ""))
        {
            // The field names of a topic may identify a header that is not found without them.
            return null;
        }
    }

    private static string? NamedTopic(PipelineConfiguration pipeline, FileSettings settings) =>
        settings.Topic is { } given ? pipeline.Topics.GetValueOrDefault(given)?.SourceName ?? given : null;

    private static List<string> TopicsWith(PipelineConfiguration pipeline, FileSettings settings, Func<TopicConfiguration, bool> isWanted) =>
    [
        .. pipeline.Sources.Where(
            source => (NamedTopic(pipeline, settings) ?? source.Key) == source.Key && source.Value.Readers.Any(isWanted))
            .Select(source => source.Key),
    ];

    private static bool IsInput(TopicConfiguration topic) => topic.OutputOf is null;

    private static string OnlyTopic(string file, List<string> topics) =>
        topics is [var only] ? only : throw new BadArgumentsException(topics.Count == 0
        ? $"{file} is a log of OCPP frames, but the pipeline has no OCPP view. Declare the views with \"analytics config suggest FILE --write "
            + "pipeline.json\", or pass the topic of the frames."
        : $"{file} is a log of OCPP frames, and several topics have OCPP views: {string.Join(", ", topics)}. Pass the topic of the frames.");

    /// <summary>Buffers text until it has a target.</summary>
    private sealed class DeferredWriter : TextWriter
    {
        private readonly StringBuilder buffered = new();
        private TextWriter? target;

        public override Encoding Encoding => Encoding.Unicode;

        public void ForwardTo(TextWriter writer) => (target = writer).Write(buffered);

        public override void Write(char value)
        {
            if (target is null) buffered.Append(value);
            else target.Write(value);
        }
    }

    /// <summary>Each line of a file as the value of a record.</summary>
    private sealed class TextRecords : IFileRecords
    {
        private readonly RecordSorter buffer = new();

        public TextRecords(InputFile file, string topic)
        {
            Topic = topic;
            try
            {
                foreach (var (bytes, line) in file.Lines()) buffer.Add(new RecordedLine(line, topic, bytes));
            }
            catch
            {
                Dispose();
                throw;
            }
        }

        public string Topic { get; }

        public long Count => buffer.Count;

        public IEnumerable<RecordedLine> Records() => buffer.Read();

        public void Dispose() => buffer.Dispose();
    }
}
