using System.Text.RegularExpressions;
using Analytics.Actors.Charging.Uptime;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Literals;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Configuration.PipelineTables;
using Analytics.Actors.Node.Texts;
using Analytics.Actors.Tool.RecordFiles;
using static System.FormattableString;
using static Analytics.Actors.Charging.Uptime.FleetTableReader;
using static Analytics.Actors.Tool.Reporting.Fleet.FleetColumns;

namespace Analytics.Actors.Tool.Reporting.Fleet;

/// <summary>Reads the table of chargers or of excluded periods, and gives its columns and cells their standard form.</summary>
internal sealed partial class FleetTableFile
{
    private readonly string name;
    private readonly List<string> names;
    private readonly List<(long Line, string[] Cells)> rows = [];

    private FleetTableFile(ITable table, CancellationToken cancellation)
    {
        name = table.Name;
        names = [.. table.Columns.Select(column => column.Name.Trim())];
        foreach (var (line, cells) in table.Rows())
        {
            cancellation.ThrowIfCancellationRequested();
            var values = Array.ConvertAll(cells, cell => CsvText.WithoutFormula(cell).Trim());
            if (Array.Exists(values, value => value.Length > 0)) rows.Add((line, values));
        }
    }

    /// <param name="path">The file, optionally followed by <c>#</c> and the name of a sheet.</param>
    /// <param name="key">The table's key in the section <c>fleet</c>.</param>
    /// <exception cref="BadArgumentsException">The file is not such a table.</exception>
    public static TextTable Read(string path, string key, FileSettings settings)
    {
        var (filePath, sheet) = FleetFiles.Split(path);
        var hasPeriods = key == FleetSection.Excluded;
        using var file = InputFile.Open(filePath, null);
        file.HasOptions = false;
        // A table with a single entry has too few rows to be recognized as CSV.
        var format = file.Format() is (FileFormat.Parquet or FileFormat.Workbook) and var binary ? binary : FileFormat.Csv;
        if (sheet is not null && format != FileFormat.Workbook)
            throw new BadArgumentsException($"{filePath} is not an Excel workbook, so it has no sheet. Remove \"#{sheet}\".");
        var reading = settings with { Sheet = sheet, HasOptions = false, FitsSheet = (hasPeriods ? PeriodSheet() : ChargerSheet()).IsMatch };
        var table = new FleetTableFile(
            file.Table(format, column => column.ToLowerInvariant() is Charger or Site or From or Until or Replaces, reading), settings.Cancellation);
        return table.Normalize(hasPeriods, settings);
    }

    private TextTable Normalize(bool hasPeriods, FileSettings settings)
    {
        var clocks = NameTimes(names, hasPeriods, ValuesOf);
        if (hasPeriods) NamePeriodColumns(names, column => ValuesOf(column).Count == rows.Count);
        else NameChargerColumns(name, names);

        // Without its site or its charger, a period would apply to more connectors. Such a placeholder stays, and matches nothing.
        foreach (var (_, cells, column) in CellsOf([.. ColumnsOf(names, From, Until, Replaces, Connector), .. clocks.Select(pair => pair.Clock)]))
            if (IsNull(cells[column])) cells[column] = "";
        RequireWholeIds();
        foreach (var column in ColumnsOf(names, Charger, Replaces, Site)) RemoveFractions(column);
        NormalizeTimes(settings.IsDayFirst);
        foreach (var (date, clock) in clocks) AddClock(date, clock);
        WarnOfSpellings(settings);
        return new TextTable(name, names, rows.ConvertAll(row => new TextRow(row.Line, row.Cells)));
    }

    // Programs write these for an empty cell. What a person means by N/A is not known.
    private static bool IsNull(string cell) => cell.ToUpperInvariant() is "NAN" or "NAT" or "NULL" or "NONE" or "<NA>" or "\\N";

    private List<string> ValuesOf(int column) => [.. CellsOf([column]).Select(cell => cell.Cells[column]).Where(cell => !IsNull(cell))];

    private IEnumerable<(long Line, string[] Cells, int Column)> CellsOf(List<int> columns) =>
        from row in rows
        from column in columns
        where row.Cells.ElementAtOrDefault(column) is { Length: > 0 }
        select (row.Line, row.Cells, column);

    private void RequireWholeIds()
    {
        foreach (var (line, cells, column) in CellsOf(ColumnsOf(names, Charger, Replaces)).Where(cell => CsvText.IsRounded(cell.Cells[cell.Column])))
        {
            throw new BadArgumentsException(Invariant(
                $"{name}:{line}: A spreadsheet has rounded the id {cells[column]}. Format the column as text, and enter the ids again."));
        }
    }

    // pandas writes all numbers of a column with a fraction, or none.
    private void RemoveFractions(int column)
    {
        var cells = CellsOf([column]).Select(cell => cell.Cells).ToList();
        if (cells.Exists(row => Numbering.WithoutFraction(row[column]) == row[column])) return;
        foreach (var row in cells) row[column] = Numbering.WithoutFraction(row[column]);
    }

    // Both columns together show whether the day or the month comes first.
    private void NormalizeTimes(bool? isDayFirst)
    {
        var times = new TimeColumn(isDayFirst);
        var columns = ColumnsOf(names, From, Until);
        foreach (var (line, cells, column) in CellsOf(columns))
        {
            // A node would read a date with points with the day first.
            if (!times.Observe(cells[column], line)
                && ((isDayFirst is not null && TimeColumn.HasPoints(cells[column])) || TimeColumn.IsSerialDay(cells[column])))
                throw new BadArgumentsException(Invariant($"{name}:{line}: \"{cells[column]}\" is not a time. {TimeColumn.Advice(cells[column])}"));
        }

        if (times.Problem is var (problemLine, text))
            throw new BadArgumentsException(Invariant($"{name}:{problemLine}: {text.Split(". ")[0]}. Write all dates as yyyy-MM-dd."));
        foreach (var (_, cells, column) in CellsOf(columns)) cells[column] = times.Normalize(cells[column]);
    }

    private void AddClock(int date, int clock)
    {
        foreach (var (line, cells, _) in CellsOf([clock]))
        {
            var hasOnlyDate = TimeParts.Read(cells[date], out var offsetMs) is { } day && (day.Ms + offsetMs) % Milliseconds.DayMs == 0;
            cells[date] = hasOnlyDate && TimeParts.OnDate(cells[date], TimeColumn.TimeOfDayOf(cells[clock])!) is { } time
                && TimeParts.Format(time) is { } text ? text
                : throw new BadArgumentsException(Invariant(
                    $"{name}:{line}: The time of day {cells[clock]} needs a date without a time in \"{names[date]}\", such as 2026-11-12."));
            cells[clock] = "";
        }
    }

    private void WarnOfSpellings(FileSettings settings)
    {
        var sites = new StationSpellings();
        foreach (var (line, cells, column) in CellsOf(ColumnsOf(names, Site))) sites.Add(cells[column], () => Invariant($"at {name}:{line}"));
        if (sites.Example is { } example) settings.Warn("site-spelling", $"{example} They count as different sites. If they are one site, use one spelling.");
    }

    [GeneratedRegex("^(?:excluded(?:[ _-]?periods)?|exclusions)$", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex PeriodSheet();

    [GeneratedRegex("^(?:chargers|charge[ _-]?points)$", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex ChargerSheet();
}
