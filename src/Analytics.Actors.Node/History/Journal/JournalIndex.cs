using System.Data.Common;
using System.Runtime.Serialization;
using static Analytics.Actors.Node.History.Journal.JournalDatabase;

namespace Analytics.Actors.Node.History.Journal;

/// <summary>Finds a station's events by module and time, through the indexes on <see cref="EventTags"/>.</summary>
internal sealed class JournalIndex(JournalDatabase database) : IJournalIndex
{
    // CROSS JOIN makes SQLite search the index once per request.
    private const string Matches = $"SELECT request, message, manifest FROM wanted CROSS JOIN {Table} WHERE persistence_id = p0";
    private const string LastTag = $"SELECT tags FROM {Table} WHERE persistence_id = p0";

    private readonly GroupedQuery<StoredEvent> byTime = new(database, $"{Matches} AND tags = p1", EventOf);

    private readonly GroupedQuery<StoredEvent> bySpan =
        new(database, $"{Matches} AND {EventTags.HasSpanSql} AND {EventTags.SpanSql} = p1", EventOf);

    private readonly GroupedQuery<(long, long)> limits = new(
        database,
        $"SELECT request, ({LastTag} AND tags >= p1 AND tags < p2 ORDER BY tags DESC LIMIT 1), "
            + $"({LastTag} AND tags >= '{EventTags.From(EventTags.Forgotten, 0)}' AND tags < '{EventTags.After(EventTags.Forgotten)}' "
            + "ORDER BY tags DESC LIMIT 1) FROM wanted",
        row => (TimeOf(row, 1), TimeOf(row, 2)));

    private readonly GroupedQuery<long> sequences = new(
        database, $"SELECT request, (SELECT max(sequence_number) FROM {Table} WHERE persistence_id = p0) FROM wanted",
        row => row.IsDBNull(1) ? 0 : row.GetInt64(1));

    public JournalDatabase Database => database;

    /// <summary>Returns the sequence number of the station's last event, or 0 if it has none.</summary>
    public async Task<long> ReadHighestSequenceAsync(string persistenceId, CancellationToken cancellation) =>
        (await sequences.RunAsync([persistenceId], cancellation).ConfigureAwait(false))[0];

    public async Task<(long NewestMs, long ForgottenMs)> ReadLimitsAsync(
        string persistenceId, string module, CancellationToken cancellation) =>
        (await limits.RunAsync([persistenceId, EventTags.From(module, 0), EventTags.After(module)], cancellation).ConfigureAwait(false))[0];

    // The events are decoded outside the shared statement, so that a damaged event fails only its own station.
    public async Task<List<StationResult>> FindAsync(
        string persistenceId, string module, long timeMs, string? span, CancellationToken cancellation)
    {
        var found = span is null
            ? byTime.RunAsync([persistenceId, $";{EventTags.Of(module, timeMs)};"], cancellation)
            : bySpan.RunAsync([persistenceId, EventTags.SpanHash(module, span)], cancellation);
        try
        {
            return (await found.ConfigureAwait(false)).ConvertAll(stored => stored.Decode());
        }
        catch (SerializationException failure)
        {
            throw database.Unavailable(failure);
        }
    }

    public Task DeleteBeforeAsync(string persistenceId, long sequenceNumber, CancellationToken cancellation) =>
        database.DeleteAsync("persistence_id = @p0 AND sequence_number < @p1", [persistenceId, sequenceNumber], cancellation);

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
            row => (EventOf(row).Decode(), row.GetInt64(0)), row => isLast(row.Result), cancellation);

    private static long TimeOf(DbDataReader row, int column) => row.IsDBNull(column) ? -1 : EventTags.TimeOf(row.GetString(column));

    private static StoredEvent EventOf(DbDataReader row) => new(row.GetFieldValue<byte[]>(1), row.GetString(2));

    private sealed record StoredEvent(byte[] Message, string Manifest)
    {
        public StationResult Decode() => (StationResult)HistorySerializer.Read(Message, Manifest);
    }
}
