using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Routing;
using Analytics.Actors.Core.Sources;
using Analytics.Actors.Core.Stations;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Shards;

/// <summary>
/// A shard's ordered intake of records from runs and from other shards. A record is applied immediately if its stations are in memory.
/// Otherwise it is buffered while they are loaded, or until the shard's next turn. A buffered record blocks all later records of every
/// partition, because positions and deduplication offsets must cover a prefix of the input.
/// </summary>
internal sealed class Arrivals(
    ShardSettings settings, ShardOutputs outputs, ShardStations stations, ShardBacklog backlog, EventDispatcher dispatcher,
    BatchInbox batches, PartitionCursors cursors, ISourceObserver[] observers,
    MessageReceiver messages, Deduplicator deduplicator, RecordCursor cursor, TurnBudget turn)
{
    private readonly ResidentStations residents = stations.Residents;
    private readonly KeyedSources keyed = new(outputs.Shard, settings, cursors);

    // Prefetches the stations that the keys of the run's next records identify.
    private readonly StationPrefetcher prefetcher = new(stations.Residents.Table);
    private readonly Arrival arrival = new();

    /// <summary>
    /// Processes the shard's share of a run from the shard's position on, if the run contains that position. The bytes are valid only
    /// during the call. Returns false if the shard stopped before the end of the run, because its turn is over or it has reached
    /// <paramref name="fullnessMax"/>.
    /// </summary>
    public bool Take(RoutedRun run, double fullnessMax, long nowMs)
    {
        if (cursors.Begin(run) is not { } partition) return true;
        var from = partition.Received;
        foreach (var observer in observers) observer.Observe(run, from, nowMs);
        backlog.AttributeCalls(run.Partition.Topic);
        var isComplete = MayContinue(fullnessMax)
            && (run.Opening.Reader is null
                ? TakeEvents(run, partition, fullnessMax, nowMs) : TakeRecords(run, partition, fullnessMax, nowMs));
        backlog.AttributeCalls(null);
        if (partition.Received > from) backlog.SourceRecordsRead();
        partition.HasBacklog = !isComplete || run.Behind > 0;
        if (isComplete) cursors.End(partition, run.To, run.Last, nowMs);
        else if (partition.Received > from) cursors.End(partition, partition.Received, run.DigestAt(partition.Received - 1), nowMs);
        return isComplete;
    }

    /// <summary>
    /// Processes station events that another shard forwarded. Returns false if they were routed by a configuration version that this shard
    /// does not have.
    /// </summary>
    public bool Take(InboundChannel channel, MessageEntry entry, long nowMs)
    {
        arrival.ReadMessage(new LogRecord(deduplicator.EventsLog, entry.Sequence, 0, entry.Value.Memory), channel);
        if (!cursors.MayTake(arrival.Rules)) return false;
        ApplyOrWait(null, nowMs);
        return true;
    }

    /// <summary>
    /// Continues after a load of stations or in a new turn. Fires the due timers first, then applies the buffered records.
    /// </summary>
    public void Resume(long nowMs)
    {
        stations.FireTimers(nowMs);
        while (!turn.IsSpent && backlog.Oldest is { } next && (!next.IsGlobal || stations.IsScanned)
            && next.Stations.All(residents.IsResident))
        {
            if (next.Kind == ArrivalKind.KeyedRecord) keyed.Read(next.Record, next.Incarnation, arrival);
            else arrival.ReadAgain(next);
            FindStations();
            backlog.AttributeCalls(next.Kind == ArrivalKind.ForwardedEvents ? null : next.Record.Partition.Topic);
            Apply(nowMs);
            backlog.AttributeCalls(null);
            backlog.RemoveOldest();
            foreach (var station in next.Stations) residents.Unpin(station);
            turn.Step();
        }

        // Stations that were loaded only for a timer may be unchanged, so no checkpoint would passivate them.
        if (backlog.Count == 0) stations.EnforceLimit();
    }

    private bool MayContinue(double fullnessMax) => !turn.IsSpent && backlog.Fullness < fullnessMax;

    private bool TakeEvents(RoutedRun run, PartitionCursor partition, double fullnessMax, long nowMs)
    {
        var shard = outputs.Shard.Value;
        var from = partition.Received;
        var rows = run.RowsOf(shard);
        var nextRow = 0;
        var nextManifest = 0;
        var nextOutput = 0;
        while (true)
        {
            // A record's manifest and its station events are processed together.
            while (nextRow < rows.Length && run.Events.Records[rows[nextRow]].Offset < from) nextRow++;
            while (nextManifest < run.Manifests.Count
                && (run.Manifests[nextManifest].Shard != shard || run.Manifests[nextManifest].Manifest.Offset < from))
                nextManifest++;
            while (nextOutput < run.Outputs.Count && run.Outputs[nextOutput].Offset < from) nextOutput++;
            var row = nextRow < rows.Length ? rows[nextRow] : (int?)null;
            var manifest = nextManifest < run.Manifests.Count ? run.Manifests[nextManifest].Manifest : null;
            var output = nextOutput < run.Outputs.Count ? run.Outputs[nextOutput] : (Offset: long.MaxValue, Origin: default);
            var offset = Math.Min(
                Math.Min(row is { } at ? run.Events.Records[at].Offset : long.MaxValue, manifest?.Offset ?? long.MaxValue), output.Offset);
            if (offset == long.MaxValue) return true;
            if (!MayContinue(fullnessMax)) return false;
            arrival.ReadRun(
                run, offset, row is { } own && run.Events.Records[own].Offset == offset ? own : null,
                manifest?.Offset == offset ? manifest : null,
                output.Offset == offset ? output.Origin : null);
            partition.Received = from = offset + 1;
            ApplyOrWait(null, nowMs);
        }
    }

    // No other shard reads these records, and most belong to a resident station, so it is cheapest to split them here.
    private bool TakeRecords(RoutedRun run, PartitionCursor partition, double fullnessMax, long nowMs)
    {
        var from = partition.Received;
        var records = run.Records;
        var index = 0;
        while (index + StationPrefetcher.GroupSize < records.Length && records[index + StationPrefetcher.GroupSize].Offset <= from)
            index += StationPrefetcher.GroupSize;
        for (; index < records.Length; index++)
        {
            ref readonly var record = ref records[index];
            if (index % StationPrefetcher.GroupSize == 0)
                prefetcher.PrefetchGroup(records, index, dispatcher.TopicOf(record.Partition.Topic)?.Configuration.Name);
            if (record.Offset < from) continue;
            if (!MayContinue(fullnessMax)) break;
            cursor.Current = new RecordAddress(record.Partition, record.Offset);
            var station = prefetcher.Find(record, index);
            if (station is not null && backlog.Count == 0 && dispatcher.TryApplyPlain(record, partition, station, nowMs))
            {
                partition.Received = record.Offset + 1;
                cursors.Advance(partition, record.Offset + 1);
                continue;
            }

            keyed.Read(record, partition.Incarnation, arrival);
            partition.Received = record.Offset + 1;
            ApplyOrWait(station, nowMs);
        }

        cursor.Current = null;
        // Drops the prefetched references at the end of the run, whose bytes may then be released.
        prefetcher.Clear();
        return index == records.Length;
    }

    private void ApplyOrWait(Station? ofKey, long nowMs)
    {
        if (backlog.Count == 0 && !turn.IsSpent && FindStations(ofKey)) Apply(nowMs);
        else Wait();
        turn.Step();
    }

    private void Wait()
    {
        var record = arrival.ToWaiting();
        backlog.Add(record);
        foreach (var station in record.Stations)
        {
            residents.Pin(station);
            residents.Load(station);
        }
    }

    // Returns false if a required station is not in memory.
    private bool FindStations(Station? ofKey = null)
    {
        if (arrival.IsGlobal && !stations.IsScanned) return false;
        arrival.Stations.Clear();
        foreach (ref readonly var record in arrival.Own)
        {
            foreach (ref readonly var routedEvent in arrival.Events.Events.Of(record.Events))
            {
                Station? station = null;
                if (Arrival.NeedsStation(record, routedEvent))
                {
                    var id = routedEvent.Station.Span;
                    station = ofKey is not null && id.SequenceEqual(arrival.Record.Key!.Value.Span) ? ofKey : residents.Find(id);
                    if (station is null) return false;
                }

                arrival.Stations.Add(station);
            }
        }

        return true;
    }

    private void Apply(long nowMs)
    {
        var record = arrival.Record;
        switch (arrival.Kind)
        {
            case ArrivalKind.RoutedRecord:
                cursor.Current = new RecordAddress(record.Partition, record.Offset);
                if (arrival.Announced is { } announced) batches.Take(announced, nowMs);
                dispatcher.Apply(arrival, deduplicator.EventsLog, nowMs);
                if (arrival.WrittenBy is { } writer) deduplicator.NoteWritten(writer, record.Partition.Topic);
                AdvancePosition(record);
                break;
            case ArrivalKind.KeyedRecord:
                cursor.Current = new RecordAddress(record.Partition, record.Offset);
                // Events and manifests for other shards are committed in the same checkpoint as the position after this record.
                if (keyed.Forward(arrival, outputs) is { } own) batches.Take(own, nowMs);
                dispatcher.Apply(arrival, record.Partition, nowMs);
                AdvancePosition(record);
                break;
            case ArrivalKind.ForwardedEvents:
                if (arrival.Failure is { } failure) outputs.Reject(BatchInbox.BadEnvelope(record, failure, nowMs));
                dispatcher.Apply(arrival, deduplicator.EventsLog, nowMs);
                messages.Applied(arrival.Channel!, record.Offset);
                break;
        }

        cursor.Current = null;
    }

    private void AdvancePosition(in LogRecord record)
    {
        // A buffered record may predate the topic's re-creation. Apply it without advancing the offset.
        var partition = cursors.Of(record.Partition);
        if (arrival.Incarnation == partition.Incarnation) cursors.Advance(partition, record.Offset + 1);
    }
}
