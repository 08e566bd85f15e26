using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records.Binary;
using Google.Protobuf;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Computes what a shard must extract from a source record, independently of the production routing rules. For a source keyed by station, the shard
/// of the partition receives the whole record and forwards the events of other shards.
/// </summary>
internal static class SourceRecords
{
    private const int SpanMs = 3_000;

    /// <summary>Returns the shard's own station events, including rejected ones, and its manifest if the shard owns a batch of the record.</summary>
    /// <param name="version">The configuration version that applies at the record's offset.</param>
    public static (RecordEvents Own, Manifest? Announced) Of(
        int shards, int shard, bool isKeyed, TopicPartition partition, StoredRecord record, int incarnation, long version)
    {
        var (topic, origin) = (partition.Topic, record.Origin ?? "");
        var own = new RecordEvents { Topic = topic, Incarnation = incarnation, Partition = partition.Partition, Offset = record.Offset,
            TimestampMs = record.TimestampMs, Origin = origin };
        var batchId = origin.Length > 0 ? $"{topic}:{origin}" : $"{topic}:{partition.Partition}:{record.Offset}";
        var announced = new Manifest { Topic = topic, Incarnation = incarnation, Partition = partition.Partition, Offset = record.Offset, BatchId = batchId,
            Origin = origin };
        if (record.IsEmpty)
        {
            var named = System.Text.Encoding.UTF8.GetString(record.Key!);
            if (Murmur2.Partition(named, shards) == shard) own.Events.Add(new RecordEvent { Station = named, Removes = true });
            return (own, null);
        }

        using var read = JsonDocument.Parse(record.Value);
        var items = topic switch
        {
            Workload.Meters or Workload.Readings => read.RootElement.EnumerateArray().ToList(),
            Workload.SpanOutput => read.RootElement.GetProperty("stations").EnumerateArray().ToList(),
            _ => [read.RootElement],
        };
        var field = topic == Workload.SpanOutput ? "station_id" : topic is Workload.Meters or Workload.States && Workload.IsOther(version) ? "otherId"
            : "stationId";
        // Items without a station go to a single shard, which the partition determines.
        var rejecting = isKeyed ? partition.Partition : Murmur2.Partition($"{topic}:{partition.Partition}", shards);
        for (var index = 0; index < items.Count; index++)
        {
            var station = items[index].TryGetProperty(field, out var id) && id.ValueKind == JsonValueKind.String ? id.GetString()! : null;
            if (station is not null) announced.Stations.Add(station);
            if (!Workload.IsGlobal(topic) && (station is null ? rejecting : Murmur2.Partition(station, shards)) != shard) continue;
            var stationEvent = new RecordEvent { Index = index, Station = station ?? "",
                Rejected = station is null && !Workload.IsGlobal(topic) ? new RejectedEvent() : null };
            stationEvent.Items.Add(ByteString.CopyFromUtf8(items[index].GetRawText()));
            if (topic == Workload.Meters && station is not null)
                stationEvent.Batches.Add(
                    new BatchReference { Module = Workload.Span,
                        BatchId = Engine.Routing.EventWindow.BatchId(topic, record.TimestampMs - (record.TimestampMs % SpanMs)) });
            own.Events.Add(stationEvent);
        }

        // All items of a readings record belong to one station and form one station event.
        if (topic == Workload.Readings && own.Events.Count > 0)
        {
            var whole = own.Events[0];
            foreach (var stationEvent in own.Events.Skip(1)) whole.Items.AddRange(stationEvent.Items);
            own.Events.Clear();
            own.Events.Add(whole);
        }

        var modules = Workload.ModulesOf(topic, version);
        // One shard owns the batches of a partition, unless the topic's records cannot have several stations.
        var isHome = announced.Stations.Count == 1 && (isKeyed || topic == Workload.States);
        foreach (var module in modules) own.Batches.Add(new BatchReference { Module = module, BatchId = batchId, Home = isHome });
        var owner = (Murmur2.Partition(topic, shards) + partition.Partition) % shards;
        var isOwner = modules.Count > 0 && announced.Stations.Count > 0 && !isHome && owner == shard;
        var isSpans = topic == Workload.Meters && announced.Stations.Count > 0 && Engine.Routing.EventWindow.ShardOf(topic, Workload.Span, shards) == shard;
        if (isOwner) announced.Modules.AddRange(modules);
        return (own, isOwner || isSpans ? announced : null);
    }
}
