using System.Collections.Concurrent;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Positions;

namespace Analytics.Actors.Kafka;

/// <summary>
/// A run: one or more consecutive records of one partition that were fetched together. All records are stored in one pooled chunk. The receiver owns
/// the run, uses it on one thread, and releases it once. <see cref="Release"/> releases everything. <see cref="ReleaseList"/> releases only the list;
/// each record must then be released to its chunk separately. A run that is never released is garbage collected.
/// </summary>
internal sealed class RecordRun
{
    // The capacity of all pooled lists, about 5 MB. It covers one fetch response of each of several paced consumers.
    private const int PooledRecordsMax = 40 * 1024;
    private static readonly ConcurrentQueue<List<LogRecord>> Lists = new();
    private static int pooledRecords;

    private readonly List<LogRecord> records;
    private readonly RecordChunk chunk;

    internal RecordRun(TopicPartition partition, int bytes, int count)
    {
        Partition = partition;
        Bytes = bytes;
        chunk = RecordChunk.Rent(bytes, count);
        records = Lists.TryDequeue(out var used) ? used : [];
        Interlocked.Add(ref pooledRecords, -records.Capacity);
        records.EnsureCapacity(count);
    }

    public TopicPartition Partition { get; }

    /// <summary>The size of the keys and values as they were fetched.</summary>
    public int Bytes { get; }

    /// <summary>The end offset of the log when the run was fetched, or null if it is unknown.</summary>
    public long? End { get; internal set; }

    /// <summary>The records. The list is valid until it is released.</summary>
    public IReadOnlyList<LogRecord> Records => records;

    /// <summary>The headers of each record, or null if the sink does not request headers.</summary>
    public List<IReadOnlyList<RecordHeader>>? Headers { get; internal set; }

    public static void ClearPool()
    {
        while (Lists.TryDequeue(out var unused)) Interlocked.Add(ref pooledRecords, -unused.Capacity);
    }

    public void Release()
    {
        chunk.Release(records.Count);
        ReleaseList();
    }

    /// <summary>Releases only the list. The receiver of each record must release that record to its chunk.</summary>
    public void ReleaseList()
    {
        records.Clear();
        if (Interlocked.Add(ref pooledRecords, records.Capacity) <= PooledRecordsMax) Lists.Enqueue(records);
        else Interlocked.Add(ref pooledRecords, -records.Capacity);
    }

    /// <summary>Gives the records their stored offsets, and releases those that have none. The run may then be empty.</summary>
    public void Renumber(OffsetNumbering numbering, int shardCount)
    {
        var kept = 0;
        for (var index = 0; index < records.Count; index++)
        {
            if (numbering.Renumber(records[index], shardCount) is not { } record) continue;
            records[kept] = record;
            Headers?[kept] = Headers[index];
            kept++;
        }

        var dropped = records.Count - kept;
        if (dropped == 0) return;
        records.RemoveRange(kept, dropped);
        Headers?.RemoveRange(kept, dropped);
        chunk.Release(dropped);
    }

    /// <summary>Gives a record its <see cref="Headers"/>, so that a transform can read them.</summary>
    public void AttachHeaders(int index) => records[index] = records[index] with { Headers = RecordHeader.AsPairs(Headers![index]) };

    /// <summary>Applies the headers <c>aa-warm</c> and <c>aa-recomputed</c> to the last record.</summary>
    internal void MarkLast(bool isWarm, bool isRecomputed) => records[^1] = records[^1] with { IsWarm = isWarm, IsRecomputed = isRecomputed };

    /// <summary>Replaces the value or the key of the last record; null keeps it.</summary>
    internal void ReplaceLast(byte[]? value, byte[]? key)
    {
        if (value is not null) records[^1] = records[^1] with { Value = value, Encoded = new EncodedValue(records[^1].Value) };
        if (key is not null) records[^1] = records[^1] with { Key = key };
    }

    /// <summary>Makes the last record a dead letter, because its value cannot be decoded.</summary>
    internal void RejectLast(Rejection reason) => records[^1] = records[^1] with { Encoded = new EncodedValue(records[^1].Value, reason) };

    internal void Add(long offset, long timestampMs, ReadOnlySpan<byte> value, bool hasValue, ReadOnlySpan<byte> key, bool hasKey, string? origin,
        string? traceParent) =>
        records.Add(new LogRecord(Partition, offset, timestampMs, chunk.Add(value), hasKey ? chunk.Add(key) : default(ReadOnlyMemory<byte>?), origin, chunk,
            hasValue, traceParent));
}
