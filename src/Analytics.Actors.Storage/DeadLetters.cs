using Analytics.Actors.Core;
using Analytics.Actors.Core.Checkpoints;
using Analytics.Actors.Core.Records;

namespace Analytics.Actors.Storage;

/// <summary>The SQL for dead letters: the writes that checkpoints make, and the queries of operators.</summary>
internal static class DeadLetters
{
    private const string Columns = """
        shard, number, topic, partition, incarnation, record_offset, item_index, station, reason, detail, form,
        record_timestamp_ms, time_ms, length, checksum, replay_of_shard, replay_of_number, state, changed_by, changed_ms
        """;

    /// <summary>Inserts the new dead letters of a group of checkpoints.</summary>
    public static void Add(StoreSession session, IEnumerable<DeadLetter> deadLetters)
    {
        var insert = session.Each($"""
            INSERT INTO dead_letter ({Columns}, bytes)
            VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16, $17, {(int)DeadLetterState.Open}, '', 0, $18)
            """);
        foreach (var deadLetter in deadLetters)
        {
            insert.Add(
                deadLetter.Id!.Value.Shard.Value, deadLetter.Id.Value.Number, deadLetter.Source.Topic, deadLetter.Source.Partition,
                deadLetter.Source.Incarnation,
                deadLetter.Offset, deadLetter.Index, SqlValue.Key(deadLetter.Station), deadLetter.Reason.Code, SqlValue.Key(deadLetter.Reason.Detail),
                (int)deadLetter.Form,
                deadLetter.RecordTimestampMs, deadLetter.TimeMs, deadLetter.Length, deadLetter.Checksum,
                (long?)deadLetter.ReplayOf?.Shard.Value, deadLetter.ReplayOf?.Number, deadLetter.Bytes.ToArray());
        }
    }

    /// <summary>Applies one checkpoint's changes and deletions. Call this after inserting its new dead letters.</summary>
    public static void Change(StoreSession session, ShardCheckpoint checkpoint)
    {
        foreach (var change in checkpoint.DeadLettersChanged)
        {
            session.Add(
                "UPDATE dead_letter SET state = $3, changed_by = $4, changed_ms = $5 WHERE shard = $1 AND number = $2",
                (change.FormerShard ?? checkpoint.Shard).Value, change.Number, (int)change.State, change.By, change.TimeMs);
        }

        if (checkpoint.DeadLettersExpired is not { } expired) return;
        Delete("number", expired.BelowNumber);
        if (expired.BeforeMs == long.MinValue) return;
        Delete("time_ms", expired.BeforeMs);
        // Also delete the expired dead letters of shards that no longer exist.
        session.Add(
            """
            DELETE FROM dead_letter WHERE (shard, number) IN (SELECT shard, number FROM dead_letter, store
                WHERE shard >= shard_count AND shard % shard_count = $1 AND time_ms < $2 ORDER BY shard, number LIMIT $3)
            """,
            checkpoint.Shard.Value, expired.BeforeMs, expired.Most);

        void Delete(string column, long below) => session.Add(
            $"""
            DELETE FROM dead_letter WHERE shard = $1 AND number IN
                (SELECT number FROM dead_letter WHERE shard = $1 AND {column} < $2 ORDER BY number LIMIT $3)
            """,
            checkpoint.Shard.Value, below, expired.Most);
    }

    public static async ValueTask<IReadOnlyList<StoredDeadLetter>> ListAsync(StoreSession session, DeadLetterFilter filter, DeadLetterId? after, int limit)
    {
        List<SqlValue> values = [limit];
        var conditions = Conditions(filter, values);
        if (after is { } last)
        {
            values.AddRange([last.Shard.Value, last.Number]);
            conditions += $"""
                 AND (time_ms, shard, number) <
                    (SELECT time_ms, shard, number FROM dead_letter WHERE shard = ${values.Count - 1} AND number = ${values.Count})
                """;
        }

        return await session.ReadAsync(
            $"SELECT {Columns} FROM dead_letter WHERE {conditions} ORDER BY time_ms DESC, shard DESC, number DESC LIMIT $1",
            row => FromRow(row, default), [.. values]).ConfigureAwait(false);
    }

    public static async ValueTask<IReadOnlyList<DeadLetterStation>> ListStationsAsync(StoreSession session, string from, int limit) => await session.ReadAsync(
        $"""
        SELECT station, count(*) FROM dead_letter
        WHERE station >= $1 AND length(station) > 0 AND state = {(int)DeadLetterState.Open} AND form <> {(int)RejectedForm.Internal}
        GROUP BY station ORDER BY station LIMIT $2
        """,
        row => new DeadLetterStation(row.Key(0), row.Integer(1)), SqlValue.Key(from), limit).ConfigureAwait(false);

    public static async ValueTask<IReadOnlyList<StoredDeadLetter>> ReadAsync(
        StoreSession session, ShardId shard, DeadLetterFilter filter, long above, int limit)
    {
        List<SqlValue> values = [limit, shard.Value, above];
        var conditions = Conditions(filter, values);
        return await session.ReadAsync(
            $"SELECT {Columns}, bytes FROM dead_letter WHERE shard = $2 AND number > $3 AND {conditions} ORDER BY number LIMIT $1",
            row => FromRow(row, row.Blob(20)), [.. values]).ConfigureAwait(false);
    }

    private static string Conditions(DeadLetterFilter filter, List<SqlValue> values)
    {
        var conditions = "true";
        void Add(string condition, SqlValue value)
        {
            values.Add(value);
            conditions += $" AND {condition} ${values.Count}";
        }

        if (filter.Topic is { } topic) Add("topic =", topic);
        if (filter.Reason is { } reason) Add("reason =", reason);
        if (filter.Station is { } station) Add("station =", SqlValue.Key(station));
        if (filter.SinceMs is { } since) Add("time_ms >=", since);
        if (filter.UntilMs is { } until) Add("time_ms <", until);
        if (filter.State is { } state) Add("state =", (int)state);
        return conditions;
    }

    private static StoredDeadLetter FromRow(ISqlRow row, ReadOnlyMemory<byte> bytes) => new(
        new DeadLetter(
            new SourcePartition(row.Text(2), (int)row.Integer(4), (int)row.Integer(3)), row.Integer(5), (int)row.Integer(6), row.Key(7),
            new Rejection(row.Text(8), row.Key(9)), bytes, row.Integer(13), (uint)row.Integer(14), row.Integer(12))
        {
            Id = new DeadLetterId(row.Shard(0), row.Integer(1)),
            Form = (RejectedForm)row.Integer(10),
            RecordTimestampMs = row.Integer(11),
            ReplayOf = row.IsNull(15) ? null : new DeadLetterId(row.Shard(15), row.Integer(16)),
        },
        (DeadLetterState)row.Integer(17), row.Text(18), row.Integer(19));
}
