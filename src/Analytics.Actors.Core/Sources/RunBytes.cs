using System.Buffers;
using System.Text;
using Analytics.Actors.Core.Protocol;
using Google.Protobuf;

namespace Analytics.Actors.Core.Sources;

/// <summary>Writes the primitive values of <see cref="RunCodec"/> into a reusable buffer.</summary>
internal sealed class RunByteWriter
{
    private const int NumberBytesMax = 10;

    private byte[] bytes = new byte[256];
    private int length;

    public ReadOnlySpan<byte> Written => bytes.AsSpan(0, length);

    public int Capacity => bytes.Length;

    public void Clear() => length = 0;

    /// <summary>Writes a number that is not negative.</summary>
    public void Count(long value) => Unsigned((ulong)value);

    public void Signed(long value) => Unsigned((ulong)((value << 1) ^ (value >> 63)));

    public void Text(string? text)
    {
        var size = text is null ? -1 : Encoding.UTF8.GetByteCount(text);
        Count(size + 1);
        if (size > 0) Encoding.UTF8.GetBytes(text, Append(size));
    }

    public void Message(IMessage message) => message.WriteTo(Block(message.CalculateSize()));

    /// <summary>Writes a length and returns that many zeroed bytes for the caller to fill.</summary>
    public Span<byte> Block(int size)
    {
        Count(size);
        var block = Append(size);
        block.Clear();
        return block;
    }

    /// <summary>Moves the written bytes to the output.</summary>
    public void Flush(IBufferWriter<byte> output)
    {
        output.Write(Written);
        Clear();
    }

    private void Unsigned(ulong value)
    {
        Reserve(NumberBytesMax);
        for (; value >= 0x80; value >>= 7) bytes[length++] = (byte)(value | 0x80);
        bytes[length++] = (byte)value;
    }

    private Span<byte> Append(int size)
    {
        Reserve(size);
        length += size;
        return bytes.AsSpan(length - size, size);
    }

    private void Reserve(int size)
    {
        if (bytes.Length - length < size) Array.Resize(ref bytes, Math.Max(checked(length + size), 2 * bytes.Length));
    }
}

/// <summary>Reads the primitive values of <see cref="RunCodec"/>. Every method throws <see cref="InvalidDataException"/> for malformed input.</summary>
internal ref struct RunByteReader(ReadOnlySpan<byte> input)
{
    private readonly ReadOnlySpan<byte> bytes = input;

    public int Position { get; private set; }

    public readonly bool IsAtEnd => Position == bytes.Length;

    /// <summary>Reads a number from 0 to <paramref name="max"/>.</summary>
    public long Count(long max = long.MaxValue)
    {
        var value = Unsigned();
        return max >= 0 && value <= (ulong)max ? (long)value : throw Malformed($"the number {value} exceeds the limit of {max}");
    }

    /// <summary>Reads the length of a sequence. Each element takes at least one byte, so the rest of the input limits the length.</summary>
    public int Length()
    {
        var length = Count();
        return length <= bytes.Length - Position ? (int)length : throw Malformed($"the length {length} exceeds the rest of the input");
    }

    public long Signed()
    {
        var value = Unsigned();
        return (long)(value >> 1) ^ -(long)(value & 1);
    }

    public int Int32() => Signed() is var value && value == (int)value ? (int)value : throw Malformed($"the number {value} does not fit into 32 bits");

    public string? Text()
    {
        var size = Count() - 1;
        if (size > bytes.Length - Position) throw Malformed($"a text of {size} bytes exceeds the rest of the input");
        return size < 0 ? null : Encoding.UTF8.GetString(Take((int)size));
    }

    public string RequiredText() => Text() ?? throw Malformed("a required text is missing");

    public ReadOnlySpan<byte> Block() => Take(Length());

    public T Message<T>(MessageParser<T> parser) where T : class, IMessage<T> =>
        WireMessages.Read(parser, Block(), out var failure) ?? throw Malformed($"a {typeof(T).Name} cannot be parsed ({failure})");

    public readonly InvalidDataException Malformed(string problem) => new($"Cannot read a streamed run: {problem} (byte {Position} of {bytes.Length}).");

    private ReadOnlySpan<byte> Take(int size)
    {
        Position += size;
        return bytes.Slice(Position - size, size);
    }

    private ulong Unsigned()
    {
        ulong value = 0;
        for (var shift = 0; Position < bytes.Length; shift += 7)
        {
            var next = bytes[Position++];
            if (shift == 63 && next > 1) throw Malformed("a number has more than 64 bits");
            value |= (ulong)(next & 0x7F) << shift;
            if (next < 0x80) return value;
        }

        throw Malformed("the input ends within a number");
    }
}
