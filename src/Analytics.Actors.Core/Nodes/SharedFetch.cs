using Analytics.Actors.Core.Shards;
using Analytics.Actors.Core.Sources;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Nodes;

/// <summary>The two fetch streams of a source partition: one for the leading readers, and one for readers that are catching up.</summary>
internal enum FetchStream
{
    Front,
    Behind,
}

/// <summary>
/// Shares the fetch of one source partition among several readers. Each reader keeps its own position, and a fetched run serves all readers at that
/// position. While the leading readers have a backlog themselves, the front fetch goes back for a reader that lags, so that the backlog is read once.
/// Otherwise the lagging readers share a catch-up fetch.
/// </summary>
/// <remarks>Invariants: A reader that makes no progress delays the others for at most <see cref="FetchLimits.WaitMs"/> at a time. A duplicate, late or
/// stale run is harmless, because each reader accepts only the records at its position.</remarks>
internal sealed class SharedFetch
{
    private readonly List<RunReader> readers = [];
    private readonly BufferedFetch front, behind;
    private readonly CatchUpTurns turns;
    private readonly FetchLimits limits;

    // The highest log end offset that any run has reported.
    private long logEnd;

    public SharedFetch(SourceOpening opening, FetchLimits limits)
    {
        (Opening, this.limits) = (opening, limits);
        front = new BufferedFetch(opening, FetchStream.Front, readers, limits);
        behind = new BufferedFetch(opening, FetchStream.Behind, readers, limits);
        turns = new CatchUpTurns(opening, behind, readers, limits);
    }

    public SourceOpening Opening { get; }

    /// <summary>True while the fetch is listed for the next <see cref="FetchSchedule.Settle"/>.</summary>
    public bool IsTouched { get; set; }

    /// <summary>When <see cref="Settle"/> must run even if nothing else happens, in ms.</summary>
    public long? DueMs => DueTimes.Earlier(front.DueMs, DueTimes.Earlier(behind.DueMs, turns.DueMs));

    public void Add(RunReader reader, long nowMs)
    {
        readers.Add(reader);
        // A shard that was just taken over is usually a little behind the others.
        if (front.IsStarted && MayRewindFor(reader, nowMs) && reader.PositionIn(Opening) is { } position && position < front.Start
            && position >= front.Next - limits.NearOffsets)
            front.Seek(position);
    }

    public void Remove(RunReader reader, List<NodeEffect> effects)
    {
        if (readers.Remove(reader) && readers.Count == 0) Close(effects);
    }

    /// <summary>Handles a fetched run, and takes ownership of it.</summary>
    public void Read(RoutedRun run, FetchStream stream, long nowMs, List<NodeEffect> effects)
    {
        logEnd = Math.Max(logEnd, run.To + run.Behind);
        (stream == FetchStream.Front ? front : behind).Receive(run, nowMs, effects);
    }

    /// <summary>Offers the buffered runs to the readers that are ready. Returns true if a reader took records.</summary>
    public bool Drain(long nowMs, List<NodeEffect> effects) => behind.Drain(nowMs, effects) | front.Drain(nowMs, effects);

    /// <summary>Offers buffered runs to the readers that have become ready, and emits the fetch orders. Returns true if a reader took a run.</summary>
    public bool Settle(long nowMs, List<NodeEffect> effects)
    {
        var hasTaken = Drain(nowMs, effects);
        var isAwaited = PositionFront(nowMs);
        front.LimitWait(isAwaited, logEnd - front.Next, nowMs);
        front.Order(isAwaited, nowMs, effects);

        isAwaited = turns.Settle(front.Start, nowMs);
        behind.LimitWait(isAwaited, logEnd - behind.Next, nowMs);
        if (turns.HasLaggards) behind.Order(isAwaited, nowMs, effects);
        else behind.Stop(effects);
        return hasTaken;
    }

    /// <summary>Stops both fetches and releases their buffers.</summary>
    public void Close(List<NodeEffect> effects)
    {
        front.Stop(effects);
        behind.Stop(effects);
    }

    private bool HasBacklog => front.IsStarted && logEnd - front.Next > limits.BacklogOffsets;

    private static bool MayRewindFor(RunReader reader, long nowMs) => reader.MayRewindFront && !reader.Pace.IsSlow(nowMs);

    // Moves the front fetch to the lowest reader of the leading group. Returns true if a reader is ready for its next run.
    private bool PositionFront(long nowMs)
    {
        long top = -1, topReady = -1, lowest = long.MaxValue;
        foreach (var reader in readers)
        {
            if (reader.PositionIn(Opening) is not { } position || position <= topReady) continue;
            top = Math.Max(top, position);
            if (reader.IsReady(Opening)) topReady = position;
        }

        if (topReady < 0) return false;
        var isUnused = !front.IsStarted || top < front.Start;
        // The usual case: all readers are at the front or lag, and there is no backlog to share.
        if (!isUnused && !HasBacklog && top <= front.Next) return topReady == front.Next;
        foreach (var reader in readers)
        {
            if (reader.PositionIn(Opening) is not { } position || position >= lowest) continue;
            var isMember = isUnused ? limits.AreGrouped(position, top, logEnd) && (position == top || !reader.Pace.IsSlow(nowMs))
                : position >= front.Start ? limits.AreGrouped(Math.Max(position, front.Next), top, logEnd)
                : limits.ShareBacklog(position, top, logEnd) && MayRewindFor(reader, nowMs) && reader.IsReady(Opening);
            if (isMember) lowest = position;
        }

        // Reading through a short range is cheaper than a seek, which discards what the client has prefetched.
        if (isUnused || lowest < front.Start || lowest > front.Next + limits.NearOffsets) front.Seek(lowest);
        return topReady >= front.Next;
    }
}
