using System.Buffers;
using System.Globalization;
using System.Numerics;
using System.Runtime.InteropServices;
using System.Text.Json;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Windows;
using ParquetSharp;
using Encoding = System.Text.Encoding;

namespace Analytics.Actors.Tool.Export;

/// <summary>One value of a row, with the narrowest type that holds it.</summary>
/// <param name="Value">
/// Null, a string, a time in milliseconds, an array of such times, a <see cref="NumericSeries"/>, or any value as
/// <see cref="ReadOnlyMemory{T}"/> of JSON.
/// </param>
internal readonly record struct Cell(ColumnType Type, object? Value)
{
    public static Cell OfJson(ReadOnlyMemory<byte> json) => new(ColumnType.Of(json.Span), json);
}

/// <summary>
/// The values of one column in one row group, with Parquet's definition and repetition levels. The buffers are reused for every column.
/// </summary>
/// <remarks>Inside k lists, the definition level is 2k for a null, and 2k + 1 for an empty list or for a leaf value.</remarks>
internal sealed class ColumnChunk
{
    private const int BatchLevels = 4096, TextBlockBytes = 32 * 1024;

    private readonly ArrayBufferWriter<short> definitions = new(), repetitions = new();
    private readonly ArrayBufferWriter<double> numbers = new();
    private readonly ArrayBufferWriter<long> integers = new();
    private readonly ArrayBufferWriter<bool> booleans = new();
    private readonly ArrayBufferWriter<string> texts = new();
    private ColumnChunk? converter;
    private ColumnType type;

    private int Present => 2 * type.Depth + 1;

    public void Reset(ColumnType columnType)
    {
        type = columnType;
        definitions.ResetWrittenCount();
        repetitions.ResetWrittenCount();
        numbers.ResetWrittenCount();
        integers.ResetWrittenCount();
        booleans.ResetWrittenCount();
        texts.Clear();
    }

    /// <summary>Adds a row. The column's type must hold the cell's type.</summary>
    public void Add(Cell cell)
    {
        if (cell.Value is not (null or ReadOnlyMemory<byte>) && cell.Type != type)
        {
            (converter ??= new ColumnChunk()).Reset(cell.Type);
            converter.Add(cell);
            converter.CopyTo(this);
            return;
        }

        switch (cell.Value)
        {
            case ReadOnlyMemory<byte> json:
                AddJson(json.Span);
                break;
            case NumericSeries series:
                AddSeries(series);
                break;
            case long[] times:
                AddList(times.Length, 1, 0);
                integers.Write(times);
                break;
            case long time:
                AddLevels(Present, 0);
                integers.Write([time]);
                break;
            case string text:
                AddLevels(Present, 0);
                texts.Write([text]);
                break;
            default:
                AddLevels(0, 0);
                break;
        }
    }

    /// <summary>Adds all rows to a chunk of a wider type.</summary>
    public void CopyTo(ColumnChunk wider)
    {
        using var json = new PooledBuffer();
        var open = 0;
        var values = 0;
        for (var index = 0; index < definitions.WrittenCount; index++)
        {
            var definition = definitions.WrittenSpan[index];
            if (open > 0) json.Add(","u8);
            for (; open < definition / 2; open++) json.Add("["u8);
            if (definition == Present) WriteLeaf(values++, json);
            else json.Add(definition % 2 == 0 ? "null"u8 : "[]"u8);
            var next = type.Depth > 0 && index + 1 < definitions.WrittenCount ? repetitions.WrittenSpan[index + 1] : 0;
            for (; open > next; open--) json.Add("]"u8);
            if (open > 0) continue;
            wider.AddJson(json.Written);
            json.Clear();
        }
    }

    /// <summary>Writes the chunk as the next column of a row group.</summary>
    public unsafe void WriteTo(RowGroupWriter group)
    {
        using var column = group.NextColumn();
        switch (column)
        {
            case ColumnWriter<bool> writer:
                Write(writer, booleans.WrittenSpan);
                break;
            case ColumnWriter<double> writer:
                Write(writer, numbers.WrittenSpan);
                break;
            case ColumnWriter<long> writer:
                Write(writer, integers.WrittenSpan);
                break;
            default:
                using (var pinned = new ByteBuffer(TextBlockBytes))
                {
                    var values = new ByteArray[texts.WrittenCount];
                    for (var index = 0; index < values.Length; index++)
                    {
                        values[index] = pinned.Allocate(Encoding.UTF8.GetByteCount(texts.WrittenSpan[index]));
                        Encoding.UTF8.GetBytes(
                            texts.WrittenSpan[index], new Span<byte>((void*)values[index].Pointer, values[index].Length));
                    }

                    Write((ColumnWriter<ByteArray>)column, values);
                }

                break;
        }

        void Write<T>(ColumnWriter<T> writer, ReadOnlySpan<T> values) where T : unmanaged =>
            writer.WriteBatch(definitions.WrittenCount, definitions.WrittenSpan, type.Depth > 0 ? repetitions.WrittenSpan : [], values);
    }

    /// <summary>Fills this empty chunk from a column that <see cref="WriteTo"/> wrote with the same type.</summary>
    public void ReadFrom(RowGroupReader group, int index)
    {
        using var column = group.Column(index);
        var encoded = new ArrayBufferWriter<ByteArray>();
        while (column.HasNext)
        {
            if (column is ColumnReader<bool>) Read(booleans);
            else if (column is ColumnReader<double>) Read(numbers);
            else if (column is ColumnReader<long>) Read(integers);
            else Read(encoded);
            // The values point into the current page, which the next read replaces.
            foreach (var text in encoded.WrittenSpan)
                texts.Write([text.Length == 0 ? "" : Marshal.PtrToStringUTF8(text.Pointer, text.Length)]);
            encoded.ResetWrittenCount();
        }

        void Read<T>(ArrayBufferWriter<T> values) where T : unmanaged
        {
            var levelCount = (int)((ColumnReader<T>)column).ReadBatch(
                BatchLevels, definitions.GetSpan(BatchLevels), repetitions.GetSpan(BatchLevels), values.GetSpan(BatchLevels),
                out var valueCount);
            definitions.Advance(levelCount);
            repetitions.Advance(levelCount);
            values.Advance((int)valueCount);
        }
    }

    private static bool HasNaN(ReadOnlySpan<double> values)
    {
        var vectors = MemoryMarshal.Cast<double, Vector<double>>(values);
        foreach (var vector in vectors)
            if (Vector.IsNaN(vector).As<double, long>() != Vector<long>.Zero) return true;
        return values[(vectors.Length * Vector<double>.Count)..].Contains(double.NaN);
    }

    private void AddSeries(NumericSeries series)
    {
        if (type.Depth == 1) AddNumbers(series.Values.Span[..series.Rows], 0);
        else if (series.Rows == 0 || series.Columns == 0) AddList(series.Rows, 1, 0);
        else for (var row = 0; row < series.Rows; row++) AddNumbers(series.Row(row), row == 0 ? 0 : 1);
    }

    private void AddNumbers(ReadOnlySpan<double> values, int repetition)
    {
        if (!HasNaN(values))
        {
            AddList(values.Length, type.Depth, repetition);
            numbers.Write(values);
            return;
        }

        for (var index = 0; index < values.Length; index++)
        {
            AddLevels(double.IsNaN(values[index]) ? Present - 1 : Present, index == 0 ? repetition : type.Depth);
            if (!double.IsNaN(values[index])) numbers.Write(values.Slice(index, 1));
        }
    }

    // Adds the levels of a list whose elements are all leaf values or all empty lists.
    private void AddList(int count, int depth, int repetition)
    {
        if (count == 0)
        {
            AddLevels(2 * depth - 1, repetition);
            return;
        }

        definitions.GetSpan(count)[..count].Fill((short)(2 * depth + 1));
        definitions.Advance(count);
        var levels = repetitions.GetSpan(count)[..count];
        levels.Fill((short)depth);
        levels[0] = (short)repetition;
        repetitions.Advance(count);
    }

    private void AddLevels(int definition, int repetition)
    {
        definitions.GetSpan(1)[0] = (short)definition;
        definitions.Advance(1);
        repetitions.GetSpan(1)[0] = (short)repetition;
        repetitions.Advance(1);
    }

    private void AddJson(ReadOnlySpan<byte> json)
    {
        if (type.Leaf == LeafType.Json && !json.SequenceEqual("null"u8))
        {
            AddLevels(Present, 0);
            texts.Write([Encoding.UTF8.GetString(json)]);
            return;
        }

        var reader = new Utf8JsonReader(json);
        var repetition = 0;
        var previous = JsonTokenType.None;
        for (; reader.Read(); previous = reader.TokenType)
        {
            var token = reader.TokenType;
            var depth = reader.CurrentDepth;
            if (token == JsonTokenType.StartArray) continue;
            if (token != JsonTokenType.EndArray) AddLevels(token == JsonTokenType.Null ? 2 * depth : Present, repetition);
            else if (previous == JsonTokenType.StartArray) AddLevels(2 * depth + 1, repetition);
            repetition = depth;
            if (token is JsonTokenType.True or JsonTokenType.False) booleans.Write([token == JsonTokenType.True]);
            else if (token == JsonTokenType.String) texts.Write([reader.GetString()!]);
            else if (token == JsonTokenType.Number && type.Leaf == LeafType.Number) numbers.Write([reader.GetDouble()]);
            else if (token == JsonTokenType.Number) integers.Write([reader.GetInt64()]);
        }
    }

    private void WriteLeaf(int index, PooledBuffer json) => _ = type.Leaf switch
    {
        LeafType.Boolean => json.Add(booleans.WrittenSpan[index] ? "true"u8 : "false"u8),
        LeafType.Number => json.AddNumber(numbers.WrittenSpan[index]),
        LeafType.Text => json.AddString(texts.WrittenSpan[index]),
        LeafType.LocalTime =>
            json.AddString(DateTime.UnixEpoch.AddMilliseconds(integers.WrittenSpan[index])
                .ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture)),
        _ => json.AddNumber(integers.WrittenSpan[index]),
    };
}
