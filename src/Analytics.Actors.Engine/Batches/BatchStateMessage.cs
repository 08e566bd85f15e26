using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Engine.Batches;

/// <summary>
/// Reads the base row and the delta rows of a batch, which <see cref="BatchStateWriter"/> writes. A delta row holds the changed members and all
/// scalar fields, so a large batch is not rewritten for each outcome.
/// </summary>
internal static class BatchStateMessage
{
    private const char KeySeparator = EntityState.KeySeparator;

    /// <summary>Returns the key of a delta row: the batch's key, U+001F and the row number.</summary>
    public static string TailKey(BatchKey key, int row) =>
        string.Create(System.Globalization.CultureInfo.InvariantCulture, $"{key.ToEntityKey()}{KeySeparator}{row}");

    /// <summary>Returns the key of the batch that a row belongs to, and whether the row is a delta row.</summary>
    public static (string Batch, bool IsDelta) BatchOf(string key)
    {
        var last = key.LastIndexOf(KeySeparator);
        return last == key.IndexOf(KeySeparator, StringComparison.Ordinal) ? (key, false) : (key[..last], true);
    }

    /// <summary>Restores batches from their rows. The rows may be in any order.</summary>
    public static IEnumerable<Batch> Load(IEnumerable<EntityState> rows)
    {
        var batches = new Dictionary<string, Batch>(StringComparer.Ordinal);
        List<(string Key, int Row, byte[] State)> tails = [];
        foreach (var row in rows)
        {
            var (batch, isDelta) = BatchOf(row.Key);
            if (!isDelta) batches.Add(batch, Load(row.State!));
            else tails.Add((batch, int.Parse(row.Key.AsSpan(batch.Length + 1), System.Globalization.CultureInfo.InvariantCulture), row.State!));
        }

        foreach (var (key, _, state) in tails.OrderBy(tail => tail.Row)) batches[key].Restore(BatchState.Parser.ParseFrom(state), state.Length, true);
        return batches.Values;
    }

    public static Batch Load(byte[] bytes)
    {
        var state = BatchState.Parser.ParseFrom(bytes);
        var loaded = new Batch(FromMessage(state.Batch), state.Module);
        loaded.Restore(state, bytes.Length, false);
        return loaded;
    }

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
        IsReprocessed = message.Reprocessed,
        RecordMs = message.RecordMs,
    };
}
