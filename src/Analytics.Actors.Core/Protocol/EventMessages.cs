using Google.Protobuf;

namespace Analytics.Actors.Core.Protocol;

/// <summary>
/// Converts routed station events to and from the protobuf messages that shards exchange. Few records need the conversion: those whose
/// station is not in memory, and those that arrive in another shard's partition.
/// </summary>
internal static class EventMessages
{
    /// <summary>Converts a record to a message, which has its own copy of the bytes.</summary>
    public static RecordEvents Of(RoutedEvents from, in RoutedEvents.Record record)
    {
        var message = new RecordEvents
        {
            Topic = record.Topic, Incarnation = record.Incarnation, Partition = record.Partition, Offset = record.Offset,
            TimestampMs = record.TimestampMs, PreviousOffset = record.PreviousOffset, Origin = record.Origin, Global = record.Global,
            Replay = record.Replay, Rules = record.Rules, TraceParent = record.TraceParent ?? "", Reprocessed = record.IsReprocessed,
            FromDevice = record.IsFromDevice, Warm = record.IsWarm,
        };
        message.Batches.AddRange(from.Batches.MemoryOf(record.Batches).ToArray());
        foreach (ref readonly var stationEvent in from.Events.Of(record.Events))
        {
            var added = new RecordEvent
            {
                Station = System.Text.Encoding.UTF8.GetString(stationEvent.Station.Span), Index = stationEvent.Index,
                Ordinal = stationEvent.Ordinal,
                Removes = stationEvent.Removes,
                OfKey = stationEvent.OfKey, Rejected = stationEvent.Rejected?.Clone(),
            };
            // The rejected bytes are a slice of the record's buffer.
            if (added.Rejected is { } rejected) rejected.Bytes = ByteString.CopyFrom(rejected.Bytes.Span);
            foreach (ref readonly var item in from.Items.Of(stationEvent.Items)) added.Items.Add(ByteString.CopyFrom(item.Span));
            foreach (var index in from.ItemIndexes.Of(stationEvent.ItemIndexes)) added.ItemIndexes.Add(index);
            added.Batches.AddRange(from.Batches.MemoryOf(stationEvent.Batches).ToArray());
            if (stationEvent.ItemTopics is { } topics) added.ItemTopics.AddRange(topics);
            message.Events.Add(added);
        }

        return message;
    }

    /// <summary>Adds the record and the station events of a message to the tables.</summary>
    public static void Add(RecordEvents message, RoutedEvents to)
    {
        var firstEvent = to.Events.Count;
        var firstBatch = to.Batches.Count;
        foreach (var batch in message.Batches) to.Batches.Add(batch);
        var batches = to.Batches.Since(firstBatch);
        foreach (var stationEvent in message.Events)
        {
            var firstItem = to.Items.Count;
            var firstIndex = to.ItemIndexes.Count;
            var firstOwn = to.Batches.Count;
            foreach (var item in stationEvent.Items) to.Items.Add(item.Memory);
            foreach (var index in stationEvent.ItemIndexes) to.ItemIndexes.Add(index);
            foreach (var batch in stationEvent.Batches) to.Batches.Add(batch);
            to.Events.Add(new RoutedEvents.Event
            {
                Station = System.Text.Encoding.UTF8.GetBytes(stationEvent.Station), Index = stationEvent.Index,
                Ordinal = stationEvent.Ordinal,
                Removes = stationEvent.Removes,
                OfKey = stationEvent.OfKey, Rejected = stationEvent.Rejected, Items = to.Items.Since(firstItem),
                ItemIndexes = to.ItemIndexes.Since(firstIndex),
                Batches = to.Batches.Since(firstOwn), ItemTopics = stationEvent.ItemTopics.Count == 0 ? null : [.. stationEvent.ItemTopics],
            });
        }

        to.Records.Add(new RoutedEvents.Record
        {
            Topic = message.Topic, Incarnation = message.Incarnation, Partition = message.Partition, Offset = message.Offset,
            TimestampMs = message.TimestampMs, PreviousOffset = message.PreviousOffset, Origin = message.Origin, Global = message.Global,
            Replay = message.Replay, Rules = message.Rules, TraceParent = message.TraceParent.Length > 0 ? message.TraceParent : null,
            Events = to.Events.Since(firstEvent), Batches = batches, IsReprocessed = message.Reprocessed, IsFromDevice = message.FromDevice,
            IsWarm = message.Warm,
        });
    }
}
