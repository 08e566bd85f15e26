using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Sources;

namespace Analytics.Actors.Engine.Progress;

/// <summary>
/// Tracks a shard's positions in its source partitions and decides whether the shard may read on. A position at the end of a run includes the
/// checksum of the preceding record.
/// </summary>
/// <param name="rulesKnown">The minimum configuration version that the shard's owner must have.</param>
internal sealed class PartitionCursors(ShardSettings settings, ShardOutputs outputs, long rulesKnown) : IShardTimers
{
    /// <summary>
    /// The delay before persisting positions that only skipped records of other shards. The next owner can skip those records again, but a stale position
    /// would look like a gap once the log is trimmed.
    /// </summary>
    private const long MovedStoredAfterMs = 5_000;

    private readonly HashSet<TopicPartition> opened = [];
    private readonly Dictionary<TopicPartition, PartitionCursor> cursors = [];
    private readonly List<PartitionCursor> dirty = [];
    private readonly SortedDictionary<TopicPartition, long> readUntil = [];

    // The cursors that only skipped records of other shards. Persisting their positions can wait.
    private readonly List<PartitionCursor> moved = [];
    private long? movedSinceMs;
    private PartitionCursor? found;

    /// <summary>The partitions whose warm history the shard is still reading.</summary>
    public WarmingPartitions Warming { get; } = new();

    public bool IsDirty => dirty.Count > 0;

    /// <summary>True if moved positions have waited for their delay. <see cref="TouchMoved"/> includes them in a checkpoint.</summary>
    public bool HasOldSkips { get; private set; }

    /// <summary>The number of offsets that the shard has passed since a checkpoint last held all of its positions.</summary>
    public long UnsavedOffsets { get; private set; }

    /// <summary>The time in milliseconds at which the delay of the moved positions ends, or null if there are none.</summary>
    public long? NextDueMs => movedSinceMs + MovedStoredAfterMs;

    /// <summary>
    /// The newer configuration version that routed a record that the shard cannot process, or null if there is none. The record may refer to topics and
    /// modules that only this version declares. The shard stops reading, and an owner with that version reads the record again.
    /// </summary>
    public long? AwaitedVersion { get; private set; }

    public IReadOnlyDictionary<TopicPartition, PartitionPosition> Positions =>
        cursors.Values.Where(cursor => cursor.Next is not null).ToDictionary(cursor => cursor.Partition, cursor => cursor.Position);

    public PartitionCursor Of(TopicPartition partition)
    {
        if (found is not null && found.Partition == partition) return found;
        if (!cursors.TryGetValue(partition, out var cursor)) cursors.Add(partition, cursor = new PartitionCursor(partition));
        return found = cursor;
    }

    public void Restore(PartitionPosition position) => Of(position.Partition).Restore(position);

    /// <summary>The shard had read the partition up to this offset when an operator set its position back.</summary>
    public void Restore(TopicPartition partition, long until) => readUntil[partition] = Math.Max(until, readUntil.GetValueOrDefault(partition));

    /// <summary>The partitions whose position was set back, for a checkpoint.</summary>
    public IEnumerable<RewoundPartition> SaveRewound() => readUntil.Count == 0 ? [] :
        readUntil.Select(pair => new RewoundPartition { Topic = pair.Key.Topic, Partition = pair.Key.Partition, ReadUntil = pair.Value });

    /// <summary>The shard is reading this record again, because an operator set the position back.</summary>
    public bool IsReprocessed(SourcePartition source, long offset) =>
        readUntil.Count > 0 && new TopicPartition(source.Topic, source.Partition) is var partition && offset < readUntil.GetValueOrDefault(partition)
        && source.Incarnation == Of(partition).Incarnation;

    /// <summary>Sets a position and includes it in the next checkpoint.</summary>
    public void Move(PartitionPosition position)
    {
        Restore(position);
        Touch(Of(position.Partition));
        // No replay restores such a position, so it counts as more offsets than a shard may defer.
        UnsavedOffsets += int.MaxValue;
    }

    /// <summary>Records that everything before this offset has been applied.</summary>
    public void Advance(PartitionCursor cursor, long next)
    {
        cursor.Advance(next);
        Touch(cursor);
    }

    /// <summary>Skips to the end of a run. If the run had nothing for the shard, the new position is persisted later.</summary>
    public void SkipTo(PartitionCursor cursor, long next, RecordDigest? before)
    {
        if (!cursor.SkipTo(next, before) || cursor.IsMoved) return;
        cursor.IsMoved = true;
        moved.Add(cursor);
    }

    /// <summary>Includes all moved positions in the next checkpoint.</summary>
    public void TouchMoved()
    {
        foreach (var cursor in moved)
        {
            if (cursor.IsMoved) Touch(cursor);
        }

        moved.Clear();
        HasOldSkips = false;
    }

    public void TimePassed(long nowMs)
    {
        var isDue = NextDueMs <= nowMs;
        var isInFuture = nowMs < movedSinceMs;
        if (!isDue && !isInFuture) return;
        HasOldSkips = moved.Count > 0;
        movedSinceMs = null;
    }

    public void ClockSetBack(long byMs, long nowMs)
    {
        // The next TimePassed ends a delay whose start lies in the future.
    }

    /// <summary>
    /// Opens an incarnation of a source partition. The shard may have no position in it yet, or the log may have been trimmed past the position.
    /// </summary>
    public void Open(SourceOpening opening)
    {
        if (opened.Add(opening.Partition)) outputs.Outbox.BytesOfSourceMax = settings.OutboxBytesMax / opened.Count;
        var cursor = Of(opening.Partition);
        if (cursor.Next is null || cursor.Incarnation < opening.Incarnation)
        {
            if (!opening.IsSetByOperator) readUntil.Remove(opening.Partition);
            else if (cursor.Received > opening.Begin) Restore(opening.Partition, cursor.Received);
            Move(new PartitionPosition(opening.Partition, opening.Begin, -1, 0, opening.Incarnation));
        }

        if (cursor.Incarnation != opening.Incarnation) return;
        if (cursor.Received < opening.First) SkipLost(opening, cursor);
        Warming.Open(opening, cursor.Received);
    }

    private void SkipLost(SourceOpening opening, PartitionCursor cursor)
    {
        if (opening.SkipTo > cursor.Received)
        {
            outputs.Raise(new SourceSkipped(outputs.Shard, opening.Source, cursor.Received, opening.SkipTo.Value));
            // The record before that offset was never read, so its digest is unknown.
            SkipTo(cursor, opening.SkipTo.Value, new RecordDigest(-1, 0));
        }
        else
        {
            outputs.Raise(new SourceStopped(outputs.Shard, opening.Source, cursor.Received));
        }
    }

    /// <summary>Returns the offset that the shard needs next; null if it cannot read this opening of the partition.</summary>
    public long? FetchOffset(SourceOpening opening) =>
        AwaitedVersion is null && HasRules(opening) && Of(opening.Partition) is { Next: not null } cursor
        && cursor.Incarnation == opening.Incarnation && cursor.Received >= opening.First && !(cursor.Received >= opening.Barrier) ? cursor.Received : null;

    /// <summary>Returns true if the shard can process the run and its position lies within the run.</summary>
    public bool MayBegin(RoutedRun run) => FetchOffset(run.Opening) is { } next && next >= run.From && next < run.To && MayTake(run.Version);

    /// <summary>Records that the shard has received all its records of a run below <paramref name="next"/>.</summary>
    /// <param name="before">The last record below that offset, if it is known.</param>
    public void End(PartitionCursor cursor, long next, RecordDigest? before, long nowMs)
    {
        SkipTo(cursor, next, before);
        UnsavedOffsets += next - cursor.Counted;
        (cursor.Counted, cursor.ReceivedMs) = (next, nowMs);
        if (Warming.Advance(cursor.Partition, cursor.Received)) outputs.Raise(new WarmingFinished(outputs.Shard));
        movedSinceMs ??= moved.Count > 0 ? nowMs : null;
    }

    /// <summary>Returns true if the shard has the configuration version that routed a record. Otherwise sets <see cref="AwaitedVersion"/>.</summary>
    public bool MayTake(long rules)
    {
        if (rules <= settings.ConfigurationVersion) return true;
        AwaitedVersion = rules;
        return false;
    }

    /// <summary>Returns true if the shard reads the source partition itself and has not yet applied the record.</summary>
    public bool IsAhead(SourcePartition source, long offset) =>
        Of(new TopicPartition(source.Topic, source.Partition)) is { Next: { } next } cursor
        && (cursor.Incarnation < source.Incarnation || (cursor.Incarnation == source.Incarnation && next <= offset));

    /// <summary>Returns true if the shard has not applied the record, and has fetched records of its partition.</summary>
    public bool IsApproaching(SourcePartition source, long offset) =>
        IsAhead(source, offset) && Of(new TopicPartition(source.Topic, source.Partition)).HasWaitingRun;

    /// <summary>Returns true if the last fetch of any partition of the topic left records unread.</summary>
    public bool HasBacklog(string topic) => cursors.Values.Any(cursor => cursor.HasBacklog && cursor.Partition.Topic == topic);

    /// <summary>Returns the positions that changed since the last call, for a checkpoint.</summary>
    public IReadOnlyList<PartitionPosition> TakeChanged()
    {
        if (dirty.Count == 0) return [];
        var changed = dirty.ConvertAll(cursor => cursor.Position);
        foreach (var cursor in dirty) cursor.Saved();
        dirty.Clear();
        moved.RemoveAll(static cursor => !cursor.IsMoved);
        HasOldSkips &= moved.Count > 0;
        if (moved.Count == 0) UnsavedOffsets = 0;
        return changed;
    }

    /// <summary>
    /// Returns false while the shard must first deliver messages to other shards. The limit on messages applies per partition, so the shard that lags
    /// most in a partition can always continue.
    /// </summary>
    public bool MayRead(TopicPartition partition) => !outputs.Outbox.HasPriorityMessages && !outputs.Outbox.IsFull(partition);

    // With older rules than the store requires, this shard would split records differently from the others.
    private bool HasRules(SourceOpening opening) => opening.Rules.Newest >= rulesKnown;

    private void Touch(PartitionCursor cursor)
    {
        if (cursor.Touch()) dirty.Add(cursor);
    }
}
