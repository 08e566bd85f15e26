using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Windows.Devices;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Routing;
using Google.Protobuf;

namespace Analytics.Actors.Engine.Stations.Devices;

/// <summary>
/// Collects the items that a device sends to stations or to other devices. The items of one record for one station form one station event,
/// so that each module is called once. A message may go to the sending shard itself.
/// </summary>
internal sealed class DeviceMessages(ShardSettings settings, ShardOutputs outputs)
{
    // A frame can expand to many items, and an event must fit into a message.
    private const int EventBytesMax = 256 * 1024;

    // An offline run applies all items of a record that need no lookup before it delivers the forwarded ones.
    private const int FirstForwardedIndex = 1 << 30;

    private readonly List<(RecordEvents Record, string? Group)> pending = [];

    // The newest event of each station. Only that event can take more items, which keeps the order of a station's items.
    private readonly Dictionary<(string Station, bool IsRelayed), (RecordEvents Record, ItemOrigin Origin, int Bytes)> newest = [];

    // The groups of the sources whose events share one channel, which keeps the order of items from different partitions.
    private readonly Dictionary<string, TopicGroup> merged = settings.Pipeline.Groups.All.Select(group => group.Devices).OfType<TopicGroup>()
        .SelectMany(devices => devices.Sources, (devices, source) => (source, devices)).ToDictionary(StringComparer.Ordinal);

    private bool hasRelayedBatches;

    /// <param name="cause">The event that the device is processing, or the default value for a timer.</param>
    public void Add(string station, TopicConfiguration topic, ReadOnlySpan<byte> item, in ItemOrigin origin, in StationEvent cause, long nowMs) =>
        Add(station, relayGroup: null, topic, item, origin, cause, nowMs);

    /// <summary>Returns the group whose channel carries a topic's items, or an empty name if each partition has a channel.</summary>
    public string ChannelOf(TopicConfiguration topic) => merged.GetValueOrDefault(topic.SourceName)?.Name ?? "";

    /// <inheritdoc cref="IDeviceHost.ForwardAfter"/>
    public void AddAfter(
        string channel, string station, TopicConfiguration topic, ReadOnlySpan<byte> item, in ItemOrigin origin, long nowMs)
    {
        if (channel == ChannelOf(topic))
        {
            Add(station, topic, item, origin, default, nowMs);
            return;
        }

        var record = NewRecord(station, origin, default);
        Append(record, topic, item, origin);
        var to = Murmur2.Partition(station, settings.ShardCount);
        if (channel.Length == 0) outputs.Forward(to, record);
        else outputs.Forward(to, record, channel);
    }

    /// <summary>
    /// Sends an item that needs no lookup to its own actor, if other items of its source do need one. That source is read ahead of the stations, so
    /// the item must wait for its turn like the others. Returns false if the item can be applied now.
    /// </summary>
    public bool TryRelay(string station, TopicConfiguration topic, ReadOnlySpan<byte> item, in ItemOrigin origin, in StationEvent cause, long nowMs)
    {
        if (RelayGroupOf(topic, cause) is not { } group) return false;
        var record = Add(station, group, topic, item, origin, cause, nowMs);
        if (origin.Source != cause.Source || origin.Offset != cause.Place.Offset) return true;
        record.Reprocessed = cause.IsReprocessed;
        if (!hasRelayedBatches) record.Batches.AddRange(cause.Batches.ToArray());
        hasRelayedBatches = true;
        return true;
    }

    /// <summary>True if <see cref="TryRelay"/> would send the item.</summary>
    public bool Relays(TopicConfiguration topic, in StationEvent cause) => RelayGroupOf(topic, cause) is not null;

    /// <summary>Queues the collected events for the next checkpoint. Returns true if they carry the batches of their cause.</summary>
    public bool Send()
    {
        if (pending.Count == 0) return false;
        foreach (var (record, group) in pending)
        {
            var station = record.Events[0].Station;
            var to = Murmur2.Partition(station, settings.ShardCount);
            if (group is null) outputs.Forward(to, record);
            else outputs.Forward(to, record, group);
            newest.Remove((station, false));
            newest.Remove((station, true));
        }

        pending.Clear();
        var hasBatches = hasRelayedBatches;
        hasRelayedBatches = false;
        return hasBatches;
    }

    private RecordEvents Add(
        string station, string? relayGroup, TopicConfiguration topic, ReadOnlySpan<byte> item, in ItemOrigin origin, in StationEvent cause, long nowMs)
    {
        var to = (Station: station, IsRelayed: relayGroup is not null);
        var ofRecord = origin with { Index = 0 };
        if (!newest.TryGetValue(to, out var open) || open.Origin != ofRecord || (!to.IsRelayed && open.Bytes + item.Length > EventBytesMax))
        {
            // Devices never wait for the merge of stations, so a message to a device is applied on arrival.
            var devices = topic.IsDeviceWindow ? null : merged.GetValueOrDefault(topic.SourceName);
            var index = cause.Place.Index + (to.IsRelayed ? 0 : FirstForwardedIndex);
            open = (NewRecord(to.Station, origin, cause), ofRecord, 0);
            if (devices is not null && settings.ReportsLogEnds)
                open.Record.Order = EventOrder.Of(outputs.Clocks.Of(devices).KeyAt(nowMs) with { Index = index });
            pending.Add((open.Record, relayGroup ?? devices?.Name));
        }

        Append(open.Record, topic, item, origin);
        newest[to] = open with { Bytes = open.Bytes + item.Length + topic.Name.Length };
        return open.Record;
    }

    // After its last lookup was removed, an item must not overtake the earlier items of its device.
    private string? RelayGroupOf(TopicConfiguration topic, in StationEvent cause)
    {
        if (!settings.ReportsLogEnds || cause.Replay is not null) return null;
        var source = topic.SourceName;
        if (merged.Count > 0 && merged.TryGetValue(source, out var devices)) return devices.Name;
        foreach (var retired in outputs.Channels.Retired)
            if (retired.Sources.Contains(source) && outputs.HasEventsFor(outputs.Shard.Value, MessageChannel.OfGroup(retired.Group))) return retired.Group;
        return null;
    }

    private RecordEvents NewRecord(string station, in ItemOrigin origin, in StationEvent cause) => new()
    {
        Topic = origin.Source.Topic, Incarnation = origin.Source.Incarnation, Partition = origin.Source.Partition, Offset = origin.Offset,
        TimestampMs = origin.TimestampMs, PreviousOffset = -1, Rules = settings.ConfigurationVersion, FromDevice = true,
        Warm = origin.IsWarm, TraceParent = cause.TraceParent ?? "",
        Events = { new RecordEvent { Station = station, Index = origin.Index } },
    };

    private static void Append(RecordEvents record, TopicConfiguration topic, ReadOnlySpan<byte> item, in ItemOrigin origin)
    {
        var stationEvent = record.Events[0];
        stationEvent.Items.Add(ByteString.CopyFrom(item));
        stationEvent.ItemTopics.Add(topic.Name);
        stationEvent.ItemIndexes.Add(origin.Index);
    }
}
