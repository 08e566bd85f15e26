using Analytics.Actors.Core.Charging.Uptime;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Texts;
using Analytics.Actors.Tool.RecordFiles;
using Analytics.Actors.Tool.Suggest.Sessions;
using static System.FormattableString;
using static Analytics.Actors.Core.Charging.Uptime.FleetTableReader;

namespace Analytics.Actors.Tool.Reporting.Fleet;

/// <summary>Reads the table of chargers or of excluded periods, and gives its columns and times their standard form.</summary>
internal static class FleetTableFile
{
    private const string Advice = "Name the columns \"charger\" and \"site\" in the first row.";

    private static readonly (string Alias, string Name)[] TimeAliases = [("start", From), ("to", Until), ("end", Until)];
    private static readonly (string Alias, string Name)[] FilterAliases = [("station", Site), ("gun", Connector)];

    /// <param name="key">The table's key in the section <c>fleet</c>.</param>
    /// <exception cref="BadArgumentsException">The file is not such a table.</exception>
    public static TextTable Read(string path, string key, FileSettings settings)
    {
        using var file = InputFile.Open(path, null);
        // A table with a single entry has too few rows to be recognized as CSV.
        var format = file.Format() is (FileFormat.Parquet or FileFormat.Workbook) and var binary ? binary : FileFormat.Csv;
        var table = file.Table(format, name => name.ToLowerInvariant() is Charger or Site or From or Until or Replaces, settings);
        List<string> names = [.. table.Columns.Select(column => column.Name.Trim())];
        Rename(names, TimeAliases);
        if (key == FleetSection.Chargers) NameChargerColumns(table.Name, names);
        else Rename(names, FilterAliases);

        List<(long Line, string[] Cells)> rows = [];
        foreach (var (line, cells) in table.Rows())
        {
            settings.Cancellation.ThrowIfCancellationRequested();
            var values = Array.ConvertAll(cells, cell => CsvText.WithoutFormula(cell).Trim());
            if (Array.Exists(values, value => value.Length > 0)) rows.Add((line, values));
        }

        RequireWholeIds(table.Name, rows, ColumnsOf(names, Charger, Replaces));
        NormalizeTimes(table.Name, rows, ColumnsOf(names, From, Until), settings.IsDayFirst);
        return new TextTable(table.Name, names, rows.ConvertAll(row => new TextRow(row.Line, row.Cells)));
    }

    private static List<int> ColumnsOf(List<string> names, params string[] wanted) =>
        [.. Enumerable.Range(0, names.Count).Where(index => wanted.Contains(names[index], StringComparer.OrdinalIgnoreCase))];

    private static IEnumerable<(long Line, string[] Cells, int Column)> CellsOf(List<(long Line, string[] Cells)> rows, List<int> columns) =>
        from row in rows
        from column in columns
        where row.Cells.ElementAtOrDefault(column) is { Length: > 0 }
        select (row.Line, row.Cells, column);

    private static void RequireWholeIds(string file, List<(long Line, string[] Cells)> rows, List<int> columns)
    {
        foreach (var (line, cells, column) in CellsOf(rows, columns).Where(cell => CsvText.IsRounded(cell.Cells[cell.Column])))
        {
            throw new BadArgumentsException(Invariant(
                $"{file}:{line}: A spreadsheet has rounded the id {cells[column]}. Format the column as text, and enter the ids again."));
        }
    }

    // Both columns together show whether the day or the month comes first.
    private static void NormalizeTimes(string file, List<(long Line, string[] Cells)> rows, List<int> columns, bool? isDayFirst)
    {
        var times = new TimeColumn(isDayFirst);
        foreach (var (line, cells, column) in CellsOf(rows, columns)) times.Observe(cells[column], line);
        if (times.Problem is var (problemLine, text))
            throw new BadArgumentsException(Invariant($"{file}:{problemLine}: {text.Split(". ")[0]}. Write all dates as yyyy-MM-dd."));
        foreach (var (_, cells, column) in CellsOf(rows, columns)) cells[column] = times.Normalize(cells[column]);
    }

    private static void Rename(List<string> names, (string Alias, string Name)[] aliases)
    {
        foreach (var (alias, name) in aliases)
        {
            if (ColumnsOf(names, alias) is [var column] && ColumnsOf(names, name).Count == 0) names[column] = name;
        }
    }

    // A "station" is the site in the file of a lookup, and the charger in the CSV files of a report.
    private static void NameChargerColumns(string file, List<string> names)
    {
        var dated = ColumnsOf(names, From, Until, Replaces);
        var site = Find(Site, -1, Hint.Site);
        var charger = Find(Charger, site, Hint.Charger, site >= 0 ? Hint.Station : Hint.Id, Hint.Id);
        if (site < 0 && charger >= 0) site = Find("station", charger, Hint.Station);
        var needsNoSite = ColumnsOf(names, Charger).Count > 0 || dated.Count > 0;
        var isSettled = charger >= 0 && (site >= 0 || needsNoSite);
        if (!isSettled) (charger, site) = ByPosition();
        names[charger] = Charger;
        if (site >= 0) names[site] = Site;

        (int Charger, int Site) ByPosition()
        {
            // A row that is taken for the header would be lost without a warning.
            if (names is [var first, _] && first.Any(char.IsAsciiDigit) && site < 0)
                throw new BadArgumentsException($"{file} begins with the entry \"{first}\" and not with a header. {Advice}");
            if (names.Count != 2 || dated.Count > 0) throw Undecided();
            return site == 0 || charger == 1 ? (1, 0) : (0, 1);
        }

        // The exact name wins. Otherwise the first hint that fits a column decides, and it must fit only one.
        int Find(string exact, int except, params Hint[] hints)
        {
            var others = Enumerable.Range(0, names.Count).Except([except, .. dated]).ToList();
            var found = hints.Select(hint => others.FindAll(index => (SessionWords.Of(names[index]) & (hint | Hint.Property)) == hint))
                .Prepend(others.FindAll(index => names[index].Equals(exact, StringComparison.OrdinalIgnoreCase)))
                .FirstOrDefault(columns => columns.Count > 0);
            return found switch { null => -1, [var only] => only, _ => throw Undecided() };
        }

        BadArgumentsException Undecided() => new($"Cannot find the chargers and the sites in {file}, whose columns are "
            + $"{string.Join(", ", names.Select(name => $"\"{TableColumn.Shorten(name)}\""))}. {Advice}");
    }
}
