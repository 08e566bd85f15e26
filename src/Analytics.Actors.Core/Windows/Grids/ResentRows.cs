namespace Analytics.Actors.Core.Windows.Grids;

/// <summary>
/// An optimization for producers that resend a long history, such as the last week every hour. Rows that the window already holds are not
/// placed again, and only their rank is updated. The remaining rows are merged as usual.
/// </summary>
internal static class ResentRows
{
    /// <summary>
    /// Removes the rows whose numbers the window already holds, and returns the window with the updated ranks of those rows.
    /// </summary>
    public static GridColumns Deduplicate(GridColumns held, GridRows rows)
    {
        if (held.AlignNewest || held.RowTimes is not null || held.HasRanksPerKey || !AreRegular(rows, held.PeriodMs))
            return held;
        var all = rows.Rows;
        var count = held.Count;
        var recordMs = all[0].RecordMs;
        var first = count - 1 - (held.EndLocalMs - all[0].LocalMs) / held.PeriodMs;
        if (held.PeriodLocalMs(0) + first * held.PeriodMs != all[0].LocalMs) return held;
        var isSame = new bool[all.Length];
        var known = Array.Empty<int>();
        var repeated = 0;
        for (var row = (int)Math.Max(0, Math.Min(-first, all.Length)); row < all.Length && first + row < count; row++)
        {
            if (!ReferenceEquals(all[row].Keys, known) && !HasSameKeys(held, rows, all[row].Keys)) continue;
            known = all[row].Keys;
            if (isSame[row] = Matches(held, (int)first + row, rows, all[row])) repeated++;
        }

        if (repeated == 0) return held;
        rows.Remove(isSame);
        var evicted = Math.Max(0, first + isSame.Length - count);
        if (held.Ranks is null && recordMs <= held.RecordMs) return recordMs < held.RecordMs ? held : held with { };
        // All rows that remain in the window were resent.
        if (held.Ranks is null && count - evicted == repeated) return held with { RecordMs = recordMs };
        var ranks = new long[count];
        var isNewer = false;
        for (var row = 0; row < count; row++)
        {
            ranks[row] = held.RankOf(row, 0);
            if (row < first || row >= first + isSame.Length || !isSame[row - first]) continue;
            var resentRank = GridRank.Of(held.RowTimeMs(row), recordMs, held.PeriodLocalMs(row));
            if (resentRank < ranks[row]) continue;
            ranks[row] = resentRank;
            isNewer = true;
        }

        return isNewer ? held with { RecordMs = 0, Ranks = ranks } : held;
    }

    // Returns true if the rows are exactly one period apart.
    private static bool AreRegular(GridRows rows, long period)
    {
        var all = rows.Rows;
        for (var row = 1; row < all.Length; row++)
            if (all[row].LocalMs != all[row - 1].LocalMs + period) return false;
        return true;
    }

    private static bool HasSameKeys(GridColumns held, GridRows rows, int[] keys)
    {
        if (keys.Length != held.Keys.Length) return false;
        for (var key = 0; key < keys.Length; key++)
            if (!rows.Keys.Spelling(keys[key]).AsSpan().SequenceEqual(held.Keys[key])) return false;
        return true;
    }

    private static bool Matches(GridColumns held, int at, GridRows rows, in GridRows.Row row)
    {
        var start = row.Start;
        var width = held.Keys.Length;
        foreach (var column in held.Keyed)
        {
            if (!column.Matches(at * width, rows.Numbers.Slice(start, width))) return false;
            start += width;
        }

        foreach (var column in held.Single)
            if (column is null ? !rows.Numbers[start++].IsMissing : !column.Matches(at, rows.Numbers.Slice(start++, 1))) return false;
        return true;
    }
}
