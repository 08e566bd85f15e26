using Analytics.Actors.Core.Records.Json;

namespace Analytics.Actors.Core.Windows.Grids;

/// <summary>Consecutive periods of a grid.</summary>
internal readonly record struct GridPart(GridColumns Grid, int First, int Count);

/// <summary>Consecutive rows of a column, and their place in another column.</summary>
/// <param name="Column">Null if all values are missing.</param>
/// <param name="Places">The index of each key in the other column, or -1 if it has none. Null if both have the same keys.</param>
internal readonly record struct ColumnPart(GridColumn? Column, int First, int Count, int To, int[]? Places);

/// <summary>Copies parts of grids into one grid, in blocks wherever the keys allow it.</summary>
internal static class GridParts
{
    /// <param name="parts">Consecutive periods, oldest first. The last part ends with the newest period of its grid.</param>
    /// <param name="count">The number of periods of the result. Those before the first part have no row.</param>
    /// <param name="withRanks">False to omit the times and the ranks of the rows.</param>
    public static GridColumns Join(GridPart[] parts, int count, byte[][] keys, bool withRanks)
    {
        var newest = parts[^1].Grid;
        var layout = new ColumnPart[parts.Length];
        for (int index = parts.Length - 1, to = count; index >= 0; index--)
        {
            to -= parts[index].Count;
            layout[index] = new ColumnPart(null, parts[index].First, parts[index].Count, to, PlacesOf(parts[index].Grid.Keys, keys));
        }
        var keyed = new GridColumn[newest.Keyed.Length];
        for (var series = 0; series < keyed.Length; series++)
            keyed[series] = GridColumn.Joined([.. layout.Select((part, index) => part with { Column = parts[index].Grid.Keyed[series] })], count, keys.Length);
        var single = new GridColumn?[newest.Single.Length];
        for (var series = 0; series < single.Length; series++)
        {
            ColumnPart[] columns = [.. layout.Select((part, index) => part with { Column = parts[index].Grid.Single[series], Places = null })];
            single[series] = GridColumn.Joined(columns, count, 1) is { IsEmpty: false } column ? column : null;
        }
        var joined = newest with { Count = count, Keys = keys, Keyed = keyed, Single = single, RowTimes = null, Ranks = null };
        return withRanks ? WithRanks(joined, parts, layout) : joined;
    }

    private static GridColumns WithRanks(GridColumns joined, GridPart[] parts, ColumnPart[] layout)
    {
        var slots = Array.Exists(parts, part => part.Grid.HasRanksPerKey) ? joined.Keys.Length + 1 : 1;
        var times = new long[joined.Count];
        var ranks = new long[joined.Count * slots];
        Array.Fill(times, GridColumns.NoRow);
        Array.Fill(ranks, GridRank.None);
        foreach (var ((grid, first, count), part) in parts.Zip(layout))
        {
            for (var row = 0; row < count; row++)
            {
                if (!grid.HasRow(first + row)) continue;
                times[part.To + row] = grid.RowTimeMs(first + row);
                CopyRanks(grid, first + row, part.Places, ranks.AsSpan((part.To + row) * slots, slots));
            }
        }
        return joined with
        {
            RowTimes = GridColumns.IrregularTimes(times, joined.EndLocalMs, joined.PeriodMs), Ranks = ranks, RecordMs = 0,
            OldestRowMs = Array.Find(times, time => time != GridColumns.NoRow),
            HasEarly = Array.Exists(parts, part => part.Grid.HasEarly) && GridPlacement.HaveEarly(times, joined.PeriodMs),
        };
    }

    private static void CopyRanks(GridColumns grid, int row, int[]? places, Span<long> ranks)
    {
        if (ranks.Length == 1)
        {
            ranks[0] = grid.RankOf(row, 0);
            return;
        }
        for (var key = 0; key < grid.Keys.Length; key++)
        {
            if (grid.HasNumber(row, key)) ranks[places?[key] ?? key] = grid.RankOf(row, key);
        }
        if (grid.HasSingleNumber(row)) ranks[^1] = grid.RankOf(row, grid.Keys.Length);
    }

    private static int[]? PlacesOf(byte[][] keys, byte[][] among)
    {
        if (GridColumns.AreSameKeys(keys, among)) return null;
        var places = among.Index().ToDictionary(key => key.Item, key => key.Index, ByBytes.Instance);
        return Array.ConvertAll(keys, key => places.GetValueOrDefault(key, -1));
    }
}
