using System.Runtime.InteropServices;
using Google.Protobuf;
using FieldType = Google.Protobuf.Reflection.FieldDescriptorProto.Types.Type;

namespace Analytics.Actors.Kafka.Schemas;

/// <summary>One occurrence of a field on the wire: the bits of a number, or bytes.</summary>
internal readonly record struct WireValue(ulong Bits, ReadOnlyMemory<byte> Bytes);

/// <summary>Reads the occurrences of a message's fields. Unknown fields are skipped.</summary>
internal static class ProtobufValues
{
    // An occurrence takes up to 24 times its size on the wire.
    private const int OccurrencesMax = 1_000_000;

    /// <summary>Returns the occurrences of each field of the type, or null for a field without any.</summary>
    /// <param name="parts">A message that occurs several times is the merge of its occurrences.</param>
    /// <exception cref="InvalidProtocolBufferException">The bytes are malformed.</exception>
    /// <exception cref="InvalidDataException">The bytes do not match the type.</exception>
    public static List<WireValue>?[] Read(ProtobufMessage type, IEnumerable<WireValue> parts)
    {
        var values = new List<WireValue>?[type.Fields.Count];
        foreach (var part in parts)
        {
            using var input = Open(part.Bytes);
            while (input.ReadTag() is not 0 and var tag)
            {
                if (type.IndexByNumber.TryGetValue(WireFormat.GetTagFieldNumber(tag), out var index)) Read(input, tag, type, index, values);
                else input.SkipLastField();
            }
        }

        return values;
    }

    public static CodedInputStream Open(ReadOnlyMemory<byte> bytes) =>
        MemoryMarshal.TryGetArray(bytes, out var segment) ? new CodedInputStream(segment.Array, segment.Offset, segment.Count) : new(bytes.ToArray());

    private static void Read(CodedInputStream input, uint tag, ProtobufMessage type, int index, List<WireValue>?[] values)
    {
        var field = type.Fields[index];
        var expected = WireTypeOf(field.Type);
        var found = WireFormat.GetTagWireType(tag);
        var isPacked = found == WireFormat.WireType.LengthDelimited && expected != found && field.IsRepeated;
        if (found != expected && !isPacked) throw new InvalidDataException($"the field {field.Declared.Name} has the wire type {found}");
        if (field.Declared.HasOneofIndex) ClearOtherCases(type, index, values);
        var occurrences = values[index] ??= [];
        if (!isPacked)
        {
            Add(ReadOne(input, expected));
            return;
        }

        using var packed = Open(input.ReadBytes().Memory);
        while (!packed.IsAtEnd) Add(ReadOne(packed, expected));

        void Add(WireValue value)
        {
            if (occurrences.Count == OccurrencesMax) throw new InvalidDataException($"the field {field.Declared.Name} has more than {OccurrencesMax} values");
            occurrences.Add(value);
        }
    }

    private static void ClearOtherCases(ProtobufMessage type, int index, List<WireValue>?[] values)
    {
        var oneof = type.Fields[index].Declared.OneofIndex;
        for (var other = 0; other < values.Length; other++)
            if (other != index && type.Fields[other].Declared is { HasOneofIndex: true } declared && declared.OneofIndex == oneof) values[other] = null;
    }

    private static WireValue ReadOne(CodedInputStream input, WireFormat.WireType wireType) => wireType switch
    {
        WireFormat.WireType.Varint => new WireValue(input.ReadUInt64(), default),
        WireFormat.WireType.Fixed32 => new WireValue(input.ReadFixed32(), default),
        WireFormat.WireType.Fixed64 => new WireValue(input.ReadFixed64(), default),
        _ => new WireValue(0, input.ReadBytes().Memory),
    };

    private static WireFormat.WireType WireTypeOf(FieldType type) => type switch
    {
        FieldType.Double or FieldType.Fixed64 or FieldType.Sfixed64 => WireFormat.WireType.Fixed64,
        FieldType.Float or FieldType.Fixed32 or FieldType.Sfixed32 => WireFormat.WireType.Fixed32,
        FieldType.String or FieldType.Bytes or FieldType.Message => WireFormat.WireType.LengthDelimited,
        _ => WireFormat.WireType.Varint,
    };
}
