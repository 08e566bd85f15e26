namespace Analytics.Actors.Tool.Demo.Verification;

/// <summary>A histogram of latencies in whole milliseconds, with the quantiles that the report shows.</summary>
internal sealed class LatencyHistogram
{
    private readonly Dictionary<long, long> counts = [];

    public long Count { get; private set; }
    public long P50 => Quantile(0.50);
    public long P99 => Quantile(0.99);
    public long Max => Quantile(1);

    public void Add(long latencyMs, long times = 1)
    {
        var value = Math.Max(0, latencyMs);
        counts[value] = counts.GetValueOrDefault(value) + times;
        Count += times;
    }

    public void Add(LatencyHistogram other)
    {
        foreach (var (latencyMs, times) in other.counts) Add(latencyMs, times);
    }

    /// <summary>Removes one latency that was added before.</summary>
    public void Remove(long latencyMs) => Add(latencyMs, -1);

    /// <summary>Returns the latency that this share of all latencies does not exceed, or 0 if the histogram is empty.</summary>
    public long Quantile(double share)
    {
        var left = Math.Max(1, (long)Math.Ceiling(share * Count));
        foreach (var latencyMs in counts.Keys.Order())
        {
            left -= counts[latencyMs];
            if (left <= 0) return latencyMs;
        }

        return 0;
    }
}
