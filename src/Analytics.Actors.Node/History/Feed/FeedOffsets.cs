using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Node.History.Journal;

namespace Analytics.Actors.Node.History.Feed;

/// <summary>
/// Keeps the feed's positions in a table beside the journal. Offsets in a consumer group would stay ahead of a new or restored journal, and the
/// results in between would never be stored. The methods throw <see cref="HistoryUnavailableException"/>.
/// </summary>
internal sealed class FeedOffsets(JournalDatabase database)
{
    public const string Table = "history_offsets";

    private const int RowsPerStatement = 100, Columns = 6;
    private const long NoChecksum = -1;

    // Each row names the journal's newest event. If only the journal's table was emptied or restored, the row is ahead of the journal.
    private const string JournalEnd = $"(SELECT COALESCE(MAX(ordering), 0) FROM {JournalDatabase.Table})";

    /// <summary>Creates the table if it is missing, and returns the positions that the journal covers.</summary>
    public async Task<Dictionary<TopicPartition, FeedPosition>> LoadAsync(CancellationToken cancellation)
    {
        await CreateAsync(cancellation).ConfigureAwait(false);
        await ExecuteAsync($"DELETE FROM {Table} WHERE journal_end > {JournalEnd}", [], cancellation).ConfigureAwait(false);
        var rows = await database.QueryAsync(
            $"SELECT topic, partition_number, next_offset, topic_id, last_timestamp, last_checksum FROM {Table}", [],
            row => KeyValuePair.Create(
                new TopicPartition(row.GetString(0), row.GetInt32(1)),
                new FeedPosition(
                    row.GetInt64(2), row.GetString(3), row.GetInt64(5) == NoChecksum ? null : new RecordDigest(row.GetInt64(4), (uint)row.GetInt64(5)))),
            cancellation).ConfigureAwait(false);
        return new(rows);
    }

    /// <summary>Call this only after the journal has acknowledged every result before the positions.</summary>
    public async Task SaveAsync(IReadOnlyDictionary<TopicPartition, FeedPosition> positions, CancellationToken cancellation)
    {
        foreach (var rows in positions.Chunk(RowsPerStatement))
        {
            var tuples = Enumerable.Range(0, rows.Length)
                .Select(row => $"({string.Concat(Enumerable.Range(row * Columns, Columns).Select(index => $"@p{index}, "))}{JournalEnd})");
            var values = rows.SelectMany(row => new object[]
            {
                row.Key.Topic, row.Key.Partition, row.Value.Next, row.Value.TopicId, row.Value.Last?.TimestampMs ?? 0, row.Value.Last?.Checksum ?? NoChecksum,
            });
            await ExecuteAsync(
                $"""
                INSERT INTO {Table} (topic, partition_number, next_offset, topic_id, last_timestamp, last_checksum, journal_end)
                VALUES {string.Join(", ", tuples)}
                ON CONFLICT (topic, partition_number) DO UPDATE SET next_offset = excluded.next_offset, topic_id = excluded.topic_id,
                  last_timestamp = excluded.last_timestamp, last_checksum = excluded.last_checksum, journal_end = excluded.journal_end
                """, [.. values], cancellation).ConfigureAwait(false);
        }
    }

    private async Task CreateAsync(CancellationToken cancellation)
    {
        // PostgreSQL requires the privilege to create tables even if the table exists.
        const string Exists = $"SELECT 1 WHERE to_regclass(quote_ident(current_schema()) || '.{Table}') IS NOT NULL";
        if (database.Path is null && (await database.QueryAsync(Exists, [], _ => 0, cancellation).ConfigureAwait(false)).Count > 0) return;
        await ExecuteAsync(
            $"""
            CREATE TABLE IF NOT EXISTS {Table} (
              topic TEXT NOT NULL,
              partition_number INTEGER NOT NULL,
              next_offset BIGINT NOT NULL,
              topic_id TEXT NOT NULL,
              last_timestamp BIGINT NOT NULL,
              last_checksum BIGINT NOT NULL,
              journal_end BIGINT NOT NULL,
              PRIMARY KEY (topic, partition_number))
            """, [], cancellation).ConfigureAwait(false);
    }

    private async Task ExecuteAsync(string sql, object[] values, CancellationToken cancellation) =>
        await database.QueryAsync(sql, values, _ => 0, cancellation).ConfigureAwait(false);
}
