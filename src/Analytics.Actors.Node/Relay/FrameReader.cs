using System.Buffers.Binary;
using Analytics.Actors.Core.Records;

namespace Analytics.Actors.Node.Relay;

/// <summary>Reads the frames of a <see cref="FrameWriter"/>. Each frame is read directly into a pooled chunk, from which a run can use its bytes.</summary>
internal sealed class FrameReader(Stream stream)
{
    private readonly byte[] header = new byte[FrameWriter.HeaderBytes];

    /// <summary>Returns the next frame. The caller must release its chunk once.</summary>
    /// <exception cref="InvalidDataException">The frame is empty or exceeds the limit.</exception>
    /// <exception cref="EndOfStreamException">The peer has closed the connection.</exception>
    public async ValueTask<(ReadOnlyMemory<byte> Bytes, RecordChunk Chunk)> ReadAsync(int bytesMax, CancellationToken cancellation)
    {
        await stream.ReadExactlyAsync(header, cancellation).ConfigureAwait(false);
        var length = BinaryPrimitives.ReadInt32BigEndian(header);
        if (length <= 0 || length > bytesMax) throw new InvalidDataException($"The length of a frame is {length} bytes, but must be from 1 to {bytesMax}.");
        var chunk = RecordChunk.Rent(length, 1);
        try
        {
            var bytes = chunk.Reserve(length);
            await stream.ReadExactlyAsync(bytes, cancellation).ConfigureAwait(false);
            return (bytes, chunk);
        }
        catch
        {
            chunk.Release();
            throw;
        }
    }
}
