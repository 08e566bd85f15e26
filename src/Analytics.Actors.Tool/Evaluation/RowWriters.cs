using System.Globalization;
using System.Text.Json;
using Analytics.Actors.Node.Texts;
using Analytics.Actors.Tool.Export;
using CsvHelper;

namespace Analytics.Actors.Tool.Evaluation;

/// <summary>Writes a flat table to a file. A later row may have additional columns at its end.</summary>
internal interface IRowWriter : IDisposable
{
    /// <param name="row">One value per column: null, a string, an int, a finite double or a <see cref="DateTimeOffset"/>.</param>
    void Write(IReadOnlyList<string> columns, IReadOnlyList<object?> row);

    void Complete(CancellationToken cancellation);

    // All times have the same format, because pandas infers the format of a column from its first value.
    static string Format(DateTimeOffset time) => time.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);
}

internal sealed class CsvRows(string path) : IRowWriter
{
    // Complete fills the rows that were written before the last column appeared.
    private readonly CsvWriter csv = CsvWriter.Create(File.Create(path), CsvDialect.Format with { ValidateFieldCount = false });
    private string[] header = [];
    private bool hasGrown;

    public void Write(IReadOnlyList<string> columns, IReadOnlyList<object?> row)
    {
        if (columns.Count > header.Length)
        {
            hasGrown = header.Length > 0;
            header = [.. columns];
            if (!hasGrown) WriteRow(csv, header);
        }

        WriteRow(csv, row.Select(cell => cell switch
        {
            string text => SpreadsheetText.AsText(text),
            DateTimeOffset time => IRowWriter.Format(time),
            _ => Convert.ToString(cell, CultureInfo.InvariantCulture) ?? "",
        }));
    }

    public void Complete(CancellationToken cancellation)
    {
        csv.Dispose();
        if (!hasGrown) return;
        var narrow = path + ".narrow";
        File.Move(path, narrow);
        using var rows = CsvReader.Create(
            new FileStream(narrow, FileMode.Open, FileAccess.Read, FileShare.None, 4096, FileOptions.DeleteOnClose),
            new CsvReaderOptions { Separator = CsvDialect.Format.Separator });
        using var wide = CsvWriter.Create(File.Create(path), CsvDialect.Format);
        WriteRow(wide, header);
        while (rows.Read())
        {
            cancellation.ThrowIfCancellationRequested();
            WriteRow(wide, rows.Current.ToArray().Concat(Enumerable.Repeat("", header.Length - rows.FieldCount)));
        }
    }

    public void Dispose() => csv.Dispose();

    private static void WriteRow(CsvWriter writer, IEnumerable<string> cells)
    {
        foreach (var cell in cells) writer.WriteField(cell);
        writer.EndRecord();
    }
}

internal sealed class JsonRows : IRowWriter
{
    private readonly FileStream stream;
    private readonly System.Buffers.ArrayBufferWriter<byte> line = new();
    private readonly Utf8JsonWriter json;

    public JsonRows(string path)
    {
        stream = File.Create(path);
        json = new Utf8JsonWriter(line);
    }

    public void Write(IReadOnlyList<string> columns, IReadOnlyList<object?> row)
    {
        json.WriteStartObject();
        foreach (var (column, cell) in columns.Zip(row))
        {
            json.WritePropertyName(column);
            JsonSerializer.Serialize(json, cell is DateTimeOffset time ? IRowWriter.Format(time) : cell);
        }

        json.WriteEndObject();
        json.Flush();
        stream.Write(line.WrittenSpan);
        stream.WriteByte((byte)'\n');
        line.ResetWrittenCount();
        json.Reset();
    }

    public void Complete(CancellationToken cancellation) => stream.Dispose();

    public void Dispose()
    {
        json.Dispose();
        stream.Dispose();
    }
}

internal sealed class ParquetRows(string path) : IRowWriter
{
    private readonly ParquetTableWriter table = new(path);
    private int columnCount;

    public void Write(IReadOnlyList<string> columns, IReadOnlyList<object?> row)
    {
        for (var column = 0; column < row.Count; column++)
        {
            var cell = row[column] switch
            {
                string text => new Cell(new ColumnType(0, LeafType.Text), text),
                DateTimeOffset time => new Cell(new ColumnType(0, LeafType.UtcTime), time.ToUnixTimeMilliseconds()),
                int integer => new Cell(new ColumnType(0, LeafType.Integer), Json(integer)),
                double number => new Cell(new ColumnType(0, LeafType.Number), Json(number)),
                _ => new Cell(new ColumnType(0, LeafType.Number), null),
            };
            if (column == columnCount) columnCount = table.AddColumn(columns[column], cell.Type) + 1;
            table.Set(column, cell);
        }

        table.EndRow();

        static ReadOnlyMemory<byte> Json<T>(T value) => JsonSerializer.SerializeToUtf8Bytes(value);
    }

    public void Complete(CancellationToken cancellation) => table.Complete(cancellation);

    public void Dispose() => table.Dispose();
}
