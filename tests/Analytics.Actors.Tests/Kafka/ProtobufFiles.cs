using Google.Protobuf;
using Google.Protobuf.Reflection;
using FieldType = Google.Protobuf.Reflection.FieldDescriptorProto.Types.Type;

namespace Analytics.Actors.Tests.Kafka;

/// <summary>Builds Protobuf descriptors as a registry serves them, and messages.</summary>
internal static class ProtobufFiles
{
    public static FileDescriptorProto File(params DescriptorProto[] messages) => new() { Package = "cpo", Syntax = "proto3", MessageType = { messages } };

    public static DescriptorProto Message(string name, params FieldDescriptorProto[] fields) => new() { Name = name, Field = { fields } };

    public static FieldDescriptorProto Field(string name, int number, FieldType type) => new() { Name = name, Number = number, Type = type };

    /// <summary>Returns a field whose type is only named, as it is in a descriptor that no compiler has linked.</summary>
    public static FieldDescriptorProto Field(string name, int number, string typeName) => new() { Name = name, Number = number, TypeName = typeName };

    /// <summary>Encodes fields with a long, a double, a string or bytes. Null omits a field.</summary>
    public static byte[] Bytes(params (int Number, object? Value)[] fields)
    {
        using var bytes = new MemoryStream();
        using var output = new CodedOutputStream(bytes, leaveOpen: true);
        foreach (var (number, value) in fields.Where(field => field.Value is not null))
        {
            output.WriteTag(number, value switch { long => WireFormat.WireType.Varint, double => WireFormat.WireType.Fixed64, _ => WireFormat.WireType.LengthDelimited });
            if (value is long integer) output.WriteInt64(integer);
            else if (value is double fraction) output.WriteDouble(fraction);
            else output.WriteBytes(value is string text ? ByteString.CopyFromUtf8(text) : ByteString.CopyFrom((byte[])value!));
        }

        output.Flush();
        return bytes.ToArray();
    }
}
