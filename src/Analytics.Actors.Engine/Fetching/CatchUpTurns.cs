namespace Analytics.Actors.Engine.Fetching;

/// <summary>
/// Positions the catch-up fetch of a partition. Lagging readers form groups that are worth one fetch
/// (<see cref="FetchLimits.AreGrouped"/>). The fetch starts at a group's lowest position, and the others join when it reaches theirs.
/// Several groups take turns.
/// </summary>
internal sealed class CatchUpTurns(BufferedFetch fetch, List<FetchReader> readers, FetchLimits limits)
{
    private readonly List<(bool IsSlow, long Position)> waiting = [];
    private long turnBeganMs;
    private bool isSlowTurn;

    /// <summary>When the current turn ends, in ms. Null if no other reader waits for a turn.</summary>
    public long? DueMs { get; private set; }

    /// <summary>Whether any reader lags, even one that is not ready.</summary>
    public bool HasLaggards { get; private set; }

    /// <summary>Moves the fetch if the turn is over. Returns true if a reader is ready for its next run.</summary>
    /// <param name="frontStart">Readers below this offset lag.</param>
    public bool Settle(long frontStart, long nowMs)
    {
        DueMs = null;
        HasLaggards = false;
        waiting.Clear();
        var isInUse = false;
        foreach (var reader in readers)
        {
            if (reader.Position >= frontStart) continue;
            HasLaggards = true;
            isInUse |= IsServed(reader.Position);
            if (reader.IsReady) waiting.Add((reader.Pace.IsSlow(nowMs), reader.Position));
        }

        if (waiting.Count == 0) return false;
        turnBeganMs = Math.Min(turnBeganMs, nowMs);
        if (!isInUse || nowMs >= turnBeganMs + limits.WaitMs) BeginTurn(frontStart, nowMs);
        var isAwaited = false;
        foreach (var (_, position) in waiting)
        {
            isAwaited |= position >= fetch.Next;
            if (!IsServed(position)) DueMs = turnBeganMs + limits.WaitMs;
        }

        return isAwaited;
    }

    private bool IsServed(long position) => fetch.IsStarted && position >= fetch.Start && position <= fetch.Next;

    // Groups take turns from the highest position down, and slow readers come last.
    private void BeginTurn(long frontStart, long nowMs)
    {
        waiting.Sort(static (left, right) =>
            left.IsSlow != right.IsSlow ? left.IsSlow.CompareTo(right.IsSlow) : right.Position.CompareTo(left.Position));
        (bool IsSlow, long Position)? first = null, following = null;
        for (var index = 0; index < waiting.Count && following is null; index++)
        {
            var (isSlow, highest) = waiting[index];
            while (index + 1 < waiting.Count && waiting[index + 1].IsSlow == isSlow
                && limits.AreGrouped(waiting[index + 1].Position, highest, frontStart))
                index++;
            first ??= waiting[index];
            if (fetch.IsStarted && (isSlow == isSlowTurn ? highest < fetch.Start : isSlow)) following = waiting[index];
        }

        (isSlowTurn, var from) = following ?? first!.Value;
        turnBeganMs = nowMs;
        if (!IsServed(from)) fetch.Seek(from);
    }
}
