using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Shards.Intake;
using Analytics.Actors.Engine.Sources;
using Analytics.Actors.Engine.Stations;

namespace Analytics.Actors.Engine.Shards;

/// <summary>
/// A shard's ordered intake of records from runs and from other shards. A record is applied immediately if its stations are in memory and the clock of
/// its group can move to it. Otherwise it is buffered. A buffered record blocks all later records of its group, because positions and deduplication
/// offsets must cover a prefix of the input.
/// </summary>
internal sealed class Arrivals(
    ShardSettings settings, StationContext context, ShardStations stations, ShardBacklog backlog, EventDispatcher dispatcher,
    BatchInbox batches, PartitionCursors cursors, ISourceObserver[] observers,
    MessageReceiver messages, Deduplicator deduplicator, RecordCursor cursor, TurnBudget turn)
{
    private readonly ShardOutputs outputs = context.Outputs;
    private readonly ResidentStations residents = stations.Residents;
    private readonly KeyedSources keyed = new(context.Outputs.Shard, settings, cursors);
    private readonly GroupIntake[] intakes = Array.ConvertAll(context.Outputs.Clocks.All, clock => new GroupIntake(clock, stations, context, backlog, turn));
    private readonly Arrival arrival = new();

    /// <summary>The number of records and timers that wait for stations or for their clock.</summary>
    public int WaitingCount => backlog.Count + intakes.Count(intake => intake.IsLoading);

    /// <param name="group">Null for the records that are applied on arrival.</param>
    public GroupIntake IntakeOf(TopicGroup? group) => intakes[group?.Index ?? 0];

    public RunCursor NewCursor(TopicPartition partition) => new(outputs.Shard, cursors.Of(partition));

    /// <summary>Starts a run at the shard's position. Returns false if the shard cannot process the run.</summary>
    public bool Begin(RunCursor reading, RoutedRun run, long nowMs)
    {
        if (!cursors.MayBegin(run)) return false;
        foreach (var observer in observers) observer.Observe(run, reading.Partition.Received, nowMs);
        reading.Partition.HasBacklog = true;
        reading.Begin(run);
        return true;
    }

    /// <summary>Applies or buffers the record at the cursor, and moves the cursor to the next one.</summary>
    public void OnRecord(RunCursor reading, GroupIntake intake, in MergeStep step, long nowMs)
    {
        reading.Partition.Received = reading.Offset + 1;
        if (reading.Run.Opening.Reader is null)
        {
            arrival.ReadRun(reading.Run, reading.Offset, reading.Row, reading.Manifest, reading.WrittenBy);
            ApplyOrWait(intake, step, reading, null, nowMs);
        }
        else
        {
            OnKeyedRecord(reading, intake, step, nowMs);
            cursor.Current = null;
        }

        backlog.SourceRecordsRead();
        reading.Seek();
    }

    /// <summary>Records the position within a run, after records were taken from it.</summary>
    public void Pause(RunCursor reading, long nowMs) =>
        cursors.End(reading.Partition, reading.Partition.Received, reading.Run.DigestAt(reading.Partition.Received - 1), nowMs);

    /// <summary>Records the position after a run, whose bytes may then be released.</summary>
    public void Finish(RunCursor reading, long nowMs)
    {
        reading.Partition.HasBacklog = reading.Run.Behind > 0;
        cursors.End(reading.Partition, reading.Run.To, reading.Run.Last, nowMs);
    }

    /// <summary>
    /// Processes station events that another shard forwarded. Returns false if they were routed by a configuration version that this shard
    /// does not have.
    /// </summary>
    /// <param name="envelope">The value of the entry, if it has been parsed already.</param>
    public bool TryApplyEntry(
        InboundChannel channel, MessageEntry entry, EventsEnvelope? envelope, GroupIntake intake, in MergeStep step, long nowMs)
    {
        arrival.ReadMessage(new LogRecord(deduplicator.EventsLog, entry.Sequence, 0, entry.Value.Memory), channel, envelope);
        if (!cursors.MayTake(arrival.Rules)) return false;
        ApplyOrWait(intake, step, reading: null, null, nowMs);
        return true;
    }

    /// <summary>Continues after a load of stations or in a new turn. Fires the due timers first, then applies the buffered records.</summary>
    public void Resume(long nowMs)
    {
        stations.TimePassed(nowMs);
        foreach (var intake in intakes) Resume(intake, nowMs);
        // Stations that were loaded only for a timer may be unchanged, so no checkpoint would passivate them.
        if (backlog.Count == 0) stations.EnforceLimit();
    }

    /// <summary>Applies the buffered records of one group, as far as they can proceed.</summary>
    public void Resume(GroupIntake intake, long nowMs)
    {
        var cause = context.Calls.Cause;
        while (!turn.IsSpent && intake.Buffered.TryPeek(out var next))
        {
            if (!intake.MayRetry(nowMs) || !HasStations(next)) break;
            if (next.Kind == ArrivalKind.KeyedRecord) keyed.Read(next.Record, next.Incarnation, arrival);
            else arrival.ReadAgain(next);
            FindStations();
            context.Calls.Cause = next.Load;
            if (!TryApply(intake, next.Step, nowMs)) break;
            if (next.Digest is not null) cursors.Of(next.Record.Partition).Identify(next.Digest);
            backlog.Remove(intake.Buffered.Dequeue());
            foreach (var station in next.Stations) residents.Unpin(station);
            turn.Step();
        }

        context.Calls.Cause = cause;
    }

    /// <summary>Discards the buffered records. The shard's next owner reads them again.</summary>
    public void Clear()
    {
        foreach (var intake in intakes)
        {
            while (intake.Buffered.TryDequeue(out var record)) backlog.Remove(record);
        }
    }

    // No other shard reads these records, and most belong to a resident station, so it is cheapest to split them here.
    private void OnKeyedRecord(RunCursor reading, GroupIntake intake, in MergeStep step, long nowMs)
    {
        ref readonly var record = ref reading.Run.Records[reading.Index];
        // An actor that is not counted may turn out to be a device.
        var station = record.Key is { } key && residents.Find(key.Span) is { Entry.IsCounted: true } resident ? resident : null;
        var isEntered = station is not null && intake.Buffered.Count == 0 && intake.TryEnter(step, [station], false, nowMs);
        cursor.Current = new RecordAddress(record.Partition, record.Offset);
        if (isEntered && dispatcher.TryApplyPlain(record, reading, station!, intake.Clock.At(nowMs), nowMs))
        {
            cursors.Advance(reading.Partition, record.Offset + 1);
            return;
        }

        keyed.Read(record, reading.Partition.Incarnation, arrival);
        ApplyOrWait(intake, step, reading, station, nowMs);
    }

    private void ApplyOrWait(GroupIntake intake, in MergeStep step, RunCursor? reading, Station? ofKey, long nowMs)
    {
        var isNext = intake.Buffered.Count == 0 && !turn.IsSpent;
        var mayApply = isNext && FindStations(ofKey);
        if (!mayApply || !TryApply(intake, step, nowMs)) Wait(intake, step, reading);
        turn.Step();
    }

    private bool TryApply(GroupIntake intake, in MergeStep step, long nowMs)
    {
        intake.IsHeld = !intake.TryEnter(step, arrival.Stations.Span, arrival.IsGlobal, nowMs);
        if (!intake.IsHeld) Apply(intake, nowMs);
        return !intake.IsHeld;
    }

    private void Wait(GroupIntake intake, in MergeStep step, RunCursor? reading)
    {
        // A checkpoint can store the position before any buffered record, and the run is gone by then.
        if (reading is { Partition: { IsIdentified: false, Next: { } next } }) reading.Partition.Identify(reading.Run.DigestAt(next - 1));
        var record = arrival.ToWaiting(step, context.Calls.Cause, reading?.Run.DigestAt(reading.Offset));
        intake.Buffered.Enqueue(record);
        backlog.Add(record);
        foreach (var station in record.Stations)
        {
            residents.Pin(station);
            residents.Load(station);
        }
    }

    private bool HasStations(WaitingRecord record) => (!record.IsGlobal || stations.IsScanned) && record.Stations.All(residents.IsResident);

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

    private void Apply(GroupIntake intake, long nowMs)
    {
        var record = arrival.Record;
        var clockMs = intake.Clock.At(nowMs);
        switch (arrival.Kind)
        {
            case ArrivalKind.RoutedRecord:
                cursor.Current = new RecordAddress(record.Partition, record.Offset);
                if (arrival.Announced is { } announced) batches.Apply(announced, nowMs);
                dispatcher.Apply(arrival, deduplicator.EventsLog, clockMs, nowMs);
                if (arrival.WrittenBy is { } writer) deduplicator.NoteWritten(writer, record.Partition.Topic);
                AdvancePosition(record);
                break;
            case ArrivalKind.KeyedRecord:
                cursor.Current = new RecordAddress(record.Partition, record.Offset);
                // Events and manifests for other shards are committed in the same checkpoint as the position after this record.
                if (keyed.Forward(arrival, outputs) is { } own) batches.Apply(own, nowMs);
                dispatcher.Apply(arrival, record.Partition, clockMs, nowMs);
                AdvancePosition(record);
                break;
            case ArrivalKind.ForwardedEvents:
                if (arrival.Failure is { } failure) outputs.Reject(BatchInbox.BadEnvelope(record, failure, nowMs));
                dispatcher.Apply(arrival, deduplicator.EventsLog, clockMs, nowMs);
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
