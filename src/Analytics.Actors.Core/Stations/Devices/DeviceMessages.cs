using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Routing;
using Analytics.Actors.Core.Windows.Devices;
using Google.Protobuf;

namespace Analytics.Actors.Core.Stations.Devices;

/// <summary>
/// Collects the items that a device sends to stations or to other devices. The items of one record for one station form one station event,
/// so that each module is called once. A message may go to the sending shard itself.
/// </summary>
internal sealed class DeviceMessages(ShardSettings settings, ShardOutputs outputs)
{
    // A frame can expand to many items, and an event must fit into a message.
    private const int EventBytesMax = 256 * 1024;

    private readonly List<RecordEvents> pending = [];

    // The newest event of each station. Only that event can take more items, which keeps the order of a station's items.
    private readonly Dictionary<string, (RecordEvents Record, ItemOrigin Origin, int Bytes)> newest = new(StringComparer.Ordinal);

    public void Add(string station, string topic, ReadOnlySpan<byte> item, in ItemOrigin origin, string? traceParent)
    {
        var ofRecord = origin with { Index = 0 };
        if (!newest.TryGetValue(station, out var open) || open.Origin != ofRecord || open.Bytes + item.Length > EventBytesMax)
        {
            open = (new RecordEvents
            {
                Topic = origin.Source.Topic, Incarnation = origin.Source.Incarnation, Partition = origin.Source.Partition,
                Offset = origin.Offset,
                TimestampMs = origin.TimestampMs, PreviousOffset = -1, Rules = settings.ConfigurationVersion, FromDevice = true,
                Warm = origin.IsWarm, TraceParent = traceParent ?? "",
                Events = { new RecordEvent { Station = station, Index = origin.Index } },
            }, ofRecord, 0);
            pending.Add(open.Record);
        }

        var part = open.Record.Events[0];
        part.Items.Add(ByteString.CopyFrom(item));
        part.ItemTopics.Add(topic);
        part.ItemIndexes.Add(origin.Index);
        newest[station] = open with { Bytes = open.Bytes + item.Length + topic.Length };
    }

    /// <summary>Queues the collected events for the next checkpoint.</summary>
    public void Send()
    {
        foreach (var record in pending)
        {
            outputs.Forward(Murmur2.Partition(record.Events[0].Station, settings.ShardCount), record);
            newest.Remove(record.Events[0].Station);
        }

        pending.Clear();
    }
}
