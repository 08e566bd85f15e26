namespace Analytics.Actors.Core.Windows.Grids;

/// <summary>
/// Orders conflicting writes to one cell of a merged grid. The row's event time decides first, then the record timestamp, and then the
/// position in the log. A rank packs both times into one number, relative to the cell's period.
/// </summary>
internal static class GridRank
{
    /// <summary>The rank of a cell that has never been written.</summary>
    public const long None = long.MinValue;

    /// <param name="rowMs">The row's event time, on the axis of its grid.</param>
    /// <param name="recordMs">The record timestamp, in Unix milliseconds.</param>
    /// <param name="placeMs">The position of the row's period on the axis.</param>
    public static long Of(long rowMs, long recordMs, long placeMs) => Of(After(rowMs, placeMs), After(recordMs, placeMs));

    /// <summary>Unpacks the row time and the record timestamp of a rank, both in milliseconds relative to the period.</summary>
    public static (int Row, int Record) Times(long rank) => ((int)((rank - (int)rank) >> 32), (int)rank);

    public static long Of(int row, int recordDelta) => ((long)row << 32) + recordDelta;

    /// <summary>Returns the ranks of placed rows in the format that <see cref="GridColumns"/> stores.</summary>
    public static (long RecordMs, long[]? Ranks) Of(GridRows rows, in GridPlacement places, long period, int[] columnOfKey, int keyCount)
    {
        var newest = places.Newest;
        var end = places.EndLocalMs;
        if (places.Others is null)
        {
            long? recordMs = null;
            var isOneRecord = true;
            foreach (var row in newest)
                if (row >= 0) isOneRecord &= (recordMs ??= rows.Rows[row].RecordMs) == rows.Rows[row].RecordMs;
            if (isOneRecord) return (recordMs ?? 0, null);
            var rowRanks = new long[newest.Length];
            for (var place = 0; place < newest.Length; place++) rowRanks[place] = newest[place] < 0 ? None : RankOf(newest[place], place);
            return (0, rowRanks);
        }

        var slots = keyCount + 1;
        var ranks = new long[newest.Length * slots];
        Array.Fill(ranks, None);
        foreach (var (row, place) in places.Others) Rank(row, place);
        for (var place = 0; place < newest.Length; place++)
            if (newest[place] >= 0) Rank(newest[place], place);
        return Shortened(ranks, slots);

        long RankOf(int row, int place) => Of(rows.Rows[row].LocalMs, rows.Rows[row].RecordMs, end - (newest.Length - 1 - place) * period);

        void Rank(int row, int place)
        {
            var rank = RankOf(row, place);
            var keys = rows.Rows[row].Keys;
            for (var i = 0; i < keys.Length; i++)
                if (rows.HasNumber(row, i)) ranks[place * slots + columnOfKey[keys[i]]] = rank;
            if (rows.HasNumber(row, keys.Length)) ranks[place * slots + keyCount] = rank;
        }
    }

    // If all cells of each period came from one row, one rank per period is enough.
    private static (long RecordMs, long[]? Ranks) Shortened(long[] ranks, int slots)
    {
        var rowRanks = new long[ranks.Length / slots];
        for (var row = 0; row < rowRanks.Length; row++)
        {
            rowRanks[row] = None;
            foreach (var rank in ranks.AsSpan(row * slots, slots))
            {
                if (rank == None || rank == rowRanks[row]) continue;
                if (rowRanks[row] != None) return (0, ranks);
                rowRanks[row] = rank;
            }
        }

        return (0, rowRanks);
    }

    private static int After(long ms, long placeMs) => (int)Math.Clamp(ms - placeMs, int.MinValue, int.MaxValue);
}
