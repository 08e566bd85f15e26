using System.Text;
using Analytics.Actors.Core.Batches;
using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Routing;
using Analytics.Actors.Core.Stations;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Validation;

namespace Analytics.Actors.Core.Shards;

/// <summary>Deduplicates station events and applies them to the shard's stations and global windows.</summary>
internal sealed class EventDispatcher(
    ShardSettings settings, ShardOutputs outputs, OutcomeRouter outcomes, ShardStations stations, GlobalWindows globals, WindowContexts windowContexts,
    DerivedItems derived, Deduplicator repeats, PartitionCursors logs, RecordCursor cursor)
{
    // The topics by name, each with its count of applied events, and the most recently used topic.
    private readonly Dictionary<string, AppliedTopic> topics =
        settings.Pipeline.Topics.Values.ToDictionary(declared => declared.Name, declared => new AppliedTopic(declared), StringComparer.Ordinal);
    private AppliedTopic? topic;

    // A buffer for the batches of a record combined with those of one of its events.
    private readonly RowList<BatchReference> bothBatches = new();
    private readonly ReadOnlyMemory<byte>[] plainItem = new ReadOnlyMemory<byte>[1];

    /// <summary>The number of station events applied since the takeover, by topic.</summary>
    public IReadOnlyDictionary<string, long> AppliedByTopic =>
        topics.Values.Select(topic => (topic.Configuration.Name, Count: topic.Count + derived.Applied.GetValueOrDefault(topic.Configuration.Name)))
            .Where(topic => topic.Count > 0).ToDictionary(StringComparer.Ordinal);

    public AppliedTopic? TopicOf(string name)
    {
        if (topic is not null && topic.Configuration.Name == name) return topic;
        return topics.TryGetValue(name, out var found) ? topic = found : null;
    }

    /// <summary>Applies the record's events for this shard.</summary>
    /// <param name="log">The partition under which the source's deduplication offsets are stored.</param>
    public void Apply(Arrival arrival, TopicPartition log, long nowMs)
    {
        var part = 0;
        foreach (ref readonly var record in arrival.Own)
        {
            Apply(arrival.Events, record, arrival.Stations.Of(new RoutedEvents.RowRange(part, record.Events.Count)), log, nowMs);
            part += record.Events.Count;
        }
    }

    /// <summary>
    /// The fast path for a plain record of a keyed topic whose station is in memory, which covers nearly all such records. It needs no event tables,
    /// no grouping by shard and no forwarding. The result is the same as on the general path.
    /// </summary>
    /// <param name="station">The station that the record's key identifies.</param>
    /// <returns>False if nothing was done and the record must take the general path.</returns>
    public bool TryApplyPlain(in LogRecord record, PartitionCursor log, Station station, long nowMs)
    {
        if (record.Value.Length > settings.RecordBytesMax - RecordRouting.EnvelopeBytes) return false;
        var source = log.Plain ??= PlainSourceOf(log);
        if (!RecordTimestamp.IsMilliseconds(record.TimestampMs) || record.TimestampMs - nowMs > source.AheadMaxMs) return false;
        if (settings.Skipped.Find(source.Source, record.Offset) is not null || !source.TryBegin(record)) return false;
        var mark = source.Dedup ??= repeats.OffsetOf(log.Partition, source.Source);
        var place = new EventOffset(record.Offset, 0, 0);
        if (repeats.IsNew(mark, source.Source, place))
        {
            plainItem[0] = record.Value;
            var arrived = new StationEvent(source.Source, place, record.TimestampMs, plainItem, default, default, null)
            {
                TraceParent = record.TraceParent, IsWarm = record.IsWarm,
            };
            var times = TimesOf(source.Source, place);
            for (var time = 0; time < times; time++) ApplyToStation(source.Topic, station, arrived, mark, nowMs);
        }

        source.End();
        return true;
    }

    // The fast path is unavailable if modules batch the topic's records, because each record must announce its stations to the batches.
    // The records of an output topic must be checked for recomputed results.
    private PlainSource PlainSourceOf(PartitionCursor log)
    {
        var partition = log.Partition;
        var source = new SourcePartition(partition.Topic, log.Incarnation, partition.Partition);
        if (!settings.IsKeyed(partition.Topic) || settings.Pipeline.Sources.ContainsKey(partition.Topic)
            || topics[partition.Topic].Configuration.OutputOf is not null
            || TopicBatches.ModulesOf(topics[partition.Topic].Configuration, settings.Pipeline).Any())
            return new PlainSource(source, null, null) { AheadMaxMs = 0 };
        var topic = topics[partition.Topic];
        return new PlainSource(source, topic, windowContexts.Of(topic.Configuration)) { AheadMaxMs = settings.AheadMaxMsOf(partition.Topic) };
    }

    private void Apply(RoutedEvents routed, in RoutedEvents.Record record, ReadOnlySpan<Station?> owners, TopicPartition log, long nowMs)
    {
        var source = new SourcePartition(record.Topic, record.Incarnation, record.Partition);
        cursor.Current = new RecordAddress(new TopicPartition(record.Topic, record.Partition), record.Offset);
        var isReprocessed = record.IsReprocessed || logs.IsReprocessed(source, record.Offset);
        var mark = repeats.OffsetOf(log, source);
        repeats.DetectGap(source, mark, record.PreviousOffset);

        var origin = default(Origin);
        var originMark = record.Origin.Length > 0 && Origin.TryParse(record.Origin, out origin) ? repeats.OffsetOf(log, origin, record.Topic) : null;
        var isTakenBack = originMark is not null && repeats.IsRolledBack(origin, record.Topic);
        var timeMs = TimeOf(record.Replay?.Topic ?? record.Topic, record.TimestampMs, nowMs);
        for (var index = 0; index < record.Events.Count; index++)
        {
            ref readonly var part = ref routed.Events[record.Events.First + index];
            var place = new EventOffset(record.Offset, part.Index, part.Ordinal);
            if (!(record.IsFromDevice || repeats.IsNew(mark, source, place)) || isTakenBack) continue;
            if (!repeats.IsNewOutput(originMark, new EventOffset(origin.Sequence, part.Index, part.Ordinal))) continue;
            var arrived = new StationEvent(
                source, place, timeMs, routed.Items.MemoryOf(part.Items), BatchesOf(routed, record, part), routed.ItemIndexes.MemoryOf(part.ItemIndexes),
                record.Replay) { IsOfKey = part.OfKey, TraceParent = record.TraceParent, IsReprocessed = isReprocessed, IsWarm = record.IsWarm };
            var times = part.Rejected is null ? TimesOf(source, place) : 1;
            for (var time = 0; time < times; time++) Apply(record, part, owners[index], arrived, mark, nowMs);
            if (timeMs != record.TimestampMs && part.Rejected is null && (!record.Global || outputs.Shard.Value == 0))
                outputs.Raise(new WarningsRaised(outputs.Shard, IdOf(part), arrived.Source.Topic, new WindowWarnings { Timestamp = 1 }));
        }
    }

    private void Apply(in RoutedEvents.Record record, in RoutedEvents.Event part, Station? station, in StationEvent arrived,
        DedupOffsets.DedupOffset mark, long nowMs)
    {
        if (part.Rejected is { } rejected)
        {
            var form = rejected.Form > 0 ? (RejectedForm)rejected.Form : part.Index > 0 ? RejectedForm.Item : RejectedForm.Record;
            if (form == RejectedForm.Filtered)
            {
                outputs.Raise(new RecordFiltered(outputs.Shard, part.ItemTopics![0]));
                return;
            }

            var letter = LetterOf(part, arrived, 0, form, new Rejection(rejected.Code, rejected.Detail), rejected.Bytes.Memory, nowMs);
            outputs.Reject(letter with { Length = rejected.Length, Checksum = rejected.Checksum });
            return;
        }

        if (part.Removes || (record.Global && arrived.Items.Span is [{ IsEmpty: true }]))
        {
            Remove(record, part, station, arrived, mark, nowMs);
            return;
        }

        foreach (var batch in arrived.Batches.Span)
        {
            if (!batch.Home) continue;
            var debt = new PendingBatch(batch.BatchId, arrived.Source, arrived.Place.Offset, null, true);
            outcomes.OpenLocalBatch(batch.Module, debt, station?.Id ?? IdOf(part), false, nowMs);
        }

        // The shard that read the record forwarded this event before the operator skipped it.
        if (settings.Skipped.Find(arrived.Source, arrived.Place.Offset) is { } skipped)
        {
            RejectAll(record, part, arrived, skipped.Reason, nowMs);
            return;
        }

        var name = TopicNameOf(record, part);
        if (arrived.TimestampMs != record.TimestampMs && OpensAhead(arrived.Batches.Span, name, nowMs))
        {
            RejectAll(record, part, arrived, RecordTimestamp.Ahead(record.TimestampMs, nowMs), nowMs);
            return;
        }

        if (part.ItemTopics is { } itemTopics && !record.Global)
        {
            if (!record.IsFromDevice) Note(null, station!.Id, arrived, mark);
            stations.Residents.Use(station!, nowMs);
            derived.Deliver(station!, arrived, itemTopics, record.IsFromDevice, nowMs);
            stations.Track(station!);
            return;
        }

        // The topic may have been removed, or its scope changed, since the event was routed.
        if (TopicOf(name) is not { } applied || (applied.Configuration.Scope == TopicScope.Global) != record.Global)
        {
            RejectAll(record, part, arrived, new Rejection("unknown-topic", "The topic is not declared in the pipeline."), nowMs);
            return;
        }

        if (!record.Global)
        {
            ApplyToStation(applied, station!, arrived, mark, nowMs);
            return;
        }

        Note(applied, IdOf(part), arrived, mark);
        ApplyGlobal(applied.Configuration, arrived, nowMs);
    }

    private void ApplyToStation(AppliedTopic applied, Station station, in StationEvent arrived, DedupOffsets.DedupOffset mark, long nowMs)
    {
        Note(applied, station.Id, arrived, mark);
        if (!station.Entry.IsCounted)
        {
            stations.Include(station);
            var doubts = new WindowWarnings { IdOfKey = Convert.ToByte(arrived.IsOfKey), IdAsFraction = Convert.ToByte(StationIds.MayBeNumber(station.Id)) };
            if (doubts != default) outputs.Raise(new WarningsRaised(outputs.Shard, station.Id, applied.Configuration.Name, doubts));
        }

        stations.Residents.Use(station, nowMs);
        station.Apply(applied.Configuration, arrived, nowMs);
        stations.Track(station);
    }

    private void ApplyGlobal(TopicConfiguration topic, in StationEvent arrival, long nowMs)
    {
        var window = globals.Of(topic);
        var change = window.Receive(new WindowEvent(arrival.Items.Span, arrival.TimestampMs) { IsWarm = arrival.IsWarm }, nowMs);
        // Every shard receives a global record. Only shard 0 reports its warnings and dead letters.
        var isFirst = outputs.Shard.Value == 0;
        if (window.Context.Times.HasWarnings && window.Context.Times.TakeWarnings() is var notices && isFirst)
            outputs.Raise(new WarningsRaised(outputs.Shard, "", topic.Name, notices));
        if (isFirst)
        {
            foreach (var item in change.Rejected)
            {
                // A global record has one item, which is the record itself.
                var form = item.Form == RejectedForm.Element ? RejectedForm.Element : RejectedForm.Record;
                outputs.Reject(arrival.ToDeadLetter(item.Index, form, "", item.Reason, item.Bytes, nowMs));
            }
        }

        if (!change.Changed) return;
        globals.Touch(topic.Name);
        outputs.Raise(new GlobalCached(outputs.Shard, topic.Name));
        if (stations.Count > 0) outputs.Raise(new GlobalApplied(outputs.Shard, topic.Name, (int)stations.Count));
        stations.GlobalChanged(topic, topic.Triggers && change.Triggers, arrival.TimestampMs, nowMs);
    }

    // Applies a tombstone, which deletes the topic's data for its key. Tombstones are deduplicated like other events, so a duplicate cannot delete
    // data that arrived after the original.
    private void Remove(in RoutedEvents.Record record, in RoutedEvents.Event part, Station? station, in StationEvent arrived,
        DedupOffsets.DedupOffset mark, long nowMs)
    {
        if (!record.Global && part.Station.IsEmpty)
        {
            outputs.Raise(new TombstoneIgnored(outputs.Shard, arrived.Source, arrived.Place));
            return;
        }

        // There is nothing to delete if the topic was removed or its scope has changed.
        if (TopicOf(TopicNameOf(record, part)) is not { } applied || (applied.Configuration.Scope == TopicScope.Global) != record.Global) return;
        Note(applied, IdOf(part), arrived, mark, isRemoval: true);
        if (record.Global)
        {
            if (globals.Empty(applied.Configuration)) stations.GlobalEmptied();
            return;
        }

        stations.Residents.Use(station!, nowMs);
        station!.Remove(applied.Configuration, arrived, nowMs);
        stations.Track(station);
    }

    // Rejects a whole event: writes a dead letter for each item, and reports no result to the waiting batches.
    private void RejectAll(in RoutedEvents.Record record, in RoutedEvents.Event part, in StationEvent arrived, Rejection reason, long nowMs)
    {
        var form = record.Global ? RejectedForm.Record : RejectedForm.Item;
        for (var item = 0; item < arrived.Items.Length; item++) outputs.Reject(LetterOf(part, arrived, item, form, reason, arrived.Items.Span[item], nowMs));
        if (!record.Global) CallOutcomes.ReportNoResult(outcomes, IdOf(part), arrived, reason.ToString(), nowMs);
    }

    // The dead letter of a derived declaration names the declaration instead of its source.
    private static DeadLetter LetterOf(
        in RoutedEvents.Event part, in StationEvent arrived, int item, RejectedForm form, Rejection reason, ReadOnlyMemory<byte> bytes, long nowMs)
    {
        var letter = arrived.ToDeadLetter(item, form, IdOf(part), reason, bytes, nowMs);
        return part.ItemTopics is { } topics ? letter with { Source = letter.Source with { Topic = topics[item] } } : letter;
    }

    private static string TopicNameOf(in RoutedEvents.Record record, in RoutedEvents.Event part) => part.ItemTopics?[0] ?? record.Replay?.Topic ?? record.Topic;

    private void Note(AppliedTopic? applied, string station, in StationEvent arrived, DedupOffsets.DedupOffset mark, bool isRemoval = false)
    {
        mark.Applied(arrived.Place);
        applied?.Count += 1;
        if (settings.DetailedEvents) outputs.Raise(new EventApplied(outputs.Shard, station, arrived.Source, arrived.Place, isRemoval));
    }

    private int TimesOf(SourcePartition source, EventOffset place) => settings.ApplyTimes is { } chosen ? chosen(source, place) : 1;

    // Producers set Kafka timestamps, so an implausible one is replaced by the arrival time. An item with its own time field keeps that time.
    private long TimeOf(string name, long timestamp, long nowMs) =>
        RecordTimestamp.Read(timestamp) is var timeMs and not RecordTimestamp.None && timeMs - nowMs <= settings.AheadMaxMsOf(name) ? timeMs : nowMs;

    // The record alone determines its event-time window. No batch collects a window that is too far in the future.
    private bool OpensAhead(ReadOnlySpan<BatchReference> batches, string name, long nowMs)
    {
        foreach (var batch in batches)
        {
            if (batch.HasWindowStartMs && batch.WindowStartMs - nowMs > settings.AheadMaxMsOf(name)) return true;
        }

        return false;
    }

    private ReadOnlyMemory<BatchReference> BatchesOf(RoutedEvents routed, in RoutedEvents.Record record, in RoutedEvents.Event part)
    {
        if (part.Batches.Count == 0) return routed.Batches.MemoryOf(record.Batches);
        bothBatches.Clear();
        foreach (var batch in routed.Batches.Of(record.Batches)) bothBatches.Add(batch);
        foreach (var batch in routed.Batches.Of(part.Batches)) bothBatches.Add(batch);
        return bothBatches.MemoryOf(bothBatches.Since(0));
    }

    private static string IdOf(in RoutedEvents.Event part) => Encoding.UTF8.GetString(part.Station.Span);
}
