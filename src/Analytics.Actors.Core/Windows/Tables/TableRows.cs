using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Times;
using Google.Protobuf;

namespace Analytics.Actors.Core.Windows.Tables;

/// <summary>Finds and removes the rows of a <see cref="TableState"/> by their keys and versions.</summary>
internal static class TableRows
{
    /// <summary>How long an end waits for its row or its tombstone. The time is that of the records, so a lagging shard waits longer.</summary>
    public const long EndWaitMs = Milliseconds.HourMs;

    public static bool IsEmpty(this TableState table) => table is { Rows.Count: 0, Ends.Count: 0, Base.IsEmpty: true, TruncationCount: 0 };

    /// <summary>Returns when the newest row exceeds a ttl, or <see cref="DueTimes.Never"/>.</summary>
    public static long ExpiresMs(this TableState table, long? ttlMs) => ttlMs is null || table is { Rows.Count: 0, Base.IsEmpty: true }
        ? DueTimes.Never : table.Rows.Select(row => row.TimeMs).Append(table.BaseNewestMs).Max() + ttlMs.Value + 1;

    /// <summary>Returns the index of the newest version of a row, or -1.</summary>
    public static int IndexOf(this TableState table, ByteString key)
    {
        if (key.IsEmpty) return -1;
        var index = table.Rows.Count - 1;
        while (index >= 0 && !table.Rows[index].Key.Span.SequenceEqual(key.Span)) index--;
        return index;
    }

    public static RowState? Find(this TableState table, ByteString key) => table.IndexOf(key) is >= 0 and var index ? table.Rows[index] : null;

    public static List<RowState> RemoveAll(this TableState table, Func<RowState, bool> isRemoved)
    {
        List<RowState> removed = [], kept = [];
        foreach (var row in table.Rows) (isRemoved(row) ? removed : kept).Add(row);
        if (removed.Count == 0) return removed;
        table.Rows.Clear();
        table.Rows.AddRange(kept);
        return removed;
    }

    /// <summary>Removes all data, and returns the rows.</summary>
    public static List<RowState> TakeAll(this TableState table)
    {
        table.Base = ByteString.Empty;
        return table.RemoveAll(static _ => true);
    }

    /// <summary>Notes that a version ends. <see cref="TakeEnded"/> removes it when it has arrived and its time has come.</summary>
    public static void End(this TableState table, ByteString key, RowVersion version, long dueMs, long clockMs, bool coversEarlier = false)
    {
        if (table.Find(key) is { } row && version.Precedes(row.Version)) return;
        var expiresMs = Math.Max(dueMs, clockMs) + EndWaitMs;
        table.Ends.Add(new RowEndState { Key = key, Version = version, DueMs = dueMs, ExpiresMs = expiresMs, CoversEarlier = coversEarlier });
    }

    /// <summary>Notes a withdrawal from the actor of a key.</summary>
    public static void Withdraw(this TableState table, RowChange change, long nowMs, long clockMs) =>
        table.End(change.Key, change.Version, Math.Min(change.DueMs, nowMs), clockMs, coversEarlier: true);

    /// <summary>True if a replayed dead letter has an older version of a row than the present one.</summary>
    public static bool IsSuperseded(this TableState table, ByteString key, RowVersion version) =>
        version.Partition < 0 && table.Find(key) is { } row && version.Precedes(row.Version);

    /// <summary>Removes and returns the rows whose ends are due.</summary>
    public static List<RowState> TakeEnded(this TableState table, long clockMs)
    {
        List<RowState> removed = [];
        for (var index = table.Ends.Count - 1; index >= 0; index--)
        {
            var end = table.Ends[index];
            if (table.DueMsOf(end) > clockMs) continue;
            var row = table.EndedBy(end);
            if (row is not null) removed.AddRange(table.RemoveAll(other => other.Key == end.Key));
            // After an earlier version, the end still waits for its own.
            if (row is null || row.Version.IsSame(end.Version)) table.Ends.RemoveAt(index);
        }

        return removed;
    }

    public static long DueMsOf(this TableState table, RowEndState end) => table.EndedBy(end) is null ? end.ExpiresMs : end.DueMs;

    /// <summary>True if one of the truncations has removed this version of a row. An unnamed table counts as any table.</summary>
    public static bool IsTruncated(this TableState truncated, string table, RowVersion version) => truncated.Truncations.Count > 0
        && truncated.Truncations.Any(known => IsSameTable(known.Table, table) && version.Precedes(known.Version));

    public static bool IsSameTable(string one, string other) => one.Length == 0 || other.Length == 0 || one == other;

    private static RowState? EndedBy(this TableState table, RowEndState end) =>
        table.Find(end.Key) is { } row && (row.Version.IsSame(end.Version) || (end.CoversEarlier && row.Version.Precedes(end.Version))) ? row : null;
}
