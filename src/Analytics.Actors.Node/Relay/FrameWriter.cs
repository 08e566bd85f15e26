using System.Buffers;
using System.Buffers.Binary;
using Analytics.Actors.Core.Records.Binary;

namespace Analytics.Actors.Node.Relay;

/// <summary>
/// Collects frames in a pooled buffer, so that one write sends them together. A frame is a big-endian 32-bit length and that many bytes. The writer
/// holds a buffer only between the first frame and the flush.
/// </summary>
internal sealed class FrameWriter : IBufferWriter<byte>, IDisposable
{
    public const int HeaderBytes = sizeof(int);

    // Holds a flush of typical runs without growing, which would copy them.
    private const int InitialBytes = 512 << 10;

    private byte[] buffer = [];
    private int frameStart;

    /// <summary>The number of bytes that are not flushed yet.</summary>
    public int Length { get; private set; }

    public void BeginFrame()
    {
        frameStart = Length;
        Reserve(HeaderBytes);
        Length += HeaderBytes;
    }

    /// <summary>Completes the current frame. If the frame exceeds the limit, this method discards it and returns false.</summary>
    public bool TryEndFrame(int bytesMax)
    {
        var size = Length - frameStart - HeaderBytes;
        if (size > bytesMax) Length = frameStart;
        else BinaryPrimitives.WriteInt32BigEndian(buffer.AsSpan(frameStart), size);
        return size <= bytesMax;
    }

    public async ValueTask FlushAsync(Stream stream, CancellationToken cancellation)
    {
        if (Length > 0) await stream.WriteAsync(buffer.AsMemory(0, Length), cancellation).ConfigureAwait(false);
        Dispose();
    }

    public void Advance(int count)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan((uint)count, (uint)(buffer.Length - Length));
        Length += count;
    }

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        Reserve(sizeHint);
        return buffer.AsMemory(Length);
    }

    public Span<byte> GetSpan(int sizeHint = 0)
    {
        Reserve(sizeHint);
        return buffer.AsSpan(Length);
    }

    /// <summary>Discards the frames and returns the buffer. The writer can be used again.</summary>
    public void Dispose()
    {
        BufferPool.Shared.Return(buffer);
        (buffer, Length) = ([], 0);
    }

    private void Reserve(int count)
    {
        if (buffer.Length - Length >= Math.Max(count, 1)) return;
        var doubled = (int)Math.Clamp(2L * buffer.Length, InitialBytes, Array.MaxLength);
        var larger = BufferPool.Shared.Rent(Math.Max(checked(Length + count), doubled));
        buffer.AsSpan(0, Length).CopyTo(larger);
        BufferPool.Shared.Return(buffer);
        buffer = larger;
    }
}
