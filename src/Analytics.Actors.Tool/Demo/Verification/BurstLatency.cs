namespace Analytics.Actors.Tool.Demo.Verification;

/// <summary>
/// Divides latencies between steady traffic and bursts. A burst period lasts from the start of a burst record's latency until its last upload is
/// read. A latency belongs to the bursts if it starts in such a period, whichever record it measures and however long it is. The result does not
/// depend on the order of the calls: a latency counts as steady until an upload shows that a burst was in progress. Not thread-safe.
/// </summary>
internal sealed class BurstLatency
{
    // Sorted and disjoint. Both ends belong to a period.
    private readonly List<(long FromMs, long UntilMs)> periods = [];

    // The steady latencies that a later upload can still move to the bursts, by their start.
    private readonly Dictionary<long, List<long>> provisional = [];
    private readonly SortedSet<long> provisionalStarts = [];

    public LatencyHistogram Steady { get; } = new();
    public LatencyHistogram Burst { get; } = new();

    /// <summary>The total length of the burst periods. Overlapping periods count once.</summary>
    public long BurstMs { get; private set; }

    /// <summary>Counts the latency of one upload.</summary>
    public void Add(long fromMs, long readMs)
    {
        var next = FirstPeriodEndingFrom(fromMs);
        if (next < periods.Count && periods[next].FromMs <= fromMs)
        {
            Burst.Add(readMs - fromMs);
            return;
        }

        Steady.Add(readMs - fromMs);
        if (provisionalStarts.Add(fromMs)) provisional[fromMs] = [];
        provisional[fromMs].Add(readMs - fromMs);
    }

    /// <summary>Records that the cluster was working on a burst record during this time.</summary>
    public void AddPeriod(long fromMs, long untilMs)
    {
        // The demo may read an upload before it receives the acknowledgement of the record.
        untilMs = Math.Max(fromMs, untilMs);
        foreach (var startMs in provisionalStarts.GetViewBetween(fromMs, untilMs).ToList())
        {
            foreach (var latencyMs in Take(startMs))
            {
                Steady.Remove(latencyMs);
                Burst.Add(latencyMs);
            }
        }

        var first = FirstPeriodEndingFrom(fromMs);
        var end = first;
        for (; end < periods.Count && periods[end].FromMs <= untilMs; end++)
        {
            BurstMs -= periods[end].UntilMs - periods[end].FromMs;
            (fromMs, untilMs) = (Math.Min(fromMs, periods[end].FromMs), Math.Max(untilMs, periods[end].UntilMs));
        }

        periods.RemoveRange(first, end - first);
        periods.Insert(first, (fromMs, untilMs));
        BurstMs += untilMs - fromMs;
    }

    /// <summary>Frees the memory for earlier times. No latency or period that is added afterwards may start before this time.</summary>
    public void EvictBefore(long timeMs)
    {
        while (provisionalStarts.Count > 0 && provisionalStarts.Min < timeMs) Take(provisionalStarts.Min);
        periods.RemoveRange(0, FirstPeriodEndingFrom(timeMs));
    }

    private List<long> Take(long startMs)
    {
        provisionalStarts.Remove(startMs);
        provisional.Remove(startMs, out var latencies);
        return latencies!;
    }

    // Nearly all times are recent, so the search starts at the end.
    private int FirstPeriodEndingFrom(long timeMs) => periods.FindLastIndex(period => period.UntilMs < timeMs) + 1;
}
