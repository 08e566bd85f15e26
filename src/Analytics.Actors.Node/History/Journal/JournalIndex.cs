using System.Data.Common;
using static Analytics.Actors.Node.History.Journal.JournalDatabase;

namespace Analytics.Actors.Node.History.Journal;

/// <summary>What the journal has of one station and module.</summary>
/// <param name="Sequence">The sequence number of the station's last event, or 0.</param>
/// <param name="NewestMs">The time of the module's newest result, or -1.</param>
/// <param name="ForgottenMs">When the station was last forgotten, or -1.</param>
internal readonly record struct StationLimits(long Sequence, long NewestMs, long ForgottenMs);

/// <summary>Selects the events that may be revisions or duplicates of a result: those with its span, or with its time if it has none.</summary>
/// <param name="Id">The persistence id.</param>
internal readonly record struct ResultKey(string Id, string Module, long TimeMs, string? Span)
{
    public static ResultKey Of(StationResult result)
    {
        var span = ResultIdentity.SpanOf(result);
        return new ResultKey(EventTags.PersistenceIdOf(result.Station), result.Module, span is null ? result.TimeMs : 0, span);
    }
}

/// <summary>Finds events by station, module and time, through the indexes on <see cref="EventTags"/>. One statement serves many stations.</summary>
internal sealed class JournalIndex(JournalDatabase database)
{
    // CROSS JOIN makes SQLite search the index once per request.
    private const string Matches = $"SELECT request, message, manifest FROM wanted CROSS JOIN {Table} WHERE persistence_id = p0";
    private const string LastTag = $"SELECT tags FROM {Table} WHERE persistence_id = p0";

    private static readonly string Limits = $"""
        SELECT (SELECT coalesce(max(sequence_number), 0) FROM {Table} WHERE persistence_id = p0),
          ({LastTag} AND tags >= p1 AND tags < p2 ORDER BY tags DESC LIMIT 1),
          ({LastTag} AND tags >= '{EventTags.From(EventTags.Forgotten, 0)}' AND tags < '{EventTags.After(EventTags.Forgotten)}' ORDER BY tags DESC LIMIT 1)
        FROM wanted ORDER BY request
        """;

    /// <summary>Returns the limits in the order of the requests.</summary>
    public Task<List<StationLimits>> ReadLimitsAsync(IEnumerable<(string Id, string Module)> requests, CancellationToken cancellation) =>
        database.QueryEachAsync(
            Limits, [.. requests.Select(one => (string[])[one.Id, EventTags.From(one.Module, 0), EventTags.After(one.Module)])],
            row => new StationLimits(row.GetInt64(0), TimeOf(row, 1), TimeOf(row, 2)), cancellation);

    public async Task<ILookup<ResultKey, StationResult>> FindAsync(List<ResultKey> keys, CancellationToken cancellation)
    {
        var byTime = await FindAsync("tags = p1", keys.FindAll(key => key.Span is null), key => $";{EventTags.Of(key.Module, key.TimeMs)};")
            .ConfigureAwait(false);
        var bySpan = await FindAsync(
            $"{EventTags.HasSpanSql} AND {EventTags.SpanSql} = p1", keys.FindAll(key => key.Span is not null), key => EventTags.SpanHash(key.Module, key.Span!))
            .ConfigureAwait(false);
        return byTime.Concat(bySpan).ToLookup(found => found.Key, found => found.Result);

        Task<List<(ResultKey Key, StationResult Result)>> FindAsync(string condition, List<ResultKey> wanted, Func<ResultKey, string> valueOf) =>
            database.QueryEachAsync(
                $"{Matches} AND {condition}", [.. wanted.Select(key => (string[])[key.Id, valueOf(key)])],
                row => (wanted[(int)row.GetInt64(0)], ResultOf(row)), cancellation);
    }

    /// <summary>
    /// Returns the newest events of a module from <paramref name="sinceMs"/> to before <paramref name="untilMs"/>, newest first.
    /// </summary>
    public Task<List<(StationResult Result, long Sequence)>> ReadNewestAsync(
        string persistenceId, string module, long sinceMs, long untilMs, long count, Predicate<StationResult> isLast,
        CancellationToken cancellation) =>
        database.QueryAsync<(StationResult Result, long Sequence)>(
            $"SELECT sequence_number, message, manifest FROM {Table} WHERE persistence_id = @p0 AND tags >= @p1 AND tags < @p2 "
                + "ORDER BY tags DESC LIMIT @p3",
            [persistenceId, EventTags.From(module, sinceMs), EventTags.From(module, untilMs), count],
            row => (ResultOf(row), row.GetInt64(0)), row => isLast(row.Result), cancellation);

    private static long TimeOf(DbDataReader row, int column) => row.IsDBNull(column) ? -1 : EventTags.TimeOf(row.GetString(column));

    private static StationResult ResultOf(DbDataReader row) => (StationResult)HistorySerializer.Read(row.GetFieldValue<byte[]>(1), row.GetString(2));
}
