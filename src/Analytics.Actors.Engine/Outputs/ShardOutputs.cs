using Analytics.Actors.Core;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Routing;
using Google.Protobuf;

namespace Analytics.Actors.Engine.Outputs;

/// <summary>
/// Collects everything that a shard emits: outcomes for batches, uploads, dead letters, module calls and events for observers. Records and messages
/// pass through the outbox, so they are sent only after a checkpoint.
/// </summary>
internal sealed class ShardOutputs(ShardId shard, Epoch epoch, ShardSettings settings)
{
    private const int FirstReturned = 1_000_000;

    // The size of an element's protobuf tag and length in its envelope.
    internal const int PieceOverhead = 8;

    private readonly OutcomeGroups outcomes = new(settings.ConfigurationVersion, settings.EnvelopeBytesMax);

    // The queued messages, by channel and destination shard.
    private readonly SortedDictionary<TopicPartition, List<Manifest>> manifests = [];
    private readonly SortedDictionary<TopicPartition, List<RecordEvents>> forwarded = [];
    private readonly Dictionary<(string Kind, TopicPartition Source), string> channelNames = [];

    public Outbox Outbox { get; } = new();
    public RefusedSizes RefusedSizes { get; } = new();
    public WriterClaim Claim { get; } = new();
    public ShardDeadLetters DeadLetters { get; } = new(shard, settings);
    public List<ModuleCall> Calls { get; } = [];
    public List<ShardEvent> Events { get; } = [];
    public RecentOutcomes Recent { get; } = new();

    /// <summary>The clocks that time the shard's module inputs and forwarded events.</summary>
    public GroupClocks Clocks { get; } = new(settings.ReportsLogEnds ? settings.Pipeline.Groups : null, settings.OfflineRealTimeMs);

    public MergedChannels Channels => field ??= new MergedChannels(settings.Pipeline, Clocks.Groups);

    /// <summary>True if outputs or messages wait for the next checkpoint.</summary>
    public bool IsWaiting => !outcomes.IsEmpty || IsUrgent;

    /// <summary>Like <see cref="IsWaiting"/>, but without the outcomes, whose time is <see cref="CommitDueMs"/>.</summary>
    public bool IsUrgent => manifests.Count > 0 || forwarded.Count > 0 || Outbox.IsWaiting || !Rejections.IsEmpty;

    /// <summary>The earliest time that was passed to <see cref="CommitBy"/> since the last checkpoint.</summary>
    public long? CommitDueMs { get; private set; }

    /// <summary>The size of the messages for other shards that are not in the outbox yet, in bytes.</summary>
    public long ForwardedBytes { get; private set; }

    /// <summary>The shard's settings, with the latest known size limits of the topics.</summary>
    public ShardSettings Settings { get => settings; set => settings = value; }

    private RejectionLists Rejections => field ??= new RejectionLists(settings.SingleRejectionsMax, Write);

    public ShardId Shard => shard;
    public Epoch Epoch => epoch;

    /// <summary>Requests a checkpoint for something that is needed from this time on.</summary>
    public void CommitBy(long dueMs) => CommitDueMs = DueTimes.Earlier(CommitDueMs, dueMs);

    public void Raise(ShardEvent shardEvent) => Events.Add(shardEvent);

    /// <summary>Reports that a module's result was stored in its station's window.</summary>
    public void ReportStored(string station, string topic)
    {
        if (settings.DetailedEvents) Raise(new OutputStored(shard, station, topic));
    }

    /// <summary>Queues an outcome for the shard that owns its batch. The next checkpoint puts the outcome into the outbox.</summary>
    /// <returns>False if this shard owns the batch.</returns>
    public bool TryForward(in CommonOutcome common, in StationOutcome own)
    {
        if (common.Batch.IsHome) return false;
        if (!outcomes.TryJoin(common, own))
        {
            var (to, source) = (common.Batch.ShardOf(common.Module, settings.ShardCount)!.Value, common.Batch.Source);
            if (to == shard.Value) return false;
            outcomes.Begin(DestinationOf(MessageChannel.Batches, source.Topic, source.Partition, to), common, own);
        }

        ForwardedBytes += own.Result.Length + PieceOverhead;
        return true;
    }

    /// <summary>Queues a record's manifest for the shard that owns its batches. The next checkpoint puts the manifest into the outbox.</summary>
    public void Announce(int to, Manifest manifest)
    {
        ForwardedBytes += manifest.CalculateSize();
        Waiting(manifests, MessageChannel.Batches, manifest.Topic, manifest.Partition, to).Add(manifest);
    }

    /// <summary>Queues station events for the shard that owns their stations. The next checkpoint puts the events into the outbox.</summary>
    public void Forward(int to, RecordEvents events)
    {
        ForwardedBytes += events.CalculateSize();
        Waiting(forwarded, MessageChannel.Events, events.Topic, events.Partition, to).Add(events);
    }

    /// <summary>Queues an event in the channel of a <see cref="GroupLink"/>, which the receiver merges by <see cref="RecordEvents.Order"/>.</summary>
    public void Forward(int to, RecordEvents events, string group)
    {
        ForwardedBytes += events.CalculateSize();
        var source = MessageChannel.SourceOfGroup(group);
        var waiting = Waiting(forwarded, MessageChannel.Events, source.Topic, source.Partition, to);
        var key = events.Order?.Key ?? default;
        var at = waiting.Count;
        // The events of one record are not produced in the order of their indexes.
        while (at > 0 && waiting[at - 1].Order?.Key is { } before && before.Index > key.Index && before with { Index = key.Index } == key) at--;
        waiting.Insert(at, events);
    }

    /// <summary>True if outcomes for a batch of another shard wait for the next checkpoint.</summary>
    public bool HasQueuedOutcomes(string module, string batchId) => outcomes.Contains(module, batchId);

    /// <summary>Returns the station events for a shard that wait for the next checkpoint.</summary>
    public IEnumerable<RecordEvents> QueuedEventsFor(int to) =>
        forwarded.Where(channel => channel.Key.Partition == to).SelectMany(channel => channel.Value);

    /// <summary>True if a channel has events whose effects the receiving shard has not yet committed.</summary>
    public bool HasEventsFor(int to, string channel) =>
        new TopicPartition(channel, to) is var destination && (forwarded.ContainsKey(destination) || Outbox.HasEntriesFor(destination));

    /// <summary>Adds an output record to the outbox and returns its origin. If the record is too large, writes a dead letter and returns null.</summary>
    /// <param name="traces">The trace contexts of the records that caused the output.</param>
    /// <param name="revision">Null for a single result.</param>
    /// <param name="resultId">Set for a recomputed single result.</param>
    public Origin? Upload(
        string topic, string key, byte[] value, string batchId, UploadVersion version, long nowMs, TraceParents traces = default,
        BatchRevision? revision = null, string? resultId = null, string? rowHeader = null)
    {
        var size = RecordSize.Of(value.Length + RecordSize.OfRowHeader(rowHeader), key, resultId ?? batchId, version.Module, traces.Newest is not null);
        if (FindExcess(topic, size) is { } excess)
        {
            var reason = new Rejection(DeadLetter.UploadTooLarge, $"The upload {excess}.");
            Reject(DeadLetter.Of(new SourcePartition(topic, 0, 0), -1, 0, revision is null ? key : "", reason, value, nowMs));
            return null;
        }

        var origin = Add(topic, key, value, batchId, nowMs, traces, version, revision, resultId, rowHeader);
        Raise(rowHeader is null ? new Uploaded(shard, topic, key, value, revision) : new RowUploaded(shard, topic, key, value, rowHeader));
        return origin;
    }

    /// <summary>Adds a single result to the outbox, in the module's format. Returns null if it has become a dead letter.</summary>
    /// <param name="windowId">Empty unless the result belongs to an event-time window.</param>
    public Origin? UploadSingle(
        ModuleConfiguration module, string station, byte[] single, string windowId, UploadVersion version, long nowMs, TraceParents traces = default,
        string? resultId = null)
    {
        var topic = module.OutputTopic;
        if (module.UploadFormat != UploadFormat.Rows) return Upload(topic, station, single, windowId, version, nowMs, traces, resultId: resultId);
        if (ResultRows.From(module, single, settings.Pipeline.TimeZone, out var problem) is { } row)
            return Upload(topic, station, row.Value, windowId, version, nowMs, traces, resultId: resultId, rowHeader: row.Header);
        var reason = new Rejection(DeadLetter.BadRow, $"{problem}. Correct the module {module.Name} or its \"columns\".");
        Reject(DeadLetter.Of(new SourcePartition(topic, 0, 0), -1, 0, station, reason, single, nowMs));
        return null;
    }

    /// <summary>Adds the tombstones that delete the rows of a station from compacted topics and from the tables of sinks.</summary>
    public void DeleteRows(string station, long nowMs)
    {
        foreach (var module in settings.Pipeline.Modules.Values.Where(module => module is { Enabled: true, UploadFormat: UploadFormat.Rows }))
            DeleteRow(module, station, nowMs);
    }

    public void DeleteRow(ModuleConfiguration module, string station, long nowMs) =>
        Add(module.OutputTopic, station, [], "", nowMs, default, rowHeader: Header.DeletedRow);

    /// <summary>Returns null if a record may fit into the topic. Otherwise describes its size and the limit, as the rest of a sentence.</summary>
    /// <param name="recordBytes">The <see cref="RecordSize"/>.</param>
    public string? FindExcess(string topic, int recordBytes)
    {
        var most = settings.UploadBytesMax(topic);
        if (recordBytes <= most) return null;
        var limit = most == settings.RecordBytesMax || most == settings.OutputBytesMax ? "maxRecordBytes" : $"max.message.bytes of {topic}";
        return $"is {recordBytes} bytes as a record, which exceeds the limit of {most} bytes ({limit})";
    }

    /// <summary>Adds a withdrawn entry to the outbox again, with the next sequence number.</summary>
    public void Requeue(OutboxEntry entry)
    {
        var origin = new Origin(settings.StoreId, shard, entry.Destination.Partition, Outbox.NextSequence(entry.Destination));
        Outbox.Add(Header.With(entry, new(Header.Origin, origin.ToString())) with { Sequence = origin.Sequence });
        if (settings.DetailedEvents) Raise(new OutputRequeued(shard, entry.Destination, entry.Sequence, origin.Sequence));
    }

    /// <summary>Writes a dead letter to the dead letter topic and to the store.</summary>
    public void Reject(DeadLetter deadLetter)
    {
        var redacted = settings.Pipeline.Protocol.Redact(deadLetter, settings.Pipeline);
        // A node of the previous release could not replay a list.
        if (settings.Pipeline.PrecedesUpgrade) Write(redacted);
        else Rejections.Add(redacted);
    }

    /// <summary>Writes a dead letter that has its id to the dead letter topic.</summary>
    public void Publish(DeadLetter deadLetter)
    {
        var key = $"{deadLetter.Source.Topic}:{deadLetter.Source.Partition}";
        Add(settings.DeadLetterTopic, key, RecordOf(deadLetter, key), "", deadLetter.TimeMs, TraceParents.Of(deadLetter.TraceParent));
        Raise(new DeadLettered(shard, deadLetter));
    }

    /// <summary>
    /// Replays a dead letter as a new record. The dead letters of one station share a partition of the replay topic, so they arrive in call order. If the
    /// station is unknown, the source partition is used as the key.
    /// </summary>
    public void Replay(DeadLetter deadLetter, long nowMs)
    {
        if (deadLetter.Form == RejectedForm.Items)
        {
            foreach (var item in RejectedItems.Of(deadLetter)) Replay(item, nowMs);
            return;
        }
        var record = new ReplayedRecord
        {
            From = new ReplayedFrom
            {
                Topic = deadLetter.Source.Topic,
                Incarnation = deadLetter.Source.Incarnation,
                Partition = deadLetter.Source.Partition,
                Offset = deadLetter.Offset,
                Index = deadLetter.Index,
                Item = deadLetter.Form == RejectedForm.Item,
                Shard = deadLetter.Id!.Value.Shard.Value,
                Number = deadLetter.Id.Value.Number,
            },
            TimestampMs = deadLetter.RecordTimestampMs,
            Station = deadLetter.Station,
            Value = UnsafeByteOperations.UnsafeWrap(deadLetter.Bytes),
        };
        var key = deadLetter.Station.Length > 0 ? deadLetter.Station : $"{deadLetter.Source.Topic}:{deadLetter.Source.Partition}";
        Add(settings.ReplayTopic, key, record.ToByteArray(), "", nowMs, default);
    }

    /// <summary>
    /// Forwards the results of calls that an earlier release made to their stations, because uploads are not read back from Kafka. The results of newer
    /// calls are already stored in their stations.
    /// </summary>
    /// <param name="origin">The origin of the upload that reports the results.</param>
    public void Return(string topic, in Origin origin, IReadOnlyList<KeyValuePair<string, ReadOnlyMemory<byte>>> results, long nowMs)
    {
        if (settings.Pipeline.Plans.ReadersOf(topic).IsEmpty) return;
        for (var index = 0; index < results.Count; index++)
        {
            var (station, result) = results[index];
            var stationEvent =
                new RecordEvent { Station = station, Index = index, Items = { UnsafeByteOperations.UnsafeWrap(ResultItem.Of(station, result)) } };
            // The incarnation gives each shard its own deduplication stream. No real partition reaches such an incarnation number.
            var returned = new RecordEvents
            {
                Topic = topic,
                Incarnation = FirstReturned + shard.Value,
                Partition = origin.Partition,
                Offset = origin.Sequence,
                PreviousOffset = -1,
                TimestampMs = nowMs,
                Rules = settings.ConfigurationVersion,
            };
            returned.Events.Add(stationEvent);
            Forward(Murmur2.Partition(station, settings.ShardCount), returned);
        }
    }

    /// <summary>Packs the queued messages for other shards into envelopes and adds them to the outbox. Called when a checkpoint is taken.</summary>
    public void Pack(long nowMs)
    {
        Rejections.Flush();
        Pack(forwarded, nowMs, records => new EventsEnvelope { Records = { records } });
        // Manifests go first, because an outcome that finds its batch need not be buffered.
        Pack(manifests, nowMs, announced => new BatchEnvelope { Manifests = { announced } });
        if (!outcomes.IsEmpty) PackOutcomes(nowMs);
        ForwardedBytes = 0;
        CommitDueMs = null;
    }

    private void Write(DeadLetter deadLetter) => Publish(DeadLetters.Add(deadLetter));

    // The store holds all bytes of a handler's dead letter. Its record holds them only if the topic accepts a record of that size.
    private byte[] RecordOf(DeadLetter deadLetter, string key)
    {
        var whole = deadLetter.ToJson();
        if (deadLetter.Bytes.Length <= DeadLetter.KeptBytesMax) return whole;
        var fits = RecordSize.Of(whole.Length, key, "", null, deadLetter.TraceParent is not null) <= settings.CautiousBytesMax(settings.DeadLetterTopic);
        return fits ? whole : (deadLetter with { Bytes = deadLetter.Bytes[..DeadLetter.KeptBytesMax] }).ToJson();
    }

    private void Pack<T>(SortedDictionary<TopicPartition, List<T>> channels, long nowMs, Func<IEnumerable<T>, IMessage> envelope) where T : IMessage
    {
        if (channels.Count == 0) return;
        foreach (var (destination, waiting) in channels)
        {
            for (var from = 0; from < waiting.Count;)
            {
                var bytes = 0;
                var end = from;
                for (; end < waiting.Count; end++)
                {
                    var size = waiting[end].CalculateSize() + PieceOverhead;
                    // A receiver applies an entry as a whole, so each event that it merges needs its own entry.
                    if (end > from && (bytes + size > settings.EnvelopeBytesMax || waiting[end] is RecordEvents { Order: not null })) break;
                    bytes += size;
                }

                var packed = waiting.GetRange(from, end - from);
                from = end;
                Send(destination, envelope(packed).ToByteArray(), nowMs);
            }
        }

        channels.Clear();
    }

    private void PackOutcomes(long nowMs) => outcomes.Take((destination, envelope) => Send(destination, envelope, nowMs));

    private void Send(TopicPartition destination, byte[] envelope, long nowMs) =>
        Outbox.Add(new OutboxEntry(destination, Outbox.NextSequence(destination), null, envelope, [], nowMs));

    private List<T> Waiting<T>(SortedDictionary<TopicPartition, List<T>> waiting, string kind, string topic, int partition, int to)
    {
        var destination = DestinationOf(kind, topic, partition, to);
        if (!waiting.TryGetValue(destination, out var queue)) waiting.Add(destination, queue = []);
        return queue;
    }

    private TopicPartition DestinationOf(string kind, string topic, int partition, int to)
    {
        var source = new TopicPartition(topic, partition);
        if (!channelNames.TryGetValue((kind, source), out var channel)) channelNames.Add((kind, source), channel = MessageChannel.Of(kind, source));
        return new TopicPartition(channel, to);
    }

    private Origin Add(
        string topic, string key, byte[] value, string batchId, long nowMs, TraceParents traces, UploadVersion? version = null,
        BatchRevision? revision = null, string? resultId = null, string? rowHeader = null)
    {
        var keyBytes = System.Text.Encoding.UTF8.GetBytes(key);
        var partitions = settings.PartitionsOf(topic);
        var destination = new TopicPartition(topic, revision is null ? Murmur2.Partition(keyBytes, partitions) : Placement.OfBatch(batchId, partitions));
        var origin = new Origin(settings.StoreId, shard, destination.Partition, Outbox.NextSequence(destination));
        var written = KeyValuePair.Create(Header.Origin, origin.ToString());
        KeyValuePair<string, string>[] headers = (version, revision) switch
        {
            ({ } code, { } upload) =>
                [written, new(Header.Batch, batchId), upload.RevisionHeader, upload.CompleteHeader, code.ModuleHeader, code.PipelineHeader],
            ({ } code, _) when batchId.Length > 0 => [written, new(Header.Batch, batchId), code.ModuleHeader, code.PipelineHeader],
            ({ } code, _) => [written, code.ModuleHeader, code.PipelineHeader],
            _ => [written],
        };
        if (resultId is not null || revision is { IsRecomputed: true }) headers = [.. headers, new(Header.Recomputed, "true")];
        if (resultId is not null && batchId.Length == 0) headers = [.. headers, new(Header.ResultId, resultId)];
        if (rowHeader is not null) headers = [.. headers, new(Header.Row, rowHeader)];
        if (traces.Newest is not null) headers = [.. headers, .. traces.All.Select(trace => KeyValuePair.Create(Header.TraceParent, trace))];
        Outbox.Add(new OutboxEntry(destination, origin.Sequence, keyBytes, value, headers, nowMs));
        return origin;
    }
}
