using System.Text.RegularExpressions;
using Analytics.Actors.Core.Literals;
using Analytics.Actors.Core.Times;
using static System.FormattableString;

namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>
/// Presents a table without the error values of spreadsheets, such as <c>#N/A</c>. A formula that is filled down below the data leaves rows with nothing
/// else, and these rows are skipped. The first complete reading warns about both.
/// </summary>
internal sealed partial class CleanedTable(ITable source, FileSettings settings) : ITable
{
    private bool hasWarned;

    public string Name => source.Name;
    public IReadOnlyList<(string Name, CellType Type)> Columns => source.Columns;
    public bool SuggestsDecimalPoint => source.SuggestsDecimalPoint;

    public static bool IsError(string cell) => cell is ['#' or 'E', _, _, ..] && ErrorValue().IsMatch(cell);

    /// <summary>Returns true for a row that has an error value, and otherwise only placeholders and empty cells.</summary>
    public static bool IsLeftover(string[] cells) =>
        Array.Exists(cells, IsError) && Array.TrueForAll(cells, cell => IsError(cell) || TimeParts.IsMissing(cell));

    public LocalClock? FindZone() => source.FindZone();

    public IEnumerable<TableRow> Rows()
    {
        var leftovers = new Tally();
        var errors = new Tally();
        foreach (var row in source.Rows())
        {
            var column = Array.FindIndex(row.Cells, IsError);
            if (column < 0)
            {
                yield return row;
                continue;
            }

            var isLeftover = IsLeftover(row.Cells);
            (isLeftover ? leftovers : errors).Add(row, column);
            if (!isLeftover) yield return row with { Cells = Array.ConvertAll(row.Cells, cell => IsError(cell) ? "" : cell) };
        }

        if (hasWarned) yield break;
        hasWarned = true;
        Warn("leftover-rows", "Rows with only error values", leftovers, "They were skipped.");
        Warn("error-values", "Rows with an error value", errors, "These cells are read as empty.");
    }

    private void Warn(string kind, string subject, Tally tally, string effect)
    {
        if (tally.Count == 0) return;
        var column = TableColumn.Shorten(Columns.ElementAtOrDefault(tally.Column).Name ?? "");
        var cell = TableColumn.Shorten(tally.First.Cells[tally.Column]);
        settings.Warn(kind, Invariant($"{subject}: {tally.Count:N0}, first at {Name}:{tally.First.Line} ({cell} in column \"{column}\"). {effect}"));
    }

    // Spreadsheets translate the errors, as in #WERT!, #¡VALOR! and #Н/Д. A column that is too narrow shows ####. LibreOffice also has numbered errors.
    [GeneratedRegex(@"^(?:#[¡¿]?\p{Lu}[\p{Lu}0/_. ]{1,30}[!?]|#(?:N/[ABD]|NV|I/T|Н/Д|Δ/Υ|YOK|HIÁNYZIK|NENÍ_K_DISPOZICI|GETTING_DATA)|#{3,}|Err:5[0-9]{2})$")]
    private static partial Regex ErrorValue();

    private sealed class Tally
    {
        public long Count { get; private set; }
        public TableRow First { get; private set; }
        public int Column { get; private set; }

        public void Add(TableRow row, int column)
        {
            if (++Count > 1) return;
            First = row;
            Column = column;
        }
    }
}
