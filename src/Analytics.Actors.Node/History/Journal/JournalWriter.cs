namespace Analytics.Actors.Node.History.Journal;

/// <summary>
/// Appends the events of many stations to the journal with a few statements, and drops duplicates. The methods throw
/// <see cref="HistoryUnavailableException"/>.
/// </summary>
/// <remarks>
/// A write reads the sequence numbers before anything else. If another node has written an event of one of its stations since then, the unique sequence
/// number fails the whole insert, and the write starts again. Two feeders, or a feeder and a deletion, therefore need no lock.
/// </remarks>
/// <param name="retentionMs">Returns the retention of each module that keeps a history in the current pipeline.</param>
internal sealed class JournalWriter(JournalDatabase database, JournalIndex index, Func<IReadOnlyDictionary<string, long>> retentionMs, TimeProvider time)
{
    // An insert must end well within the database's timeout.
    private const int ResultsMax = 5_000, Attempts = 3;
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(200);

    /// <summary>Completes when the results are durable. It can be repeated after a failure.</summary>
    /// <returns>The number of new events. Duplicate, expired and forgotten results do not count.</returns>
    public async Task<int> StoreAsync(IEnumerable<StationResult> results, CancellationToken cancellation)
    {
        var retention = retentionMs();
        var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        // Neighbouring stations share the pages of the indexes. The results of one station keep their order.
        var kept = results.Select(result => result with { TimeMs = EventTags.Clamp(result.TimeMs) }).Where(IsRetained)
            .OrderBy(result => result.Station, StringComparer.Ordinal);
        var storedCount = 0;
        foreach (var some in kept.Chunk(ResultsMax))
            storedCount += await RepeatAsync(() => AppendAsync(some, cancellation), cancellation).ConfigureAwait(false);
        return storedCount;

        // A module that this node does not know yet may be part of a newer pipeline, so its results are stored.
        bool IsRetained(StationResult result) => !retention.TryGetValue(result.Module, out var keptMs) || result.TimeMs >= nowMs - keptMs;
    }

    /// <summary>Deletes the history of a station, and rejects its results that were uploaded at or before this time.</summary>
    public Task ForgetAsync(string station, long atMs, CancellationToken cancellation) => RepeatAsync(async () =>
    {
        var id = EventTags.PersistenceIdOf(station);
        var limits = (await index.ReadLimitsAsync([(id, EventTags.Forgotten)], cancellation).ConfigureAwait(false))[0];
        // The event replaces earlier ones, so it must not have an earlier time, even if the clocks of the nodes differ.
        var forgotten = new StationForgotten { Station = station, AtMs = EventTags.Clamp(Math.Max(limits.ForgottenMs, atMs)) };
        var row = RowOf(id, limits.Sequence + 1, EventTags.Of(EventTags.Forgotten, forgotten.AtMs), forgotten);
        await database.InsertAsync([row], time.GetUtcNow(), cancellation).ConfigureAwait(false);
        return await database.DeleteAsync("persistence_id = @p0 AND sequence_number < @p1", [id, row.Sequence], cancellation).ConfigureAwait(false);
    }, cancellation);

    private async Task<int> AppendAsync(StationResult[] results, CancellationToken cancellation)
    {
        List<(string Id, string Module)> series = [.. results.Select(result => (EventTags.PersistenceIdOf(result.Station), result.Module)).Distinct()];
        var limits = series.Zip(await index.ReadLimitsAsync(series, cancellation).ConfigureAwait(false)).ToDictionary();
        var candidates = results.Select(result => (Result: result, Key: ResultKey.Of(result)))
            .Where(one => one.Result.UploadedMs > LimitsOf(one.Key).ForgottenMs).ToList();
        // A result that is newer than all stored results of its module cannot be a duplicate, so the usual result needs no lookup.
        var doubtful = candidates.Select(one => one.Key).Where(key => key.Span is not null || key.TimeMs <= LimitsOf(key).NewestMs).Distinct();
        var stored = await index.FindAsync([.. doubtful], cancellation).ConfigureAwait(false);

        Dictionary<ResultKey, List<StationResult>> groups = [];
        Dictionary<string, long> sequences = [];
        List<JournalRow> rows = [];
        foreach (var (result, key) in candidates)
        {
            var (sequence, _, forgottenMs) = LimitsOf(key);
            if (!groups.TryGetValue(key, out var related)) groups[key] = related = [.. stored[key].Where(earlier => earlier.UploadedMs > forgottenMs)];
            if (ResultIdentity.Admit(result, related) is not { } admitted) continue;
            related.Add(admitted);
            sequences[key.Id] = sequences.GetValueOrDefault(key.Id, sequence) + 1;
            rows.Add(RowOf(key.Id, sequences[key.Id], EventTags.Of(admitted.Module, admitted.TimeMs, key.Span), admitted));
        }
        if (rows.Count > 0) await database.InsertAsync(rows, time.GetUtcNow(), cancellation).ConfigureAwait(false);
        return rows.Count;

        StationLimits LimitsOf(ResultKey key) => limits[(key.Id, key.Module)];
    }

    private static JournalRow RowOf(string id, long sequence, string tag, object payload) =>
        new(id, sequence, $";{tag};", HistorySerializer.ManifestOf(payload), HistorySerializer.Write(payload));

    private static async Task<T> RepeatAsync<T>(Func<Task<T>> write, CancellationToken cancellation)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return await write().ConfigureAwait(false);
            }
            catch (HistoryUnavailableException failed) when (attempt < Attempts && JournalDatabase.IsConflict(failed.InnerException))
            {
                await Task.Delay(RetryDelay * attempt, cancellation).ConfigureAwait(false);
            }
        }
    }
}
