using System.Numerics;

namespace Analytics.Actors.Core.Records.Binary;

/// <summary>Reads and writes protobuf's variable-length integers.</summary>
internal static class Varints
{
    private const int LengthMax = 10;

    public static int LengthOf(ulong value) => (BitOperations.Log2(value) / 7) + 1;

    /// <summary>Writes a value and returns its length.</summary>
    public static int Write(ulong value, Span<byte> destination)
    {
        var length = 0;
        for (; value >= 0x80; value >>= 7) destination[length++] = (byte)(value | 0x80);
        destination[length] = (byte)value;
        return length + 1;
    }

    /// <summary>Reads the first value and returns its length. Returns 0 if the value is truncated or too long.</summary>
    public static int Read(ReadOnlySpan<byte> bytes, out ulong value)
    {
        value = 0;
        for (var index = 0; index < Math.Min(bytes.Length, LengthMax); index++)
        {
            value |= (ulong)(bytes[index] & 0x7F) << (7 * index);
            if (bytes[index] < 0x80) return index + 1;
        }

        return 0;
    }
}
