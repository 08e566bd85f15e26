namespace Analytics.Actors.Engine.Brokers;

/// <summary>How a position was found among the records of a mirror. Only the first value is certain.</summary>
internal enum CutKind
{
    Exact,

    /// <summary>Several records have the timestamp and the checksum of the position's record. The last one was taken.</summary>
    Ambiguous,

    /// <summary>The mirror does not have the position's record, so timestamps decided.</summary>
    RecordMissing,

    /// <summary>The store has no record for the position, but a time.</summary>
    ByTime,

    /// <summary>The store has neither. The distance to another position decided, which is wrong if the source had gaps there.</summary>
    Counted,
}

/// <summary>The place of a position among the records of a mirror.</summary>
/// <param name="Index">The number of collected records that precede the position.</param>
internal sealed record Cut(Anchor Anchor, int Index, CutKind Kind)
{
    public bool IsExact => Kind == CutKind.Exact;
}

/// <summary>
/// Places the positions of one partition among the records of its mirror: first by their records, then by time, and last by counting. Between two
/// positions, the mirror never has more records than the source had offsets, which limits every guess.
/// </summary>
internal sealed class PositionCuts
{
    private readonly MirrorSearch search;
    private readonly IReadOnlyList<Anchor> anchors;
    private readonly IReadOnlyList<MirrorRecord> records;
    private readonly Cut?[] cuts;

    private PositionCuts(MirrorSearch search)
    {
        this.search = search;
        anchors = search.Source.Anchors;
        records = search.Records.All;
        cuts = new Cut?[anchors.Count];
    }

    /// <summary>Returns one cut per anchor, or null if nothing tells where the positions are.</summary>
    public static IReadOnlyList<Cut>? Of(MirrorSearch search)
    {
        var placing = new PositionCuts(search);
        placing.PlaceEach(placing.ByRecord);
        placing.PlaceEach(placing.ByTime);
        placing.PlaceEach(placing.ByCount);
        return placing.cuts.Contains(null) ? null : [.. placing.cuts.OfType<Cut>()];
    }

    // The last position comes first, because the last copy of a record is its best guess.
    private void PlaceEach(Func<int, Cut?> place)
    {
        for (var at = cuts.Length - 1; at >= 0; at--) cuts[at] ??= place(at);
    }

    private Cut? ByRecord(int at)
    {
        var anchor = anchors[at];
        var (lowest, highest) = BoundsOf(at);
        var copies = Enumerable.Range(1, highest).Where(index => records[index - 1].Digest == anchor.Last).ToList();
        if (copies.Count == 0) return null;
        if (copies[^1] >= lowest) copies.RemoveAll(index => index < lowest);
        return new Cut(anchor, copies[^1], copies.Count == 1 ? CutKind.Exact : CutKind.Ambiguous);
    }

    private Cut? ByTime(int at)
    {
        var anchor = anchors[at];
        var hasNoRecords = search.Log.Low == search.Log.High;
        if (anchor.TimeMs is null && !hasNoRecords) return null;
        // A mirror that has a later position has started late, so its records of the same time follow this position. Otherwise it lags.
        var later = After(at);
        var startsLate = anchor.Last is not null && later is { Kind: CutKind.Exact or CutKind.Ambiguous };
        var sinceMs = (anchor.TimeMs ?? 0) + (startsLate ? 0 : 1);
        var (lowest, highest) = BoundsOf(at);
        var index = BestSplit(sinceMs, Math.Min(lowest, highest), highest);
        if (anchor.Last is not null) return new Cut(anchor, index, CutKind.RecordMissing);

        var hasAllLaterRecords = later is null || (later.IsExact && later.Index == later.Anchor.Next - anchor.Next);
        var skipsNothing = anchor.SinceMs == 0 || (anchor.SinceMs is null && hasNoRecords);
        var isAtFirstRecord = skipsNothing && search.Log.Low == 0 && hasAllLaterRecords;
        return new Cut(anchor, index, isAtFirstRecord ? CutKind.Exact : CutKind.ByTime);
    }

    private Cut? ByCount(int at)
    {
        var (earlier, later) = (Before(at), After(at));
        if (earlier is null && later is null) return null;
        var (lowest, highest) = BoundsOf(at);
        var hasNoGaps = earlier is { IsExact: true } && later is { IsExact: true } && later.Index - earlier.Index == later.Anchor.Next - earlier.Anchor.Next;
        return new Cut(anchors[at], later is null ? highest : Math.Min(lowest, highest), hasNoGaps ? CutKind.Exact : CutKind.Counted);
    }

    // Timestamps may be unordered, so the split is the first one that leaves the fewest records on the wrong side.
    private int BestSplit(long sinceMs, int lowest, int highest)
    {
        var best = (Index: lowest, Gain: 0);
        var gain = 0;
        for (var index = lowest; index < highest; index++)
        {
            gain += records[index].TimeMs < sinceMs ? 1 : -1;
            if (gain > best.Gain) best = (index + 1, gain);
        }

        return best.Index;
    }

    private (int Lowest, int Highest) BoundsOf(int at)
    {
        var next = anchors[at].Next;
        long lowest = 0;
        long highest = records.Count;
        if (Before(at) is { } earlier)
        {
            lowest = earlier.Index;
            highest = Math.Min(highest, earlier.Index + next - earlier.Anchor.Next);
        }

        if (After(at) is { } later)
        {
            lowest = Math.Max(lowest, later.Index - (later.Anchor.Next - next));
            highest = Math.Min(highest, later.Index);
        }

        return ((int)lowest, (int)highest);
    }

    private Cut? Before(int at) => cuts.Take(at).LastOrDefault(cut => cut is not null);

    private Cut? After(int at) => cuts.Skip(at + 1).FirstOrDefault(cut => cut is not null);
}
