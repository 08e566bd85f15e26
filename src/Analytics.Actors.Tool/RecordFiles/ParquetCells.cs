using System.Text;
using System.Text.Json;
using Analytics.Actors.Node.Texts;
using ParquetSharp;

namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>Reads the cells of one column in one row group. A list becomes a JSON array, and a null becomes an empty cell.</summary>
internal abstract class ParquetCells(ParquetColumn column, ColumnReader reader) : IDisposable
{
    private const int BatchLevels = 256;

    private readonly short[] definitions = new short[BatchLevels], repetitions = new short[BatchLevels];
    private int level;
    private int levelCount;
    private int value;

    public string Name => column.Name;

    protected ColumnReader Reader => reader;

    public bool IsAtEnd => level == levelCount && !Fill();

    public static ParquetCells Open(RowGroupReader group, ParquetColumn column)
    {
        using (var chunk = group.MetaData.GetColumnChunkMetaData(column.Index))
            if (chunk.Compression == Compression.Lzo) throw new NotSupportedException("LZO compression is not implemented");
        return column.Format.Open(column, group.Column(column.Index));
    }

    /// <summary>Returns the cell of the next row.</summary>
    /// <exception cref="ParquetCellException">The value cannot become a cell.</exception>
    public string Next()
    {
        if (IsAtEnd) throw new InvalidDataException($"column {Name} has fewer rows than its row group");
        if (column.ElementLevel is not { } elementLevel) return NextValue() ?? "";
        if (repetitions[level] > 0) throw new InvalidDataException($"a list in column {Name} has no beginning");
        if (definitions[level] < elementLevel) return definitions[level++] == elementLevel - 1 ? "[]" : "";
        var list = new StringBuilder();
        do
        {
            list.Append(list.Length == 0 ? '[' : ',');
            var element = NextValue();
            if (column.Format.IsText) list.Append(JsonSerializer.Serialize(element));
            else list.Append(string.IsNullOrEmpty(element) ? "null" : element);
            if (list.Length > TextLimit.Row.BytesMax) throw new ParquetCellException($"the list is longer than {TextLimit.Row.Size}");
        }
        while (!IsAtEnd && repetitions[level] > 0);
        return list.Append(']').ToString();
    }

    public void Dispose() => reader.Dispose();

    /// <summary>Reads the next levels and their values, and returns the number of levels.</summary>
    protected abstract long ReadBatch(short[] definitionLevels, short[] repetitionLevels, out long valueCount);

    protected abstract string Format(int index);

    // The values are dense: a null has a level but no value.
    private string? NextValue() => definitions[level++] == column.ValueLevel ? Format(value++) : null;

    private bool Fill()
    {
        level = 0;
        value = 0;
        long valueCount;
        try
        {
            levelCount = (int)ReadBatch(definitions, repetitions, out valueCount);
        }
        catch (ParquetException cause)
        {
            throw new ParquetPageException(Name, cause);
        }

        // A text value that was not read would point to freed memory.
        if (definitions.AsSpan(0, levelCount).Count((short)column.ValueLevel) != valueCount)
            throw new InvalidDataException($"a page of column {Name} lacks values");
        return levelCount > 0;
    }

    /// <summary>The cells of a column with the physical type <typeparamref name="T"/>. Text values point into the page, until the next batch is read.</summary>
    internal sealed class Of<T>(ParquetColumn column, ColumnReader reader, Func<T, string> format) : ParquetCells(column, reader) where T : unmanaged
    {
        private readonly T[] values = new T[BatchLevels];

        protected override long ReadBatch(short[] definitionLevels, short[] repetitionLevels, out long valueCount) =>
            ((ColumnReader<T>)Reader).ReadBatch(BatchLevels, definitionLevels, repetitionLevels, values, out valueCount);

        protected override string Format(int index) => format(values[index]);
    }
}
