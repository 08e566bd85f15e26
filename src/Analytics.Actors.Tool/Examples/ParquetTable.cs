using System.IO.Compression;
using Parquet;
using Parquet.Schema;

namespace Analytics.Actors.Tool.Examples;

/// <summary>Writes rows to a Parquet file whose columns are not known in advance. It holds one row group in memory.</summary>
/// <remarks>A Parquet file has one schema. When a row group needs a new or wider column, the table starts a new segment in a temporary file. If there
/// are several segments at the end, they are rewritten once with the final schema.</remarks>
internal sealed class ParquetTable(string path) : IDisposable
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
            throw new InvalidDataException($"The field {name} exceeds the limit of {ColumnsMax} Parquet columns. Export to a .jsonl file instead.");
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
        if (++rows == GroupRowsMax || bytes >= GroupBytesMax) FlushAsync().GetAwaiter().GetResult();
    }

    /// <summary>Writes the remaining rows and creates the file.</summary>
    public async Task CompleteAsync(CancellationToken cancellation)
    {
        if (rows > 0 || segments.Count == 0) await FlushAsync().ConfigureAwait(false);
        await segments[^1].CloseAsync().ConfigureAwait(false);
        if (segments.Count > 1)
        {
            var parts = segments.ToList();
            var whole = await StartSegmentAsync().ConfigureAwait(false);
            foreach (var part in parts) await CopyAsync(part, whole, cancellation).ConfigureAwait(false);
            await whole.CloseAsync().ConfigureAwait(false);
        }

        File.Move(segments[^1].Path, path, overwrite: true);
    }

    public void Dispose()
    {
        foreach (var segment in segments) segment.Dispose();
    }

    private async Task FlushAsync()
    {
        var segment = segments.LastOrDefault();
        if (segment is null || !types.SequenceEqual(segment.Types))
        {
            if (segment is not null) await segment.CloseAsync().ConfigureAwait(false);
            segment = await StartSegmentAsync().ConfigureAwait(false);
        }

        if (rows == 0) return;
        using var group = segment.Writer!.CreateRowGroup();
        for (var column = 0; column < types.Count; column++)
        {
            chunk.Reset(types[column]);
            foreach (var cell in cells[column]) chunk.Add(cell);
            cells[column].Clear();
            await chunk.WriteAsync(group, segment.Fields[column]).ConfigureAwait(false);
        }

        (rows, bytes) = (0, 0);
    }

    private async Task<Segment> StartSegmentAsync()
    {
        // Parquet.Net allocates an array for each DateTime that it encodes. A timestamp is stored as a 64-bit integer, so times are written as integers.
        var stored = SchemaOf(type => type.Leaf is LeafType.LocalTime or LeafType.UtcTime ? type with { Leaf = LeafType.Integer } : type);
        var segment = new Segment($"{path}.{segments.Count}", [.. types], stored.GetDataFields());
        segments.Add(segment);
        var options = new ParquetOptions { CompressionMethod = CompressionMethod.Zstd, CompressionLevel = CompressionLevel.Fastest };
        segment.Writer = await ParquetWriter.CreateAsync(SchemaOf(type => type), segment.Stream, options).ConfigureAwait(false);
        return segment;
    }

    private ParquetSchema SchemaOf(Func<ColumnType, ColumnType> map) => new(types.Select((type, column) => map(type).ToField(names[column])));

    private async Task CopyAsync(Segment part, Segment whole, CancellationToken cancellation)
    {
        var narrow = new ColumnChunk();
        await using var reader = await ParquetReader.CreateAsync(part.Path, cancellationToken: cancellation).ConfigureAwait(false);
        var fields = reader.Schema.GetDataFields();
        for (var index = 0; index < reader.RowGroupCount; index++)
        {
            cancellation.ThrowIfCancellationRequested();
            using var source = reader.OpenRowGroupReader(index);
            using var group = whole.Writer!.CreateRowGroup();
            for (var column = 0; column < types.Count; column++)
            {
                chunk.Reset(types[column]);
                if (column >= fields.Length) for (var row = 0; row < source.RowCount; row++) chunk.Add(default);
                else if (part.Types[column] == types[column]) await chunk.ReadAsync(source, fields[column]).ConfigureAwait(false);
                else
                {
                    narrow.Reset(part.Types[column]);
                    await narrow.ReadAsync(source, fields[column]).ConfigureAwait(false);
                    narrow.CopyTo(chunk);
                }

                await chunk.WriteAsync(group, whole.Fields[column]).ConfigureAwait(false);
            }
        }
    }

    private sealed class Segment(string path, ColumnType[] types, DataField[] fields) : IDisposable
    {
        public string Path => path;
        public ColumnType[] Types => types;
        public DataField[] Fields => fields;
        public FileStream Stream { get; } = File.Create(path);
        public ParquetWriter? Writer { get; set; }

        public async Task CloseAsync()
        {
            await Writer!.DisposeAsync().ConfigureAwait(false);
            await Stream.DisposeAsync().ConfigureAwait(false);
        }

        public void Dispose()
        {
            try
            {
                Stream.Dispose();
            }
            finally
            {
                File.Delete(path);
            }
        }
    }
}
