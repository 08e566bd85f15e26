namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>Recognizes the rows of totals that spreadsheets and reports put below their data.</summary>
internal static class TotalsRows
{
    public const string Kind = "totals";

    private static readonly HashSet<string> Labels = new(StringComparer.OrdinalIgnoreCase)
    {
        "total", "totals", "grand total", "subtotal", "sum", "summe", "gesamt", "gesamtsumme", "gesamtergebnis", "totaal", "totale", "totalt",
        "total général", "total general", "suma", "razem", "итого", "合计", "总计", "小计", "汇总", "合計", "總計", "합계",
    };

    /// <summary>Returns the label of a row of totals, or null. A row with a time is data, because a station may be called Total.</summary>
    /// <param name="station">The index of the column with the station ids, if it is known.</param>
    public static string? LabelOf(string[] cells, int? station)
    {
        var label = station is { } index && cells[index].Length > 0 ? cells[index] : Array.Find(cells, cell => cell.Length > 0);
        if (label is null || !Labels.Contains(label.Trim().TrimEnd(':', '：'))) return null;
        return Array.Exists(cells, HasDate) ? null : label;
    }

    private static bool HasDate(string cell) =>
        Core.Records.Timestamps.EventTime.TryRead(Core.Records.Json.JsonBuilder.Quote(cell), isDayFirst: true, out _);
}
