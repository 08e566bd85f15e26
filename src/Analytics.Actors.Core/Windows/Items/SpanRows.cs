namespace Analytics.Actors.Core.Windows.Items;

/// <summary>
/// The spans of one window, sorted by their start, and the rows that store them. Every entry rewrites row 0, so closed spans move on to rows of
/// growing size, which are rewritten less and less often.
/// </summary>
/// <remarks>Invariant: an older span is never in a lower row than a newer one. A stored row may still contain spans that have been evicted.</remarks>
internal sealed class SpanRows
{
    public const int Count = 5;

    private const int FirstRowBytes = 1_024, GrowthBits = 3;

    private readonly List<SpanBucket> spans = [];

    // One bit per row. A new window may replace one whose rows are still stored.
    private int changed = (1 << Count) - 1;

    public IReadOnlyList<SpanBucket> All => spans;

    /// <summary>Returns the index of the first span that ends after the time, or the number of spans.</summary>
    public int IndexAfter(long timeMs)
    {
        // The newest span is the usual match.
        if (spans is [.., var newest] && newest.StartMs <= timeMs) return timeMs < newest.EndMs ? spans.Count - 1 : spans.Count;
        var low = 0;
        for (var high = spans.Count; low < high;)
        {
            var middle = (low + high) / 2;
            if (spans[middle].EndMs <= timeMs) low = middle + 1;
            else high = middle;
        }

        return low;
    }

    public SpanBucket? Find(long timeMs) => IndexAfter(timeMs) is var index && index < spans.Count && spans[index].StartMs <= timeMs ? spans[index] : null;

    public void Insert(SpanBucket span)
    {
        var index = IndexAfter(span.StartMs);
        span.Row = index < spans.Count ? spans[index].Row : 0;
        spans.Insert(index, span);
    }

    /// <summary>Takes a stored span, which must be newer than all others.</summary>
    public void Restore(SpanBucket span, int row)
    {
        span.Row = row;
        spans.Add(span);
    }

    public void Remove(SpanBucket span) => spans.RemoveAt(IndexAfter(span.StartMs));

    public void EvictOldest(int count)
    {
        var keptRow = count < spans.Count ? spans[count].Row : 0;
        for (var row = spans[0].Row; row > keptRow; row--) MarkChanged(row);
        spans.RemoveRange(0, count);
    }

    public void MarkChanged(int row) => changed |= 1 << row;

    public bool HasChanged(int row) => (changed & (1 << row)) != 0;

    public void MarkSaved() => changed = 0;

    /// <summary>Moves the closed spans of each full row to the next row.</summary>
    public void Spill()
    {
        for (var row = 0; row < Count - 1; row++)
        {
            var closed = SpansOf(row).TakeWhile(static span => span.ClosedMs is not null).ToList();
            if (closed.Sum(static span => span.SizeBytes) <= FirstRowBytes << (GrowthBits * row)) return;
            foreach (var span in closed) span.Row++;
            MarkChanged(row);
            MarkChanged(row + 1);
        }
    }

    public List<SpanBucket> SpansOf(int row)
    {
        var end = spans.Count;
        while (end > 0 && spans[end - 1].Row < row) end--;
        var start = end;
        while (start > 0 && spans[start - 1].Row == row) start--;
        return spans[start..end];
    }
}
