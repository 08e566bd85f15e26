using System.Runtime.InteropServices;
using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Windows.Tables;
using Analytics.Actors.Engine.Routing.Tables;
using Google.Protobuf;

namespace Analytics.Actors.Engine.Routing;

/// <summary>
/// The result of routing one record: station events for their shards, and at most one manifest for each shard that owns one of the record's
/// batches. The instance is reused for the next record, and its bytes are slices of the record.
/// </summary>
internal sealed class RoutedRecord
{
    /// <summary>One entry for each shard that receives station events, ordered by shard.</summary>
    public RoutedEvents Events { get; } = new();
    public List<(int Shard, Manifest Manifest)> Manifests { get; } = [];

    public void Clear()
    {
        Events.Clear();
        Manifests.Clear();
    }
}

/// <summary>
/// Routes source records to shards. Routing is a pure function of the pipeline, the shard count and the record. A record that is routed
/// twice under the same rules yields the same station events, so deduplication recognizes them. Not thread-safe.
/// </summary>
internal sealed class RecordRouting
{
    private static readonly FieldLocator NoFields = new([]);

    private readonly ShardSettings settings;
    private readonly string replayTopic;
    private readonly RecomputedRecords recomputed;
    private readonly Dictionary<string, Routes> routes = new(StringComparer.Ordinal);
    private readonly Dictionary<string, SourceSplitter> splitters = new(StringComparer.Ordinal);
    private readonly Dictionary<(SourceSplitter Source, ulong Readers), TopicBatches> sourceBatches = [];
    private readonly SplitRecord split = new();

    // Set while a record of a source with derived readers is routed.
    private SourceSplitter? splitter;

    // The sort key of each station event: its shard in the high 32 bits, and its position in the record in the low 32 bits.
    private readonly RowList<long> sortKeys = new();

    public RecordRouting(ShardSettings settings)
    {
        this.settings = settings;
        replayTopic = settings.ReplayTopic;
        recomputed = new RecomputedRecords(settings.Pipeline);
        foreach (var topic in settings.Pipeline.Topics.Values.Where(topic => !topic.IsDerived))
            routes[topic.Name] = new Routes(topic, new TopicBatches([topic], settings), FastReaderOf(topic));
        foreach (var (name, source) in settings.Pipeline.Sources)
            splitters[name] = new SourceSplitter(source, settings.RecordBytesMax, settings.TransformMemory, settings.Pipeline.PrecedesUpgrade);
    }

    public int ShardCount => settings.ShardCount;
    public string ReplayTopic => replayTopic;

    /// <summary>
    /// True if this cluster wrote the record and has already applied the result in the station that produced it. Such records are consumed
    /// when other producers write to the same output topic.
    /// </summary>
    public bool IsApplied(TopicPartition partition, in Origin origin) =>
        settings.HasWritten(origin) && routes.ContainsKey(partition.Topic) && settings.Pipeline.IsLocalOutput(partition.Topic);

    /// <summary>
    /// Adds the record's station events and manifests to <paramref name="into"/>. If an exception occurs, the whole record becomes a dead
    /// letter.
    /// </summary>
    /// <exception cref="RecordFailedException">The failure might not occur on other nodes, so the record cannot safely become a dead
    /// letter.</exception>
    public void Route(in LogRecord record, int incarnation, RoutedRecord into)
    {
        var source = new Source(record, incarnation, null);
        splitter = null;
        if (settings.Skipped.Find(record, incarnation) is { } skipped)
        {
            RouteRejected(
                source with { DeadLetterShard = settings.DeadLetterOwnerOf(skipped.Shard) }, skipped.Reason, RejectedForm.Record, into);
            return;
        }

        var eventsSize = into.Events.Size;
        var manifests = into.Manifests.Count;
        try
        {
            RouteRecord(ref source, into);
        }
        catch (Exception cause)
        {
            if (!RecordFault.IsDeterministic(cause))
                throw new RecordFailedException(new RecordAddress(record.Partition, record.Offset), cause);
            splitter = null;
            into.Events.Truncate(eventsSize);
            into.Manifests.RemoveRange(manifests, into.Manifests.Count - manifests);
            RouteRejected(source, RecordFault.Of("split the record", cause), RejectedForm.Record, into);
        }
    }

    // A replay replaces the source with the record that it carries, so that a new dead letter holds the original bytes.
    private void RouteRecord(ref Source source, RoutedRecord into)
    {
        var record = source.Record;
        if (recomputed.Matches(record)) return;
        if (record.Partition.Topic == replayTopic)
        {
            RouteReplay(ref source, into);
        }
        else if (splitters.Count > 0 && splitters.TryGetValue(record.Partition.Topic, out splitter))
        {
            splitter.Split(record, split);
            RouteDerived(source, into);
        }
        else if (record.Encoded?.Failure is { } undecodable)
        {
            RouteRejected(source, undecodable, RejectedForm.Record, into);
        }
        else if (!record.HasValue && routes.TryGetValue(record.Partition.Topic, out var emptied))
        {
            // A tombstone does not need a valid timestamp.
            split.Clear();
            RouteRemoval(source, emptied.Topic, into.Events);
        }
        else if (routes.TryGetValue(record.Partition.Topic, out var topic))
        {
            if (topic.Plain is { } item && TryRouteFast(source, item, into.Events)) return;
            RecordSplitter.Split(topic.Topic, record.Value, split, settings.RecordBytesMax, record.Key ?? default);
            // A replay with the right "keyFormat" needs the key.
            if (split is { Events: [], Rejected: [{ Reason.Code: "no-id" } first, ..] } && BinaryText.IsBinary((record.Key ?? default).Span))
                RecordSplitter.RejectWhole(EnvelopePlan.For(topic.Topic), RecordDocument.ForDeadLetter(record), first.Reason, split);
            RouteSplit(source, topic, into);
        }
        else
        {
            RouteUnknown(source, RejectedForm.Record, into);
        }
    }

    // Fast path. Nearly every record is one object, which is the only item of one station. Such a record needs no splitting or grouping
    // tables.
    private bool TryRouteFast(in Source source, FastItemReader item, RoutedEvents into)
    {
        var value = source.Record.Value;
        if (value.Length > settings.RecordBytesMax - RecordLimits.EnvelopeBytes || !item.TryRead(value, out var id)) return false;
        var firstEvent = into.Events.Count;
        var firstItem = into.Items.Count;
        ref var routedEvent = ref into.Events.Add();
        routedEvent.Station = value.Span.Overlaps(id, out var at) ? value.Slice(at, id.Length) : id.ToArray();
        into.Items.Add(value);
        routedEvent.Items = into.Items.Since(firstItem);
        var record = Begin(source, Murmur2.Partition(id, settings.ShardCount));
        record.Events = into.Events.Since(firstEvent);
        into.Records.Add(record);
        return true;
    }

    // The fast path is unavailable if modules batch the topic's records, because each record must announce its stations to the batches.
    private FastItemReader? FastReaderOf(TopicConfiguration topic) =>
        topic.Scope == TopicScope.Global || TopicBatches.ModulesOf(topic, settings.Pipeline).Any()
            ? null : new FastItemReader(topic, NoFields);

    // A replay is routed as a record of the dead letter's topic, but keeps the identity of the replay record. If the dead letter holds one
    // item, that item is the whole record. An item without a station id, such as a module output, goes to the dead letter's station. Batch
    // ids use the replay topic's name, because the original topic and this origin may already identify another batch.
    private void RouteReplay(ref Source source, RoutedRecord into)
    {
        if (ReadReplay(source.Record, out var problem) is not { } replayed)
        {
            RouteRejected(source, new Rejection("bad-replay", problem), RejectedForm.Record, into);
            return;
        }

        var from = replayed.From;
        var value = replayed.Value.Memory;
        source = new Source(source.Record with { TimestampMs = replayed.TimestampMs, Value = value }, source.Incarnation, from);
        if (TryReplayDerived(source, replayed.Station, into)) return;
        if (source.Record.Encoded?.Failure is { } undecodable)
        {
            RouteRejected(source, undecodable, RejectedForm.Record, into);
            return;
        }

        if (!routes.TryGetValue(from.Topic, out var topic))
        {
            RouteUnknown(source, from.Item ? RejectedForm.Item : RejectedForm.Record, into);
            return;
        }

        if (!from.Item)
        {
            RecordSplitter.Split(topic.Topic, RecordDocument.FromDeadLetter(source.Record).Value, split, settings.RecordBytesMax);
            if (split is { Events: [], Rejected: [{ Form: RejectedForm.Record } whole] }) split.Rejected[0] = whole with { Bytes = value };
        }
        else
        {
            RecordSplitter.SplitItem(topic.Topic, value, split);
            if (replayed.Station.Length > 0 && split.Rejected is [{ Reason.Code: "no-id" }])
            {
                split.Clear();
                split.Add(0, Encoding.UTF8.GetBytes(replayed.Station), value);
            }
        }

        RouteSplit(source, topic, into);
    }

    // The dead letter of a derived reader names that reader. If it names the Kafka topic instead, no reader has seen the record.
    private bool TryReplayDerived(in Source source, string station, RoutedRecord into)
    {
        var from = source.Replay!;
        var pipeline = settings.Pipeline;
        var topic = pipeline.FindWindow(from.Topic) is { IsDerived: true } derived ? derived : null;
        if (!splitters.TryGetValue(topic?.SourceName ?? from.Topic, out splitter)) return false;
        var reader = pipeline.Sources[topic?.SourceName ?? from.Topic].Readers.FirstOrDefault(
            reader => reader.Name == from.Topic || reader.Views.Contains(topic));
        if (from.Item && topic is not null) splitter.SplitItem(topic, source.Record.Value, station, split);
        else splitter.Split(RecordDocument.FromDeadLetter(source.Record), split, reader);
        RouteDerived(source, into);
        return true;
    }

    private void RouteDerived(in Source source, RoutedRecord into)
    {
        if (split.IsGlobal && split.Events.Count > 0)
        {
            RouteGlobal(source, into.Events);
            return;
        }

        var readers = (splitter!, splitter!.ReadersWithItems);
        if (!sourceBatches.TryGetValue(readers, out var batches))
            sourceBatches.Add(readers, batches = new TopicBatches([.. splitter.ReadersOf(splitter.ReadersWithItems)], settings));
        RouteStations(source, batches, into);
    }

    private ReplayedRecord? ReadReplay(in LogRecord record, out string problem)
    {
        problem = "";
        if (!Origin.TryParse(record.Origin, out var origin) || !settings.HasWritten(origin))
        {
            problem = $"The replayed record belongs to another store. Its origin is '{record.Origin}', and this store is '{settings.StoreId}'.";
            return null;
        }

        if (WireMessages.Read(ReplayedRecord.Parser, record.Value.Span, out problem) is not { } replayed) return null;
        if (replayed.From is not null) return replayed;
        problem = "The replayed record does not identify its dead letter.";
        return null;
    }

    private void RouteSplit(in Source source, Routes topic, RoutedRecord into)
    {
        if (split.IsRemoval) RouteRemoval(source, topic.Topic, into.Events);
        else if (split.IsGlobal && split.Events.Count > 0) RouteGlobal(source, into.Events);
        else RouteStations(source, topic.Batches, into);
    }

    private void RouteUnknown(in Source source, RejectedForm form, RoutedRecord into) =>
        RouteRejected(source, new Rejection("unknown-topic", "The topic is not declared in the pipeline."), form, into);

    private void RouteRejected(in Source source, Rejection reason, RejectedForm form, RoutedRecord into)
    {
        split.Clear();
        split.Rejected.Add(new RejectedItem(0, reason, source.Record.Value, form));
        RouteStations(source, null, into);
    }

    // A removal opens no batch, because it has no data for a module call. It applies to the stations in the record, or else to the station
    // in the key.
    private void RouteRemoval(in Source source, TopicConfiguration topic, RoutedEvents into)
    {
        var firstEvent = into.Events.Count;
        if (topic.Scope == TopicScope.Global)
        {
            into.Events.Add().Removes = true;
            SendToAll(source, firstEvent, into);
            return;
        }

        sortKeys.Clear();
        var key = source.Record.Key ?? default;
        var rowRemoval = split.Events.Count == 0 ? Tombstones.RowRemovalOf(key) : null;
        if (split.Events.Count == 0 && RecordKey.Station(topic, key) is { } named) split.Add(0, named, default);
        foreach (ref readonly var splitEvent in CollectionsMarshal.AsSpan(split.Events))
        {
            AddSortKey(Murmur2.Partition(splitEvent.Station.Span, settings.ShardCount));
            ref var removal = ref into.Events.Add();
            removal.Station = splitEvent.Station;
            removal.Index = splitEvent.Index;
            removal.Ordinal = splitEvent.Ordinal;
            removal.Removes = rowRemoval is null;
            if (rowRemoval is null) continue;
            into.Items.Add(rowRemoval);
            removal.Items = into.Items.Since(into.Items.Count - 1);
            removal.ItemTopics = [topic.Name];
        }

        if (split.Events.Count == 0 && Tombstones.ExplainNoStation(key) is { } reason)
        {
            AddRejected(source, new RejectedItem(0, reason, key), into);
        }
        else if (split.Events.Count == 0)
        {
            AddSortKey(ShardOfRejected(source.Record.Partition));
            into.Events.Add().Removes = true;
        }

        Group(source, null, firstEvent, into);
    }

    private void RouteGlobal(in Source source, RoutedEvents into)
    {
        var firstEvent = into.Events.Count;
        foreach (ref readonly var splitEvent in CollectionsMarshal.AsSpan(split.Events)) Add(splitEvent, into);
        SendToAll(source, firstEvent, into);
    }

    private void SendToAll(in Source source, int firstEvent, RoutedEvents into)
    {
        for (var shard = 0; shard < settings.ShardCount; shard++)
        {
            var record = Begin(source, shard);
            record.Global = true;
            record.Events = into.Events.Since(firstEvent);
            into.Records.Add(record);
        }
    }

    private void RouteStations(in Source source, TopicBatches? topic, RoutedRecord into)
    {
        if (split.Events.Count == 0 && split.Rejected.Count == 0) return;
        sortKeys.Clear();
        var firstEvent = into.Events.Events.Count;
        var announced = split.Events.Count > 0 && !source.Record.IsWarm ? topic?.Begin(source.Record, source.Incarnation, into) : null;

        // Station events and rejections are both ordered by index. Merging them gives each shard ascending event offsets.
        var rejections = split.Rejected;
        var nextRejection = 0;
        foreach (ref readonly var splitEvent in CollectionsMarshal.AsSpan(split.Events))
        {
            for (; nextRejection < rejections.Count && rejections[nextRejection].Index < splitEvent.Index; nextRejection++)
            {
                AddRejected(source, rejections[nextRejection], into.Events);
            }

            var batches = splitter is not null && RowChanges.AreSilent(split.ItemsOf(splitEvent)) ? null : announced;
            var bytes = 0L;
            foreach (ref readonly var item in split.ItemsOf(splitEvent)) bytes += item.Length;
            if (bytes > settings.RecordBytesMax - RecordLimits.EnvelopeBytes)
            {
                var tooLarge = new Rejection("too-large",
                    $"The station's items total {bytes} bytes, which exceeds the limit of "
                    + $"{settings.RecordBytesMax - RecordLimits.EnvelopeBytes} bytes (maxRecordBytes).");
                AddRejected(source, RejectionOf(splitEvent, tooLarge), into.Events);
                continue;
            }

            if (batches?.CanAdd(split.ItemsOf(splitEvent)) == false)
            {
                AddRejected(source, RejectionOf(splitEvent, RecordTimestamp.NoTime), into.Events);
                continue;
            }

            AddSortKey(Murmur2.Partition(splitEvent.Station.Span, settings.ShardCount));
            ref var added = ref Add(splitEvent, into.Events);
            if (batches is not null) added.Batches = batches.Add(splitEvent);
            added.OfKey = !split.KeyStation.IsEmpty && splitEvent.Station.Span.SequenceEqual(split.KeyStation.Span);
        }

        for (; nextRejection < rejections.Count; nextRejection++) AddRejected(source, rejections[nextRejection], into.Events);
        Group(source, announced, firstEvent, into.Events);
    }

    private RejectedItem RejectionOf(in SplitEvent splitEvent, Rejection reason) =>
        new(splitEvent.Index, reason, RowChanges.FirstOf(split.Items[splitEvent.FirstItem])) { Station = splitEvent.Station };

    // Emits one record per shard, with the shard's station events in their original order.
    private void Group(in Source source, TopicBatches.RecordBatches? batches, int firstEvent, RoutedEvents into)
    {
        var keys = sortKeys.Span;
        var events = into.Events.Span[firstEvent..];
        for (var index = 1; index < keys.Length; index++)
        {
            if (keys[index - 1] < keys[index]) continue;
            keys.Sort(events);
            break;
        }

        var ofRecord = batches?.Complete() ?? default;
        for (var first = 0; first < keys.Length;)
        {
            var record = Begin(source, ShardAt(keys[first]));
            var end = first;
            for (; end < keys.Length && ShardAt(keys[end]) == record.Shard; end++)
            {
                if (events[end].Rejected is null) record.Batches = ofRecord;
            }

            record.Events = new RoutedEvents.RowRange(firstEvent + first, end - first);
            into.Records.Add(record);
            first = end;
        }
    }

    private void AddSortKey(int shard) => sortKeys.Add(((long)shard << 32) | (uint)sortKeys.Count);

    private static int ShardAt(long key) => (int)(key >> 32);

    private ref RoutedEvents.Event Add(in SplitEvent splitEvent, RoutedEvents into)
    {
        ref var added = ref into.Events.Add();
        added.Station = splitEvent.Station;
        added.Index = splitEvent.Index;
        added.Ordinal = splitEvent.Ordinal;
        var firstItem = into.Items.Count;
        var firstIndex = into.ItemIndexes.Count;
        foreach (ref readonly var item in split.ItemsOf(splitEvent)) into.Items.Add(item);
        foreach (var index in split.ItemIndexesOf(splitEvent)) into.ItemIndexes.Add(index);
        added.Items = into.Items.Since(firstItem);
        added.ItemIndexes = into.ItemIndexes.Since(firstIndex);
        if (splitter is null) return ref added;
        var indexes = split.ItemIndexesOf(splitEvent);
        added.ItemTopics = new string[splitEvent.ItemCount];
        for (var item = 0; item < splitEvent.ItemCount; item++)
            added.ItemTopics[item] = splitter.TopicAt(indexes.IsEmpty ? splitEvent.Index + item : indexes[item]);
        return ref added;
    }

    // A rejection goes to one fixed shard, whose deduplication offset and outbox ensure that the dead letter is written once. For a keyed
    // topic, this is the shard that reads the partition. Otherwise a hash of the topic and partition selects the shard.
    private void AddRejected(in Source source, RejectedItem rejected, RoutedEvents into)
    {
        AddSortKey(source.DeadLetterShard?.Value ?? ShardOfRejected(source.Record.Partition));
        var kept = rejected.Bytes.Length <= DeadLetter.KeptBytesMax ? rejected.Bytes : rejected.Bytes[..DeadLetter.KeptBytesMax];
        ref var routedEvent = ref into.Events.Add();
        routedEvent.Station = rejected.Station;
        routedEvent.Index = rejected.Index;
        if (splitter is not null) routedEvent.ItemTopics = [splitter.TopicAt(rejected.Index)];
        routedEvent.Rejected = new RejectedEvent
        {
            Code = rejected.Reason.Code,
            Detail = rejected.Reason.Detail,
            Bytes = UnsafeByteOperations.UnsafeWrap(kept),
            Length = rejected.Bytes.Length,
            Checksum = Checksum.Of(rejected.Bytes.Span),
            Form = (int)rejected.Form,
        };
    }

    private int ShardOfRejected(TopicPartition partition) =>
        settings.IsKeyed(partition.Topic)
        ? partition.Partition % settings.ShardCount
        : Murmur2.Partition($"{partition.Topic}:{partition.Partition}", settings.ShardCount);

    private RoutedEvents.Record Begin(in Source source, int shard) => new()
    {
        Shard = shard,
        Rules = settings.ConfigurationVersion,
        Topic = source.Record.Partition.Topic,
        Incarnation = source.Incarnation,
        Partition = source.Record.Partition.Partition,
        Offset = source.Record.Offset,
        PreviousOffset = -1,
        TimestampMs = source.Record.TimestampMs,
        Origin = source.Record.Origin ?? "",
        Replay = source.Replay,
        TraceParent = source.Record.TraceParent,
        IsWarm = source.Record.IsWarm,
    };

    /// <summary>A record with the incarnation of its partition. A replay also carries the dead letter that it came from.</summary>
    private readonly record struct Source(LogRecord Record, int Incarnation, ReplayedFrom? Replay)
    {
        /// <summary>The shard that writes the record's dead letters. Null selects the default shard for the partition.</summary>
        public ShardId? DeadLetterShard { get; init; }
    }

    /// <summary>The routing state of one topic.</summary>
    /// <param name="Plain">The fast-path reader, or null if the topic's records cannot use the fast path.</param>
    private sealed record Routes(TopicConfiguration Topic, TopicBatches Batches, FastItemReader? Plain);
}
