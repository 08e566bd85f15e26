namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>Finds the rows that are read as data although they may be totals, whose label can be any text.</summary>
/// <param name="station">The index of the column with the station ids, if it is known.</param>
internal sealed class PossibleTotals(int? station)
{
    private const int NamesMax = 100_000;

    private readonly HashSet<string> names = new(StringComparer.Ordinal);
    private (string Name, bool IsNew, int Gaps) last = ("", false, 0);
    private int earlierGapsMax;

    public void Add(string[] cells)
    {
        var name = TotalsRows.NameOf(cells, station);
        earlierGapsMax = Math.Max(earlierGapsMax, last.Gaps);
        last = (name, !names.Contains(name), TotalsRows.CountGaps(cells));
        if (names.Count < NamesMax || TotalsRows.IsLabel(name)) names.Add(name);
    }

    /// <summary>Returns the names that are labels of totals, and the new name of a last row that has more gaps than all others.</summary>
    public IEnumerable<string> Find()
    {
        var labels = names.Where(TotalsRows.IsLabel);
        var isText = last.Name.Any(char.IsLetter) && !TotalsRows.HasDate(last.Name);
        var standsOut = last.IsNew && names.Count > 1 && last.Gaps > earlierGapsMax;
        return isText && standsOut ? labels.Union([last.Name]) : labels;
    }
}
