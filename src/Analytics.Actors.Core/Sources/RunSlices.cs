using System.Buffers;
using System.Runtime.InteropServices;
using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Core.Sources;

/// <summary>
/// Collects the byte slices of a run and writes the bytes that they cover once. Slices overlap because a station id is usually part of its item, and
/// because several stations or declarations can share an item.
/// </summary>
internal sealed class RunSlices
{
    private readonly RowList<Slice> slices = new();

    // The slices that are not empty, and their sort keys: the number of the array in the high 32 bits, and the offset in the low 32 bits.
    private readonly RowList<int> order = new();
    private readonly RowList<long> keys = new();

    // Arrays are numbered in the order of their first use, so that the output does not depend on addresses or hash codes.
    private readonly Dictionary<byte[], int> arrays = new(ReferenceEqualityComparer.Instance);
    private readonly RunByteWriter references = new();
    private byte[]? lastArray;
    private int lastNumber;
    private bool isSorted = true;

    public int Count => slices.Count;

    public void Add(ReadOnlyMemory<byte> bytes)
    {
        ref var slice = ref slices.Add();
        if (bytes.IsEmpty) return;
        if (!MemoryMarshal.TryGetArray(bytes, out slice.Bytes)) slice.Bytes = bytes.ToArray();
        var key = ((long)NumberOf(slice.Bytes.Array!) << 32) | (uint)slice.Bytes.Offset;
        isSorted &= keys.Count == 0 || keys[keys.Count - 1] <= key;
        keys.Add(key);
        order.Add(slices.Count - 1);
    }

    /// <summary>Writes the data section and the slice section, and forgets the slices.</summary>
    public void Flush(IBufferWriter<byte> output, RunByteWriter lengths)
    {
        lengths.Count(Arrange());
        lengths.Flush(output);
        var written = 0;
        foreach (var index in order.Span)
        {
            ref readonly var slice = ref slices[index];
            if (slice.Position + slice.Bytes.Count <= written) continue;
            output.Write(slice.Bytes.AsSpan(written - slice.Position));
            written = slice.Position + slice.Bytes.Count;
        }

        var previous = 0;
        foreach (ref readonly var slice in slices.Span)
        {
            references.Count(slice.Bytes.Count);
            if (slice.Bytes.Count == 0) continue;
            references.Signed(slice.Position - previous);
            previous = slice.Position;
        }

        lengths.Count(references.Written.Length);
        lengths.Flush(output);
        references.Flush(output);
        Clear();
    }

    // Assigns each slice its position in the data section, and returns the length of that section.
    private int Arrange()
    {
        if (!isSorted) keys.Span.Sort(order.Span);
        var length = 0;
        // The key of the first byte after the bytes that the earlier slices cover.
        var covered = -1L;
        for (var index = 0; index < order.Count; index++)
        {
            ref var slice = ref slices[order[index]];
            slice.Position = length - (int)Math.Max(0, covered - keys[index]);
            length = Math.Max(length, checked(slice.Position + slice.Bytes.Count));
            covered = Math.Max(covered, keys[index] + slice.Bytes.Count);
        }

        return length;
    }

    private int NumberOf(byte[] array)
    {
        if (array == lastArray) return lastNumber;
        if (!arrays.TryGetValue(array, out lastNumber)) arrays.Add(array, lastNumber = arrays.Count);
        lastArray = array;
        return lastNumber;
    }

    private void Clear()
    {
        slices.Clear();
        order.Clear();
        keys.Clear();
        arrays.Clear();
        (lastArray, isSorted) = (null, true);
    }

    private struct Slice
    {
        public ArraySegment<byte> Bytes;
        public int Position;
    }
}
