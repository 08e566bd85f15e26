using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Routing;

namespace Analytics.Actors.Engine.Shards;

/// <summary>Detects duplicates in a shard's input, by their place in the source and, for the cluster's own outputs, by their origin header.</summary>
internal sealed class Deduplicator(ShardSettings settings, ShardOutputs outputs, DedupOffsets offsets)
{
    /// <summary>The pseudo-partitions that key the deduplication offsets of station events and of batch messages. They are not Kafka topics.</summary>
    public TopicPartition EventsLog { get; } = new(settings.EventsTopic, outputs.Shard.Value);
    public TopicPartition BatchLog { get; } = new(settings.BatchTopic, outputs.Shard.Value);

    /// <summary>The number of station events dropped as duplicates.</summary>
    public long DuplicateCount { get; private set; }

    /// <summary>The number of records that a sender referred to but that never arrived.</summary>
    public long MissingRecords { get; set; }

    /// <summary>Returns the deduplication offset of a source partition or of one producer's outputs.</summary>
    public DedupOffsets.DedupOffset OffsetOf(TopicPartition log, SourcePartition source) => offsets.Of(log, source);

    public DedupOffsets.DedupOffset OffsetOf(TopicPartition log, in Origin origin, string topic) =>
        offsets.Of(log, new OriginStream(origin.Store, origin.Shard, topic, origin.Partition));

    public bool IsNew(DedupOffsets.DedupOffset dedup, SourcePartition source, EventOffset offset)
    {
        if (dedup.Advance(offset)) return true;
        DuplicateCount++;
        if (settings.DetailedEvents) outputs.Raise(new DuplicateDropped(outputs.Shard, source, offset));
        return false;
    }

    /// <summary>
    /// Returns false for a duplicate of the cluster's own output. An output that was sent twice has two offsets, but the same origin. The duplicate shares
    /// the batch of the first copy, so its outcome could only replace the outcome of the first copy.
    /// </summary>
    /// <param name="dedup">The deduplication offset of the producing shard, or null if the record is not an output of this cluster.</param>
    public bool IsNewOutput(DedupOffsets.DedupOffset? dedup, EventOffset offset)
    {
        if (dedup is null || dedup.Advance(offset)) return true;
        DuplicateCount++;
        return false;
    }

    /// <summary>Returns true for an output that was written after the backup that the store was restored from. Such an output is produced again.</summary>
    public bool IsRolledBack(in Origin origin, string topic)
    {
        if (!settings.EarlierStores.IsRolledBack(origin, topic)) return false;
        outputs.Raise(new OutputRolledBack(outputs.Shard, origin, topic));
        return true;
    }

    /// <summary>
    /// Advances the deduplication offsets past an output. A later duplicate may be routed to another shard than the first copy, so every shard must treat a
    /// sequence number at or below the highest as a duplicate.
    /// </summary>
    public void NoteWritten(in Origin origin, string topic)
    {
        if (settings.EarlierStores.IsRolledBack(origin, topic)) return;
        var offset = new EventOffset(origin.Sequence, int.MaxValue, int.MaxValue);
        OffsetOf(EventsLog, origin, topic).Advance(offset);
        OffsetOf(BatchLog, origin, topic).Advance(offset);
    }

    /// <summary>A sender includes the previous offset that it sent. If that is above the deduplication offset, the record never arrived.</summary>
    public void DetectGap(SourcePartition source, DedupOffsets.DedupOffset dedup, long previousOffset)
    {
        if (previousOffset <= dedup.Highest.Offset) return;
        MissingRecords++;
        outputs.Raise(new RecordMissing(outputs.Shard, source, previousOffset));
    }
}
