using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Records.Timestamps;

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

    /// <summary>Returns the label of a row of totals, or null. A row with a time or without gaps is data, because a station may be called Total.</summary>
    /// <param name="station">The index of the column with the station ids, if it is known.</param>
    public static string? LabelOf(string[] cells, int? station)
    {
        var label = NameOf(cells, station);
        return IsLabel(label) && CountGaps(cells) > 0 && !Array.Exists(cells, HasDate) ? label : null;
    }

    /// <summary>Returns the station of a row, or else its first value.</summary>
    public static string NameOf(string[] cells, int? station) =>
        station is { } index && cells[index].Length > 0 ? cells[index] : Array.Find(cells, cell => cell.Length > 0) ?? "";

    public static bool IsLabel(string cell) => Labels.Contains(cell.Trim().TrimEnd(':', '：'));

    /// <summary>Counts the cells that are empty or have only a dash.</summary>
    public static int CountGaps(string[] cells) => cells.Count(cell => cell.AsSpan().Trim(" -–—").IsEmpty);

    public static bool HasDate(string cell)
    {
        var json = JsonBuilder.Quote(cell);
        return EventTime.TryRead(json, isDayFirst: true, out _) || EventTime.TryRead(json, isDayFirst: false, out _);
    }
}
