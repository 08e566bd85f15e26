using System.Buffers;
using System.Collections.Concurrent;
using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Core.Sources;

/// <summary>Writes the format of <see cref="RunCodec"/>. Encoders are pooled, so writing a run allocates nothing.</summary>
internal sealed class RunEncoder
{
    // An encoder that a rare large run has inflated is not kept.
    private const int PooledBytesMax = 256 * 1024;
    private const int PooledSlicesMax = 16_384;
    private static readonly ConcurrentBag<RunEncoder> Free = [];

    private readonly RunByteWriter header = new(), body = new();
    private readonly RunSlices slices = new();
    private readonly Dictionary<string, int> names = new(StringComparer.Ordinal);
    private RoutedEvents.Record previous;
    private RoutedEvents.RowRange previousBatches;
    private string? previousBatchId;

    public static void Write(RoutedRun run, ShardSet shards, IBufferWriter<byte> output)
    {
        if (run.Opening?.Reader is not null) throw new ArgumentException($"Cannot stream {run.Partition}, because only one shard reads it.", nameof(run));
        if (run.Shards is { } held && !held.Includes(shards))
            throw new ArgumentException($"Cannot stream a run to shards {shards}, because it holds only the events of shards {held}.", nameof(shards));
        var encoder = Free.TryTake(out var pooled) ? pooled : new RunEncoder();
        var rows = encoder.WriteRows(run, shards);
        encoder.WriteManifests(run, shards);
        encoder.WriteOutputs(run);
        encoder.WriteHeader(run, shards, rows);
        var isSmall = encoder.body.Capacity <= PooledBytesMax && encoder.slices.Count <= PooledSlicesMax;
        encoder.slices.Flush(output, encoder.header);
        encoder.body.Flush(output);
        encoder.names.Clear();
        if (isSmall) Free.Add(encoder);
    }

    private void WriteHeader(RoutedRun run, ShardSet shards, int rows)
    {
        header.Count(RunCodec.Format);
        header.Count(run.From);
        header.Count(run.To - run.From);
        header.Signed(run.Version);
        header.Signed(run.Behind);
        header.Count(run.Bytes);
        header.Count(run.RecordCount);
        header.Count(run.Last is null ? 0 : 1);
        if (run.Last is { } last)
        {
            header.Signed(last.TimestampMs);
            header.Count(last.Checksum);
        }

        var bitmap = header.Block(shards.Ids is [.., var highest] ? (highest / 8) + 1 : 0);
        foreach (var shard in shards.Ids) bitmap[shard / 8] |= (byte)(1 << (shard % 8));
        header.Count(rows);
    }

    private int WriteRows(RoutedRun run, ShardSet shards)
    {
        (previous, previousBatches, previousBatchId) = (new RoutedEvents.Record { Offset = run.From, Origin = "" }, default, null);
        var rows = 0;
        foreach (ref readonly var row in run.Events.Records.Span)
        {
            if (!shards.Contains(row.Shard)) continue;
            WriteRow(run.Events, row, FlagsOf(row, isFirst: rows++ == 0));
            previous = row;
        }

        return rows;
    }

    private EncodedRow FlagsOf(in RoutedEvents.Record row, bool isFirst)
    {
        var flags = EncodedRow.None;
        if (row.Global) flags |= EncodedRow.Global;
        if (row.IsWarm) flags |= EncodedRow.Warm;
        if (row.IsReprocessed) flags |= EncodedRow.Reprocessed;
        if (row.IsFromDevice) flags |= EncodedRow.FromDevice;
        if (row.Replay is not null) flags |= EncodedRow.Replay;
        if (row.Origin != previous.Origin) flags |= EncodedRow.NewOrigin;
        if (row.TraceParent != previous.TraceParent) flags |= EncodedRow.NewTrace;
        if (row.Batches.Count > 0) flags |= row.Batches == previousBatches ? EncodedRow.SameBatches : EncodedRow.NewBatches;
        if (!isFirst && row.Offset == previous.Offset && row.Events == previous.Events) flags |= EncodedRow.SameEvents;
        if (row.Topic != previous.Topic || row.Incarnation != previous.Incarnation || row.Partition != previous.Partition || row.Rules != previous.Rules
            || row.PreviousOffset != previous.PreviousOffset) flags |= EncodedRow.NewSource;
        return flags;
    }

    private void WriteRow(RoutedEvents tables, in RoutedEvents.Record row, EncodedRow flags)
    {
        body.Count((int)flags);
        body.Count(row.Shard);
        body.Count(row.Offset - previous.Offset);
        body.Signed(unchecked(row.TimestampMs - previous.TimestampMs));
        if ((flags & EncodedRow.NewSource) != 0)
        {
            WriteName(row.Topic);
            body.Signed(row.Incarnation);
            body.Signed(row.Partition);
            body.Signed(row.Rules);
            body.Signed(row.PreviousOffset);
        }

        if ((flags & EncodedRow.NewOrigin) != 0) body.Text(row.Origin);
        if ((flags & EncodedRow.NewTrace) != 0) body.Text(row.TraceParent);
        if (row.Replay is { } replay) body.Message(replay);
        if ((flags & EncodedRow.NewBatches) != 0) WriteBatches(tables.Batches.Of(previousBatches = row.Batches));
        if ((flags & EncodedRow.SameEvents) != 0) return;
        body.Count(row.Events.Count);
        foreach (ref readonly var stationEvent in tables.Events.Of(row.Events)) WriteEvent(tables, stationEvent);
    }

    private static EncodedEvent FlagsOf(in RoutedEvents.Event stationEvent)
    {
        var flags = EncodedEvent.None;
        if (stationEvent.Removes) flags |= EncodedEvent.Removes;
        if (stationEvent.OfKey) flags |= EncodedEvent.OfKey;
        if (stationEvent.Rejected is not null) flags |= EncodedEvent.Rejected;
        if (stationEvent.ItemTopics is not null) flags |= EncodedEvent.Topics;
        if (stationEvent.ItemIndexes.Count > 0) flags |= EncodedEvent.Indexes;
        if (stationEvent.Batches.Count > 0) flags |= EncodedEvent.Batches;
        if (stationEvent.Index != 0 || stationEvent.Ordinal != 0) flags |= EncodedEvent.Position;
        return flags;
    }

    private void WriteEvent(RoutedEvents tables, in RoutedEvents.Event stationEvent)
    {
        var flags = FlagsOf(stationEvent);
        body.Count((int)flags);
        if ((flags & EncodedEvent.Position) != 0)
        {
            body.Signed(stationEvent.Index);
            body.Signed(stationEvent.Ordinal);
        }

        body.Count(stationEvent.Items.Count);
        // An item starts before the station id that it contains, so this order usually saves the sort.
        foreach (ref readonly var item in tables.Items.Of(stationEvent.Items)) slices.Add(item);
        slices.Add(stationEvent.Station);
        foreach (var index in tables.ItemIndexes.Of(stationEvent.ItemIndexes)) body.Signed(index);
        if (stationEvent.Batches.Count > 0) WriteBatches(tables.Batches.Of(stationEvent.Batches));
        if (stationEvent.Rejected is { } rejected) WriteRejected(rejected);
        foreach (var topic in stationEvent.ItemTopics ?? []) WriteName(topic);
    }

    private void WriteRejected(RejectedPart rejected)
    {
        WriteName(rejected.Code);
        WriteName(rejected.Detail);
        slices.Add(rejected.Bytes.Memory);
        body.Count(rejected.Length);
        body.Count(rejected.Checksum);
        body.Count(rejected.Form);
    }

    private void WriteBatches(ReadOnlySpan<BatchReference> batches)
    {
        body.Count(batches.Length);
        foreach (var batch in batches)
        {
            var kind = batch.HasWindowStartMs ? EncodedBatch.Window : batch.BatchId == previousBatchId ? EncodedBatch.SameId : EncodedBatch.None;
            body.Count((int)(batch.Home ? kind | EncodedBatch.Home : kind));
            WriteName(batch.Module);
            if (kind == EncodedBatch.None) body.Text(previousBatchId = batch.BatchId);
            if (kind != EncodedBatch.Window) continue;
            WriteName(batch.BatchId);
            body.Signed(batch.WindowStartMs);
        }
    }

    private void WriteManifests(RoutedRun run, ShardSet shards)
    {
        var count = 0;
        for (var index = 0; index < run.Manifests.Count; index++) count += shards.Contains(run.Manifests[index].Shard) ? 1 : 0;
        body.Count(count);
        for (var index = 0; index < run.Manifests.Count; index++)
        {
            var (shard, manifest) = run.Manifests[index];
            if (!shards.Contains(shard)) continue;
            body.Count(shard);
            body.Message(manifest);
        }
    }

    // Every shard records the origins of all outputs, including those without an event for it.
    private void WriteOutputs(RoutedRun run)
    {
        body.Count(run.Outputs.Count);
        var next = run.From;
        for (var index = 0; index < run.Outputs.Count; index++)
        {
            var (offset, origin) = run.Outputs[index];
            body.Count(offset - next);
            next = offset + 1;
            WriteName(origin.Store);
            body.Count(origin.Shard.Value);
            body.Count(origin.Partition);
            body.Count(origin.Sequence);
        }
    }

    private void WriteName(string name)
    {
        var isKnown = names.TryGetValue(name, out var number);
        body.Count(isKnown ? number : names.Count);
        if (isKnown) return;
        names.Add(name, names.Count);
        body.Text(name);
    }
}
