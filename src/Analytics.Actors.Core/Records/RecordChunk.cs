using Analytics.Actors.Core.Records.Binary;

namespace Analytics.Actors.Core.Records;

/// <summary>
/// One pooled buffer that holds the bytes of records that were fetched together. The consumer fills the chunk and hands it over with the records. The
/// receiving thread then owns it and releases each record once. The buffer is reused after the last release, so copy any bytes that you keep. If a
/// record is never released, the buffer is simply garbage collected.
/// </summary>
internal sealed class RecordChunk
{
    /// <summary>The size limit for pooling. A pool that kept larger buffers would permanently hold memory for rare, large records.</summary>
    public const int PooledBytesMax = BufferPool.LengthMax;

    // Tests overwrite released buffers with this byte to detect use after release.
    private const byte Released = 0xDD;
    private static readonly bool IsOverwriting = AppContext.TryGetSwitch("Analytics.Actors.OverwriteReleasedRecords", out var isOn) && isOn;

    private byte[] buffer;
    private int used;
    private int held;

    private RecordChunk(byte[] buffer, int records)
    {
        this.buffer = buffer;
        held = records;
    }

    /// <summary>Rents a chunk for the given number of records, at least one, with the given total capacity in bytes.</summary>
    public static RecordChunk Rent(int bytes, int records)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(records);
        return new RecordChunk(BufferPool.Shared.Rent(bytes), records);
    }

    /// <summary>The number of records that have not been released.</summary>
    public int Held => held;

    /// <summary>Copies bytes into the chunk. They are valid until their record is released.</summary>
    public ReadOnlyMemory<byte> Add(ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(buffer.AsSpan(used));
        var added = buffer.AsMemory(used, bytes.Length);
        used += bytes.Length;
        return added;
    }

    /// <summary>Releases records whose bytes will not be read again. Throws if the chunk holds fewer records.</summary>
    public void Release(int records = 1)
    {
        if (records <= 0 || records > held) throw new InvalidOperationException($"Cannot release {records} records from a chunk that holds {held}.");
        if (Interlocked.Add(ref held, -records) > 0) return;
        if (IsOverwriting) buffer.AsSpan(0, used).Fill(Released);
        BufferPool.Shared.Return(buffer);
        buffer = [];
        used = 0;
    }
}
