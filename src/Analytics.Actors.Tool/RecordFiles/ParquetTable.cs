using System.Text.Json.Nodes;
using Analytics.Actors.Node.Configuration;
using Parquet;
using Parquet.Schema;

namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>Reads a Parquet file, one row group at a time. Struct fields become dotted columns, and a list of structs becomes a list per field.</summary>
internal sealed class ParquetTable : ITable
{
    private readonly ParquetReader reader;
    private readonly List<ParquetColumn> columns = [];
    private readonly HashSet<string> pandasLocalTimes;

    public ParquetTable(InputFile file, TextWriter error)
    {
        Name = file.Name;
        reader = Guarded(() => ParquetReader.CreateAsync(file.Content, new ParquetOptions()).GetAwaiter().GetResult());
        pandasLocalTimes = Guarded(PandasLocalTimes);
        foreach (var field in Guarded(() => reader.Schema.Fields)) Add(field, field.Name, null, error);
        Columns = [.. columns.Select(column => (column.Name, column.Type))];
    }

    public string Name { get; }
    public IReadOnlyList<(string Name, CellType Type)> Columns { get; }
    public bool SuggestsDecimalPoint => true;

    public IEnumerable<TableRow> Rows()
    {
        var row = 0L;
        for (var index = 0; index < reader.RowGroupCount; index++)
        {
            using var group = Guarded(() => reader.OpenRowGroupReader(index));
            if (group.RowCount == 0) continue;
            var cursors = Guarded(() => columns.ConvertAll(column => column.Read(group)));
            var readRow = () => cursors.Select(next => next()).ToArray();
            for (var left = group.RowCount; left > 0; left--) yield return new TableRow(++row, Guarded(readRow));
        }
    }

    private void Add(Field field, string name, int? listLevel, TextWriter error)
    {
        if (field is StructField group) foreach (var child in group.Fields) Add(child, $"{name}.{child.Name}", listLevel, error);
        else if (field is ListField list && listLevel is null) Add(list.Item, name, list.MaxDefinitionLevel, error);
        else if (field is DataField { MaxRepetitionLevel: <= 1 } data && ParquetColumn.IsSupported(data))
            columns.Add(new ParquetColumn(name, data, listLevel ?? data.MaxDefinitionLevel, IsUtc(data, name)));
        else error.WriteLine($"{Name}: column {name} is skipped, because its type is not supported. Use numbers, text, times, structs or simple lists.");
    }

    // INT96 does not record whether it has a zone. Spark and Hive store UTC, and pandas describes its columns in the file's metadata.
    private bool IsUtc(DataField field, string name) => field is DateTimeDataField time && time.DateTimeFormat switch
    {
        DateTimeFormat.Timestamp => time.IsAdjustedToUTC,
        DateTimeFormat.Date => false,
        _ => !pandasLocalTimes.Contains(name),
    };

    private HashSet<string> PandasLocalTimes() =>
        reader.CustomMetadata.TryGetValue("pandas", out var text) && JsonNode.Parse(text)?["columns"] is JsonArray described
            ? [.. described.Where(column => column?["pandas_type"]?.ToString() == "datetime").Select(column => $"{column!["field_name"]}")]
            : [];

    // The library reports damaged files with many exception types.
    private T Guarded<T>(Func<T> read)
    {
        try
        {
            return read();
        }
        catch (Exception cause) when (cause is NotImplementedException or NotSupportedException)
        {
            throw new BadArgumentsException($"{Name}: the Parquet file uses an unsupported feature, such as lists in version 2 data pages, LZO compression "
                + $"or 16-bit floats ({cause.Message.TrimEnd('.')}). Write the file with the default settings of pyarrow, or save it as CSV.");
        }
        catch (Exception cause) when (cause is not OperationCanceledException)
        {
            throw new BadArgumentsException(
                $"{Name}: cannot read the Parquet file: {cause.Message.TrimEnd('.')}. It may be truncated or damaged. Write it again, or save it as CSV.");
        }
    }
}
