using Analytics.Actors.Core.Shards;
using Analytics.Actors.Core.Sources;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Nodes;

/// <summary>Holds the shared fetch of each open partition, and settles only those that have changed or whose timer is due.</summary>
internal sealed class FetchSchedule
{
    private readonly SortedList<TopicPartition, SharedFetch> fetches = [];
    private readonly List<SharedFetch> touched = [];
    private readonly HashSet<SharedFetch> timed = [];
    private bool isAnyTouched;

    // Partitions take turns at going first, or the first ones would get all the capacity that readers regain.
    private int first;

    public IList<SharedFetch> All => fetches.Values;

    /// <summary>When the earliest timer of a fetch is due, in ms.</summary>
    public long? DueMs { get; private set; }

    public SharedFetch? Find(TopicPartition partition) => fetches.GetValueOrDefault(partition);

    public void Add(SharedFetch fetch)
    {
        fetches.Add(fetch.Opening.Partition, fetch);
        Touch(fetch);
    }

    /// <summary>Stops and removes the fetch of a partition, if it has one.</summary>
    public void Remove(TopicPartition partition, List<NodeEffect> effects)
    {
        if (!fetches.Remove(partition, out var fetch)) return;
        fetch.Close(effects);
        touched.Remove(fetch);
        timed.Remove(fetch);
    }

    /// <summary>Passes a run to its fetch. Releases the run if the partition was closed or reopened after the run was fetched.</summary>
    public void Read(RoutedRun run, FetchStream stream, long nowMs, List<NodeEffect> effects)
    {
        if (Find(run.Partition) is not { } fetch || !ReferenceEquals(fetch.Opening, run.Opening))
        {
            run.Release();
            return;
        }

        fetch.Read(run, stream, nowMs, effects);
        Touch(fetch);
    }

    public void Touch(SharedFetch fetch)
    {
        if (fetch.IsTouched) return;
        fetch.IsTouched = true;
        touched.Add(fetch);
    }

    public void TouchAll() => isAnyTouched = true;

    /// <summary>Returns true if a reader took a buffered run.</summary>
    public bool Settle(long nowMs, List<NodeEffect> effects)
    {
        if (isAnyTouched || DueMs <= nowMs)
        {
            for (var index = 0; index < fetches.Count; index++) Touch(fetches.GetValueAtIndex((first + index) % fetches.Count));
        }

        var hasTaken = false;
        foreach (var fetch in touched)
        {
            fetch.IsTouched = false;
            hasTaken |= fetch.Settle(nowMs, effects);
            if (fetch.DueMs is null) timed.Remove(fetch);
            else timed.Add(fetch);
        }

        if (hasTaken) first = (first + 1) % fetches.Count;
        touched.Clear();
        (isAnyTouched, DueMs) = (false, null);
        foreach (var fetch in timed) DueMs = DueTimes.Earlier(DueMs, fetch.DueMs);
        return hasTaken;
    }
}
