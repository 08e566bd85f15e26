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
    /// <summary>Reads and validates the whole file. Returns null if the file must be read as JSON.</summary>
    /// <exception cref="BadArgumentsException">The file cannot be read, or its topic is unknown.</exception>
    public static IFileRecords? Read(PipelineConfiguration pipeline, InputFile file, FileFormat format, FileSettings settings)
    {
        var named = settings.Topic is { } given ? pipeline.Topics.GetValueOrDefault(given)?.SourceName ?? given : null;
        var ocppTopics = TopicsWith(reader => reader.Views.Count > 0);
        var textTopics = TopicsWith(reader => reader.ReadsText);
        // A log that is not for OCPP views is ordinary text. A topic that is not in the pipeline gets the frames.
        var isForText = textTopics.Count > 0 && (format == FileFormat.OcppLog ? ocppTopics.Count == 0 : file.IsPlainText());
        if (isForText && textTopics is [var textTopic]
            && (named is not null || format != FileFormat.Csv || pipeline.KafkaTopics.Count(IsInput) == 1))
            return new TextRecords(file, textTopic);
        if (format == FileFormat.Json) return null;
        if (format == FileFormat.OcppLog) return Frames(new TextLog(file.Name, file.Lines));

        // A transform that names the column of frames reads the rows itself.
        return ocppTopics.Count > 0 && FindFrames(file, format, settings) is { } table
            && !ocppTopics.Exists(topic => new TopicFields(pipeline, topic).Find(table.FrameColumn) is not null)
            ? Frames(table)
            : TableRecords.Read(pipeline, file, format, settings);

        List<string> TopicsWith(Func<TopicConfiguration, bool> isWanted) =>
            [.. pipeline.Sources.Where(source => (named ?? source.Key) == source.Key && source.Value.Readers.Any(isWanted)).Select(source => source.Key)];

        FrameRecords Frames(IFrameSource source) =>
            FrameRecords.Read(pipeline, source, file.Name, named ?? OnlyTopic(file, ocppTopics), settings);
    }

    /// <summary>Returns the frames of a log or a table, or null if the file has none.</summary>
    public static IFrameSource? FramesOf(InputFile file, FileFormat format, FileSettings settings) => format switch
    {
        FileFormat.Json => null,
        FileFormat.OcppLog => new TextLog(file.Name, file.Lines),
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

    private static bool IsInput(TopicConfiguration topic) => topic.OutputOf is null;

    private static string OnlyTopic(InputFile file, List<string> topics) =>
        topics is [var only] ? only : throw new BadArgumentsException(topics.Count == 0
        ? $"{file.Name} is a log of OCPP frames, but the pipeline has no OCPP view. Declare the views with \"analytics config suggest FILE --write "
            + "pipeline.json\", or pass the topic of the frames."
        : $"{file.Name} is a log of OCPP frames, and several topics have OCPP views: {string.Join(", ", topics)}. Pass the topic of the frames.");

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
