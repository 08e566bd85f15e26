using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Tables;
using Analytics.Actors.Core.Windows.Validation;
using Analytics.Actors.Engine.Batches;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Shards.Intake;
using Analytics.Actors.Engine.Stations;

namespace Analytics.Actors.Engine.Shards;

/// <summary>Deduplicates station events and applies them to the shard's stations and global windows.</summary>
internal sealed class EventDispatcher(
    ShardSettings settings, ShardOutputs outputs, OutcomeRouter outcomes, ShardStations stations, GlobalWindows globals, WindowContexts windowContexts,
    DerivedItems derived, Deduplicator deduplicator, PartitionCursors cursors, RecordCursor cursor, TurnBudget turn)
{
    // The topics by name, each with its count of applied events, and the most recently used topic.
    private readonly Dictionary<string, AppliedTopic> topics =
        settings.Pipeline.Topics.Values.ToDictionary(declared => declared.Name, declared => new AppliedTopic(declared), StringComparer.Ordinal);
    private AppliedTopic? topic;

    // A buffer for the batches of a record combined with those of one of its events.
    private readonly RowList<BatchReference> bothBatches = new();
    private readonly ReadOnlyMemory<byte>[] plainItem = new ReadOnlyMemory<byte>[1];
    private readonly GlobalRecords globalRecords = new(settings, outputs, stations, globals);

    /// <summary>The number of station events applied since the takeover, by topic.</summary>
    public IReadOnlyDictionary<string, long> AppliedByTopic =>
        topics.Values.Select(topic => (topic.Configuration.Name, Count: topic.Count + derived.Applied.GetValueOrDefault(topic.Configuration.Name)))
            .Where(topic => topic.Count > 0).ToDictionary(StringComparer.Ordinal);

    private AppliedTopic? TopicOf(string name)
    {
        if (topic is not null && topic.Configuration.Name == name) return topic;
        return topics.TryGetValue(name, out var found) ? topic = found : null;
    }

    /// <summary>Applies the record's events for this shard.</summary>
    /// <param name="log">The partition under which the source's deduplication offsets are stored.</param>
    /// <param name="clockMs">The time of the record's group.</param>
    public void Apply(Arrival arrival, TopicPartition log, long clockMs, long nowMs)
    {
        var firstEvent = 0;
        foreach (ref readonly var record in arrival.Own)
        {
            Apply(arrival.Events, record, arrival.Stations.Of(new RoutedEvents.RowRange(firstEvent, record.Events.Count)), log, clockMs, nowMs);
            firstEvent += record.Events.Count;
        }
    }

    /// <summary>
    /// The fast path for a plain record of a keyed topic whose station is in memory, which covers nearly all such records. It needs no event tables,
    /// no grouping by shard and no forwarding. The result is the same as on the general path.
    /// </summary>
    /// <param name="station">The station that the record's key identifies.</param>
    /// <returns>False if nothing was done and the record must take the general path.</returns>
    public bool TryApplyPlain(in LogRecord record, RunCursor reading, Station station, long clockMs, long nowMs)
    {
        if (record.Value.Length > settings.RecordBytesMax - RecordLimits.EnvelopeBytes) return false;
        var source = reading.Plain ??= PlainSourceOf(reading.Partition);
        if (!RecordTimestamp.IsMilliseconds(record.TimestampMs) || record.TimestampMs - clockMs > source.AheadMaxMs) return false;
        if (settings.Skipped.Find(source.Source, record.Offset) is not null || !source.TryBegin(record)) return false;
        var dedup = source.Dedup ??= deduplicator.OffsetOf(record.Partition, source.Source);
        var place = new EventOffset(record.Offset, 0, 0);
        if (deduplicator.IsNew(dedup, source.Source, place))
        {
            plainItem[0] = record.Value;
            var arrived = new StationEvent(source.Source, place, record.TimestampMs, plainItem, default, default, null)
            {
                TraceParent = record.TraceParent, IsWarm = record.IsWarm,
            };
            ApplyToStation(source.Topic, station, arrived, dedup, nowMs);
            turn.Step();
        }

        source.End();
        return true;
    }

    // The fast path is unavailable if modules batch the topic's records, because each record must announce its stations to the batches.
    // The records of an output topic must be checked for recomputed results.
    private PlainSource PlainSourceOf(PartitionCursor partitionCursor)
    {
        var partition = partitionCursor.Partition;
        var source = new SourcePartition(partition.Topic, partitionCursor.Incarnation, partition.Partition);
        if (!settings.IsKeyed(partition.Topic) || settings.Pipeline.Sources.ContainsKey(partition.Topic)
            || topics[partition.Topic].Configuration.OutputOf is not null
            || TopicBatches.ModulesOf(topics[partition.Topic].Configuration, settings.Pipeline).Any())
            return new PlainSource(source, null, null) { AheadMaxMs = 0 };
        var topic = topics[partition.Topic];
        return new PlainSource(source, topic, windowContexts.Of(topic.Configuration)) { AheadMaxMs = settings.AheadMaxMsOf(partition.Topic) };
    }

    private void Apply(RoutedEvents routed, in RoutedEvents.Record record, ReadOnlySpan<Station?> owners, TopicPartition log, long clockMs, long nowMs)
    {
        var source = new SourcePartition(record.Topic, record.Incarnation, record.Partition);
        cursor.Current = new RecordAddress(new TopicPartition(record.Topic, record.Partition), record.Offset);
        var isReprocessed = record.IsReprocessed || (record.Offset != StationEvent.NoOffset && cursors.IsReprocessed(source, record.Offset));
        var dedup = deduplicator.OffsetOf(log, source);
        deduplicator.DetectGap(source, dedup, record.PreviousOffset);

        var origin = default(Origin);
        var originDedup = record.Origin.Length > 0 && Origin.TryParse(record.Origin, out origin) ? deduplicator.OffsetOf(log, origin, record.Topic) : null;
        var isRolledBack = originDedup is not null && deduplicator.IsRolledBack(origin, record.Topic);
        var timeMs = TimeOf(record.Replay?.Topic ?? record.Topic, record.TimestampMs, record.IsFromDevice ? nowMs : clockMs);
        for (var index = 0; index < record.Events.Count; index++)
        {
            ref readonly var routedEvent = ref routed.Events[record.Events.First + index];
            var place = new EventOffset(record.Offset, routedEvent.Index, routedEvent.Ordinal);
            if (!(record.IsFromDevice || deduplicator.IsNew(dedup, source, place)) || isRolledBack) continue;
            if (!deduplicator.IsNewOutput(originDedup, new EventOffset(origin.Sequence, routedEvent.Index, routedEvent.Ordinal))) continue;
            var arrived = new StationEvent(
                source, place, timeMs, routed.Items.MemoryOf(routedEvent.Items), BatchesOf(routed, record, routedEvent),
                routed.ItemIndexes.MemoryOf(routedEvent.ItemIndexes),
                record.Replay) { IsOfKey = routedEvent.OfKey, TraceParent = record.TraceParent, IsReprocessed = isReprocessed, IsWarm = record.IsWarm };
            Apply(record, routedEvent, owners[index], arrived, dedup, nowMs);
            turn.Step();
            if (timeMs != record.TimestampMs && routedEvent.Rejected is null && (!record.Global || outputs.Shard.Value == 0))
                outputs.Raise(new WarningsRaised(outputs.Shard, IdOf(routedEvent), arrived.Source.Topic, new WindowWarnings { Timestamp = 1 }));
        }
    }

    private void Apply(in RoutedEvents.Record record, in RoutedEvents.Event routedEvent, Station? station, in StationEvent arrived,
        DedupOffsets.DedupOffset dedup, long nowMs)
    {
        if (routedEvent.Rejected is { } rejected)
        {
            var form = rejected.Form > 0 ? (RejectedForm)rejected.Form : routedEvent.Index > 0 ? RejectedForm.Item : RejectedForm.Record;
            if (form == RejectedForm.Filtered)
            {
                outputs.Raise(new RecordFiltered(outputs.Shard, routedEvent.ItemTopics![0]));
                return;
            }

            var deadLetter = DeadLetterOf(routedEvent, arrived, 0, form, new Rejection(rejected.Code, rejected.Detail), rejected.Bytes.Memory, nowMs);
            outputs.Reject(deadLetter with { Length = rejected.Length, Checksum = rejected.Checksum });
            return;
        }

        if (routedEvent.Removes || (record.Global && arrived.Items.Span is [{ IsEmpty: true }]))
        {
            Remove(record, routedEvent, station, arrived, dedup, nowMs);
            return;
        }

        foreach (var batch in arrived.Batches.Span)
        {
            if (!batch.Home) continue;
            var pending = new PendingBatch(batch.BatchId, arrived.Source, arrived.Place.Offset, null, true);
            outcomes.OpenLocalBatch(batch.Module, pending, station?.Id ?? IdOf(routedEvent), false, nowMs);
        }

        // The shard that read the record forwarded this event before the operator skipped it.
        if (settings.Skipped.Find(arrived.Source, arrived.Place.Offset) is { } skipped)
        {
            RejectAll(record, routedEvent, arrived, skipped.Reason, nowMs);
            return;
        }

        var name = TopicNameOf(record, routedEvent);
        if (arrived.TimestampMs != record.TimestampMs && OpensAhead(arrived.Batches.Span, name, nowMs))
        {
            RejectAll(record, routedEvent, arrived, RecordTimestamp.Ahead(record.TimestampMs, nowMs), nowMs);
            return;
        }

        if (routedEvent.ItemTopics is { } itemTopics && !record.Global)
        {
            if (!record.IsFromDevice) RecordApplied(null, station!.Id, arrived, dedup);
            stations.Residents.Use(station!, nowMs);
            derived.Deliver(station!, arrived, itemTopics, record.IsFromDevice, nowMs);
            stations.Track(station!);
            return;
        }

        if (record.Global && settings.Pipeline.DeviceWindows.GetValueOrDefault(name)?.RowsOf is not null)
        {
            RecordApplied(null, "", arrived, dedup);
            foreach (var (index, window) in routedEvent.ItemTopics!.Index())
            {
                if (settings.Pipeline.DeviceWindows.GetValueOrDefault(window)?.RowsOf is { } table)
                    globalRecords.Truncate(table, arrived.Items.Span[index].Span, arrived, nowMs);
            }

            return;
        }

        // The topic may have been removed, or its scope changed, since the event was routed.
        if (TopicOf(name) is not { } applied || (applied.Configuration.Scope == TopicScope.Global) != record.Global)
        {
            RejectAll(record, routedEvent, arrived, new Rejection("unknown-topic", "The topic is not declared in the pipeline."), nowMs);
            return;
        }

        if (!record.Global)
        {
            ApplyToStation(applied, station!, arrived, dedup, nowMs);
            return;
        }

        RecordApplied(applied, IdOf(routedEvent), arrived, dedup);
        globalRecords.Apply(applied.Configuration, arrived, nowMs);
    }

    private void ApplyToStation(AppliedTopic applied, Station station, in StationEvent arrived, DedupOffsets.DedupOffset dedup, long nowMs)
    {
        RecordApplied(applied, station.Id, arrived, dedup);
        if (!station.Entry.IsCounted)
        {
            stations.Include(station);
            var warnings = new WindowWarnings { IdOfKey = Convert.ToByte(arrived.IsOfKey), IdAsFraction = Convert.ToByte(StationIds.MayBeNumber(station.Id)) };
            if (warnings != default) outputs.Raise(new WarningsRaised(outputs.Shard, station.Id, applied.Configuration.Name, warnings));
        }

        stations.Residents.Use(station, nowMs);
        station.Apply(applied.Configuration, arrived, nowMs);
        stations.Track(station);
    }

    // Applies a tombstone, which deletes the topic's data for its key. Tombstones are deduplicated like other events, so a duplicate cannot delete
    // data that arrived after the original.
    private void Remove(in RoutedEvents.Record record, in RoutedEvents.Event routedEvent, Station? station, in StationEvent arrived,
        DedupOffsets.DedupOffset dedup, long nowMs)
    {
        if (!record.Global && routedEvent.Station.IsEmpty)
        {
            outputs.Raise(new TombstoneIgnored(outputs.Shard, arrived.Source, arrived.Place));
            return;
        }

        // There is nothing to delete if the topic was removed or its scope has changed.
        if (TopicOf(TopicNameOf(record, routedEvent)) is not { } applied || (applied.Configuration.Scope == TopicScope.Global) != record.Global) return;
        RecordApplied(applied, IdOf(routedEvent), arrived, dedup, isRemoval: true);
        if (record.Global)
        {
            globalRecords.Clear(applied.Configuration);
            return;
        }

        stations.Residents.Use(station!, nowMs);
        station!.Remove(applied.Configuration, arrived, nowMs);
        stations.Track(station);
    }

    // Rejects a whole event: writes a dead letter for each item, and reports no result to the waiting batches.
    private void RejectAll(in RoutedEvents.Record record, in RoutedEvents.Event routedEvent, in StationEvent arrived, Rejection reason, long nowMs)
    {
        var form = record.Global ? RejectedForm.Record : RejectedForm.Item;
        for (var item = 0; item < arrived.Items.Length; item++)
        {
            foreach (var bytes in RowChanges.DataOf(arrived.Items.Span[item]))
                if (!DeviceCode.IsRemoval(bytes.Span)) outputs.Reject(DeadLetterOf(routedEvent, arrived, item, form, reason, bytes, nowMs));
        }
        if (!record.Global) CallOutcomes.ReportNoResult(outcomes, IdOf(routedEvent), arrived, reason.ToString(), nowMs);
    }

    // The dead letter of a derived declaration names the declaration instead of its source.
    private static DeadLetter DeadLetterOf(
        in RoutedEvents.Event routedEvent, in StationEvent arrived, int item, RejectedForm form, Rejection reason, ReadOnlyMemory<byte> bytes, long nowMs)
    {
        var deadLetter = arrived.ToDeadLetter(item, form, IdOf(routedEvent), reason, bytes, nowMs);
        return routedEvent.ItemTopics is { } topics ? deadLetter with { Source = deadLetter.Source with { Topic = topics[item] } } : deadLetter;
    }

    private static string TopicNameOf(in RoutedEvents.Record record, in RoutedEvents.Event routedEvent) =>
        routedEvent.ItemTopics?[0] ?? record.Replay?.Topic ?? record.Topic;

    private void RecordApplied(AppliedTopic? applied, string station, in StationEvent arrived, DedupOffsets.DedupOffset dedup, bool isRemoval = false)
    {
        if (arrived.HasRecord) dedup.Applied(arrived.Place);
        applied?.Count += 1;
        if (settings.DetailedEvents) outputs.Raise(new EventApplied(outputs.Shard, station, arrived.Source, arrived.Place, isRemoval));
    }

    // Producers set Kafka timestamps, so an implausible one is replaced by the arrival time. An item with its own time field keeps that time.
    private long TimeOf(string name, long timestamp, long nowMs) =>
        RecordTimestamp.ReadOr(timestamp, RecordTimestamp.Read(timestamp) <= nowMs ? nowMs : settings.LatestMsOf(name, nowMs), nowMs);

    // The record alone determines its event-time window. No batch collects a window that is too far in the future.
    private bool OpensAhead(ReadOnlySpan<BatchReference> batches, string name, long nowMs)
    {
        foreach (var batch in batches)
        {
            if (batch.HasWindowStartMs && batch.WindowStartMs - nowMs > settings.AheadMaxMsOf(name)) return true;
        }

        return false;
    }

    private ReadOnlyMemory<BatchReference> BatchesOf(RoutedEvents routed, in RoutedEvents.Record record, in RoutedEvents.Event routedEvent)
    {
        if (routedEvent.ItemTopics is not null && RowChanges.AreSilent(routed.Items.Of(routedEvent.Items))) return default;
        if (routedEvent.Batches.Count == 0) return routed.Batches.MemoryOf(record.Batches);
        bothBatches.Clear();
        foreach (var batch in routed.Batches.Of(record.Batches)) bothBatches.Add(batch);
        foreach (var batch in routed.Batches.Of(routedEvent.Batches)) bothBatches.Add(batch);
        return bothBatches.MemoryOf(bothBatches.Since(0));
    }

    private static string IdOf(in RoutedEvents.Event routedEvent) => Encoding.UTF8.GetString(routedEvent.Station.Span);
}
