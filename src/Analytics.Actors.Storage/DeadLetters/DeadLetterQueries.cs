using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Storage.DeadLetters;

/// <summary>The queries of operators for dead letters.</summary>
internal static class DeadLetterQueries
{
    private const string Columns = """
        shard, number, topic, partition, incarnation, record_offset, item_index, station, reason, detail, form,
        record_timestamp_ms, time_ms, length, checksum, replay_of_shard, replay_of_number, state, changed_by, changed_ms,
        module, batch, version, first_record_ms, causes, calls, windows, window_ms
        """;

    private const int ColumnCount = 28;

    // The databases use the partial index of open calls only for this wording, and for a state that is no parameter.
    private const string IsCall = $"(module <> '' OR reason = '{DeadLetter.HandlerFailed}')";

    public static async ValueTask<IReadOnlyList<StoredDeadLetter>> FindAsync(StoreSession session, IReadOnlyList<DeadLetterId> ids, bool withPayloads)
    {
        List<StoredDeadLetter> found = [];
        var query = session.QueryEach(
            $"SELECT {Columns}{(withPayloads ? ", bytes, output" : "")} FROM dead_letter WHERE shard = $1 AND number = $2",
            row => FromRow(row, withPayloads), found);
        foreach (var id in ids) query.Add(id.Shard.Value, id.Number);
        await session.SendAsync().ConfigureAwait(false);
        return found;
    }

    public static async ValueTask<IReadOnlyList<StoredDeadLetter>> ListCallsAsync(StoreSession session, string module, DeadLetter? after, int limit) =>
        await session.ReadAsync(
            $"""
            SELECT {Columns} FROM dead_letter
            WHERE state = {(int)DeadLetterState.Open} AND {IsCall} AND module = $1 AND (record_timestamp_ms, batch, shard, number) > ($2, $3, $4, $5)
            ORDER BY record_timestamp_ms, batch, shard, number LIMIT $6
            """,
            row => FromRow(row, false), module, after?.RecordTimestampMs ?? long.MinValue, SqlValue.Key(after?.Call!.Batch ?? ""),
            after?.Id!.Value.Shard.Value ?? 0, after?.Id!.Value.Number ?? 0, limit).ConfigureAwait(false);

    public static async ValueTask<IReadOnlyList<CallGroupRow>> GroupCallsAsync(StoreSession session, DeadLetterFilter filter, bool byError, int limit)
    {
        List<SqlValue> values = [limit];
        var conditions = Conditions(session, filter, values);
        // The output topic identifies the module of a batch handler.
        return await session.ReadAsync(
            $"""
            SELECT {Columns}, total, stations, from_ms, to_ms FROM (
                SELECT max(number * 65536 + shard) AS example, CAST(sum(calls) AS bigint) AS total, count(DISTINCT nullif(station, '')) AS stations,
                    min(coalesce(first_record_ms, time_ms)) AS from_ms, max(CASE WHEN module = '' THEN time_ms ELSE record_timestamp_ms END) AS to_ms
                FROM dead_letter WHERE {IsCall} AND {conditions}
                GROUP BY module, reason, CASE WHEN module = '' THEN topic END{(byError ? ", error_hash" : "")} ORDER BY total DESC, example LIMIT $1
            ) AS totals JOIN dead_letter ON shard = example % 65536 AND number = example / 65536
            ORDER BY total DESC, example
            """,
            row => new CallGroupRow(
                FromRow(row, false).DeadLetter, row.Integer(ColumnCount), row.Integer(ColumnCount + 1), row.Integer(ColumnCount + 2),
                row.Integer(ColumnCount + 3)),
            [.. values]).ConfigureAwait(false);
    }

    public static async ValueTask<IReadOnlyList<StoredDeadLetter>> ListAsync(StoreSession session, DeadLetterFilter filter, DeadLetterId? after, int limit)
    {
        List<SqlValue> values = [limit];
        var conditions = Conditions(session, filter, values);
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
            row => FromRow(row, false), [.. values]).ConfigureAwait(false);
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
        var conditions = Conditions(session, filter, values);
        return await session.ReadAsync(
            $"SELECT {Columns}, bytes, output FROM dead_letter WHERE shard = $2 AND number > $3 AND {conditions} ORDER BY number LIMIT $1",
            row => FromRow(row, true), [.. values]).ConfigureAwait(false);
    }

    private static string Conditions(StoreSession session, DeadLetterFilter filter, List<SqlValue> values)
    {
        var conditions = "true";
        void Add(string condition, SqlValue value)
        {
            values.Add(value);
            conditions += $" AND {condition} ${values.Count}";
        }

        if (filter.Topic is { } topic) Add("topic =", topic);
        if (filter.Reason is { } reason) Add("reason =", reason);
        if (filter is { Station: { } station, SearchesLists: false }) Add("station =", SqlValue.Key(station));
        if (filter is { Station: { } listed, SearchesLists: true })
        {
            values.AddRange([SqlValue.Key(listed), SqlValue.Key(""), RejectedItems.MarkOf(listed)]);
            var (own, none, mark) = ($"${values.Count - 2}", $"${values.Count - 1}", $"${values.Count}");
            var isListed = $"form IN ({(int)RejectedForm.Items}, {(int)RejectedForm.Element}) AND {session.BytesContain(mark)}";
            conditions += $" AND station IN ({own}, {none}) AND (station = {own} OR ({isListed}))";
        }

        if (filter.SinceMs is { } since) Add("time_ms >=", since);
        if (filter.UntilMs is { } until) Add("time_ms <", until);
        if (filter.State is { } state) conditions += $" AND state = {(int)state}";
        if (filter.Module is { } module) Add("module =", module);
        if (filter.OmitsCalls) conditions += " AND length(module) = 0";
        if (filter.OmitsSkipped) Add("reason <>", DeadLetter.CallSkipped);
        return conditions;
    }

    private static StoredDeadLetter FromRow(ISqlRow row, bool hasPayload) => new(
        new DeadLetter(
            new SourcePartition(row.Text(2), (int)row.Integer(4), (int)row.Integer(3)), row.Integer(5), (int)row.Integer(6), row.Key(7),
            new Rejection(row.Text(8), row.Key(9)), hasPayload ? row.Blob(ColumnCount) : null, row.Integer(13), (uint)row.Integer(14), row.Integer(12))
        {
            Id = new DeadLetterId(row.Shard(0), row.Integer(1)),
            Form = (RejectedForm)row.Integer(10),
            RecordTimestampMs = row.Integer(11),
            ReplayOf = row.IsNull(15) ? null : new DeadLetterId(row.Shard(15), row.Integer(16)),
            Call = row.Text(20) is not { Length: > 0 } module ? null : new CallDetails(module, row.Key(21), row.Key(22), row.Integer(23))
            {
                Causes = CallDetails.ParseIds(row.Text(24).Split(' ', StringSplitOptions.RemoveEmptyEntries)),
                Count = row.Integer(25),
                Windows = row.Text(26).Split('\n', StringSplitOptions.RemoveEmptyEntries),
                WindowMs = row.Integer(27),
                Output = hasPayload && !row.IsNull(ColumnCount + 1) ? row.Blob(ColumnCount + 1) : null,
            },
        },
        (DeadLetterState)row.Integer(17), row.Text(18), row.Integer(19));
}
