using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Configuration;
using ParquetSharp;
using ParquetSharp.IO;

namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>Reads the rows of a Parquet file. It holds one page of each column in memory.</summary>
/// <remarks>The native library calls back into the managed stream when it frees a reader. A finalizer that does this can crash the process, so every
/// reader is disposed before its source, also after an error.</remarks>
internal sealed class ParquetTable : ITable
{
    private const int BufferBytes = 64 * 1024;

    private readonly Stream content;
    private readonly List<ParquetColumn> columns;

    public ParquetTable(InputFile file, TextWriter error)
    {
        Name = file.Name;
        content = file.Decompressed();
        columns = Guarded(() => ReadColumns(error));
        if (columns.Count == 0) throw new BadArgumentsException($"{Name}: the Parquet file has no column of a supported type.");
        Columns = [.. columns.Select(column => (column.Name, column.Type))];
    }

    public string Name { get; }
    public IReadOnlyList<(string Name, CellType Type)> Columns { get; }
    public bool SuggestsDecimalPoint => true;

    public IEnumerable<TableRow> Rows()
    {
        using var rows = Read(columns).GetEnumerator();
        var moveNext = rows.MoveNext;
        while (Guarded(moveNext)) yield return rows.Current;
    }

    public LocalClock? FindZone() => Guarded(() =>
    {
        using var source = new ManagedRandomAccessFile(content, leaveOpen: true);
        using var reader = Open(source);
        return ParquetSchema.ZoneNames(reader.FileMetaData, source).Select(name => LocalClock.TryParse(name, out var zone) ? zone : null)
            .FirstOrDefault(zone => zone is not null && !(zone.IsFixed && zone.BaseOffsetMs == 0));
    });

    private List<ParquetColumn> ReadColumns(TextWriter error)
    {
        using var source = new ManagedRandomAccessFile(content, leaveOpen: true);
        using var reader = Open(source);
        List<ParquetColumn> found = [];
        foreach (var column in ParquetSchema.Columns(reader.FileMetaData, source, Skip))
        {
            if (column.Format.MayBeBinary && !IsText(column)) Skip(column.Name, "it contains binary data that is not UTF-8 text");
            else found.Add(column);
        }

        return found;

        void Skip(string name, string reason) =>
            error.WriteLine($"{Name}: column {name} is skipped, because {reason}. Use numbers, text, times, structs or simple lists.");
    }

    // Hive and Impala store text without declaring it, so only the values show whether such a column is text.
    private bool IsText(ParquetColumn column)
    {
        try
        {
            _ = Read([column]).Count();
            return true;
        }
        catch (ParquetCellException)
        {
            return false;
        }
    }

    private IEnumerable<TableRow> Read(List<ParquetColumn> selected)
    {
        using var source = new ManagedRandomAccessFile(content, leaveOpen: true);
        using var reader = Open(source);
        var row = 0L;
        for (var index = 0; index < reader.FileMetaData.NumRowGroups; index++)
        {
            using var group = reader.RowGroup(index);
            var rowCount = group.MetaData.NumRows;
            if (rowCount == 0) continue;
            List<ParquetCells> cursors = [];
            try
            {
                foreach (var column in selected) cursors.Add(ParquetCells.Open(group, column));
                for (var left = rowCount; left > 0; left--) yield return ReadRow(cursors, ++row);
                if (!cursors.TrueForAll(cursor => cursor.IsAtEnd)) throw new InvalidDataException("a column has more rows than its row group");
            }
            finally
            {
                cursors.ForEach(cursor => cursor.Dispose());
            }
        }

        if (row != reader.FileMetaData.NumRows && reader.FileMetaData.NumRows > 0)
            throw new InvalidDataException($"the footer declares {reader.FileMetaData.NumRows} rows, but the row groups contain {row}");
    }

    private static TableRow ReadRow(List<ParquetCells> cursors, long row)
    {
        var cells = new string[cursors.Count];
        for (var index = 0; index < cells.Length; index++)
        {
            try
            {
                cells[index] = cursors[index].Next();
            }
            catch (ParquetCellException wrong)
            {
                throw new ParquetCellException($"{row}: column {cursors[index].Name}: {wrong.Message}");
            }
        }

        return new TableRow(row, cells);
    }

    private static ParquetFileReader Open(RandomAccessFile source)
    {
        using var properties = ReaderProperties.GetDefaultReaderProperties();
        properties.EnablePageChecksumVerification();
        properties.EnableBufferedStream();
        properties.BufferSize = BufferBytes;
        return new ParquetFileReader(source, properties);
    }

    private T Guarded<T>(Func<T> read)
    {
        try
        {
            return read();
        }
        catch (ParquetCellException wrong)
        {
            throw new BadArgumentsException($"{Name}:{wrong.Message}. Correct the value, or remove the column.");
        }
        catch (Exception cause) when (cause is not OperationCanceledException)
        {
            throw new BadArgumentsException($"{Name}: cannot read the Parquet file: {ParquetErrors.Explain(cause)}");
        }
    }
}
