using System.Buffers;
using System.IO.Compression;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Storage.ChangeLog;

/// <summary>
/// Compresses the checkpoints of one change log into one Brotli stream, which is flushed after each checkpoint. A window or a result therefore costs
/// only the bytes in which it differs from its recent versions.
/// </summary>
internal sealed class ChangeLogEncoder : IDisposable
{
    // Lower qualities forget their window at every flush. A window of 256 KB holds the last second or so of a busy shard.
    private const int Quality = 2, WindowBits = 18;

    private BrotliEncoder brotli = new(Quality, WindowBits);

    /// <summary>The number of bytes that were compressed so far. A takeover must decompress all of them.</summary>
    public long InputBytes { get; private set; }

    /// <summary>Returns the next part of the stream.</summary>
    /// <param name="buffer">A scratch buffer, which the checkpoints of a group share.</param>
    public byte[] Encode(ShardCheckpoint checkpoint, MemoryStream buffer)
    {
        buffer.SetLength(0);
        ChangeLogFormat.Write(checkpoint, buffer);
        var input = buffer.GetBuffer().AsSpan(0, (int)buffer.Length);
        InputBytes += input.Length;
        // The documented maximum applies to a stream that is compressed in one call, so leave a wide margin for the flush.
        var output = BufferPool.Shared.Rent((2 * input.Length) + 1024);
        try
        {
            var flushed = 0;
            var status = brotli.Compress(input, output, out _, out var written, isFinalBlock: false);
            if (status == OperationStatus.Done) status = brotli.Flush(output.AsSpan(written), out flushed);
            return status == OperationStatus.Done
                ? output[..(written + flushed)]
                : throw new InvalidOperationException($"Cannot compress checkpoint {checkpoint.Number} of shard {checkpoint.Shard}: {status}.");
        }
        finally
        {
            BufferPool.Shared.Return(output);
        }
    }

    public void Dispose() => brotli.Dispose();
}
