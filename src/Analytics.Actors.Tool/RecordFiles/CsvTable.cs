using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Texts;

namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>Reads a CSV file as spreadsheets and scripts save it. It detects the separator, and skips title rows, empty rows and repeated headers.</summary>
internal sealed class CsvTable : ITable
{
    /// <summary>The supported separators. The comma is last, because it also occurs in numbers.</summary>
    public const string Separators = "\t;|,";

    private const int SampleRows = 50;

    private readonly InputFile file;
    private readonly TextWriter error;
    private readonly char separator;
    private readonly int headerLine;
    private readonly string[] header;
    private bool hasWarned;

    /// <param name="isField">Returns true for a name that the pipeline reads. Such names identify the header.</param>
    public CsvTable(InputFile file, Func<string, bool> isField, TextWriter error)
    {
        this.file = file;
        this.error = error;
        var beginning = file.Text(TextLimit.Row).FirstOrDefault() ?? "";
        var lines = beginning.Split('\n');
        var first = Array.FindIndex(lines, line => line.AsSpan().ContainsAnyExcept(CsvText.Blank));
        var declared = first < 0 ? null : CsvText.DeclaredSeparator(lines[first].TrimEnd('\r'));
        var splits = (declared?.ToString() ?? Separators)
            .Select(candidate => (Separator: candidate, Rows: Sample(beginning, lines, candidate, declared is null ? 1 : first + 2))).ToList();
        if (splits[0].Rows.Count == 0) throw new BadArgumentsException($"{Name} is empty. A table needs a header with the names of the topic's fields.");
        var named = splits.SelectMany(split => split.Rows.Select(row => (split.Separator, row.Line, Fields: row.Values.Select(OneLine).Count(isField))))
            .OrderByDescending(row => row.Fields).ThenBy(row => row.Line).First();
        var chosen = named.Fields > 1
            ? splits.Find(split => split.Separator == named.Separator)
            : splits.FirstOrDefault(split => 2 * split.Rows.Count(row => row.Values.Length > 1) > split.Rows.Count, splits[^1]);
        separator = chosen.Separator;
        headerLine = named.Fields > 1 ? named.Line : FirstFullRow(chosen.Rows).Line;
        header = Parse().First().Values;
        Columns = [.. header.Select(name => (OneLine(name), CellType.Unknown))];
    }

    public string Name => file.Name;
    public IReadOnlyList<(string Name, CellType Type)> Columns { get; }
    public bool SuggestsDecimalPoint => separator == ',';

    public IEnumerable<TableRow> Rows()
    {
        var width = Array.FindLastIndex(header, name => name.Length > 0) + 1;
        foreach (var (line, _, values, _) in Parse())
        {
            // Concatenated files repeat their header.
            if (values.AsSpan().SequenceEqual(header) || !values.AsSpan().ContainsAnyExcept("")) continue;
            if (values.Length < width || values.AsSpan(width).ContainsAnyExcept(""))
            {
                throw new BadArgumentsException($"{Name}:{line}: the row has {values.Length} values, but the header in line {headerLine} has {width}. "
                    + (values.Length < width ? "Complete the row or remove it." : "Put values that contain the separator in quotes."));
            }

            var cells = values;
            if (cells.Length < header.Length) cells = [.. values, .. Enumerable.Repeat("", header.Length - values.Length)];
            yield return new TableRow(line, cells);
        }
    }

    private static string OneLine(string name) => name.ReplaceLineEndings(" ");

    // A malformed line may be a title, or the separator may be wrong. Such a line is split without regard to quotes. It is an error only in the table.
    private static List<CsvRow> Sample(string text, string[] lines, char separator, int firstLine)
    {
        List<CsvRow> rows = [];
        while (rows.Count < SampleRows)
        {
            try
            {
                foreach (var row in CsvText.Rows([text], separator, firstLine).Take(SampleRows - rows.Count)) rows.Add(row);
                break;
            }
            catch (NotReadableException wrong)
            {
                var values = lines[wrong.Line - 1].Replace('"', ' ').Split(separator, CsvSplitter.ValuesMax, StringSplitOptions.TrimEntries);
                rows.Add(new CsvRow(wrong.Line, wrong.Line, values));
                firstLine = wrong.Line + 1;
            }
        }

        return rows;
    }

    // A title fills fewer cells than the rows of the table do. The header of an index column may be empty.
    private static CsvRow FirstFullRow(List<CsvRow> rows)
    {
        var usual = rows.Select(Filled).Order().ElementAt(rows.Count / 2);
        return rows.First(row => Filled(row) >= usual || (Filled(row) == usual - 1 && row.Values[0].Length == 0));

        static int Filled(CsvRow row) => row.Values.Count(cell => cell.Length > 0);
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
}
