using System.Diagnostics;

namespace Analytics.Actors.Workshop.Bench.Arrivals;

/// <summary>Records when each record was due and when its result arrived. Either time can be reported first.</summary>
internal sealed class ResultTimes
{
    private readonly Lock gate = new();
    private readonly Dictionary<string, long> arrivedAt = new(StringComparer.Ordinal);
    private readonly Dictionary<string, long> dueAt = new(StringComparer.Ordinal);

    public long Count
    {
        get { lock (gate) return arrivedAt.Count; }
    }

    public long Repeated { get; private set; }

    public long FirstAt { get; private set; }

    public long LastAt { get; private set; }

    public void Arrived(string key, long at)
    {
        lock (gate)
        {
            if (!arrivedAt.TryAdd(key, at)) Repeated++;
            if (FirstAt == 0) FirstAt = at;
            LastAt = at;
        }
    }

    public void Due(string key, long at)
    {
        lock (gate) dueAt.Add(key, at);
    }

    public async Task ReachAsync(BenchNode? node, long count, TimeSpan limit, CancellationToken cancellation)
    {
        var waited = Stopwatch.StartNew();
        while (Count < count)
        {
            node?.Process.ThrowIfExited();
            if (waited.Elapsed > limit)
                throw new BenchFailedException($"Only {Count} of {count} records arrived within {limit.TotalSeconds:0} s.");
            await Task.Delay(20, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Returns each record's latency, from its due time to the arrival of its result.</summary>
    public IReadOnlyList<double> Milliseconds()
    {
        lock (gate) return [.. dueAt.Select(due => Stopwatch.GetElapsedTime(due.Value, arrivedAt[due.Key]).TotalMilliseconds)];
    }
}
