using Analytics.Actors.Tool.RecordFiles;
using ParquetSharp;
using ParquetSharp.Schema;

namespace Analytics.Actors.Tool.Export;

/// <summary>Writes rows to a Parquet file whose columns are not known in advance. It holds one row group in memory.</summary>
/// <remarks>A Parquet file has one schema. When a row group needs a new or wider column, the table starts a new segment in a temporary
/// file. If there are several segments at the end, they are rewritten once with the final schema.</remarks>
internal sealed class ParquetTableWriter(string path) : IDisposable
{
    public const int ColumnsMax = 2_000;
    private const int GroupRowsMax = 1_024, GroupBytesMax = 32 * 1024 * 1024, CellBytes = 16;

    private readonly List<string> names = [];
    private readonly List<ColumnType> types = [];
    private readonly List<List<Cell>> cells = [];
    private readonly List<Segment> segments = [];
    private readonly ColumnChunk chunk = new();
    private int rows;
    private long bytes;

    /// <summary>The names of the columns that hold JSON text.</summary>
    public IEnumerable<string> JsonColumns => names.Where((_, column) => types[column].Leaf == LeafType.Json);

    /// <summary>Adds a column that is null in all earlier rows, and returns its index.</summary>
    public int AddColumn(string name, ColumnType type = default)
    {
        if (names.Count == ColumnsMax)
            throw new InvalidDataException(
                $"The field {name} exceeds the limit of {ColumnsMax} Parquet columns. Export to a .jsonl file instead.");
        names.Add(name);
        types.Add(type);
        cells.Add([.. new Cell[rows]]);
        return names.Count - 1;
    }

    /// <summary>Sets a cell of the current row, at most once per column. The other cells are null.</summary>
    public void Set(int column, Cell cell)
    {
        types[column] = types[column].Widen(cell.Type);
        cells[column].Add(cell);
        bytes += cell.Value switch
        {
            ReadOnlyMemory<byte> json => json.Length,
            Core.Windows.NumericSeries series => (long)series.Rows * Math.Max(1, series.Columns) * sizeof(double),
            long[] times => times.Length * sizeof(long),
            _ => 0,
        };
    }

    public void EndRow()
    {
        foreach (var column in cells)
            if (column.Count == rows) column.Add(default);
        bytes += cells.Count * CellBytes;
        if (++rows == GroupRowsMax || bytes >= GroupBytesMax) Guarded(Flush);
    }

    /// <summary>Writes the remaining rows and creates the file.</summary>
    public void Complete(CancellationToken cancellation) => Guarded(() =>
    {
        if (rows > 0 || segments.Count == 0) Flush();
        segments[^1].Close();
        if (segments.Count > 1)
        {
            var parts = segments.ToList();
            var whole = StartSegment();
            foreach (var part in parts) Copy(part, whole, cancellation);
            whole.Close();
        }

        File.Move(segments[^1].Path, path, overwrite: true);
    });

    public void Dispose()
    {
        foreach (var segment in segments) segment.Dispose();
    }

    private static void Guarded(Action write)
    {
        try
        {
            write();
        }
        catch (ParquetException cause)
        {
            throw new IOException($"Cannot write the Parquet file: {ParquetErrors.Reason(cause)}.", cause);
        }
        catch (DllNotFoundException cause)
        {
            throw new IOException($"Cannot write the Parquet file: {ParquetErrors.NotLoaded}. Export to a .jsonl file instead.", cause);
        }
    }

    private void Flush()
    {
        var segment = segments.LastOrDefault();
        if (segment is null || !types.SequenceEqual(segment.Types))
        {
            segment?.Close();
            segment = StartSegment();
        }

        if (rows == 0) return;
        using var group = segment.Writer!.AppendRowGroup();
        for (var column = 0; column < types.Count; column++)
        {
            chunk.Reset(types[column]);
            foreach (var cell in cells[column]) chunk.Add(cell);
            cells[column].Clear();
            chunk.WriteTo(group);
        }

        rows = 0;
        bytes = 0;
    }

    private Segment StartSegment()
    {
        var segment = new Segment($"{path}.{segments.Count}", [.. types]);
        segments.Add(segment);
        using var schema = new GroupNode("root", Repetition.Required, [.. types.Select((type, column) => type.ToNode(names[column]))]);
        // Consecutive windows repeat runs of values. Zstandard finds them only within a page, and not in bit-packed dictionary indexes.
        using var builder = new WriterPropertiesBuilder();
        using var properties = builder.Compression(Compression.Zstd).DisableDictionary().DataPagesize(GroupBytesMax)
            .EnablePageChecksum().Build();
        segment.Writer = new ParquetFileWriter(segment.Path, schema, properties);
        return segment;
    }

    private void Copy(Segment part, Segment whole, CancellationToken cancellation)
    {
        var narrow = new ColumnChunk();
        using var reader = new ParquetFileReader(part.Path);
        for (var index = 0; index < reader.FileMetaData.NumRowGroups; index++)
        {
            cancellation.ThrowIfCancellationRequested();
            using var source = reader.RowGroup(index);
            using var group = whole.Writer!.AppendRowGroup();
            var rowCount = source.MetaData.NumRows;
            for (var column = 0; column < types.Count; column++)
            {
                chunk.Reset(types[column]);
                if (column >= part.Types.Length) for (var row = 0; row < rowCount; row++) chunk.Add(default);
                else if (part.Types[column] == types[column]) chunk.ReadFrom(source, column);
                else
                {
                    narrow.Reset(part.Types[column]);
                    narrow.ReadFrom(source, column);
                    narrow.CopyTo(chunk);
                }

                chunk.WriteTo(group);
            }
        }
    }

    private sealed class Segment(string path, ColumnType[] types) : IDisposable
    {
        public string Path => path;
        public ColumnType[] Types => types;
        public ParquetFileWriter? Writer { get; set; }

        // Only Close reports a failed write. Dispose ignores it.
        public void Close()
        {
            Writer!.Close();
            Writer.Dispose();
            Writer = null;
        }

        public void Dispose()
        {
            Writer?.Dispose();
            File.Delete(path);
        }
    }
}
