using Analytics.Actors.Engine.Positions;

namespace Analytics.Actors.Engine.Brokers;

/// <summary>
/// Gives stored offsets to the records of a mirror. A record between the positions keeps its former offset only if that offset is certain. A mirror has no
/// gaps where the source had transaction markers, so counting is certain only if the records fill all offsets between two certain places.
/// </summary>
internal sealed class SpanBuilder(StoredSource source, IReadOnlyList<MirrorRecord> records)
{
    private readonly List<OffsetSpan> spans = [];
    private readonly HashSet<long> unidentified = [];

    public IReadOnlyList<OffsetSpan> Spans => spans;

    /// <summary>The number of records with open batches that have not kept their offset.</summary>
    public int UnidentifiedCount => unidentified.Count;

    /// <summary>Numbers the records between two consecutive positions.</summary>
    public void AddBetween(Cut from, Cut to)
    {
        var open = source.OpenRecords.Where(record => record.Offset >= from.Anchor.Next && record.Offset < to.Anchor.Next).ToList();
        unidentified.UnionWith(open.Select(record => record.Offset));
        // The offset of a batch that an earlier switch has not identified says nothing about the place of its record.
        open.RemoveAll(record => source.Numbering.BrokerOffsetOf(record.Offset) is null);
        var start = new Place(from.Index, from.Anchor.Next, from.IsExact);
        foreach (var place in Identify(open, from, to))
        {
            if (!start.MayPrecede(place)) continue;
            Fill(start, place);
            Add(place.Index, place.Offset, isCertain: true);
            start = new Place(place.Index + 1, place.Offset + 1, IsCertain: true);
        }

        Fill(start, new Place(to.Index, to.Anchor.Next, to.IsExact));
    }

    /// <summary>Numbers the records that follow the last position, up to a broker offset.</summary>
    public void AddShifted(Cut last, long until, long shift)
    {
        for (var index = last.Index; index < records.Count && records[index].Offset < until; index++)
            Add(index, shift + records[index].Offset, isCertain: true);
    }

    private void Fill(Place from, Place to)
    {
        var hasNoGaps = from.IsCertain && to.IsCertain && to.Index - from.Index == to.Offset - from.Offset;
        for (var index = from.Index; index < to.Index; index++) Add(index, from.Offset + index - from.Index, hasNoGaps);
    }

    private void Add(int index, long stored, bool isCertain)
    {
        var broker = records[index].Offset;
        var isRenamed = !isCertain || source.Numbering.IsRenamed(stored);
        if (!isRenamed) unidentified.Remove(stored);
        var continuesLast = spans is [.., var last] && last.Stored + last.Count == stored && last.Broker + last.Count == broker && last.IsRenamed == isRenamed;
        if (continuesLast) spans[^1] = spans[^1] with { Count = spans[^1].Count + 1 };
        else spans.Add(new OffsetSpan(stored, broker, 1, isRenamed));
    }

    // Only the timestamp of an open record is known. Its place is certain if the earliest and the latest match in the order of the offsets are the same.
    private IEnumerable<Place> Identify(List<OpenRecord> open, Cut from, Cut to)
    {
        if (open.Count == 0 || from.Index == to.Index) yield break;
        var indexesByTime = Enumerable.Range(from.Index, to.Index - from.Index).GroupBy(TimeOf).ToDictionary(same => same.Key, same => same.ToList());
        foreach (var timeMs in DoubtfulTimes(from, to)) indexesByTime.Remove(timeMs);

        var earliest = new int?[open.Count];
        for (int at = 0, lowest = from.Index; at < open.Count; at++)
        {
            earliest[at] = Matches(open[at], lowest, to.Index - 1)?.First;
            lowest = earliest[at] + 1 ?? lowest;
        }

        var latest = new int?[open.Count];
        for (int at = open.Count - 1, highest = to.Index - 1; at >= 0; at--)
        {
            latest[at] = Matches(open[at], from.Index, highest)?.Last;
            highest = latest[at] - 1 ?? highest;
        }

        for (var at = 0; at < open.Count; at++)
        {
            if (earliest[at] is { } index && latest[at] == index) yield return new Place(index, open[at].Offset, IsCertain: true);
        }

        // The records on each side of the match must fit into the offsets on that side.
        (int First, int Last)? Matches(OpenRecord record, long lowest, long highest)
        {
            if (!indexesByTime.TryGetValue(record.TimeMs, out var indexes)) return null;
            var first = CountBelow(indexes, Math.Max(lowest, to.Index - (to.Anchor.Next - record.Offset)));
            var last = CountBelow(indexes, Math.Min(highest, from.Index + (record.Offset - from.Anchor.Next)) + 1) - 1;
            return first <= last ? (indexes[first], indexes[last]) : null;
        }
    }

    // Next to an uncertain position, the mirror may lack a record that has the time of another one. Only ordered timestamps limit those times.
    private IEnumerable<long> DoubtfulTimes(Cut from, Cut to)
    {
        if (from.IsExact && to.IsExact) return [];
        var times = Enumerable.Range(from.Index, to.Index - from.Index).Select(TimeOf).ToList();
        var isOrdered = times.Zip(times.Skip(1)).All(pair => pair.First <= pair.Second);
        if (!isOrdered) return times;

        // Producers may have added records of the position's own time after the missing ones.
        var lastOlderMs = times.LastOrDefault(timeMs => timeMs < to.Anchor.TimeMs, times[0]);
        var atStart = from.IsExact ? [] : times.Take(1);
        var atEnd = to.IsExact ? [] : times.Where(timeMs => timeMs >= lastOlderMs);
        return atStart.Concat(atEnd);
    }

    private long TimeOf(int index) => records[index].TimeMs;

    private static int CountBelow(List<int> sorted, long value) => sorted.BinarySearch((int)value) is var found && found >= 0 ? found : ~found;

    /// <summary>The index of a record, and the lowest stored offset that it can have.</summary>
    private readonly record struct Place(int Index, long Offset, bool IsCertain)
    {
        public bool MayPrecede(Place later) => later.Index >= Index && later.Index - Index <= later.Offset - Offset;
    }
}
