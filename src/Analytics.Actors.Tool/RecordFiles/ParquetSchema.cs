using System.Text.Json.Nodes;
using Analytics.Actors.Node.Texts;
using Apache.Arrow.Types;
using ParquetSharp;
using ParquetSharp.IO;
using ParquetSharp.Schema;
using SchemaNode = ParquetSharp.Schema.Node;

namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>Maps the schema of a Parquet file to columns. Struct fields become dotted columns, and a list of structs becomes a list per field.</summary>
internal sealed class ParquetSchema
{
    private readonly List<ParquetColumn> columns = [];
    private readonly Action<string, string> skip;
    private readonly Lazy<ILookup<string, string>> pandasTypes;
    private readonly Lazy<ParquetSharp.Arrow.FileReader?> arrow;
    private int leafCount;

    private ParquetSchema(FileMetaData file, RandomAccessFile source, Action<string, string> skip)
    {
        this.skip = skip;
        pandasTypes = new(() => PandasTypes(Properties(file) ?? throw new NotSupportedException("repeated metadata keys are not supported")));
        arrow = new(() => Properties(file)?.ContainsKey("ARROW:schema") is false ? null : new ParquetSharp.Arrow.FileReader(source));
    }

    /// <param name="skip">Receives the name of each column that is not supported, and the reason.</param>
    public static List<ParquetColumn> Columns(FileMetaData file, RandomAccessFile source, Action<string, string> skip)
    {
        var schema = new ParquetSchema(file, source, skip);
        try
        {
            foreach (var field in file.Schema.GroupNode.Fields) schema.Add(field, field.Name, 0, null);
            return schema.columns;
        }
        finally
        {
            if (schema.arrow.IsValueCreated) schema.arrow.Value?.Dispose();
        }
    }

    /// <summary>Returns the time zones of the timestamp columns. Parquet stores such times in UTC, and Arrow records the zone in its own schema.</summary>
    public static List<string> ZoneNames(FileMetaData file, RandomAccessFile source)
    {
        if (Properties(file)?.ContainsKey("ARROW:schema") is not true) return [];
        using var reader = new ParquetSharp.Arrow.FileReader(source);
        return [.. reader.Schema.FieldsList.Select(column => (column.DataType as TimestampType)?.Timezone).OfType<string>()];
    }

    /// <param name="level">The definition level of the node's parent.</param>
    /// <param name="listName">The name of the parent, if the parent is a list.</param>
    private void Add(SchemaNode node, string name, int level, int? elementLevel, string? listName = null)
    {
        using var type = LogicalTypeOf(node);
        var isRepeated = node.Repetition == Repetition.Repeated;
        if (node.Repetition != Repetition.Required) level++;
        if (isRepeated && elementLevel is not null)
        {
            Skip(node, name, "it is a list of lists");
            return;
        }

        if (isRepeated) elementLevel = level;
        if (node is not GroupNode group)
        {
            var format = ParquetFormat.Of((PrimitiveNode)node, type, () => pandasTypes.Value[name].FirstOrDefault(), () => DurationUnit(leafCount));
            if (format is null) Skip(node, name, "its type is not supported");
            else columns.Add(new ParquetColumn(name, leafCount++, level, elementLevel, format));
        }
        else if (type is MapLogicalType || node.ConvertedType == ConvertedType.MapKeyValue) Skip(node, name, "it is a map");
        else if (type is ListLogicalType && group.Fields is [var repeated]) Add(repeated, name, level, elementLevel, node.Name);
        else if (type is not NoneLogicalType) Skip(node, name, "its type is not supported");
        else if (IsListWrapper(group, listName)) Add(group.Field(0), name, level, elementLevel);
        else foreach (var field in group.Fields) Add(field, $"{name}.{field.Name}", level, elementLevel);
    }

    // The repeated group of a list wraps the element. In the two layouts of older writers, that group is itself the element, a struct.
    private static bool IsListWrapper(GroupNode group, string? listName) =>
        listName is not null && group.FieldCount == 1 && group.Name != "array" && group.Name != $"{listName}_tuple";

    private void Skip(SchemaNode node, string name, string reason)
    {
        leafCount += LeafCount(node);
        skip(name, reason);
    }

    private static int LeafCount(SchemaNode node) => node is GroupNode group ? group.Fields.Sum(LeafCount) : 1;

    // Returns null for a type that the library's binding does not know, such as a variant or a geometry.
    private static LogicalType? LogicalTypeOf(SchemaNode node)
    {
        try
        {
            return node.LogicalType;
        }
        catch (ArgumentOutOfRangeException)
        {
            return null;
        }
    }

    // Returns null if a key is repeated. The format allows that, but the library's binding does not.
    private static IReadOnlyDictionary<string, string>? Properties(FileMetaData file)
    {
        try
        {
            return file.KeyValueMetadata;
        }
        catch (ArgumentException)
        {
            return null;
        }
    }

    // Parquet has no type for durations. Arrow stores them as integers, and records their unit in its own schema.
    private ParquetFormat.Unit? DurationUnit(int index) => (arrow.Value?.SchemaManifest.GetColumnField(index).Field.DataType as DurationType)?.Unit switch
    {
        Apache.Arrow.Types.TimeUnit.Millisecond => ParquetFormat.Unit.Milliseconds,
        Apache.Arrow.Types.TimeUnit.Microsecond => ParquetFormat.Unit.Microseconds,
        Apache.Arrow.Types.TimeUnit.Nanosecond => ParquetFormat.Unit.Nanoseconds,
        _ => null,
    };

    private static ILookup<string, string> PandasTypes(IReadOnlyDictionary<string, string> properties)
    {
        var described = properties.TryGetValue("pandas", out var text) ? JsonNode.Parse(NonFiniteNumbers.ToNull(text))?["columns"] as JsonArray : null;
        return (described ?? []).ToLookup(column => $"{column?["field_name"]}", column => $"{column?["pandas_type"]}");
    }
}
