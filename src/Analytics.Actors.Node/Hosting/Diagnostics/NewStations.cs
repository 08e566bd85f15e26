namespace Analytics.Actors.Node.Hosting.Diagnostics;

/// <summary>A station that was seen for the first time.</summary>
internal sealed record NewStation(string Id, DateTimeOffset At)
{
    /// <summary>A known id that may have been intended. Empty if there is none, and null before the search.</summary>
    public string? SimilarId { get; set; }

    /// <summary>Another station whose id looks the same. Empty if there is none, and null before the search.</summary>
    public string? Lookalike { get; set; }
}

/// <summary>
/// Tracks the stations that first appeared in the last hour, because a misspelled id creates a new station. They are reported only if they are few
/// compared with the existing stations. The list is bounded and kept in memory only.
/// </summary>
internal sealed class NewStations(TimeProvider time)
{
    public const int Kept = 1_000;

    // The minimum number of existing stations per new station.
    private const int MinExisting = 2;

    private static readonly TimeSpan NewFor = TimeSpan.FromHours(1);

    private readonly Lock gate = new();
    private readonly Queue<NewStation> stations = new();

    public void Add(string station)
    {
        lock (gate)
        {
            // Keep one entry more than the reported limit, to detect that the limit was exceeded.
            if (stations.Count > Kept) stations.Dequeue();
            stations.Enqueue(new NewStation(station, time.GetUtcNow()));
        }
    }

    /// <summary>Returns the new stations of the last hour, oldest first. Returns none if a whole fleet has appeared.</summary>
    public IReadOnlyList<NewStation> Recent()
    {
        var since = time.GetUtcNow() - NewFor;
        lock (gate)
        {
            while (stations.TryPeek(out var oldest) && oldest.At < since) stations.Dequeue();
            return stations.Count > Kept ? [] : [.. stations];
        }
    }

    /// <summary>Returns the new stations, newest first, or none if they are a large share of all stations.</summary>
    /// <param name="all">The total number of stations, including the new ones.</param>
    public IReadOnlyList<NewStation> RecentIfFew(long all)
    {
        var recent = Recent();
        return recent.Count * (1 + MinExisting) > all ? [] : [.. recent.Reverse()];
    }
}
