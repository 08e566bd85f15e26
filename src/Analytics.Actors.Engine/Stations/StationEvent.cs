using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Engine.Stations;

/// <summary>A station event: the portion of a record that concerns one station, as the shard delivers it after deduplication.</summary>
/// <param name="Items">Valid only while the event is applied. Copy an item to keep it.</param>
/// <param name="ItemIndexes">Each item's index in the record; empty if the indexes are consecutive from the index of the place.</param>
/// <param name="Replay">Set if the record is a replayed dead letter.</param>
internal readonly record struct StationEvent(
    SourcePartition Source, EventOffset Place, long TimestampMs, ReadOnlyMemory<ReadOnlyMemory<byte>> Items, ReadOnlyMemory<BatchReference> Batches,
    ReadOnlyMemory<int> ItemIndexes, ReplayedFrom? Replay)
{
    /// <summary>The offset of an event that no record has supplied, such as the items of a module.</summary>
    public const long NoOffset = -1;

    public bool HasRecord => Place.Offset != NoOffset;

    /// <summary>True if the station id comes only from the record's key.</summary>
    public bool IsOfKey { get; init; }

    /// <summary>The trace context of the record; null if it has none.</summary>
    public string? TraceParent { get; init; }

    /// <summary>The record is read again after an operator set the position back.</summary>
    public bool IsReprocessed { get; init; }

    /// <summary>The record is history. It updates windows and calls no module, neither now nor through a timer.</summary>
    public bool IsWarm { get; init; }

    /// <summary>Returns the index in the record of an item of this event.</summary>
    public int IndexOf(int item) => ItemIndexes.Length > 0 ? ItemIndexes.Span[item] : Place.Index + item;

    /// <summary>Returns one of the batches that wait for an outcome of this event.</summary>
    public PendingBatch Pending(BatchReference batch) =>
        new(batch.BatchId, Source, Place.Offset, batch.HasWindowStartMs ? batch.WindowStartMs : null, batch.Home)
        {
            TraceParent = TraceParent,
            IsOrdered = batch.Ordered,
            IsReprocessed = IsReprocessed,
            RecordMs = TimestampMs,
        };

    /// <summary>
    /// Creates a dead letter for an item of the event. For a replayed record, it refers to the original source record and to the replayed dead
    /// letter.
    /// </summary>
    /// <param name="item">The item's index in the event.</param>
    /// <param name="form">Which portion of the record the bytes are. A replayed item remains an item.</param>
    public DeadLetter ToDeadLetter(int item, RejectedForm form, string station, Rejection reason, ReadOnlyMemory<byte> bytes, long nowMs)
    {
        var index = IndexOf(item);
        if (Replay is not { } replay)
            return DeadLetter.Of(Source, Place.Offset, index, station, reason, bytes, nowMs) with
            {
                Form = form, RecordTimestampMs = TimestampMs, TraceParent = TraceParent,
            };
        return DeadLetter.Of(
            new SourcePartition(replay.Topic, replay.Incarnation, replay.Partition), replay.Offset, replay.Item ? replay.Index : index, station, reason, bytes,
            nowMs) with
        {
            Form = replay.Item && form == RejectedForm.Record ? RejectedForm.Item : form,
            RecordTimestampMs = TimestampMs,
            TraceParent = TraceParent,
            ReplayOf = new DeadLetterId(new ShardId(replay.Shard), replay.Number),
        };
    }
}
