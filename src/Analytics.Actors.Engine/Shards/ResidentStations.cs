using Analytics.Actors.Engine.Stations;

namespace Analytics.Actors.Engine.Shards;

/// <summary>
/// The LRU cache of one shard's stations. All other stations exist only as rows in the store. A station is loaded when a record, a timer or a pending
/// call needs it. It is passivated when it is idle or the cache is full.
/// </summary>
/// <remarks>Invariant: a station leaves memory only if a committed checkpoint holds all of its state, it has no pending work, and no record waits for
/// it.</remarks>
/// <param name="capacity">The maximum number of stations in memory.</param>
/// <param name="passivateAfterMs">The idle time after which a station is passivated, in ms.</param>
internal sealed class ResidentStations(int capacity, long passivateAfterMs)
{
    // Below the limit, a station moves in the LRU list at most this many times per idle timeout. Moving it for each record would also touch its
    // neighbours' memory.
    private const int MovesPerTimeout = 8;

    private readonly StationTable stations = new();

    // The ends of the LRU list. The first station is the least recently moved.
    private Station? first, last;

    // Stations whose load is in progress.
    private readonly HashSet<string> loading = new(StringComparer.Ordinal);

    // The number of buffered records that need each station. A pinned station stays in memory.
    private readonly Dictionary<string, int> pins = new(StringComparer.Ordinal);
    private readonly List<string> toLoad = [];

    public IReadOnlyDictionary<string, Station> Stations => stations;

    /// <summary>True if there are load requests that have not been collected.</summary>
    public bool HasLoads => toLoad.Count > 0;

    public bool IsResident(string id) => stations.ContainsKey(id);

    public StationTable Table => stations;

    public Station? Find(string id) => stations.TryGetValue(id, out var station) ? station : null;

    /// <summary>Returns the station with this UTF-8 id if it is in memory.</summary>
    public Station? Find(ReadOnlySpan<byte> id) => stations.Find(id);

    /// <summary>Adds a station as the most recently used one.</summary>
    public void Add(Station station, long nowMs)
    {
        stations.Add(station);
        station.Entry.LastUsedMs = nowMs;
        PlaceLast(station, nowMs);
    }

    /// <summary>Marks a station as recently used.</summary>
    public void Use(Station station, long nowMs)
    {
        station.Entry.LastUsedMs = nowMs;
        if (stations.Count < capacity && nowMs - station.Entry.PlacedMs <= passivateAfterMs / MovesPerTimeout) return;
        if (station != last)
        {
            Unlink(station);
            PlaceLast(station, nowMs);
        }

        station.Entry.PlacedMs = nowMs;
    }

    public void Remove(Station station)
    {
        stations.Remove(station);
        Unlink(station);
    }

    /// <summary>Requests a station from the store unless it is resident or already being loaded.</summary>
    public void Load(string id)
    {
        if (!stations.ContainsKey(id) && loading.Add(id)) toLoad.Add(id);
    }

    /// <summary>Completes a load. Returns false if the station was not requested.</summary>
    public bool EndLoad(string id) => loading.Remove(id);

    public IReadOnlyList<string> TakeLoads()
    {
        string[] taken = [.. toLoad];
        toLoad.Clear();
        return taken;
    }

    public bool IsPinned(string id) => pins.ContainsKey(id);

    public void Pin(string id) => pins[id] = pins.GetValueOrDefault(id) + 1;

    public void Unpin(string id)
    {
        if (pins[id] == 1) pins.Remove(id);
        else pins[id]--;
    }

    /// <summary>Discards all load requests and pins when the shard is given up.</summary>
    public void Close()
    {
        loading.Clear();
        toLoad.Clear();
        pins.Clear();
    }

    /// <summary>
    /// Evicts stations in LRU order: those above the limit, and all that were last used before <paramref name="idleSinceMs"/>. Returns the number
    /// evicted.
    /// </summary>
    /// <param name="committed">The number of the last checkpoint that is known to have committed.</param>
    /// <param name="removed">Receives each evicted station.</param>
    public int Passivate(long idleSinceMs, long committed, Action<Station>? removed = null)
    {
        var evicted = 0;
        for (var next = first; next is not null && (stations.Count > capacity || next.Entry.PlacedMs < idleSinceMs);)
        {
            var station = next;
            next = station.Entry.UsedAfter;
            if (stations.Count <= capacity && station.Entry.LastUsedMs >= idleSinceMs) continue;
            // A listed station that was loaded again would be in the next checkpoint twice.
            if (station.Entry.IsListed || station.Entry.SavedIn > committed || !station.CanPassivate || IsPinned(station.Id)) continue;
            Remove(station);
            removed?.Invoke(station);
            evicted++;
        }

        return evicted;
    }

    private void PlaceLast(Station station, long nowMs)
    {
        station.Entry.UsedBefore = last;
        station.Entry.UsedAfter = null;
        station.Entry.PlacedMs = nowMs;
        if (last is null) first = station;
        else last.Entry.UsedAfter = station;
        last = station;
    }

    private void Unlink(Station station)
    {
        if (station.Entry.UsedBefore is { } earlier) earlier.Entry.UsedAfter = station.Entry.UsedAfter;
        else first = station.Entry.UsedAfter;
        if (station.Entry.UsedAfter is { } later) later.Entry.UsedBefore = station.Entry.UsedBefore;
        else last = station.Entry.UsedBefore;
    }
}
