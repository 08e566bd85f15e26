using System.Runtime.CompilerServices;

namespace Analytics.Actors.Core.Windows.Grids;

/// <summary>
/// The fast path for merging rows into a grid, when each period can be taken whole from either the window or the new rows. This covers
/// appending an hour and resending a week. Merges that need individual numbers fall back to <see cref="GridColumns.Place"/>, which gives
/// the same result.
/// </summary>
internal static class GridSplice
{
    private const int RowsOnStack = 1_024;

    /// <summary>
    /// Merges the update into the window. Returns the same window if the update has nothing newer, or null if the rows must be placed
    /// again.
    /// </summary>
    [SkipLocalsInit]
    public static GridColumns? Join(GridColumns held, GridColumns update)
    {
        if (held.AlignNewest || held.HasEarly || update.HasEarly || held.Axis != update.Axis
            || held.HasRanksPerKey || update.HasRanksPerKey || !GridColumns.AreSameKeys(held.Keys, update.Keys)) return null;
        var count = held.Count;
        var end = Math.Max(held.EndLocalMs, update.EndLocalMs);
        var isUpdateFull = IsFull(update, held);
        var isHeldFull = IsFull(held, update);
        var from = count <= RowsOnStack ? stackalloc int[count] : new int[count];
        from.Fill(GridColumn.NoRow);
        var behind = (int)Math.Min((end - held.EndLocalMs) / held.PeriodMs, count);
        for (var row = behind; row < count; row++)
            if (held.HasRow(row)) from[row - behind] = row;
        var taken = 0;
        var first = count - update.Count - (end - update.EndLocalMs) / held.PeriodMs;
        for (var row = (int)Math.Min(update.Count, Math.Max(0, -first)); row < update.Count; row++)
        {
            if (!update.HasRow(row)) continue;
            ref var place = ref from[(int)first + row];
            if (place != GridColumn.NoRow)
            {
                var isNewer = update.RankOf(row, 0) >= held.RankOf(place, 0);
                if (!(isNewer ? isUpdateFull || Covers(update, row, held, place) : isHeldFull || Covers(held, place, update, row)))
                    return null;
                if (!isNewer) continue;
            }

            place = ~row;
            taken++;
        }

        if (taken == 0) return held;
        if (taken == count && update.Count == count) return update;
        return Spliced(held, update, from, end);
    }

    [SkipLocalsInit]
    private static GridColumns? Spliced(GridColumns held, GridColumns update, ReadOnlySpan<int> from, long end)
    {
        var keyed = new GridColumn[held.Keyed.Length];
        for (var series = 0; series < keyed.Length; series++)
        {
            if (GridColumn.Spliced(held.Keyed[series], update.Keyed[series], from, held.Keys.Length) is not { } column) return null;
            keyed[series] = column;
        }

        var single = new GridColumn?[held.Single.Length];
        for (var series = 0; series < single.Length; series++)
        {
            if (held.Single[series] is null && update.Single[series] is null) continue;
            if (GridColumn.Spliced(held.Single[series], update.Single[series], from, 1) is not { } column) return null;
            single[series] = column.IsEmpty ? null : column;
        }

        var times = from.Length <= RowsOnStack ? stackalloc long[from.Length] : new long[from.Length];
        var ranks = GC.AllocateUninitializedArray<long>(from.Length);
        var oldest = long.MaxValue;
        for (var row = 0; row < from.Length; row++)
        {
            times[row] = GridColumns.NoRow;
            ranks[row] = GridRank.None;
            if (from[row] == GridColumn.NoRow) continue;
            var (source, at) = from[row] < 0 ? (update, ~from[row]) : (held, from[row]);
            times[row] = source.RowTimeMs(at);
            ranks[row] = source.RankOf(at, 0);
            oldest = Math.Min(oldest, times[row]);
        }

        var isOneRecord = held.Ranks is null && update.Ranks is null && held.RecordMs == update.RecordMs;
        return new GridColumns
        {
            Axis = held.Axis, EndLocalMs = end, AlignNewest = false, Ends = held.Ends, Count = from.Length, OldestRowMs = oldest,
            WithT = (update.EndLocalMs >= held.EndLocalMs ? update : held).WithT, Keys = held.Keys,
            RowTimes = GridColumns.IrregularTimes(times, end, held.PeriodMs),
            Keyed = keyed, Single = single, RecordMs = isOneRecord ? held.RecordMs : 0, Ranks = isOneRecord ? null : ranks,
        };
    }

    // Returns true if the grid has a number in every column that the other grid can have.
    private static bool IsFull(GridColumns grid, GridColumns other)
    {
        foreach (var column in grid.Keyed)
            if (column.HasMissing()) return false;
        for (var series = 0; series < grid.Single.Length; series++)
            if (grid.Single[series] is { } column ? column.HasMissing() : other.Single[series] is not null) return false;
        return true;
    }

    // True if replacing the older row loses none of its numbers.
    private static bool Covers(GridColumns newer, int row, GridColumns older, int olderRow)
    {
        for (var series = 0; series < newer.Keyed.Length; series++)
            if (!Covers(newer.Keyed[series], row, older.Keyed[series], olderRow)) return false;
        for (var series = 0; series < newer.Single.Length; series++)
            if (!Covers(newer.Single[series], row, older.Single[series], olderRow)) return false;
        return true;
    }

    private static bool Covers(GridColumn? newer, int row, GridColumn? older, int olderRow)
    {
        if (older is null || newer?.HasMissing() == false) return true;
        for (var i = 0; i < older.Width; i++)
            if ((newer is null || newer.IsMissing(row * older.Width + i)) && !older.IsMissing(olderRow * older.Width + i)) return false;
        return true;
    }
}
