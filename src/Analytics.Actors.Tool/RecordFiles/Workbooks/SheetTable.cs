using System.Text;
using System.Text.RegularExpressions;
using Analytics.Actors.Core.Literals;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Texts;
using static System.FormattableString;

namespace Analytics.Actors.Tool.RecordFiles.Workbooks;

/// <summary>Reads one worksheet of an Excel workbook. It skips title rows, empty rows and repeated headers. A formula gives its saved result.</summary>
internal sealed partial class SheetTable : ITable
{
    private const int FormulaWarningsMax = 10;

    private readonly FileSettings settings;
    private readonly SheetSurvey survey;

    // The position in the table of each column of the sheet. A column that is empty in the first rows has no name, so the table omits it.
    private readonly Dictionary<int, int> positions;
    private readonly CsvRow header;
    private readonly HashSet<int> energyColumns;
    private readonly HashSet<int> warnedColumns = [];

    // An .xls file needs Windows-1252, and an XML part may declare any encoding.
    static SheetTable() => Encoding.RegisterProvider(CodePagesEncodingProvider.Instance);

    /// <param name="isField">Returns true for a name that the pipeline reads. Such names identify the header.</param>
    public SheetTable(InputFile file, Func<string, bool> isField, FileSettings settings)
    {
        Name = file.Name;
        this.settings = settings;
        survey = Guarded(() => Choose(ReadSheets(file.Decompressed())));
        if (!settings.HasOptions) Name = $"{Name}#{survey.Sheet.Name}";
        var sample = MergedCells.Fill(SheetRows(), survey.Merged, _ => false).Take(TableHeader.SampleRows).ToList();
        positions = sample.SelectMany(row => row.Cells).Select(cell => cell.Column).Distinct().Order().Index()
            .ToDictionary(column => column.Item, column => column.Index);
        var rows = sample.ConvertAll(ToTableRow).FindAll(row => !CleanedTable.IsLeftover(row.Values));
        header = rows.Count == 0 ? new CsvRow(0, 0, [])
            : TableHeader.MostNamed(rows, isField) is { Fields: > 1 } named ? named.Row
            : TableHeader.FirstFullRow(rows);
        Columns = [.. header.Values.Select(name => (TableHeader.OneLine(name), CellType.Unknown))];
        energyColumns = [.. positions.Keys.Where(column => EnergyName().IsMatch(TopicFields.Simplify(NameOf(column))))];
        WarnOfFormulas();
        if (rows.Count == 0) throw new BadArgumentsException($"{Name}: the sheet is empty. A table needs a header with the names of its columns.");
        if (survey.Rows * Columns.Count > WorkbookLimits.CellsMax)
            throw WorkbookLimits.Exceeded(Name, $"{survey.Rows:N0} rows of {Columns.Count:N0} columns exceed the limit of {WorkbookLimits.CellsMax:N0} cells");
    }

    public string Name { get; }
    public IReadOnlyList<(string Name, CellType Type)> Columns { get; }
    public bool SuggestsDecimalPoint => true;

    public IEnumerable<TableRow> Rows()
    {
        var length = 0L;
        foreach (var row in MergedCells.Fill(DataRows(), survey.Merged, energyColumns.Contains).Select(ToTableRow))
        {
            // The survey counts the text of a merged range only once.
            length += row.Values.Sum(value => (long)value.Length);
            WorkbookLimits.CheckText(Name, length);
            if (row.Values.AsSpan().ContainsAnyExcept("") && !row.Values.AsSpan().SequenceEqual(header.Values)) yield return new TableRow(row.Line, row.Values);
        }
    }

    private List<Sheet> ReadSheets(Stream content)
    {
        content.Position = 0;
        var isArchive = content.ReadByte() == 'P';
        content.Position = 0;
        var sheets = isArchive ? XlsxWorkbook.Read(Name, content, settings.Cancellation) : XlsWorkbook.Read(Name, content, settings.Cancellation);
        return sheets.Count > 0 ? sheets : throw new InvalidDataException("it has no sheet");
    }

    private SheetSurvey Choose(List<Sheet> sheets)
    {
        if (settings.Sheet is { } wanted)
        {
            return new SheetSurvey(Name, sheets.Find(other => other.Name.Equals(wanted, StringComparison.OrdinalIgnoreCase))
                ?? throw new BadArgumentsException((settings.HasOptions ? $"--sheet {wanted}: {Name} has no such sheet." : $"{Name} has no sheet \"{wanted}\".")
                    + $" Its sheets are {Names(sheets)}."));
        }

        var surveys = sheets.ConvertAll(sheet => new SheetSurvey(Name, sheet));
        var filled = surveys.Where(other => other.Rows > 0).OrderByDescending(other => other.Sheet.IsVisible).ThenByDescending(other => other.FilledRows)
            .ToList();
        if (filled.FindAll(other => other.Sheet.IsVisible && settings.FitsSheet(other.Sheet.Name)) is [var fitting]) return fitting;
        if (filled.Count > 1)
        {
            settings.Warn("other-sheets", $"{Name}: only the largest sheet is read, {Names([filled[0].Sheet])}. To read one of the others, "
                + $"{(settings.HasOptions ? "pass --sheet" : "append # and its name to the path")}: {Names(filled.Skip(1).Select(other => other.Sheet))}.");
        }

        return filled.FirstOrDefault(surveys[0]);

        static string Names(IEnumerable<Sheet> listed) => string.Join(", ", listed.Select(other => $"\"{TableColumn.Shorten(other.Name)}\""));
    }

    private IEnumerable<SheetRow> SheetRows()
    {
        using var rows = survey.Sheet.Read(_ => { }).GetEnumerator();
        while (Guarded(rows.MoveNext))
            if (rows.Current.Cells.Exists(cell => cell.Text.Length > 0)) yield return rows.Current;
    }

    private IEnumerable<SheetRow> DataRows()
    {
        foreach (var row in SheetRows().Where(row => row.Line > header.Line))
        {
            // The limit for cells counts only the columns of the table, so merged cells in other columns must cause no work.
            var used = row with { Cells = row.Cells.FindAll(cell => positions.ContainsKey(cell.Column)) };
            WarnOfMergedNumbers(used);
            yield return used;
        }
    }

    private CsvRow ToTableRow(SheetRow row)
    {
        var values = new string[positions.Count];
        Array.Fill(values, "");
        foreach (var cell in row.Cells)
            if (positions.TryGetValue(cell.Column, out var position)) values[position] = cell.Text;
        return new CsvRow(row.Line, row.Line, values);
    }

    private string NameOf(int column) => header.Values.ElementAtOrDefault(positions.GetValueOrDefault(column, -1)) ?? "";

    private string Describe(int column, int line) =>
        CellAddress.Format(column, line) + (NameOf(column) is { Length: > 0 } name ? $" (\"{TableColumn.Shorten(name)}\")" : "");

    private void WarnOfFormulas()
    {
        foreach (var (column, (line, count)) in survey.Formulas.OrderBy(entry => entry.Key).Take(FormulaWarningsMax))
        {
            settings.Warn("formula-without-result", $"{Name}: the formula in {Describe(column, line)} has no saved result, so the cell is empty or 0. "
                + Invariant($"Such formulas in this column: {count:N0}. Open the workbook in a spreadsheet, recalculate it, and save it."));
        }
    }

    // A merged number may be an id, which holds for each row of its range, or the total of these rows.
    private void WarnOfMergedNumbers(SheetRow row)
    {
        foreach (var (column, text, _) in row.Cells)
        {
            if (!survey.Merged.TryGetValue((column, row.Line), out var lastLine) || TimeParts.ReadNumber(text) is null || !warnedColumns.Add(column)) continue;
            var effect = energyColumns.Contains(column) ? "counts only in the first of these rows" : "applies to each of these rows";
            settings.Warn("merged-cells", $"{Name}: the number in {Describe(column, row.Line)} is merged down to "
                + Invariant($"row {lastLine}, and {effect}. If that is wrong, unmerge the cells of this column and enter a value in each row."));
        }
    }

    private T Guarded<T>(Func<T> read)
    {
        try
        {
            return read();
        }
        // A damaged file causes exceptions of many types.
        catch (Exception cause) when (cause is not (OperationCanceledException or BadArgumentsException))
        {
            throw new BadArgumentsException(
                $"{Name} is damaged, or is not an Excel workbook ({TableColumn.Shorten(cause.Message)}). Save the sheet as CSV, or extract the archive.");
        }
    }

    [GeneratedRegex("KWH|WH$|ENERG|CONSUM|CONSOMM|VERBRAUCH|VERBRUIK|LADEMENGE|[电電]力?量|[충전력]량")]
    private static partial Regex EnergyName();
}
