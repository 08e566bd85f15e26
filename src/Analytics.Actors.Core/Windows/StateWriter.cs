using System.Buffers;
using System.Buffers.Binary;
using System.Numerics;
using System.Text;
using Google.Protobuf;

namespace Analytics.Actors.Core.Windows;

/// <summary>
/// Writes protobuf messages back to front, with the same bytes as the generated code. The length of a nested message is therefore known when its
/// prefix is written. Write fields in descending field number, and repeated elements last to first. The instance is reused, holds a buffer only while
/// it writes a message, and allocates only the finished bytes.
/// </summary>
internal sealed class StateWriter
{
    private const int FirstLength = 2048;

    private byte[] buffer = [];
    private int start;

    /// <summary>Bytes written so far.</summary>
    public int Length => buffer.Length - start;

    /// <summary>Room for bytes in front of all others, to be filled by the caller.</summary>
    public Span<byte> Reserve(int length)
    {
        if (start < length) Grow(length);
        start -= length;
        return buffer.AsSpan(start, length);
    }

    /// <summary>Bytes as they are: fields that are written already.</summary>
    public void Raw(ReadOnlySpan<byte> bytes) => bytes.CopyTo(Reserve(bytes.Length));

    public void Varint(ulong value)
    {
        var digits = Reserve((BitOperations.Log2(value) / 7) + 1);
        for (var index = 0; index < digits.Length - 1; index++, value >>= 7) digits[index] = (byte)(value | 0x80);
        digits[^1] = (byte)value;
    }

    /// <summary>An element of a packed list of sint64.</summary>
    public void Signed(long value) => Varint((ulong)((value << 1) ^ (value >> 63)));

    /// <summary>A number, boolean or time; 0 is what a missing one means.</summary>
    public void Number(int field, long value)
    {
        if (value != 0) OptionalNumber(field, value);
    }

    /// <summary>Writes a boolean unless it is false.</summary>
    public void Flag(int field, bool value) => Number(field, value ? 1 : 0);

    /// <summary>Writes a double unless it is 0.</summary>
    public void Real(int field, double value)
    {
        if (value == 0) return;
        BinaryPrimitives.WriteDoubleLittleEndian(Reserve(sizeof(double)), value);
        Tag(field, WireFormat.WireType.Fixed64);
    }

    /// <summary>Writes a nested message with its generated code.</summary>
    public void Message(int field, IMessage message)
    {
        var mark = Length;
        message.WriteTo(Reserve(message.CalculateSize()));
        Close(field, mark);
    }

    /// <summary>Writes a number with explicit presence, even if it is 0.</summary>
    public void OptionalNumber(int field, long value)
    {
        Varint((ulong)value);
        Tag(field, WireFormat.WireType.Varint);
    }

    /// <summary>Bytes, if there are any.</summary>
    public void Bytes(int field, ReadOnlySpan<byte> bytes)
    {
        if (!bytes.IsEmpty) Element(field, bytes);
    }

    /// <summary>An element of a repeated field.</summary>
    public void Element(int field, ReadOnlySpan<byte> bytes)
    {
        var mark = Length;
        Raw(bytes);
        Close(field, mark);
    }

    public void Text(int field, string text)
    {
        if (text.Length > 0) OptionalText(field, text);
    }

    /// <summary>Writes a string with explicit presence, or an element of a repeated field, even if it is empty.</summary>
    public void OptionalText(int field, string text)
    {
        var mark = Length;
        Encoding.UTF8.GetBytes(text, Reserve(Encoding.UTF8.GetByteCount(text)));
        Close(field, mark);
    }

    /// <summary>What was written since <see cref="Length"/> was <paramref name="mark"/> is the message, bytes or packed list of a field.</summary>
    public void Close(int field, int mark)
    {
        Varint((uint)(Length - mark));
        Tag(field, WireFormat.WireType.LengthDelimited);
    }

    /// <summary>What was written; the writer is empty then.</summary>
    public byte[] Take()
    {
        var bytes = buffer.AsSpan(start).ToArray();
        if (buffer.Length > 0) ArrayPool<byte>.Shared.Return(buffer);
        (buffer, start) = ([], 0);
        return bytes;
    }

    private void Tag(int field, WireFormat.WireType type) => Varint(WireFormat.MakeTag(field, type));

    private void Grow(int length)
    {
        var written = Length;
        var larger = ArrayPool<byte>.Shared.Rent(Math.Max(Math.Max(buffer.Length * 2, FirstLength), written + length));
        buffer.AsSpan(start).CopyTo(larger.AsSpan(larger.Length - written));
        if (buffer.Length > 0) ArrayPool<byte>.Shared.Return(buffer);
        (buffer, start) = (larger, larger.Length - written);
    }
}
