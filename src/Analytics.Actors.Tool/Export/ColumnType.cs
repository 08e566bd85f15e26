using System.Text.Json;
using Analytics.Actors.Core.Records.Json;
using ParquetSharp;
using ParquetSharp.Schema;
using SchemaNode = ParquetSharp.Schema.Node;

namespace Analytics.Actors.Tool.Export;

/// <summary>The type of the innermost values of a Parquet column.</summary>
internal enum LeafType
{
    /// <summary>Only nulls and empty lists have occurred, which fit every other type.</summary>
    Unknown,
    Boolean,

    /// <summary>Integers that a double also holds exactly.</summary>
    Integer,

    /// <summary>64-bit integers, of which some would be rounded as doubles.</summary>
    LargeInteger,
    Number,
    Text,
    LocalTime,
    UtcTime,

    /// <summary>JSON text, which holds objects and the values of a field that has several types.</summary>
    Json,
}

/// <summary>The type of a Parquet column: a leaf type inside <paramref name="Depth"/> nested lists. Every list and every value may be null.</summary>
internal readonly record struct ColumnType(int Depth, LeafType Leaf)
{
    private const int DepthMax = 3;
    private const long ExactIntegerMax = 1L << 53;

    public static ColumnType Json => new(0, LeafType.Json);

    /// <summary>Returns the narrowest type that holds a JSON value without loss. The numbers of a list are doubles.</summary>
    public static ColumnType Of(ReadOnlySpan<byte> json)
    {
        var reader = new Utf8JsonReader(json);
        var type = default(ColumnType);
        while (type != Json && reader.Read())
        {
            var depth = reader.CurrentDepth;
            type = type.Widen(reader.TokenType switch
            {
                JsonTokenType.Null or JsonTokenType.EndArray => default,
                JsonTokenType.StartArray when depth < DepthMax => new ColumnType(depth + 1, LeafType.Unknown),
                JsonTokenType.True or JsonTokenType.False => new ColumnType(depth, LeafType.Boolean),
                JsonTokenType.String when IsUnicode(ref reader) => new ColumnType(depth, LeafType.Text),
                JsonTokenType.Number when LeafOfNumber(ref reader) is { } leaf => new ColumnType(depth, leaf),
                _ => Json,
            });
        }

        return type is { Depth: > 0, Leaf: LeafType.Integer } ? type with { Leaf = LeafType.Number } : type;
    }

    /// <summary>Returns the narrowest type that holds the values of both types.</summary>
    public ColumnType Widen(ColumnType other)
    {
        if (this == other || (other.Leaf == LeafType.Unknown && other.Depth <= Depth)) return this;
        if (Leaf == LeafType.Unknown && Depth <= other.Depth) return other;
        if (Depth != other.Depth) return Json;
        return (Leaf, other.Leaf) switch
        {
            (LeafType.Integer, LeafType.LargeInteger or LeafType.Number) => other,
            (LeafType.LargeInteger or LeafType.Number, LeafType.Integer) => this,
            _ => Json,
        };
    }

    public SchemaNode ToNode(string name)
    {
        if (Depth > 0)
        {
            using var element = (this with { Depth = Depth - 1 }).ToNode("element");
            using var repeated = new GroupNode("list", Repetition.Repeated, [element]);
            using var list = LogicalType.List();
            return new GroupNode(name, Repetition.Optional, [repeated], list);
        }

        var (physical, logical) = Leaf switch
        {
            LeafType.Boolean => (PhysicalType.Boolean, LogicalType.None()),
            LeafType.Integer or LeafType.LargeInteger => (PhysicalType.Int64, LogicalType.None()),
            LeafType.Text or LeafType.Json => (PhysicalType.ByteArray, LogicalType.String()),
            LeafType.LocalTime or LeafType.UtcTime => (PhysicalType.Int64, LogicalType.Timestamp(Leaf == LeafType.UtcTime, TimeUnit.Millis)),
            _ => (PhysicalType.Double, LogicalType.None()),
        };
        using (logical) return new PrimitiveNode(name, Repetition.Optional, logical, physical);
    }

    private static bool IsUnicode(ref Utf8JsonReader reader) =>
        System.Text.Unicode.Utf8.IsValid(reader.ValueSpan) && !(reader.ValueIsEscaped && JsonText.HasLoneSurrogate(reader.ValueSpan));

    private static LeafType? LeafOfNumber(ref Utf8JsonReader reader) =>
        reader.TryGetInt64(out var integer) ? integer is >= -ExactIntegerMax and <= ExactIntegerMax ? LeafType.Integer : LeafType.LargeInteger
        : reader.ValueSpan.ContainsAny(".eE"u8) && reader.TryGetDouble(out var number) && double.IsFinite(number) ? LeafType.Number
        : null;
}
