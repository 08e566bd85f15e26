namespace Analytics.Actors.Node.History.Journal;

/// <summary>
/// The result history in one database: its writer, queries, and retention. A query reads the database directly, so it works
/// on every node and its result need not fit into a message between nodes. The asynchronous methods throw
/// <see cref="HistoryUnavailableException"/>.
/// </summary>
internal sealed class HistoryJournal
{
    private readonly JournalDatabase database;
    private readonly JournalIndex index;
    private readonly Func<IReadOnlyDictionary<string, long>> retentionMs;
    private readonly TimeProvider time;

    /// <param name="retentionMs">Returns the retention of each module that keeps a history in the current pipeline. Any thread may call
    /// it.</param>
    public HistoryJournal(JournalDatabase database, Func<IReadOnlyDictionary<string, long>> retentionMs, TimeProvider time)
    {
        this.database = database;
        this.retentionMs = retentionMs;
        this.time = time;
        index = new JournalIndex(database);
        Writer = new JournalWriter(database, index, retentionMs, time);
    }

    /// <summary>The size of one module's results at which a query ends its page, even if it has fewer results than its limit.</summary>
    public long PageBytesMax { get; init; } = 16 * 1024 * 1024;

    public JournalWriter Writer { get; }

    /// <summary>Creates the journal's table if it is missing. Several nodes may call this concurrently.</summary>
    public Task PrepareAsync(CancellationToken cancellation) => database.PrepareAsync(cancellation);

    /// <summary>Deletes the expired events of all stations, and returns their number. Concurrent sweeps are safe.</summary>
    public Task<long> SweepAsync(CancellationToken cancellation) =>
        new JournalSweep(database).RunAsync(retentionMs(), time.GetUtcNow(), cancellation);

    public async Task<HistoryPage> ReadAsync(HistoryQuery query, CancellationToken cancellation)
    {
        var id = EventTags.PersistenceIdOf(query.Station);
        var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        var forgottenMs = (await index.ReadLimitsAsync([(id, EventTags.Forgotten)], cancellation).ConfigureAwait(false))[0].ForgottenMs;
        List<(StationResult Result, long Sequence)> found = [];
        var incompleteMs = -1L;
        foreach (var (module, keptMs) in retentionMs())
        {
            if (query.Module is not null && query.Module != module) continue;
            var sinceMs = Math.Max(query.SinceMs ?? 0, nowMs - keptMs);
            var read = await ReadModuleAsync(id, module, query with { SinceMs = sinceMs }, forgottenMs, cancellation).ConfigureAwait(false);
            found.AddRange(read.Results);
            incompleteMs = Math.Max(incompleteMs, read.IncompleteMs);
        }

        // The next page continues at one time for all modules.
        found.RemoveAll(row => row.Result.TimeMs <= incompleteMs);
        var newest = found.OrderBy(row => row.Result.TimeMs).ThenBy(row => row.Result.Module, StringComparer.Ordinal)
            .ThenBy(row => row.Sequence)
            .TakeLast(query.Limit);
        return new HistoryPage([.. newest.Select(row => EntryOf(row.Result))], found.Count > query.Limit || incompleteMs >= 0);
    }

    /// <summary>
    /// Returns the highest revision of each result with the sequence number of its first revision. It may return more than the limit.
    /// </summary>
    /// <returns>The results, and the time up to which older events were left out, or -1.</returns>
    private async Task<(List<(StationResult Result, long Sequence)> Results, long IncompleteMs)> ReadModuleAsync(
        string id, string module, HistoryQuery query, long forgottenMs, CancellationToken cancellation)
    {
        // The number of revisions is unknown, so the query is repeated with a higher count until it has enough results.
        for (var count = Math.Max(0L, query.Limit) + 16; ; count *= 2)
        {
            var size = new PageSize(PageBytesMax);
            var rows = await index.ReadNewestAsync(
                id, module, query.SinceMs ?? 0, query.UntilMs ?? long.MaxValue, count,
                result => result.UploadedMs > forgottenMs && size.Add(result),
                cancellation).ConfigureAwait(false);
            // If the count or the size has cut off events, revisions with the oldest time may be missing.
            var incompleteMs = rows.Count < count && !size.IsFull ? -1 : rows[^1].Result.TimeMs;
            var results = rows.Where(row => row.Result.TimeMs > incompleteMs && row.Result.UploadedMs > forgottenMs)
                .GroupBy(row => (row.Result.TimeMs, row.Result.Id))
                .Select(revisions => (revisions.MaxBy(row => row.Result.Revision).Result, revisions.Min(row => row.Sequence)))
                .ToList();
            if (rows.Count < count || size.IsFull || results.Count > query.Limit) return (results, incompleteMs);
        }
    }

    private static HistoryEntry EntryOf(StationResult result) => new(result.Module, result.TimeMs, result.BatchId, result.Revision, result.Json)
    {
        Version = result.Version, IsRecomputed = result.IsRecomputed, WindowStart = result.WindowStart,
        ForecastStartMs = result.ForecastStartMs,
    };

    /// <summary>Measures the events of one module while they are read in the order of their times.</summary>
    private sealed class PageSize(long bytesMax)
    {
        // The previous page may have returned the first time, and the last time is incomplete. The time between them ensures progress.
        private const int TimesMin = 3;

        private long bytes, timeMs = -1;
        private int times;

        public bool IsFull => bytes >= bytesMax && times >= TimesMin;

        /// <summary>Counts an event, and returns <see cref="IsFull"/>.</summary>
        public bool Add(StationResult result)
        {
            if (result.TimeMs != timeMs) times++;
            bytes += result.Json.Length;
            timeMs = result.TimeMs;
            return IsFull;
        }
    }
}
