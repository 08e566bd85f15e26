using System.Buffers;
using System.Buffers.Binary;
using System.Numerics;
using Analytics.Actors.Core.Records.Binary;

namespace Analytics.Actors.Storage.Patches;

/// <summary>Encodes a state as its difference from an earlier state, the base.</summary>
/// <remarks>
/// This format is persisted and must never change. A patch is the CRC-32C of the state, in little-endian order, followed by steps. A step is a number
/// of literal bytes, those bytes, a number of bytes to copy from the base, and the zigzag-encoded distance from the end of the previous copy to the start
/// of this one. Numbers are 7-bit encoded. There is no entropy coding, so that a change log can compress a patch against its previous version.
/// </remarks>
internal static class PatchFormat
{
    private const int ChecksumBytes = sizeof(uint), NumberBytesMax = 5, HashedBytes = sizeof(ulong), CopyMin = 4, TableBitsMax = 16;

    /// <summary>Returns the patch that turns the base into the state, or null if it would be longer than the limit.</summary>
    public static byte[]? Create(ReadOnlySpan<byte> from, ReadOnlySpan<byte> state, int lengthMax)
    {
        var bits = Math.Clamp(BitOperations.Log2((uint)from.Length) + 1, 1, TableBitsMax);
        var table = ArrayPool<int>.Shared.Rent(1 << bits);
        var output = ArrayPool<byte>.Shared.Rent(lengthMax + ChecksumBytes + (3 * NumberBytesMax));
        try
        {
            Index(from, table.AsSpan(0, 1 << bits), bits);
            var length = WriteSteps(from, state, table, bits, output, lengthMax);
            if (length > lengthMax) return null;
            BinaryPrimitives.WriteUInt32LittleEndian(output, Checksum.Of(state));
            return output[..length];
        }
        finally
        {
            ArrayPool<int>.Shared.Return(table);
            ArrayPool<byte>.Shared.Return(output);
        }
    }

    /// <summary>Returns the state, or null if the patch is damaged or belongs to another base.</summary>
    public static byte[]? Apply(ReadOnlySpan<byte> from, ReadOnlySpan<byte> patch)
    {
        if (patch.Length < ChecksumBytes || Expand(from, patch[ChecksumBytes..], []) is not (>= 0 and var length)) return null;
        var state = new byte[length];
        Expand(from, patch[ChecksumBytes..], state);
        return Checksum.Of(state) == BinaryPrimitives.ReadUInt32LittleEndian(patch) ? state : null;
    }

    // A base with more bytes than the table has slots is sampled. Each candidate is compared, so an unused slot may point anywhere in the base.
    private static void Index(ReadOnlySpan<byte> from, Span<int> table, int bits)
    {
        table.Clear();
        var stride = 1 + (from.Length >> TableBitsMax);
        for (var index = from.Length - HashedBytes; index >= 0; index -= stride) table[Hash(from[index..], bits)] = index;
    }

    private static int Hash(ReadOnlySpan<byte> bytes, int bits) => (int)((BinaryPrimitives.ReadUInt64LittleEndian(bytes) * 0x9E3779B97F4A7C15) >> (64 - bits));

    // Returns the length of the patch, and stops as soon as that exceeds the limit.
    private static int WriteSteps(ReadOnlySpan<byte> from, ReadOnlySpan<byte> state, int[] table, int bits, Span<byte> output, int lengthMax)
    {
        var (written, encoded, copiedUntil) = (ChecksumBytes, 0, 0);
        for (var index = 0; encoded < state.Length; index++)
        {
            if (written + index - encoded > lengthMax) return int.MaxValue;
            // Most changes replace a value with one of the same length, so the first candidate continues the previous copy.
            var start = Math.Min(copiedUntil + index - encoded, from.Length);
            var count = state[index..].CommonPrefixLength(from[start..]);
            if (index + HashedBytes <= state.Length && table[Hash(state[index..], bits)] is var found
                && state[index..].CommonPrefixLength(from[found..]) is var foundCount && foundCount > count + CopyMin)
                (start, count) = (found, foundCount);
            if (count < CopyMin && index < state.Length) continue;

            while (index > encoded && start > 0 && state[index - 1] == from[start - 1]) (index, start, count) = (index - 1, start - 1, count + 1);
            Varints.Write((uint)(index - encoded), output, ref written);
            state[encoded..index].CopyTo(output[written..]);
            written += index - encoded;
            Varints.Write((uint)count, output, ref written);
            Varints.WriteSigned(start - copiedUntil, output, ref written);
            (encoded, copiedUntil) = (index + count, start + count);
            index = encoded - 1;
        }

        return written;
    }

    // Returns the length of the state, or -1 for invalid steps. With an empty destination, it only measures.
    private static int Expand(ReadOnlySpan<byte> from, ReadOnlySpan<byte> steps, Span<byte> state)
    {
        long length = 0, copiedUntil = 0;
        while (!steps.IsEmpty)
        {
            var literalCount = ReadNumber(ref steps);
            if (literalCount < 0 || literalCount > steps.Length) return -1;
            var literal = steps[..(int)literalCount];
            steps = steps[literal.Length..];
            var (count, zigzag) = (ReadNumber(ref steps), ReadNumber(ref steps));
            var start = copiedUntil + Varints.FromZigzag((ulong)zigzag);
            if (count < 0 || zigzag < 0 || start < 0 || start + count > from.Length || length + literalCount + count > Array.MaxLength) return -1;
            if (!state.IsEmpty)
            {
                literal.CopyTo(state[(int)length..]);
                from.Slice((int)start, (int)count).CopyTo(state[((int)length + literal.Length)..]);
            }

            length += literalCount + count;
            copiedUntil = start + count;
        }

        return (int)length;
    }

    // Returns -1 if the bytes do not begin with a number.
    private static long ReadNumber(ref ReadOnlySpan<byte> bytes)
    {
        if (!Varints.TryRead(bytes, out var number, out var length) || length > NumberBytesMax) return -1;
        bytes = bytes[length..];
        return (long)number;
    }
}
