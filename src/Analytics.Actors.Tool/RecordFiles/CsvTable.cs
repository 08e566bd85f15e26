using System.Text;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Texts;

namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>Reads a CSV file as spreadsheets and scripts save it. It detects the separator, and skips title rows, empty rows and repeated headers.</summary>
internal sealed class CsvTable : ITable
{
    /// <summary>The supported separators. The comma is last, because it also occurs in numbers.</summary>
    public const string Separators = "\t;|,";

    private const int SampleLines = 50;

    private readonly InputFile file;
    private readonly string separator;
    private readonly int headerLine;
    private readonly string[] header;

    /// <param name="isField">Returns true for a name that the pipeline reads. Such names identify the header.</param>
    public CsvTable(InputFile file, Func<string, bool> isField)
    {
        this.file = file;
        var lines = (file.Text().FirstOrDefault() ?? "").Split('\n').Select((text, index) => (Number: index + 1, Text: text.TrimEnd('\r')))
            .Where(line => line.Text.AsSpan().ContainsAnyExcept(CsvText.Blank)).Take(SampleLines).ToList();
        var declared = lines.Count == 0 ? null : CsvText.DeclaredSeparator(lines[0].Text);
        if (declared is not null) lines.RemoveAt(0);
        if (lines.Count == 0) throw new BadArgumentsException($"{Name} is empty. A table needs a header with the names of the topic's fields.");
        var splits = (declared ?? Separators).Select(candidate => (Separator: candidate.ToString(), Rows: lines.ConvertAll(line =>
            CsvText.Rows(new StringReader(line.Text), candidate.ToString()).First().Values))).ToList();
        var named = splits.SelectMany(split => split.Rows.Select((cells, index) => (split.Separator, Index: index, Fields: cells.Count(isField))))
            .OrderByDescending(row => row.Fields).ThenBy(row => row.Index).First();
        var chosen = named.Fields > 1
            ? splits.Find(split => split.Separator == named.Separator)
            : splits.FirstOrDefault(split => 2 * split.Rows.Count(cells => cells.Length > 1) > lines.Count, splits[^1]);
        separator = chosen.Separator;
        headerLine = lines[named.Fields > 1 ? named.Index : FirstFullRow(chosen.Rows)].Number;
        header = Parse().First().Values;
        Columns = [.. header.Select(name => (name, CellType.Unknown))];
    }

    public string Name => file.Name;
    public IReadOnlyList<(string Name, CellType Type)> Columns { get; }
    public bool SuggestsDecimalPoint => separator == ",";

    public IEnumerable<TableRow> Rows()
    {
        var width = Array.FindLastIndex(header, name => name.Length > 0) + 1;
        foreach (var (line, values) in Parse())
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

    // A title fills fewer cells than the rows of the table do. The header of an index column may be empty.
    private static int FirstFullRow(List<string[]> rows)
    {
        var filled = rows.ConvertAll(cells => cells.Count(cell => cell.Length > 0));
        var usual = filled.Order().ElementAt(filled.Count / 2);
        return Enumerable.Range(0, rows.Count).First(index => filled[index] >= usual || (filled[index] == usual - 1 && rows[index][0].Length == 0));
    }

    private IEnumerable<(int Line, string[] Values)> Parse()
    {
        using var text = new StreamReader(new ChunkStream(file.Text().Select(Encoding.UTF8.GetBytes)), Encoding.UTF8, false, 16 * 1024);
        for (var line = 1; line < headerLine; line++) text.ReadLine();
        using var rows = CsvText.Rows(text, separator, headerLine).GetEnumerator();
        while (MoveNext(rows)) yield return rows.Current;
    }

    private bool MoveNext(IEnumerator<(int, string[])> rows)
    {
        try
        {
            return rows.MoveNext();
        }
        catch (NotReadableException wrong)
        {
            throw new BadArgumentsException($"{Name}:{wrong.Line}: the row {wrong.Message}. Close the quote, or write a quote inside a value as \"\".");
        }
    }
}
