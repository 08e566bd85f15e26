using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.Reporting;

/// <summary>Prints the offline limits of chargers and the warnings about their uptime. Chargers with equal values share a row.</summary>
internal static class OfflineLimitTable
{
    private const int RowsMax = 10, NamesMax = 3;

    /// <param name="columns">The headings of the limit, its source, the warnings and the chargers.</param>
    /// <param name="chargers">A limit of 0 is not known.</param>
    public static string Render(
        IReadOnlyList<string> columns, IEnumerable<(string Id, long LimitMs, string Source, string Warnings)> chargers, int? width = null)
    {
        // The least reliable figures come first.
        var groups = chargers.OrderBy(charger => charger.Warnings.Length == 0).ThenByDescending(charger => charger.LimitMs)
            .ThenBy(charger => charger.Id, StringComparer.Ordinal)
            .GroupBy(charger => (Limit: ReportFormat.Duration(charger.LimitMs), charger.Source, charger.Warnings), charger => charger.Id)
            .ToList();
        var table = Tables.Render(columns, groups.Take(RowsMax).Select(group => (string[])
            [group.Key.Limit, group.Key.Source, group.Key.Warnings.Length == 0 ? "-" : group.Key.Warnings, Names([.. group])]), width);
        var omitted = groups.Skip(RowsMax).Sum(group => group.Count());
        return omitted == 0 ? table : $"{table}\nPass --json for the other {ReportFormat.Count(omitted, "charger")}.";

        string Names(List<string> ids) => ids.Count <= NamesMax ? string.Join(", ", ids)
            : groups.Count == 1 ? $"all {ReportFormat.Count(ids.Count)}"
            : $"{string.Join(", ", ids.Take(NamesMax))} and {ReportFormat.Count(ids.Count - NamesMax)} more";
    }
}
