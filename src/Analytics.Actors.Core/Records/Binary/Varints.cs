using System.Numerics;

namespace Analytics.Actors.Core.Records.Binary;

/// <summary>Reads and writes protobuf's variable-length integers.</summary>
internal static class Varints
{
    private const int LengthMax = 10;

    public static int LengthOf(ulong value) => (BitOperations.Log2(value) / 7) + 1;

    /// <summary>Writes a value and advances the position.</summary>
    public static void Write(ulong value, Span<byte> bytes, ref int at)
    {
        for (; value >= 0x80; value >>= 7) bytes[at++] = (byte)(value | 0x80);
        bytes[at++] = (byte)value;
    }

    /// <summary>Reads a value and advances the position. It throws if the value is truncated.</summary>
    public static ulong Read(ReadOnlySpan<byte> bytes, ref int at)
    {
        var value = 0UL;
        for (var shift = 0; ; shift += 7)
        {
            var next = bytes[at++];
            value |= (ulong)(next & 0x7F) << shift;
            if (next < 0x80) return value;
        }
    }

    /// <summary>Reads the value at the start of the bytes. Returns false if the value is truncated or too long.</summary>
    public static bool TryRead(ReadOnlySpan<byte> bytes, out ulong value, out int length)
    {
        value = 0;
        for (length = 1; length <= Math.Min(bytes.Length, LengthMax); length++)
        {
            var next = bytes[length - 1];
            value |= (ulong)(next & 0x7F) << (7 * (length - 1));
            if (next < 0x80) return true;
        }

        value = 0;
        length = 0;
        return false;
    }

    /// <summary>Maps a signed value to a code that is short if the value is near zero.</summary>
    public static ulong ToZigzag(long value) => (ulong)((value << 1) ^ (value >> 63));

    public static long FromZigzag(ulong code) => (long)(code >> 1) ^ -(long)(code & 1);

    public static void WriteSigned(long value, Span<byte> bytes, ref int at) => Write(ToZigzag(value), bytes, ref at);

    public static long ReadSigned(ReadOnlySpan<byte> bytes, ref int at) => FromZigzag(Read(bytes, ref at));
}
