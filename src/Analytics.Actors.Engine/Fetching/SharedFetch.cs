using Analytics.Actors.Core;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Sources;

namespace Analytics.Actors.Engine.Fetching;

/// <summary>
/// Shares the fetch of one source partition among the shards of a node, which are its readers. A fetched run serves all readers at its position.
/// While the leading readers have a backlog themselves, the front fetch goes back for a reader that lags, so that the backlog is read once.
/// Otherwise the lagging readers share a catch-up fetch.
/// </summary>
/// <remarks>Invariants: A reader that makes no progress delays the others for at most <see cref="FetchLimits.WaitMs"/> at a time, once they
/// cannot wait (<see cref="FetchReader.CanWait"/>). A duplicate, late or
/// stale run is harmless, because each reader accepts only the records at its position.</remarks>
internal sealed class SharedFetch
{
    private readonly List<FetchReader> readers = [];
    private readonly BufferedFetch front, behind;
    private readonly CatchUpTurns turns;
    private readonly FetchLimits limits;

    // The highest log end offset that any run has reported.
    private long logEnd;

    public SharedFetch(SourceOpening opening, FetchLimits limits)
    {
        Opening = opening;
        this.limits = limits;
        front = new BufferedFetch(opening, FetchStream.Front, readers, limits);
        behind = new BufferedFetch(opening, FetchStream.Behind, readers, limits);
        turns = new CatchUpTurns(behind, readers, limits);
    }

    public SourceOpening Opening { get; }

    /// <summary>When <see cref="Settle"/> must run even if nothing else happens, in ms.</summary>
    public long? DueMs => DueTimes.Earlier(front.DueMs, DueTimes.Earlier(behind.DueMs, turns.DueMs));

    private bool HasBacklog => front.IsStarted && limits.IsBacklog(logEnd - front.Next);

    public FetchReader? Find(int executor, ShardId shard)
    {
        foreach (var reader in readers)
        {
            if (reader.Executor == executor && reader.Shard == shard) return reader;
        }

        return null;
    }

    /// <summary>Adds a reader, which replaces an earlier reader of the same shard and executor.</summary>
    public void Add(FetchReader reader, long nowMs)
    {
        Remove(reader.Executor, reader.Shard);
        readers.Add(reader);
        // A shard that was just taken over is usually a little behind the others.
        var isJustBehind = front.IsStarted && reader.Position < front.Start && reader.Position >= front.Next - limits.NearOffsets;
        if (isJustBehind && !reader.Pace.IsSlow(nowMs)) front.Seek(reader.Position);
    }

    public void Remove(int executor, ShardId shard)
    {
        if (Find(executor, shard) is { } reader) readers.Remove(reader);
    }

    /// <summary>Handles a fetched run, and takes ownership of it.</summary>
    public void Receive(RoutedRun run, FetchStream stream, long nowMs, List<HubEffect> effects)
    {
        logEnd = Math.Max(logEnd, run.To + run.Behind);
        (stream == FetchStream.Front ? front : behind).Receive(run, nowMs, effects);
    }

    /// <summary>Delivers buffered runs to the readers that have become ready. Then starts, moves, pauses, resumes or stops the two fetches.</summary>
    public void Settle(long nowMs, List<HubEffect> effects)
    {
        behind.Drain(effects);
        front.Drain(effects);

        var isFrontAwaited = PositionFront(nowMs);
        front.LimitWait(isFrontAwaited, logEnd - front.Next, nowMs);
        if (readers.Count > 0) front.Order(isFrontAwaited, nowMs, effects);
        else front.Stop(effects);

        var isBehindAwaited = turns.Settle(front.Start, nowMs);
        behind.LimitWait(isBehindAwaited, logEnd - behind.Next, nowMs);
        if (turns.HasLaggards) behind.Order(isBehindAwaited, nowMs, effects);
        else behind.Stop(effects);
    }

    /// <summary>Stops both fetches and releases their buffers.</summary>
    public void Stop(List<HubEffect> effects)
    {
        front.Stop(effects);
        behind.Stop(effects);
    }

    // Moves the front fetch to the lowest reader of the leading group. Returns true if a reader is ready for its next run.
    private bool PositionFront(long nowMs)
    {
        var highestReady = HighestPosition(onlyReady: true);
        if (highestReady < 0) return false;

        var highest = HighestPosition(onlyReady: false);
        var isInUse = front.IsStarted && highest >= front.Start;
        // The usual case: all readers are at the front or lag, and there is no backlog to share.
        if (isInUse && !HasBacklog && highest <= front.Next) return highestReady == front.Next;

        var lowest = highest;
        foreach (var reader in readers)
        {
            var isLeading = isInUse ? SharesFront(reader, highest, nowMs) : StartsWithHighest(reader, highest, nowMs);
            if (isLeading) lowest = Math.Min(lowest, reader.Position);
        }

        // Reading through a short range is cheaper than a seek, which discards what the client has prefetched.
        var isWithinReach = isInUse && lowest >= front.Start && lowest <= front.Next + limits.NearOffsets;
        if (!isWithinReach) front.Seek(lowest);
        return highestReady >= front.Next;
    }

    // Returns -1 if there is no such reader.
    private long HighestPosition(bool onlyReady)
    {
        var highest = -1L;
        foreach (var reader in readers)
        {
            if (reader.IsReady || !onlyReady) highest = Math.Max(highest, reader.Position);
        }

        return highest;
    }

    // Whether a new front fetch starts early enough for this reader.
    private bool StartsWithHighest(FetchReader reader, long highest, long nowMs) =>
        !reader.Pace.IsSlow(nowMs) && limits.AreGrouped(reader.Position, highest, logEnd);

    // Whether the running front fetch keeps this reader, or goes back for it.
    private bool SharesFront(FetchReader reader, long highest, long nowMs)
    {
        if (reader.Position >= front.Start) return limits.AreGrouped(Math.Max(reader.Position, front.Next), highest, logEnd);
        return reader.IsReady && !reader.Pace.IsSlow(nowMs) && limits.ShareBacklog(reader.Position, highest, logEnd);
    }
}
