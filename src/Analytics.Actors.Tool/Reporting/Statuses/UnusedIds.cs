using Analytics.Actors.Tool.Suggest.Sessions;

namespace Analytics.Actors.Tool.Reporting.Statuses;

/// <summary>Finds a column whose values distinguish connectors, although its name does not say so. Without it, their rows would be merged.</summary>
internal static class UnusedIds
{
    /// <summary>Returns the column, and whether rows with the same time prove it. Returns null if there is no such column.</summary>
    /// <param name="free">The columns that are neither the status nor the time.</param>
    public static (StatusColumn Column, bool IsProven)? Find(StatusPlace place, IReadOnlyList<StatusColumn> time, StatusColumn status, List<StatusColumn> free)
    {
        List<StatusColumn> used = [.. place.Station, .. new[] { place.Gun, place.Plug }.OfType<StatusColumn>()];
        var rows = Enumerable.Range(0, time[0].Cells.Count).OrderBy(row => KeyOf(row, time), StringComparer.Ordinal).ToList();
        var connectors = rows.GroupBy(row => KeyOf(row, used)).ToList();
        var repeats = CountRepeats();
        var candidates = free.Except(used).Where(column => MayIdentify(column) && connectors.Exists(same => Alternates(column, same))).ToList();
        if (candidates.MinBy(column => (CountRepeats(column), !IsNamedAsId(column))) is { } best
            && repeats * 4 >= rows.Count && CountRepeats(best) * 10 <= repeats)
            return (best, IsNamedAsId(best) && (BelongsToOnePlace(best) || (CountRepeats(status) < repeats && !FollowsStatus(best))));
        return candidates.Find(IsNamedAsId) is { } named ? (named, false) : null;

        int CountKeys(StatusColumn[] columns) => rows.DistinctBy(row => KeyOf(row, columns)).Count();

        int CountRepeats(params StatusColumn[] further) => rows.Count - CountKeys([.. used, .. time, .. further]);

        bool BelongsToOnePlace(StatusColumn column) => connectors.Count > 1 && CountKeys([.. used, column]) == CountKeys([column]);

        bool FollowsStatus(StatusColumn column) => CountKeys([column, status]) == CountKeys([column]);
    }

    private static string KeyOf(int row, IReadOnlyList<StatusColumn> columns) => string.Join('\n', columns.Select(column => column.Cells[row]));

    // The id of a connector is in nearly every row, and repeats.
    private static bool MayIdentify(StatusColumn column) => StatusPlace.MayIdentify(column) && !column.Has(Hint.Unrelated)
        && column.Values.Count * 10 >= column.Cells.Count * 9 && column.DistinctCount * 2 <= column.Values.Count;

    private static bool IsNamedAsId(StatusColumn column) => column.Has(Hint.Id | Hint.Gun | Hint.Charger)
        || column.HasWord("name", "serial", "side", "position", "point", "slot", "bay", "index", "ref", "reference");

    // An id that was replaced does not return.
    private static bool Alternates(StatusColumn column, IEnumerable<int> rows)
    {
        var values = rows.Select(row => column.Cells[row]).Where(cell => cell.Length > 0).ToList();
        return values.Zip(values.Skip(1)).Count(pair => pair.First != pair.Second) >= Math.Max(2, values.Distinct().Count());
    }
}
