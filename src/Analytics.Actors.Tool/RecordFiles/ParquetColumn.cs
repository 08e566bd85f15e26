using System.Globalization;
using System.Text;
using System.Text.Json;
using Parquet;
using Parquet.Schema;

namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>Converts the values of one leaf column of a Parquet file to cells.</summary>
/// <param name="listLevel">For a column in a list, the definition level from which an element exists.</param>
/// <param name="isUtc">For a column of times, true if they are instants and false if they are local times.</param>
internal sealed class ParquetColumn(string name, DataField data, int listLevel, bool isUtc)
{
    private static readonly Dictionary<Type, Func<ParquetColumn, ParquetRowGroupReader, Func<string>>> Readers = new()
    {
        [typeof(bool)] = (column, group) => column.Read<bool>(group, flag => flag ? "true" : "false"),
        [typeof(byte)] = Number<byte>, [typeof(sbyte)] = Number<sbyte>, [typeof(short)] = Number<short>, [typeof(ushort)] = Number<ushort>,
        [typeof(int)] = Number<int>, [typeof(uint)] = Number<uint>, [typeof(long)] = Number<long>, [typeof(ulong)] = Number<ulong>,
        [typeof(decimal)] = Number<decimal>,
        [typeof(float)] = (column, group) => column.Read<float>(group, number => float.IsFinite(number) ? Format(number) : ""),
        [typeof(double)] = (column, group) => column.Read<double>(group, number => double.IsFinite(number) ? Format(number) : ""),
        [typeof(DateTime)] = (column, group) => column.Read<DateTime>(group, column.FormatTime),
        [typeof(Guid)] = (column, group) => column.Read<Guid>(group, id => id.ToString()),
        [typeof(ReadOnlyMemory<char>)] = (column, group) => column.Read<ReadOnlyMemory<char>>(group, text => text.ToString()),
        [typeof(ReadOnlyMemory<byte>)] = (column, group) => column.Read<ReadOnlyMemory<byte>>(group, bytes => Encoding.UTF8.GetString(bytes.Span)),
    };

    private readonly bool isText = !data.ClrType.IsPrimitive && data.ClrType != typeof(decimal);

    public string Name => name;
    public CellType Type => isText && data.MaxRepetitionLevel == 0 ? CellType.Text : CellType.Json;

    public static bool IsSupported(DataField field) => Readers.ContainsKey(field.ClrType);

    /// <summary>Decodes the column of a row group, and returns a function that gives the cell of the next row.</summary>
    public Func<string> Read(ParquetRowGroupReader group) => Readers[data.ClrType](this, group);

    private static Func<string> Number<T>(ParquetColumn column, ParquetRowGroupReader group) where T : struct, IFormattable => column.Read<T>(group, Format);

    private static string Format<T>(T number) where T : IFormattable => number.ToString(null, CultureInfo.InvariantCulture);

    private string FormatTime(DateTime time) => data is DateTimeDataField { DateTimeFormat: DateTimeFormat.Date }
        ? time.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture)
        : TimeColumn.Format(time, isUtc);

    private Func<string> Read<T>(ParquetRowGroupReader group, Func<T, string> format) where T : struct
    {
        var count = checked((int)group.GetMetadata(data)!.MetaData!.NumValues);
        var values = new T[count];
        var definitions = data.MaxDefinitionLevel > 0 ? new int[count] : null;
        var repetitions = data.MaxRepetitionLevel > 0 ? new int[count] : null;
        group.ReadRawAsync(data, values.AsMemory(), definitions?.AsMemory(), repetitions?.AsMemory(), CancellationToken.None).AsTask().GetAwaiter().GetResult();
        var (level, value) = (0, 0);
        return repetitions is null ? Next : NextList;

        // The values are dense: a null has a level but no value.
        string Next() => definitions is null || definitions[level++] == data.MaxDefinitionLevel ? format(values[value++]) : "";

        string NextList()
        {
            if (definitions![level] < listLevel) return definitions[level++] == listLevel - 1 ? "[]" : "";
            List<string> elements = [];
            do
            {
                var isNull = definitions[level] < data.MaxDefinitionLevel;
                var element = Next();
                elements.Add(isText && !isNull ? JsonSerializer.Serialize(element) : element.Length == 0 ? "null" : element);
            }
            while (level < count && repetitions![level] > 0);
            return $"[{string.Join(',', elements)}]";
        }
    }
}
