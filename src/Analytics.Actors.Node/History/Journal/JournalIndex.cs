using System.Data.Common;
using static Analytics.Actors.Node.History.Journal.JournalDatabase;

namespace Analytics.Actors.Node.History.Journal;

/// <summary>Finds a station's events by module and time, through the indexes on <see cref="EventTags"/>.</summary>
internal sealed class JournalIndex(JournalDatabase database) : IJournalIndex
{
    private const string Events = $"SELECT message, manifest, sequence_number FROM {Table} WHERE persistence_id = @p0";
    private const string LastTag = $"SELECT tags FROM {Table} WHERE persistence_id = @p0";

    public async Task<(long NewestMs, long ForgottenMs)> ReadLimitsAsync(string persistenceId, string module, CancellationToken cancellation)
    {
        const string Sql = $"SELECT ({LastTag} AND tags >= @p1 AND tags < @p2 ORDER BY tags DESC LIMIT 1), "
            + $"({LastTag} AND tags >= @p3 AND tags < @p4 ORDER BY tags DESC LIMIT 1)";
        object[] values =
            [persistenceId, EventTags.From(module, 0), EventTags.After(module), EventTags.From(EventTags.Forgotten, 0), EventTags.After(EventTags.Forgotten)];
        return (await database.QueryAsync(Sql, values, row => (TimeOf(row, 0), TimeOf(row, 1)), cancellation).ConfigureAwait(false))[0];

        static long TimeOf(DbDataReader row, int column) => row.IsDBNull(column) ? -1 : EventTags.TimeOf(row.GetString(column));
    }

    public Task<List<StationResult>> FindAsync(string persistenceId, string module, long timeMs, string? span, CancellationToken cancellation) => span is null
        ? database.QueryAsync($"{Events} AND tags = @p1", [persistenceId, $";{EventTags.Of(module, timeMs)};"], ResultOf, cancellation)
        : database.QueryAsync(
            $"{Events} AND {EventTags.HasSpanSql} AND {EventTags.SpanSql} = @p1", [persistenceId, EventTags.SpanHash(module, span)], ResultOf, cancellation);

    public Task DeleteBeforeAsync(string persistenceId, long sequenceNumber, CancellationToken cancellation) =>
        database.DeleteAsync("persistence_id = @p0 AND sequence_number < @p1", [persistenceId, sequenceNumber], cancellation);

    /// <summary>Returns the newest events of a module from <paramref name="sinceMs"/> to before <paramref name="untilMs"/>, newest first.</summary>
    public Task<List<(StationResult Result, long Sequence)>> ReadNewestAsync(
        string persistenceId, string module, long sinceMs, long untilMs, long count, Predicate<StationResult> isLast, CancellationToken cancellation) =>
        database.QueryAsync<(StationResult Result, long Sequence)>(
            $"{Events} AND tags >= @p1 AND tags < @p2 ORDER BY tags DESC LIMIT @p3",
            [persistenceId, EventTags.From(module, sinceMs), EventTags.From(module, untilMs), count],
            row => (ResultOf(row), row.GetInt64(2)), row => isLast(row.Result), cancellation);

    private static StationResult ResultOf(DbDataReader row) => (StationResult)HistorySerializer.Read(row.GetFieldValue<byte[]>(0), row.GetString(1));
}
