using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Engine.Batches;

/// <summary>
/// The timer queue of a shard's batches. Most batches finish long before their timer, so timers are sorted only when the first one may be due.
/// </summary>
internal sealed class BatchTimers
{
    private readonly SortedSet<(long DueMs, BatchKey Key)> ordered = new(BatchesByTime.Instance);
    private readonly List<Batch> unordered = [];

    // A lower bound for the due times of the unordered timers. The earliest of them may have been removed.
    private long unorderedFromMs;

    /// <summary>A lower bound for the next due time, in ms; null if no timer is scheduled.</summary>
    public long? NextDueMs => DueTimes.Earlier(ordered.Count > 0 ? ordered.Min.DueMs : null, unordered.Count > 0 ? unorderedFromMs : null);

    /// <param name="dueMs">The due time, or null to cancel the timer.</param>
    public void Set(Batch batch, long? dueMs)
    {
        if (batch.ScheduledMs == dueMs) return;
        if (batch.TimerIndex >= 0) RemoveUnordered(batch);
        else if (batch.ScheduledMs is { } before) ordered.Remove((before, batch.Key));
        batch.ScheduledMs = dueMs;
        if (dueMs is not { } due) return;
        unorderedFromMs = unordered.Count == 0 ? due : Math.Min(unorderedFromMs, due);
        batch.TimerIndex = unordered.Count;
        unordered.Add(batch);
    }

    /// <summary>Returns the batch that has been due for the longest time, or null if no batch is due.</summary>
    public BatchKey? FirstDue(long nowMs)
    {
        if (unorderedFromMs <= nowMs)
        {
            foreach (var batch in unordered)
            {
                batch.TimerIndex = -1;
                ordered.Add((batch.ScheduledMs!.Value, batch.Key));
            }

            unordered.Clear();
        }

        if (ordered.Count == 0) return null;
        var first = ordered.Min;
        return first.DueMs <= nowMs ? first.Key : null;
    }

    private void RemoveUnordered(Batch batch)
    {
        var last = unordered[^1];
        last.TimerIndex = batch.TimerIndex;
        unordered[last.TimerIndex] = last;
        unordered.RemoveAt(unordered.Count - 1);
        batch.TimerIndex = -1;
    }
}

/// <summary>Orders batches by time and then by key, so that simultaneous timers fire in a deterministic order.</summary>
internal sealed class BatchesByTime : IComparer<(long TimeMs, BatchKey Key)>
{
    public static readonly BatchesByTime Instance = new();

    public int Compare((long TimeMs, BatchKey Key) left, (long TimeMs, BatchKey Key) right)
    {
        var byTime = left.TimeMs.CompareTo(right.TimeMs);
        if (byTime != 0) return byTime;
        var byModule = string.CompareOrdinal(left.Key.Module, right.Key.Module);
        return byModule != 0 ? byModule : string.CompareOrdinal(left.Key.BatchId, right.Key.BatchId);
    }
}
