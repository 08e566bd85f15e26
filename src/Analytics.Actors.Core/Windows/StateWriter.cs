using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using Analytics.Actors.Core.Records.Binary;
using Google.Protobuf;

namespace Analytics.Actors.Core.Windows;

/// <summary>
/// Writes protobuf messages back to front, with the same bytes as the generated code. The length of a nested message is therefore known
/// when its prefix is written. Write fields in descending field number, and repeated elements last to first. The instance is reused, holds
/// a large buffer only while it writes a message, and allocates only the finished bytes.
/// </summary>
internal sealed class StateWriter
{
    private const int FirstLength = 2048;

    private byte[] buffer = [];
    private int start;

    /// <summary>The number of bytes written so far.</summary>
    public int Length => buffer.Length - start;

    /// <summary>Reserves space before all written bytes. The caller must fill it.</summary>
    public Span<byte> Reserve(int length)
    {
        if (start < length) Grow(length);
        start -= length;
        return buffer.AsSpan(start, length);
    }

    /// <summary>Writes bytes unchanged, such as fields that are already encoded.</summary>
    public void Raw(ReadOnlySpan<byte> bytes) => bytes.CopyTo(Reserve(bytes.Length));

    /// <summary>Writes a string as UTF-8, and returns the number of bytes.</summary>
    public int Raw(string text)
    {
        // Most strings are short ids, for which the general encoder costs several times as much.
        var ascii = Reserve(text.Length);
        var at = 0;
        for (; at < text.Length && char.IsAscii(text[at]); at++) ascii[at] = (byte)text[at];
        if (at == text.Length) return at;
        start += text.Length;
        return Encoding.UTF8.GetBytes(text, Reserve(Encoding.UTF8.GetByteCount(text)));
    }

    public void Varint(ulong value)
    {
        if (value < 0x80 && start > 0)
        {
            buffer[--start] = (byte)value;
            return;
        }

        var at = 0;
        Varints.Write(value, Reserve(Varints.LengthOf(value)), ref at);
    }

    /// <summary>Writes an element of a packed sint64 list.</summary>
    public void Signed(long value) => Varint(Varints.ToZigzag(value));

    /// <summary>Writes a number, boolean or time unless it is 0, which is the protobuf default.</summary>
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

    /// <summary>Writes a bytes field unless it is empty.</summary>
    public void Bytes(int field, ReadOnlySpan<byte> bytes)
    {
        if (!bytes.IsEmpty) Element(field, bytes);
    }

    /// <summary>Writes an element of a repeated field, even if it is empty.</summary>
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
        Raw(text);
        Close(field, mark);
    }

    /// <summary>
    /// Writes the length and tag of a message, bytes or packed field. Its content is everything written since <see cref="Length"/> was
    /// <paramref name="mark"/>.
    /// </summary>
    public void Close(int field, int mark)
    {
        Varint((uint)(Length - mark));
        Tag(field, WireFormat.WireType.LengthDelimited);
    }

    /// <summary>Returns the written bytes and resets the writer.</summary>
    public byte[] Take()
    {
        var bytes = buffer.AsSpan(start).ToArray();
        if (buffer.Length > FirstLength)
        {
            ArrayPool<byte>.Shared.Return(buffer);
            buffer = [];
        }

        start = buffer.Length;
        return bytes;
    }

    private void Tag(int field, WireFormat.WireType type) => Varint(WireFormat.MakeTag(field, type));

    private void Grow(int length)
    {
        var written = Length;
        var larger = ArrayPool<byte>.Shared.Rent(Math.Max(Math.Max(buffer.Length * 2, FirstLength), written + length));
        buffer.AsSpan(start).CopyTo(larger.AsSpan(larger.Length - written));
        if (buffer.Length > 0) ArrayPool<byte>.Shared.Return(buffer);
        buffer = larger;
        start = larger.Length - written;
    }
}
