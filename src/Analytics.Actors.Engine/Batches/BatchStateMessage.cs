using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Engine.Batches;

/// <summary>Converts the reference to a batch from and to its stored message.</summary>
internal static class BatchStateMessage
{
    public static OpenBatch ToMessage(in PendingBatch pending)
    {
        var message = new OpenBatch
        {
            BatchId = pending.BatchId,
            Topic = pending.Source.Topic,
            Incarnation = pending.Source.Incarnation,
            Partition = pending.Source.Partition,
            Offset = pending.Offset,
            Home = pending.IsHome,
            Ordered = pending.IsOrdered,
            TraceParent = pending.TraceParent ?? "",
            Reprocessed = pending.IsReprocessed,
            RecordMs = Math.Max(0, pending.RecordMs),
        };
        if (pending.WindowStartMs is { } start) message.WindowStartMs = start;
        return message;
    }

    /// <summary>Writes the message that <see cref="ToMessage(in PendingBatch)"/> returns as a field, without creating it.</summary>
    public static void Write(int field, in PendingBatch pending, StateWriter state)
    {
        var mark = state.Length;
        state.Flag(OpenBatch.OrderedFieldNumber, pending.IsOrdered);
        state.Number(OpenBatch.RecordMsFieldNumber, Math.Max(0, pending.RecordMs));
        state.Flag(OpenBatch.ReprocessedFieldNumber, pending.IsReprocessed);
        state.Text(OpenBatch.TraceParentFieldNumber, pending.TraceParent ?? "");
        state.Flag(OpenBatch.HomeFieldNumber, pending.IsHome);
        if (pending.WindowStartMs is { } start) state.OptionalNumber(OpenBatch.WindowStartMsFieldNumber, start);
        state.Number(OpenBatch.OffsetFieldNumber, pending.Offset);
        state.Number(OpenBatch.PartitionFieldNumber, pending.Source.Partition);
        state.Number(OpenBatch.IncarnationFieldNumber, pending.Source.Incarnation);
        state.Text(OpenBatch.TopicFieldNumber, pending.Source.Topic);
        state.Text(OpenBatch.BatchIdFieldNumber, pending.BatchId);
        state.Close(field, mark);
    }

    public static PendingBatch FromMessage(OpenBatch message) => new(
        message.BatchId, new SourcePartition(message.Topic, message.Incarnation, message.Partition), message.Offset,
        message.HasWindowStartMs ? message.WindowStartMs : null, message.Home)
    {
        TraceParent = message.TraceParent.Length > 0 ? message.TraceParent : null,
        IsOrdered = message.Ordered,
        IsReprocessed = message.Reprocessed,
        RecordMs = message.RecordMs,
    };
}
