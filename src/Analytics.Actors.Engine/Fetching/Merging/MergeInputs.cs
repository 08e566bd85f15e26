using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Engine.Fetching.Merging;

/// <summary>Sorts the inputs of a merge by their heads, and decides which inputs a head must wait for.</summary>
/// <param name="startMs">Every input must be complete up to this time before any record is applied.</param>
internal sealed class MergeInputs(long startMs)
{
    // A record also waits for older ones that reach the log this much later, because an import does not fill its partitions evenly.
    private const long SkewMs = RecordAge.LiveMs;

    // The inputs with a head, newest first.
    private readonly List<MergeInput> heads = [];

    // The inputs without a head that hold even live records, and those that hold nothing although they may have records.
    private readonly List<MergeInput> behind = [], skipped = [];

    // The lowest CompleteMs of the remaining inputs. Null after a change.
    private long? idleCompleteMs;

    public List<MergeInput> All { get; } = [];

    public MergeInput? Oldest => heads.Count > 0 ? heads[^1] : null;

    public bool HasRecords => heads.Exists(static input => input.HeadSource is not null);

    /// <summary>The earliest time that the heads show, or null if none of them has a time or a neighbor with a time.</summary>
    public long? EarliestMs => heads.Min(static head => head.Time.Ms > 0 ? head.Time.Ms : (long?)null);

    public bool HasSkipped => skipped.Count > 0;

    /// <summary>The time up to which live records need all inputs to be complete.</summary>
    public long StartMs { get; set; } = startMs;

    /// <summary>The time up to which all inputs that count are complete.</summary>
    public long CompleteMs
    {
        get
        {
            var completeMs = long.MaxValue;
            foreach (var input in All)
                if (input.CompleteMs < completeMs && !input.IsSkipped) completeMs = input.CompleteMs;
            return completeMs;
        }
    }

    /// <summary>True if an input has no head, and may still deliver an older record that was in the log at the given time.</summary>
    public static bool Holds(MergeInput input, in OrderKey key, long loggedMs) =>
        input.IsUnfetched(loggedMs) && input.Bound.Precedes(key) && !input.IsSkipped;

    /// <summary>
    /// Returns the time up to which the other inputs must be complete for a head. A live record needs no new end offsets: the records that they could
    /// reveal would be live too.
    /// </summary>
    public long NeededMs(MergeInput head) => head.IsHeadLive ? StartMs : Math.Max(StartMs, head.LoggedMs);

    /// <summary>Returns a list that contains all inputs which may hold a record.</summary>
    public List<MergeInput> Candidates(long loggedMs) => loggedMs <= StartMs || loggedMs <= IdleCompleteMs() ? behind : All;

    public bool AnyHolds(in OrderKey key, long loggedMs)
    {
        foreach (var input in Candidates(loggedMs))
            if (Holds(input, key, loggedMs)) return true;
        return false;
    }

    /// <summary>True if only records that reached the log after this head was fetched are older than it, or if it is urgent.</summary>
    public bool IsOverdue(MergeInput head, long nowMs)
    {
        if (!head.HasHead || nowMs - head.FetchedMs < SkewMs) return false;
        if (head.IsUrgent) return true;
        foreach (var other in All)
        {
            if (other == head || other.CompleteMs >= head.FetchedMs + SkewMs) continue;
            if (other.HasHead ? other.Key.Precedes(head.Key) : Holds(other, head.Key, NeededMs(head))) return false;
        }

        return true;
    }

    /// <summary>True if an overdue head passes older records that are known to exist.</summary>
    public bool Overtakes(MergeInput head) => HasOlderHead(head) || (NeededMs(head) == StartMs && AnyHolds(head.Key, StartMs));

    /// <summary>Returns an input whose head is overdue but would not be the next one, or null.</summary>
    public MergeInput? FindOverdue(long nowMs)
    {
        for (var index = heads.Count - 1; index >= 0; index--)
        {
            var head = heads[index];
            if (!IsOverdue(head, nowMs)) continue;
            if (HasOlderHead(head) || AnyHolds(head.Key, NeededMs(head))) return head;
        }

        return null;
    }

    /// <summary>See <see cref="PartitionInput.BeginMs"/>. Call it after a wait for all inputs, so that each partition with records has a head.</summary>
    public long? BeginOf(string topic) => All.OfType<PartitionInput>().Where(input => input.Partition.Topic == topic).Min(input => input.BeginMs);

    public void Remove(MergeInput input)
    {
        Unlist(input);
        All.Remove(input);
    }

    /// <summary>Finds the head of an input that has changed.</summary>
    public void Update(MergeInput input, long nowMs)
    {
        Unlist(input);
        input.FindHead(nowMs);
        if (input.IsSkipped) skipped.Add(input);
        if (input.HasHead) Insert(input);
        else if (input.IsUnfetched(StartMs)) behind.Add(input);
        else idleCompleteMs = null;
    }

    // A sender can report the key of an entry as its position on another link.
    private bool HasOlderHead(MergeInput head) => Oldest!.Key.Precedes(head.Key);

    private long IdleCompleteMs()
    {
        if (idleCompleteMs is { } known) return known;
        var completeMs = long.MaxValue;
        foreach (var input in All)
            if (input is { HasHead: false, HasMore: false, IsSkipped: false }) completeMs = Math.Min(completeMs, input.CompleteMs);
        idleCompleteMs = completeMs;
        return completeMs;
    }

    private void Unlist(MergeInput input)
    {
        if (skipped.Count > 0) skipped.Remove(input);
        if (input == Oldest) heads.RemoveAt(heads.Count - 1);
        else if (input.HasHead) heads.Remove(input);
        else if (!behind.Remove(input)) idleCompleteMs = null;
    }

    private void Insert(MergeInput input)
    {
        var key = input.Key;
        var (low, high) = (0, heads.Count);
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (key.Precedes(heads[middle].Key)) low = middle + 1;
            else high = middle;
        }

        heads.Insert(low, input);
    }
}
