using System.Globalization;
using Analytics.Actors.Node.Configuration;
using ExcelDataReader;
using ExcelDataReader.Exceptions;

namespace Analytics.Actors.Tool.RecordFiles.Workbooks;

/// <summary>Reads the sheets of a compound file into memory. Such a file is an <c>.xls</c> file, or a protected <c>.xlsx</c> file.</summary>
internal static class XlsWorkbook
{
    private const int BeginningBytes = 1024 * 1024;

    // The library does not expose the calendar. These bytes are the record Date1904 with the value 1, and the header of the next record.
    private static ReadOnlySpan<byte> Calendar1904 => [0x22, 0, 2, 0, 1, 0, 0x0E, 0, 2, 0];

    public static List<Sheet> Read(string file, Stream content, CancellationToken cancellation)
    {
        var beginning = new byte[BeginningBytes];
        var length = content.ReadAtLeast(beginning, BeginningBytes, throwOnEndOfStream: false);
        var countsFrom1904 = beginning.AsSpan(0, length).IndexOf(Calendar1904) >= 0;
        using var reader = Open(file, content);
        List<Sheet> sheets = [];
        for (var hasSheet = reader.ResultsCount > 0; hasSheet; hasSheet = reader.NextResult())
        {
            if ((long)reader.RowCount * Math.Max(reader.FieldCount, 1) > WorkbookLimits.CellsMax)
                throw WorkbookLimits.Exceeded(file, $"the used range of a sheet exceeds the limit of {WorkbookLimits.CellsMax:N0} cells");
            var rows = ReadRows(reader, countsFrom1904, cancellation);
            List<MergedRange> merged = [.. (reader.MergeCells ?? []).Select(range => new MergedRange(range.FromColumn, range.FromRow + 1, range.ToRow + 1))];
            sheets.Add(new Sheet(reader.Name ?? "", reader.VisibleState is null or "visible", takeMerged =>
            {
                merged.ForEach(takeMerged);
                return rows;
            }));
        }

        return sheets;
    }

    private static IExcelDataReader Open(string file, Stream content)
    {
        try
        {
            return ExcelReaderFactory.CreateReader(content, new ExcelReaderConfiguration { LeaveOpen = true });
        }
        catch (InvalidPasswordException)
        {
            throw new BadArgumentsException($"{file}: the workbook is encrypted. Save it without a password.");
        }
    }

    private static List<SheetRow> ReadRows(IExcelDataReader reader, bool countsFrom1904, CancellationToken cancellation)
    {
        List<SheetRow> rows = [];
        for (var line = 1; reader.Read(); line++)
        {
            cancellation.ThrowIfCancellationRequested();
            List<SheetCell> cells = [];
            for (var column = 0; column < reader.FieldCount; column++)
                if (TextOf(reader, column, countsFrom1904) is { Length: > 0 } text) cells.Add(new SheetCell(column, text));
            if (cells.Count > 0) rows.Add(new SheetRow(line, cells));
        }

        return rows;
    }

    private static string? TextOf(IExcelDataReader reader, int column, bool countsFrom1904) => reader.GetValue(column) switch
    {
        // A time of day is a time on the first day of the workbook's calendar, which begins in 1900 or 1904.
        DateTime { Year: <= 1904 } time => CellText.Of(time - (time.Year == 1904 ? new DateTime(1904, 1, 1) : new DateTime(1899, 12, 31))),
        DateTime time => CellText.Of(time),
        TimeSpan span => CellText.Of(span),
        double number => CellText.Of(number, CellText.KindOf(reader.GetNumberFormatIndex(column)), countsFrom1904),
        var other => Convert.ToString(other, CultureInfo.InvariantCulture)?.Trim(),
    };
}
