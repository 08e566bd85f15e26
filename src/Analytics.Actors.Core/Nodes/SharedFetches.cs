using Analytics.Actors.Core.Shards;
using Analytics.Actors.Core.Sources;

namespace Analytics.Actors.Core.Nodes;

/// <summary>The shared fetches of all source partitions that a node's shards read.</summary>
internal sealed class SharedFetches
{
    private readonly SortedList<TopicPartition, SharedFetch> readings = [];
    private readonly List<SharedFetch> touched = [];
    private readonly List<Shard> shards = [];
    private bool isAnyTouched;

    // The sum of the shards' warming versions. Null until a partition with warm history is opened.
    private int? warmingVersion;

    public IEnumerable<SourceOpening> Openings => readings.Values.Select(reading => reading.Opening);

    /// <summary>When one of them wants to hear of time, ms.</summary>
    public long? DueMs { get; private set; }

    /// <summary>A partition is read, or is from now on read in another life or by other rules.</summary>
    public void Open(SourceOpening opening, List<NodeEffect> effects)
    {
        if (readings.TryGetValue(opening.Partition, out var known))
        {
            if (known.Opening.Incarnation > opening.Incarnation) return;
            known.Close(effects);
        }

        if (opening.WarmUntil > 0) warmingVersion ??= 0;
        var reading = readings[opening.Partition] = new SharedFetch(opening);
        foreach (var shard in shards) reading.Add(shard);
        isAnyTouched = true;
    }

    /// <summary>A partition is read no more.</summary>
    public void Close(TopicPartition partition, List<NodeEffect> effects)
    {
        if (readings.Remove(partition, out var reading)) reading.Close(effects);
        foreach (var shard in shards) shard.Warming.Remove(partition);
    }

    public void Started(Shard shard)
    {
        shards.Add(shard);
        foreach (var reading in readings.Values) reading.Add(shard);
        isAnyTouched = true;
    }

    public void Ended(Shard shard, List<NodeEffect> effects)
    {
        if (!shards.Remove(shard)) return;
        isAnyTouched = true;
        foreach (var reading in readings.Values) reading.Remove(shard, effects);
    }

    /// <summary>Something was fetched; what was fetched before the partition was opened anew is nobody's.</summary>
    public void Read(RoutedRun run, FetchStream stream, long nowMs)
    {
        if (!readings.TryGetValue(run.Partition, out var reading) || !ReferenceEquals(reading.Opening, run.Opening))
        {
            run.Release();
            return;
        }

        reading.Read(run, stream, nowMs);
        Touch(reading);
    }

    /// <summary>Signals that a shard's backpressure has started or ended.</summary>
    public void CapacityChanged() => isAnyTouched = true;

    /// <returns>Shards may have taken something.</returns>
    public bool Settle(long nowMs, List<NodeEffect> effects)
    {
        var hasTaken = SettleTouched(nowMs, effects);
        // A shard that finishes the history of one partition may resume others.
        while (warmingVersion is { } seen && shards.Sum(static shard => shard.Warming.Version) is var version && version != seen)
        {
            (warmingVersion, isAnyTouched) = (version, true);
            hasTaken |= SettleTouched(nowMs, effects);
        }

        return hasTaken;
    }

    private bool SettleTouched(long nowMs, List<NodeEffect> effects)
    {
        var hasTaken = false;
        if (DueMs <= nowMs) isAnyTouched = true;
        if (isAnyTouched)
        {
            foreach (var reading in readings.Values) Touch(reading);
        }

        foreach (var reading in touched)
        {
            reading.IsTouched = false;
            hasTaken |= reading.Settle(nowMs, effects);
        }

        if (touched.Count == 0) return false;
        touched.Clear();
        isAnyTouched = false;
        DueMs = null;
        foreach (var reading in readings.Values)
        {
            if (reading.DueMs is { } due && !(DueMs <= due)) DueMs = due;
        }

        return hasTaken;
    }

    private void Touch(SharedFetch reading)
    {
        if (reading.IsTouched) return;
        reading.IsTouched = true;
        touched.Add(reading);
    }
}
