using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Engine.Progress;

/// <summary>A shard's read progress in one source partition.</summary>
internal sealed class PartitionCursor(TopicPartition partition)
{
    private RecordDigest? last;
    private bool isDirty;

    // A deferred skip. When the buffered records before From have been applied, the position moves to To.
    private (long From, long To, RecordDigest? Last) pendingSkip = (-1, -1, null);

    public TopicPartition Partition => partition;

    /// <summary>The next offset to receive. It is ahead of <see cref="Next"/> while records are buffered.</summary>
    public long Received { get; set; }

    /// <summary>The next offset to apply, or null if nothing has been applied yet.</summary>
    public long? Next { get; private set; }

    /// <summary>The offset up to which <see cref="PartitionCursors.UnsavedOffsets"/> has counted.</summary>
    public long Counted { get; set; }

    public int Incarnation { get; private set; }

    /// <summary>True if the last fetch left records unread.</summary>
    public bool HasBacklog { get; set; }

    /// <summary>True if the shard holds fetched records that it has not taken yet.</summary>
    public bool HasWaitingRun { get; set; }

    /// <summary>When the shard last took records, in ms; 0 if it has taken none.</summary>
    public long ReceivedMs { get; set; }

    /// <summary>False from the moment when a record is applied until its digest is known.</summary>
    public bool IsIdentified => last is not null;

    public PartitionPosition Position => new(partition, Next!.Value, last?.TimestampMs ?? -1, last?.Checksum ?? 0, Incarnation);

    public void Restore(PartitionPosition position)
    {
        Received = Counted = position.Next;
        Next = position.Next;
        Incarnation = position.Incarnation;
        last = position.Digest;
        pendingSkip = (-1, -1, null);
    }

    /// <summary>
    /// Records that everything before this offset has been applied. The digest of the preceding record is set later from its run.
    /// </summary>
    public void Advance(long next)
    {
        Next = next;
        last = null;
        CatchUp();
    }

    /// <summary>Sets the digest of the last applied record, unless the position has one. A switch of brokers finds a position by it.</summary>
    public void Identify(RecordDigest? applied) => last ??= applied;

    /// <summary>
    /// Skips to an offset when no record for the shard lies before it. The digest of the preceding record stays valid unless the log is
    /// replaced.
    /// </summary>
    /// <param name="before">The last record before the offset, if it differs from the last record received.</param>
    /// <returns>True if the position moved; false if it moves after the buffered records are applied.</returns>
    public bool SkipTo(long next, RecordDigest? before)
    {
        pendingSkip = (pendingSkip.To == Received
            ? pendingSkip.From : Received, next, before ?? (pendingSkip.To == Received ? pendingSkip.Last : null));
        Received = next;
        return CatchUp();
    }

    private bool CatchUp()
    {
        if ((Next ?? 0) != pendingSkip.From) return false;
        Next = pendingSkip.To;
        if (pendingSkip.Last is { } digest) last = digest;
        pendingSkip = (-1, -1, null);
        return true;
    }

    /// <summary>Marks the cursor as dirty. Returns true if it was not already dirty.</summary>
    public bool Touch() => !isDirty && (isDirty = true);

    /// <summary>True if the position has moved without any change to the shard's state.</summary>
    public bool IsMoved { get; set; }

    public void Saved() => isDirty = IsMoved = false;
}
