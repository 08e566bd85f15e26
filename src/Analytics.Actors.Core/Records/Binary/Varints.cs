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

    /// <summary>Returns true if the bytes start with a whole value.</summary>
    public static bool CanRead(ReadOnlySpan<byte> bytes) => bytes[..Math.Min(bytes.Length, LengthMax)].ContainsAnyInRange((byte)0, (byte)0x7F);
}
