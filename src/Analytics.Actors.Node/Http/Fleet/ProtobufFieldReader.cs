using System.Runtime.CompilerServices;
using Google.Protobuf;

namespace Analytics.Actors.Node.Http.Fleet;

/// <summary>
/// Iterates over the fields of a Protobuf message without copying. <see cref="StoredGuns"/> compares its cost with the generated parser.
/// </summary>
internal ref struct ProtobufFieldReader(ReadOnlySpan<byte> message)
{
    private ReadOnlySpan<byte> rest = message;

    public int Field { get; private set; }

    /// <summary>The value of the current field if it is a varint.</summary>
    public long Number { get; private set; }

    /// <summary>The value of the current field if it is a message, a string or a packed list.</summary>
    public ReadOnlySpan<byte> Bytes { get; private set; }

    public readonly bool IsAtEnd => rest.IsEmpty;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool MoveNext()
    {
        if (rest.IsEmpty) return false;
        var tag = ReadVarint();
        Field = (int)(tag >> 3);
        var type = (WireFormat.WireType)(tag & 7);
        if (type == WireFormat.WireType.Varint)
        {
            Number = ReadVarint();
            return true;
        }

        var length = type switch
        {
            WireFormat.WireType.LengthDelimited => (int)ReadVarint(),
            WireFormat.WireType.Fixed64 => sizeof(long),
            WireFormat.WireType.Fixed32 => sizeof(int),
            _ => throw new InvalidDataException("A stored window has a field of an unsupported wire type."),
        };
        Bytes = rest[..length];
        rest = rest[length..];
        return true;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public long ReadVarint()
    {
        var bytes = rest;
        var value = 0L;
        var length = 0;
        do value |= (long)(bytes[length] & 0x7f) << (7 * length);
        while (bytes[length++] >= 0x80);
        rest = bytes[length..];
        return value;
    }
}
