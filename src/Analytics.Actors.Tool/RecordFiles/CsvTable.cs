using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Texts;

namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>Reads a CSV file as spreadsheets and scripts save it. It detects the separator, and skips title rows, empty rows and repeated headers.</summary>
internal sealed class CsvTable : ITable
{
    /// <summary>The supported separators. The comma is last, because it also occurs in numbers.</summary>
    public const string Separators = "\t;|,";

    private readonly InputFile file;
    private readonly TextWriter error;
    private readonly char separator;
    private readonly int headerLine;
    private readonly string[] header;
    private readonly bool isRegular, hasOptions;
    private bool hasWarned, hasWarnedOfUnnamed;

    /// <param name="isField">Returns true for a name that the pipeline reads. Such names identify the header.</param>
    public CsvTable(InputFile file, Func<string, bool> isField, FileSettings settings)
    {
        this.file = file;
        error = settings.Error;
        hasOptions = settings.HasOptions;
        var beginning = file.Text(TextLimit.Row).FirstOrDefault() ?? "";
        var lines = beginning.Split('\n');
        var first = Array.FindIndex(lines, line => line.AsSpan().ContainsAnyExcept(CsvText.Blank));
        var declared = first < 0 ? null : CsvText.DeclaredSeparator(lines[first].TrimEnd('\r'));
        var splits = ((settings.Separator ?? declared)?.ToString() ?? Separators)
            .Select(candidate => new Split(candidate, Sample(beginning, lines, candidate, declared is null ? 1 : first + 2))).ToList();
        if (splits[0].Rows.Count == 0) throw new BadArgumentsException($"{Name} is empty. A table needs a header with the names of its columns.");
        splits.RemoveAll(split => split.Rows.Count == 0);
        var named = splits.Select(split => (Split: split, Header: TableHeader.MostNamed(split.Rows, isField)))
            .OrderByDescending(found => found.Header.Fields).ThenBy(found => found.Header.Row.Line).First();
        var chosen = named.Header.Fields > 1 ? named.Split : Detect(splits);
        separator = chosen.Separator;
        headerLine = named.Header.Fields > 1 ? named.Header.Row.Line : chosen.Header.Line;
        isRegular = chosen.Rows.Count > 2 && chosen.IsRegular;
        header = Parse().First().Values;
        Columns = [.. header.Select(name => (TableHeader.OneLine(name), CellType.Unknown))];
    }

    public string Name => file.Name;
    public IReadOnlyList<(string Name, CellType Type)> Columns { get; }
    public bool SuggestsDecimalPoint => separator == ',';

    public IEnumerable<TableRow> Rows()
    {
        var width = Width(header);
        foreach (var (line, _, values, _) in Parse())
        {
            // Concatenated files repeat their header.
            if (values.AsSpan().SequenceEqual(header) || !values.AsSpan().ContainsAnyExcept("")) continue;
            // If all rows have the header's columns without a name, a value in these columns is not the result of a stray separator.
            var isMalformed = values.Length < width || (values.AsSpan(width).ContainsAnyExcept("") && !(isRegular && values.Length == header.Length));
            if (isMalformed && !CleanedTable.IsLeftover(values))
            {
                throw new BadArgumentsException($"{Name}:{line}: the row has {values.Length} values, but the header in line {headerLine} has {width}. "
                    + (values.Length < width ? "Complete the row or remove it." : "Put values that contain the separator in quotes.")
                    + $" If the separator is not {(separator == '\t' ? "a tab" : $"\"{separator}\"")}, "
                    + (hasOptions ? "pass --separator." : "save the file with commas."));
            }

            if (!hasWarnedOfUnnamed && !isMalformed && values.AsSpan(width).ContainsAnyExcept(""))
            {
                error.WriteLine($"{Name}:{line}: values in columns without a name are ignored. If they belong to the column before them, "
                    + "put values that contain the separator in quotes.");
                hasWarnedOfUnnamed = true;
            }

            var cells = values;
            if (cells.Length < header.Length) cells = [.. values, .. Enumerable.Repeat("", header.Length - values.Length)];
            yield return new TableRow(line, cells);
        }
    }

    private static int Width(string[] values) => Array.FindLastIndex(values, value => value.Length > 0) + 1;

    // A malformed line may be a title, or the separator may be wrong. Such a line is split without regard to quotes. It is an error only in the table.
    private static List<CsvRow> Sample(string text, string[] lines, char separator, int firstLine)
    {
        List<CsvRow> rows = [];
        while (rows.Count < TableHeader.SampleRows)
        {
            try
            {
                foreach (var row in CsvText.Rows([text], separator, firstLine).Take(TableHeader.SampleRows - rows.Count)) rows.Add(row);
                break;
            }
            catch (NotReadableException wrong)
            {
                var values = lines[wrong.Line - 1].Replace('"', ' ').Split(separator, CsvSplitter.ValuesMax, StringSplitOptions.TrimEntries);
                rows.Add(new CsvRow(wrong.Line, wrong.Line, values));
                firstLine = wrong.Line + 1;
            }
        }

        return rows.FindAll(row => !CleanedTable.IsLeftover(row.Values));
    }

    // The separator of a list within a cell also splits most rows, but not the header. It makes the real header look like a title.
    private static Split Detect(List<Split> splits)
    {
        var plausible = splits.FindAll(split => 2 * split.Rows.Count(row => row.Values.Length > 1) > split.Rows.Count);
        return plausible.Where(split => split.Misfits is not null).MinBy(split => (split.Header.Line, split.Misfits)) ?? plausible.FirstOrDefault(splits[^1]);
    }

    private IEnumerable<CsvRow> Parse()
    {
        var rows = CsvText.Rows(file.Text(TextLimit.Row), separator, headerLine);
        foreach (var row in CsvText.WithErrors(rows, wrong => new BadArgumentsException($"{Name}:{wrong.Line}: the row {wrong.Message}.")))
        {
            if (row.MayHideRows && !hasWarned) error.WriteLine($"{Name}:{row.Line}: the row {row.Doubt}.");
            hasWarned |= row.MayHideRows;
            yield return row;
        }
    }

    /// <summary>The first rows as one separator splits them.</summary>
    private sealed record Split(char Separator, List<CsvRow> Rows)
    {
        public CsvRow Header => TableHeader.FirstFullRow(Rows);

        public bool IsRegular => Header is var header && Rows.TrueForAll(row => row.Line < header.Line || row.Values.Length == header.Values.Length);

        /// <summary>
        /// The number of short rows at the end, such as a sum. Null if another row is not as wide as the header, apart from separators at its end.
        /// </summary>
        public int? Misfits
        {
            get
            {
                var header = Header;
                var rows = Rows.FindAll(row => row.Line > header.Line);
                var fitting = rows.TakeWhile(row => row.Values.Length == header.Values.Length
                    || (row.Values.Length >= Width(header.Values) && Width(row.Values) <= Width(header.Values))).Count();
                return fitting * 2 >= rows.Count && rows.Skip(fitting).All(row => row.Values.Length < Width(header.Values)) ? rows.Count - fitting : null;
            }
        }
    }
}
