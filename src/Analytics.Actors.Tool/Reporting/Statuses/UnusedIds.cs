using Analytics.Actors.Tool.Suggest.Sessions;

namespace Analytics.Actors.Tool.Reporting.Statuses;

/// <summary>Finds a column whose values distinguish connectors, although its name does not say so. Without it, their rows would be merged.</summary>
internal static class UnusedIds
{
    /// <summary>Returns the column that explains rows with the same time, and whether it certainly names connectors. Otherwise returns null.</summary>
    /// <param name="free">The columns that are neither the status nor the time.</param>
    public static (StatusColumn Column, bool IsProven)? Find(StatusPlace place, IReadOnlyList<StatusColumn> time, StatusColumn status, List<StatusColumn> free)
    {
        List<StatusColumn> used = [.. place.Columns];
        var rows = Enumerable.Range(0, time[0].Cells.Count).ToList();
        var repeats = CountRepeats();
        var candidates = free.Except(used).Where(MayIdentify);
        if (candidates.MinBy(column => (CountRepeats(column), !IsNamedAsId(column))) is { } best
            && repeats * 4 >= rows.Count && CountRepeats(best) * 10 <= repeats)
            return (best, IsNamedAsId(best) && (BelongsToOnePlace(best) || (CountRepeats(status) < repeats && !FollowsStatus(best))));
        return null;

        int CountKeys(StatusColumn[] columns) => rows.DistinctBy(row => KeyOf(row, columns)).Count();

        int CountRepeats(params StatusColumn[] further) => rows.Count - CountKeys([.. used, .. time, .. further]);

        bool BelongsToOnePlace(StatusColumn column) => CountKeys([.. used]) > 1 && CountKeys([.. used, column]) == CountKeys([column]);

        bool FollowsStatus(StatusColumn column) => CountKeys([column, status]) == CountKeys([column]);
    }

    /// <summary>Returns the unused columns that are named like an id. The first rows may show only one of their values.</summary>
    public static IEnumerable<StatusColumn> Named(StatusPlace place, List<StatusColumn> free) =>
        free.Except(place.Columns).Where(column => MayIdentify(column) && (IsNamedAsId(column) || column.Has(Hint.Site | Hint.Station)));

    private static string KeyOf(int row, IReadOnlyList<StatusColumn> columns) => string.Join('\n', columns.Select(column => column.Cells[row]));

    // The id of a connector is in nearly every row, and repeats.
    private static bool MayIdentify(StatusColumn column) => StatusPlace.MayIdentify(column) && !column.Has(Hint.Unrelated)
        && column.Values.Count * 10 >= column.Cells.Count * 9 && column.DistinctCount * 2 <= column.Values.Count;

    private static bool IsNamedAsId(StatusColumn column) => column.Has(Hint.Id | Hint.Gun | Hint.Charger)
        || column.HasWord("name", "serial", "side", "position", "point", "slot", "bay", "index", "ref", "reference");
}
