using System.Globalization;
using System.Text;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Texts;
using ExcelDataReader;
using ExcelDataReader.Exceptions;

namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>Reads one worksheet of an Excel workbook. It skips title rows, empty rows and repeated headers. A formula gives its saved result.</summary>
internal sealed class SheetTable : ITable
{
    private readonly Stream content;
    private readonly int sheet;
    private readonly CsvRow header;

    // The library needs Windows-1252 for the older binary format.
    static SheetTable() => Encoding.RegisterProvider(CodePagesEncodingProvider.Instance);

    /// <param name="isField">Returns true for a name that the pipeline reads. Such names identify the header.</param>
    public SheetTable(InputFile file, Func<string, bool> isField, FileSettings settings)
    {
        Name = file.Name;
        content = file.Decompressed();
        sheet = Choose(Guarded(ListSheets), settings);
        var rows = Parse().Take(TableHeader.SampleRows).ToList();
        if (rows.Count == 0) throw new BadArgumentsException($"{Name}: the sheet is empty. A table needs a header with the names of the topic's fields.");
        header = TableHeader.MostNamed(rows, isField) is { Fields: > 1 } named ? named.Row : TableHeader.FirstFullRow(rows);
        Columns = [.. header.Values.Select(name => (TableHeader.OneLine(name), CellType.Unknown))];
    }

    public string Name { get; }
    public IReadOnlyList<(string Name, CellType Type)> Columns { get; }
    public bool SuggestsDecimalPoint => true;

    public IEnumerable<TableRow> Rows() => Parse().Where(row => row.Line > header.Line && !row.Values.AsSpan().SequenceEqual(header.Values))
        .Select(row => new TableRow(row.Line, row.Values));

    private int Choose(List<Sheet> sheets, FileSettings settings)
    {
        if (settings.Sheet is { } wanted)
        {
            return sheets.Find(other => other.Name.Equals(wanted, StringComparison.OrdinalIgnoreCase))?.Index
                ?? throw new BadArgumentsException($"--sheet {wanted}: {Name} has no such sheet. Its sheets are {Names(sheets)}.");
        }

        var filled = sheets.Where(other => other.Rows > 0).OrderByDescending(other => other.IsVisible).ThenByDescending(other => other.Rows).ToList();
        if (filled.Count > 1)
        {
            settings.Error.WriteLine(
                $"{Name}: only the largest sheet is read, {Names(filled[..1])}. To read one of the others, pass --sheet: {Names(filled[1..])}.");
        }

        return filled.FirstOrDefault()?.Index ?? 0;

        static string Names(List<Sheet> listed) => string.Join(", ", listed.Select(other => $"\"{TableColumn.Shorten(other.Name)}\""));
    }

    // The declared size of a sheet includes rows that are only formatted.
    private List<Sheet> ListSheets()
    {
        using var reader = Open();
        if (reader.ResultsCount == 0) throw new InvalidDataException("it has no sheet");
        List<Sheet> sheets = [];
        do
        {
            var rows = reader.ResultsCount == 1 ? 1 : 0;
            while (reader.ResultsCount > 1 && reader.Read())
                if (Enumerable.Range(0, reader.FieldCount).Any(column => !reader.IsDBNull(column))) rows++;
            sheets.Add(new Sheet(sheets.Count, reader.Name ?? "", rows, reader.VisibleState is null or "visible"));
        }
        while (reader.NextResult());
        return sheets;
    }

    private IEnumerable<CsvRow> Parse()
    {
        using var reader = Guarded(Open);
        for (var index = 0; index < sheet; index++) Guarded(reader.NextResult);
        var next = () => reader.Read() ? Enumerable.Range(0, reader.FieldCount).Select(column => TextOf(reader.GetValue(column))).ToArray() : null;
        for (var line = 1; Guarded(next) is { } cells; line++)
            if (cells.AsSpan().ContainsAnyExcept("")) yield return new CsvRow(line, line, cells);
    }

    private IExcelDataReader Open()
    {
        content.Position = 0;
        return ExcelReaderFactory.CreateReader(content, new ExcelReaderConfiguration { LeaveOpen = true });
    }

    private static string TextOf(object? value) => value switch
    {
        // A time of day is a time on the first day of the workbook's calendar, which begins in 1900 or 1904.
        DateTime { Year: <= 1904 } time => TextOf(time - (time.Year == 1904 ? new DateTime(1904, 1, 1) : new DateTime(1899, 12, 31))),
        DateTime time => time.ToString("yyyy-MM-dd HH:mm:ss.FFF", CultureInfo.InvariantCulture),
        TimeSpan span => TextOf((long)Math.Round(span.TotalSeconds)),
        // With a fourth decimal place, no reader can take the point for a thousands separator.
        double number => number.ToString(CultureInfo.InvariantCulture) is var text && text is [.., '.', _, _, _] ? $"{text}0" : text,
        _ => Convert.ToString(value, CultureInfo.InvariantCulture)?.Trim() ?? "",
    };

    private static string TextOf(long seconds) => seconds < 0
        ? $"-{TextOf(-seconds)}"
        : string.Create(CultureInfo.InvariantCulture, $"{seconds / 3600:00}:{seconds / 60 % 60:00}:{seconds % 60:00}");

    private T Guarded<T>(Func<T> read)
    {
        try
        {
            return read();
        }
        catch (InvalidPasswordException)
        {
            throw new BadArgumentsException($"{Name}: the workbook is encrypted. Save it without a password.");
        }
        // The library reports damaged files with exceptions of many types.
        catch (Exception cause) when (cause is not OperationCanceledException)
        {
            throw new BadArgumentsException(
                $"{Name} is damaged, or is not an Excel workbook ({TableColumn.Shorten(cause.Message)}). Save the sheet as CSV, or extract the archive.");
        }
    }

    private sealed record Sheet(int Index, string Name, int Rows, bool IsVisible);
}
