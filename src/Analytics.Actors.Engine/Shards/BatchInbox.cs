using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Batches;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Routing;

namespace Analytics.Actors.Engine.Shards;

/// <summary>Deduplicates incoming manifests and outcomes and passes them to the shard's batches.</summary>
internal sealed class BatchInbox(ShardSettings settings, ShardOutputs outputs, BatchRegister batches, Deduplicator deduplicator)
{
    /// <summary>The pseudo-partition that keys the deduplication offsets of batch messages.</summary>
    public TopicPartition Log => deduplicator.BatchLog;

    /// <summary>True if there is capacity again for outcomes of records that the shard has not read.</summary>
    public bool HasCapacity => batches.HasCapacity;

    /// <summary>
    /// Returns false if unsent uploads or early outcomes have reached their limit. No other limit applies, because shards could deadlock.
    /// </summary>
    /// <remarks>While priority messages are pending, the shard reads no source, so its early outcomes cannot drain. Their limit is then suspended.</remarks>
    public bool CanAccept(BatchEnvelope envelope) =>
        outputs.Outbox.OutputBytes < settings.OutboxBytesMax
        && (outputs.Outbox.HasPriorityMessages || !(envelope.Outcomes.Any(batches.IsEarly) && batches.IsBufferFull));

    /// <summary>
    /// Processes a message from another shard. Its channel has already deduplicated it. A message that arrived in another way is deduplicated by its
    /// origin.
    /// </summary>
    public void Apply(BatchEnvelope envelope, in LogRecord record, long nowMs)
    {
        foreach (var manifest in envelope.Manifests) Apply(manifest, nowMs);
        if (envelope.Origin.Length > 0) ApplyOutcomes(envelope, record, nowMs);
        else foreach (var outcome in envelope.Outcomes) Apply(outcome, record, nowMs);
    }

    public void Apply(Manifest manifest, long nowMs)
    {
        var source = new SourcePartition(manifest.Topic, manifest.Incarnation, manifest.Partition);
        var dedup = deduplicator.OffsetOf(deduplicator.BatchLog, source);
        deduplicator.DetectGap(source, dedup, manifest.PreviousOffset);

        if (!dedup.Advance(new EventOffset(manifest.Offset, manifest.Index, 0))) return;
        // A duplicate output announces the same batch at another offset. That batch is already open or closed.
        if (Origin.TryParse(manifest.Origin, out var origin)
            && (deduplicator.IsRolledBack(origin, manifest.Topic)
                || !deduplicator.OffsetOf(deduplicator.BatchLog, origin, manifest.Topic).Advance(new EventOffset(origin.Sequence, manifest.Index, 0))))
            return;
        batches.Announce(manifest, source, nowMs);
    }

    /// <summary>Creates the dead letter for an unusable message from another shard.</summary>
    public static DeadLetter BadEnvelope(in LogRecord record, string detail, long nowMs) => DeadLetter.Of(
        new SourcePartition(record.Partition.Topic, 0, record.Partition.Partition), record.Offset, 0, "", new Rejection("bad-envelope", detail), record.Value,
        nowMs);

    private void Apply(BatchOutcome message, in LogRecord record, long nowMs)
    {
        batches.AddOutcome(message, StationOutcome.FirstOf(message), false, nowMs);
        var others = message.Others.Memory;
        while (StationOutcome.TryTake(ref others, out var other)) batches.AddOutcome(message, other, false, nowMs);
        if (!others.IsEmpty) outputs.Reject(BadEnvelope(record, $"The last {others.Length} bytes of the outcomes for {message.BatchId} are malformed.", nowMs));
    }

    private void ApplyOutcomes(BatchEnvelope envelope, in LogRecord record, long nowMs)
    {
        if (envelope.Outcomes.Count == 0) return;
        if (!Origin.TryParse(envelope.Origin, out var origin) || !settings.HasWritten(origin))
        {
            outputs.Reject(BadEnvelope(
                record, $"The outcomes belong to another store. Their origin is '{envelope.Origin}', and this store is '{settings.StoreId}'.", nowMs));
            return;
        }

        if (deduplicator.IsRolledBack(origin, settings.BatchTopic)) return;
        var dedup = deduplicator.OffsetOf(deduplicator.BatchLog, origin, settings.BatchTopic);
        for (var index = 0; index < envelope.Outcomes.Count; index++)
        {
            if (dedup.Advance(new EventOffset(origin.Sequence, index, 0))) Apply(envelope.Outcomes[index], record, nowMs);
        }
    }
}
