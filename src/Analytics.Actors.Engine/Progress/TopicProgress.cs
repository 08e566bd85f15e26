namespace Analytics.Actors.Engine.Progress;

/// <summary>Compares the end offsets of one topic with the positions that a shard has applied, and tracks the outages of the topic.</summary>
/// <remarks>Invariant: an outage or a takeover postpones an idle timer only to the end of its grace time. It never restarts the timer.</remarks>
/// <param name="takenOverMs">The time of the shard's takeover.</param>
internal sealed class TopicProgress(long takenOverMs)
{
    // End offsets are requested every two seconds. A longer gap between a response and the next request indicates an outage.
    private const long OutageMs = 4_500;

    // A response can take this long because of another topic's broker.
    private const long ResponseMaxMs = 5_000;

    // The grace time is as long as the outage, within these bounds.
    private const long GraceMinMs = 5_000, GraceMaxMs = 30_000;

    private PendingEnds<EndOffsets> pending;
    private EndOffsets? reached;
    private long lastResponseMs = takenOverMs;

    /// <summary>Until this time, producers may still deliver the records that they buffered during the last outage.</summary>
    public long GraceEndMs { get; private set; } = takenOverMs + GraceMinMs;

    /// <summary>True if the brokers respond and the last grace time is over.</summary>
    public bool IsPastGrace(long nowMs) => lastResponseMs >= GraceEndMs && nowMs - lastResponseMs <= OutageMs;

    /// <summary>True until the first response after the grace time. Unlike the opposite of <see cref="IsPastGrace"/>, it ends without one too.</summary>
    public bool IsInGrace(long nowMs) => lastResponseMs < GraceEndMs && nowMs < GraceEndMs + OutageMs;

    /// <summary>Adds the end offsets that were requested at <paramref name="requestedMs"/>.</summary>
    /// <param name="recordMs">The record timestamp up to which the topic is complete once these end offsets are reached.</param>
    public void Add(long requestedMs, long recordMs, long nowMs, IEnumerable<(PartitionCursor Cursor, long End)> ends)
    {
        var gapMs = requestedMs - lastResponseMs;
        if (gapMs > OutageMs) GraceEndMs = Math.Max(GraceEndMs, requestedMs + Math.Clamp(gapMs, GraceMinMs, GraceMaxMs));
        lastResponseMs = Math.Min(nowMs, requestedMs + ResponseMaxMs);

        DropReached();
        pending.Add(new EndOffsets(requestedMs, recordMs, new(ends)));
    }

    /// <summary>Returns the time of the latest end offsets that the shard has reached, or null if there are none.</summary>
    public long? ReadUntilMs()
    {
        DropReached();
        return reached?.RequestedMs;
    }

    /// <summary>Returns the record timestamp up to which the shard has applied the records of all partitions, or <see cref="long.MinValue"/>.</summary>
    /// <param name="appliedUntilMs">Returns that timestamp for one partition that the shard has not read to its end.</param>
    public long RecordClockMs(Func<PartitionCursor, long> appliedUntilMs)
    {
        DropReached();
        var clockMs = reached?.RequestedMs >= GraceEndMs ? reached.Value.RecordMs : long.MinValue;
        if (pending.Newest is not { } newest || newest.RequestedMs < GraceEndMs) return clockMs;
        var unread = newest.Unread.Where(end => !(end.Cursor.Next >= end.End));
        return Math.Max(clockMs, Math.Min(newest.RecordMs, unread.Min(end => appliedUntilMs(end.Cursor))));
    }

    public void ClockSetBack(long byMs)
    {
        lastResponseMs -= byMs;
        GraceEndMs -= byMs;
        pending = default;
        reached = null;
    }

    private void DropReached() => reached = pending.TakeReached(this, static (ends, _) => ends.AreReached()) ?? reached;

    private readonly record struct EndOffsets(long RequestedMs, long RecordMs, Stack<(PartitionCursor Cursor, long End)> Unread)
    {
        public bool AreReached()
        {
            while (Unread.TryPeek(out var next) && next.Cursor.Next >= next.End) Unread.Pop();
            return Unread.Count == 0;
        }
    }
}
