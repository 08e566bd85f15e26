using System.Numerics;

namespace Analytics.Actors.Core.Records.Binary;

/// <summary>
/// A thread-safe pool of buffers for in-flight bytes: records that are not applied yet, and outputs that are not sent yet. A burst needs thousands of
/// buffers, and almost none are needed afterwards. The pool therefore releases idle buffers (<see cref="Shrink"/>) and retains no more of one size
/// than a mailbox holds. The shared .NET pool would keep 32 buffers per size and processor for minutes.
/// </summary>
internal sealed class BufferPool
{
    /// <summary>The largest pooled buffer size. Larger buffers are allocated for each use.</summary>
    public const int LengthMax = 1024 * 1024;

    /// <summary>The maximum number of bytes that the pool retains for one buffer size.</summary>
    public const int KeptBytesMax = 16 * 1024 * 1024;

    // Powers of two from 1 KB to 1 MB.
    private const int LengthMin = 1024, SizeCount = 11, KeptCountMax = 256;

    private readonly Lock gate = new();
    private readonly Stack<byte[]>[] kept = [.. Enumerable.Range(0, SizeCount).Select(_ => new Stack<byte[]>())];

    // For each size, the lowest number of pooled buffers since the last call of Shrink. That many buffers were never needed.
    private readonly int[] unused = new int[SizeCount];

    /// <summary>The pool for all records, envelopes and change log rows of the process.</summary>
    public static BufferPool Shared { get; } = new();

    /// <summary>The total size of the buffers in the pool, in bytes.</summary>
    public long PooledBytes
    {
        get { lock (gate) return kept.Sum(buffers => buffers.Sum(buffer => (long)buffer.Length)); }
    }

    /// <summary>Returns a buffer of at least this length. Its content is undefined.</summary>
    public byte[] Rent(int length)
    {
        if (length > LengthMax) return GC.AllocateUninitializedArray<byte>(length);
        var size = BitOperations.RoundUpToPowerOf2((uint)Math.Max(length, LengthMin));
        lock (gate)
        {
            var index = IndexOf(size);
            if (kept[index].TryPop(out var buffer))
            {
                unused[index] = Math.Min(unused[index], kept[index].Count);
                return buffer;
            }
        }

        return GC.AllocateUninitializedArray<byte>((int)size);
    }

    /// <summary>Returns a buffer to the pool. The buffer must not be used afterwards.</summary>
    public void Return(byte[] buffer)
    {
        var length = (uint)buffer.Length;
        if (length is < LengthMin or > LengthMax || !BitOperations.IsPow2(length)) return;
        lock (gate)
        {
            var buffers = kept[IndexOf(length)];
            if (buffers.Count < Math.Min(KeptCountMax, KeptBytesMax / (int)length)) buffers.Push(buffer);
        }
    }

    /// <summary>Releases the buffers that have not been needed since the previous call.</summary>
    public void Shrink()
    {
        lock (gate)
        {
            for (var index = 0; index < SizeCount; index++)
            {
                for (; unused[index] > 0; unused[index]--) kept[index].Pop();
                unused[index] = kept[index].Count;
            }
        }
    }

    /// <summary>Releases all buffers.</summary>
    public void Clear()
    {
        lock (gate)
        {
            foreach (var buffers in kept) buffers.Clear();
            Array.Clear(unused);
        }
    }

    private static int IndexOf(uint size) => BitOperations.Log2(size / LengthMin);
}
