using Analytics.Actors.Core.Literals;
using Analytics.Actors.Node.Texts;
using Analytics.Actors.Tool.RecordFiles;
using Analytics.Actors.Tool.Suggest;
using Analytics.Actors.Tool.Suggest.Sessions;

namespace Analytics.Actors.Tool.Reporting.Statuses;

/// <summary>A column of a table that may be a history of statuses, with the cells of the first rows.</summary>
/// <param name="cells">One entry per row. A missing value is empty.</param>
internal sealed class StatusColumn(string name, string[] cells)
{
    private readonly List<string> words = FieldNameHints.Words(name);

    // A compound may be written apart, as in charge_box_id.
    private readonly Hint hints = SessionWords.Of(name) | (SessionWords.Of(FieldNameHints.Plain(name)) & Hint.Charger);
    private bool? hasTimes, hasWholeNumbers;

    public string Name => name;

    /// <summary>The name for messages.</summary>
    public string Label => $"\"{TableColumn.Shorten(name)}\"";

    public IReadOnlyList<string> Cells => cells;

    public List<string> Values { get; } = [.. cells.Where(cell => cell.Length > 0)];

    public int DistinctCount => Values.Distinct().Count();

    /// <summary>True if the values are times. A number is a time only if it has the size of a Unix time, and the name agrees.</summary>
    public bool HasTimes => hasTimes ??= Mostly(cell => TimeColumn.LooksLikeTime(cell)
        && (TimeParts.ReadNumber(cell) is not { } number || (number >= 1e9 && (Has(Hint.Time) || FieldNameHints.IsTime(name)))));

    public bool HasWholeNumbers => hasWholeNumbers ??= Values.TrueForAll(cell => Numbering.WithoutFraction(cell).All(char.IsAsciiDigit));

    /// <summary>Returns the text of a cell. It is empty for a placeholder such as NULL.</summary>
    public static string Clean(string cell) => CsvText.WithoutFormula(cell).Trim() is var text && !TimeParts.IsMissing(text) ? text : "";

    public bool Has(Hint any) => (hints & any) != 0;

    public bool HasWord(params string[] any) => words.Exists(any.Contains);

    /// <summary>Returns true if a word of the name contains one of the stems.</summary>
    public bool HasStem(params string[] any) => words.Exists(word => any.Any(stem => word.Contains(stem, StringComparison.Ordinal)));

    /// <summary>Returns true if more than half of the values pass a test.</summary>
    public bool Mostly(Func<string, bool> test) => Values.Count(test) * 2 > Values.Count;
}
