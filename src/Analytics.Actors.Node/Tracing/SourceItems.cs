using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Windows.Tables;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Kafka;

namespace Analytics.Actors.Node.Tracing;

/// <summary>One item that a reader of a source derives from a record.</summary>
/// <param name="Reader">The declaration or device window that receives the item.</param>
/// <param name="Id">The station or device that the item goes to. Empty for a global topic.</param>
internal readonly record struct SourceItem(TopicConfiguration Reader, string Id, ReadOnlyMemory<byte> Json);

/// <summary>Splits the records of sources with derived declarations for commands that inspect records outside a node. Not thread-safe.</summary>
internal sealed class SourceItems(PipelineConfiguration pipeline)
{
    private readonly Dictionary<string, SourceSplitter> splitters = new(StringComparer.Ordinal);
    private readonly SplitRecord split = new();

    /// <summary>Returns the items of a record. The list is empty if the record is rejected, or if its topic has no derived declarations.</summary>
    public List<SourceItem> Of(in LogRecord record)
    {
        var topic = record.Partition.Topic;
        if (!pipeline.Sources.TryGetValue(topic, out var source)) return [];
        if (!splitters.TryGetValue(topic, out var splitter)) splitters.Add(topic, splitter = new SourceSplitter(source, KafkaClientOptions.RecordBytesLimit));
        try
        {
            splitter.Split(record, split);
        }
        catch (Exception cause) when (RecordFault.IsDeterministic(cause))
        {
            // A node turns this record into a dead letter.
            return [];
        }

        List<SourceItem> items = [];
        foreach (var stationEvent in split.Events)
        {
            var indexes = split.ItemIndexesOf(stationEvent);
            for (var item = 0; item < stationEvent.ItemCount; item++)
            {
                var reader = pipeline.FindWindow(splitter.TopicAt(indexes.IsEmpty ? stationEvent.Index + item : indexes[item]))!;
                foreach (var data in RowChanges.DataOf(split.ItemsOf(stationEvent)[item])) items.Add(new SourceItem(reader, stationEvent.StationText, data));
            }
        }

        return items;
    }

    /// <summary>Returns the items of a recorded line.</summary>
    public List<SourceItem> Of(string topic, RecordedLine line) => Of(
        new LogRecord(new Core.TopicPartition(topic, 0), 0, line.TimestampMs ?? 0, line.Value, line.Key is null ? default(ReadOnlyMemory<byte>?) : line.Key,
            HasValue: line.Value is not null) { Headers = RecordHeader.AsPairs(line.Headers) });
}
