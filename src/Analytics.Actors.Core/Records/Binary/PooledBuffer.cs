using System.Buffers;

namespace Analytics.Actors.Core.Records.Binary;

/// <summary>A growable byte buffer backed by the shared array pool. Disposing it returns the array, so large temporary data creates no garbage.</summary>
internal sealed class PooledBuffer : IBufferWriter<byte>, IDisposable
{
    private const int SizeMin = 4096;

    private byte[] bytes = ArrayPool<byte>.Shared.Rent(SizeMin);
    private int length;

    public void Advance(int count)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan((uint)count, (uint)(bytes.Length - length));
        length += count;
    }

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        Reserve(sizeHint);
        return bytes.AsMemory(length);
    }

    public Span<byte> GetSpan(int sizeHint = 0)
    {
        Reserve(sizeHint);
        return bytes.AsSpan(length);
    }

    public PooledBuffer Add(scoped ReadOnlySpan<byte> more)
    {
        more.CopyTo(GetSpan(more.Length));
        length += more.Length;
        return this;
    }

    /// <summary>The bytes written so far. They are valid until the next write.</summary>
    public ReadOnlySpan<byte> Written => bytes.AsSpan(0, length);

    /// <summary>The same bytes as <see cref="Written"/>. They are valid until the buffer is written to, cleared or disposed.</summary>
    public ReadOnlyMemory<byte> WrittenMemory => bytes.AsMemory(0, length);

    public void Clear() => length = 0;

    /// <summary>Returns a copy of the written bytes, which the caller owns.</summary>
    public byte[] ToArray()
    {
        var copy = GC.AllocateUninitializedArray<byte>(length);
        bytes.AsSpan(0, length).CopyTo(copy);
        return copy;
    }

    public void Dispose()
    {
        ArrayPool<byte>.Shared.Return(bytes);
        bytes = [];
        length = 0;
    }

    private void Reserve(int count)
    {
        if (bytes.Length - length < Math.Max(count, 1)) Grow(count);
    }

    private void Grow(int count)
    {
        var larger = ArrayPool<byte>.Shared.Rent(Math.Max(checked(length + count), bytes.Length * 2));
        bytes.AsSpan(0, length).CopyTo(larger);
        ArrayPool<byte>.Shared.Return(bytes);
        bytes = larger;
    }
}
