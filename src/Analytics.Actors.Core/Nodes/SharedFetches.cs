using Analytics.Actors.Core.Shards;
using Analytics.Actors.Core.Sources;

namespace Analytics.Actors.Core.Nodes;

/// <summary>Connects the shards of one executor to the shared fetches of the partitions that they read.</summary>
internal sealed class SharedFetches(FetchLimits limits)
{
    private readonly FetchSchedule fetches = new();
    private readonly List<ShardReader> readers = [];

    // The sum of the shards' warming versions. Null until a partition with warm history is opened.
    private int? warmingVersion;

    public IEnumerable<SourceOpening> Openings => fetches.All.Select(fetch => fetch.Opening);

    /// <inheritdoc cref="FetchSchedule.DueMs"/>
    public long? DueMs => fetches.DueMs;

    /// <summary>Starts reading a partition, or continues with a new incarnation or new routing rules.</summary>
    public void Open(SourceOpening opening, long nowMs, List<NodeEffect> effects)
    {
        if (fetches.Find(opening.Partition)?.Opening.Incarnation > opening.Incarnation) return;
        fetches.Remove(opening.Partition, effects);
        if (opening.WarmUntil > 0) warmingVersion ??= 0;
        var fetch = new SharedFetch(opening, limits);
        fetches.Add(fetch);
        foreach (var reader in readers) Join(reader, fetch, nowMs);
        // The number of open partitions determines the shards' limit per partition.
        fetches.TouchAll();
    }

    public void Close(TopicPartition partition, List<NodeEffect> effects)
    {
        fetches.Remove(partition, effects);
        foreach (var reader in readers) reader.Shard.Warming.Remove(partition);
    }

    public void Started(Shard shard, long nowMs)
    {
        var reader = new ShardReader(shard, limits);
        readers.Add(reader);
        foreach (var fetch in fetches.All) Join(reader, fetch, nowMs);
        fetches.TouchAll();
    }

    public void Ended(Shard shard, List<NodeEffect> effects)
    {
        if (readers.Find(reader => reader.Shard == shard) is not { } ended) return;
        readers.Remove(ended);
        fetches.TouchAll();
        foreach (var fetch in fetches.All) fetch.Remove(ended, effects);
    }

    /// <inheritdoc cref="FetchSchedule.Read"/>
    public void Read(RoutedRun run, FetchStream stream, long nowMs, List<NodeEffect> effects) => fetches.Read(run, stream, nowMs, effects);

    /// <summary>Signals that a shard's messages to other shards have started or stopped limiting its reading.</summary>
    public void CapacityChanged() => fetches.TouchAll();

    /// <summary>Returns true if a shard took a buffered run.</summary>
    public bool Settle(long nowMs, List<NodeEffect> effects)
    {
        var hasTaken = false;
        foreach (var reader in readers) hasTaken |= GiveTurns(reader, nowMs, effects);
        hasTaken |= fetches.Settle(nowMs, effects);
        // A shard that finishes the history of one partition may resume others.
        while (warmingVersion is { } seen && readers.Sum(static reader => reader.Shard.Warming.Version) is var version && version != seen)
        {
            warmingVersion = version;
            fetches.TouchAll();
            hasTaken |= fetches.Settle(nowMs, effects);
        }

        return hasTaken;
    }

    private bool GiveTurns(ShardReader reader, long nowMs, List<NodeEffect> effects)
    {
        var hasTaken = false;
        while (reader.NextTurn() is { } partition)
        {
            if (fetches.Find(partition) is not { } fetch) continue;
            hasTaken |= fetch.Drain(nowMs, effects);
            fetches.Touch(fetch);
        }

        return hasTaken;
    }

    private static void Join(ShardReader reader, SharedFetch fetch, long nowMs)
    {
        if (!fetch.Opening.IsReadBy(reader.Shard.Id)) return;
        reader.Shard.Open(fetch.Opening);
        fetch.Add(reader, nowMs);
    }
}
