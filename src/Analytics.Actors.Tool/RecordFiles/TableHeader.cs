using Analytics.Actors.Core.Literals;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Texts;

namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>Finds the header among the first rows of a CSV file or a worksheet, which may begin with titles.</summary>
internal static class TableHeader
{
    public const int SampleRows = 50;

    /// <summary>Returns the first row with the most names that the pipeline reads, and their number. More than one name identifies the header.</summary>
    public static (CsvRow Row, int Fields) MostNamed(List<CsvRow> rows, Func<string, bool> isField) =>
        rows.Select(row => (Row: row, Fields: row.Values.Select(OneLine).Count(isField))).MaxBy(row => row.Fields);

    /// <summary>Returns the first row that fills about as many cells as the rows of the table do. An index or a remark may lack a header.</summary>
    public static CsvRow FirstFullRow(List<CsvRow> rows)
    {
        var usual = rows.Select(Filled).Order().ElementAt(rows.Count / 2);
        return rows.First(row => Filled(row) * 5 >= usual * 4 || (Filled(row) == usual - 1 && row.Values[0].Length == 0));

        static int Filled(CsvRow row) => row.Values.Count(cell => cell.Length > 0);
    }

    /// <summary>Rejects a table whose header is a row of data. A time as the name of a column of times shows that.</summary>
    public static void Require(ITable table)
    {
        foreach (var (index, column) in table.Columns.Index())
        {
            if (!IsTime(column.Name) || !table.Rows().Take(SampleRows).Any(row => IsTime(row.Cells.ElementAtOrDefault(index) ?? ""))) continue;
            throw new BadArgumentsException($"{table.Name}: the table has no header. Its first row has the time \"{TableColumn.Shorten(column.Name)}\" "
                + "in place of a name. Add a first row that names each column.");
        }

        // A number is a time only if it has the size of a Unix time.
        static bool IsTime(string cell) => TimeParts.ReadNumber(cell) is null or >= 1e9 && TimeColumn.LooksLikeTime(cell);
    }

    public static string OneLine(string name) => name.ReplaceLineEndings(" ");
}
