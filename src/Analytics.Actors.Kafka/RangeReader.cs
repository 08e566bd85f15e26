using Analytics.Actors.Core.Records;
using Analytics.Actors.Kafka.Lookups;
using Confluent.Kafka;
using CorePartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Kafka;

/// <summary>A record with all of its Kafka headers.</summary>
internal sealed record FetchedRecord(LogRecord Record, IReadOnlyList<RecordHeader> Headers)
{
    /// <summary>Returns the text of the last header with this name, or null.</summary>
    public string? Header(string name) => Find(Headers, name);

    internal static string? Find(IReadOnlyList<RecordHeader> headers, string name) =>
        headers.LastOrDefault(header => header.Name == name).Value is { } value ? System.Text.Encoding.UTF8.GetString(value) : null;
}

/// <summary>The offsets of one partition from <paramref name="From"/> up to, but not including, <paramref name="End"/>.</summary>
internal readonly record struct OffsetRange(CorePartition Partition, long From, long End);

/// <summary>
/// Reads fixed offset ranges of many partitions with one consumer and bounded memory. The caller decides which partition advances next. The reader
/// joins no consumer group and commits no offsets.
/// </summary>
internal sealed class RangeReader : IDisposable
{
    /// <summary>The number of records that <see cref="Peek"/> can see behind the next one.</summary>
    public const int LookAhead = 8;

    private const int BufferBytes = 16 * 1024 * 1024, PartitionBytesMin = 128 * 1024, RecordOverheadBytes = 256;

    // The client discards what it has prefetched for a partition whose buffer is full, so its own queue is kept short.
    private const int QueueKilobytes = 512;
    private static readonly TimeSpan SilenceMax = TimeSpan.FromSeconds(30);

    private readonly IConsumer<byte[]?, byte[]?> consumer;
    private readonly PartitionBuffer[] buffers;
    private readonly long partitionBytes;
    private readonly CancellationToken cancellation;

    /// <param name="group">The group name that the brokers see. The reader never joins the group.</param>
    /// <param name="bufferBytes">The approximate limit for the buffered records of all partitions together.</param>
    public RangeReader(KafkaClientOptions options, string group, IReadOnlyList<OffsetRange> ranges, CancellationToken cancellation, int? bufferBytes = null)
    {
        this.cancellation = cancellation;
        buffers = [.. ranges.Select(range => new PartitionBuffer(range))];
        var count = Math.Max(1, ranges.Count(range => range.From < range.End));
        partitionBytes = bufferBytes / count ?? Math.Max(PartitionBytesMin, BufferBytes / count);
        var configuration = (options with { ConsumerQueueKilobytesMax = QueueKilobytes }).WithShortFetchWait().ForReader("history", group);
        // A range may end with transaction markers, or with offsets that compaction has removed.
        configuration["enable.partition.eof"] = "true";
        var logger = new ClientLogger("history", null);
        consumer = ClientConversions.NewConsumer(configuration, options.Tokens, logger);
        MetadataPrefetch.Refresh(consumer.Handle, SilenceMax, logger);
    }

    /// <summary>Returns an upcoming record of a range without consuming it, or null if the range ends before it.</summary>
    /// <param name="ahead">0 for the next record, and at most <see cref="LookAhead"/>.</param>
    /// <exception cref="BrokerUnavailableException">The brokers do not deliver the records.</exception>
    /// <exception cref="TopicException">This user may not read the topic, or retention has removed the records meanwhile.</exception>
    public FetchedRecord? Peek(int range, int ahead = 0)
    {
        var buffer = buffers[range];
        if (buffer.Count <= ahead && !buffer.IsFetched) Refill(buffer, ahead + 1);
        return ahead < buffer.Count ? buffer[ahead] : null;
    }

    /// <summary>Consumes the next record of a range. Returns null at the end of the range.</summary>
    public FetchedRecord? Take(int range) => Peek(range) is null ? null : buffers[range].Take();

    /// <summary>Ends a range early, so that no further record of it is fetched.</summary>
    public void Abandon(int range) => buffers[range] = new PartitionBuffer(buffers[range].Range with { From = buffers[range].Range.End });

    /// <summary>Consumes all ranges, each in offset order, in the order that needs the fewest fetches.</summary>
    public IEnumerable<FetchedRecord> TakeAll()
    {
        for (var range = 0; range < buffers.Length; range++)
        {
            while (Take(range) is { } record) yield return record;
        }
    }

    public void Dispose() => consumer.Dispose();

    // Other partitions that run low are refilled in the same round, because every assignment costs a round trip.
    private void Refill(PartitionBuffer wanted, int count)
    {
        var filling = buffers.Where(buffer => buffer == wanted || (!buffer.IsFetched && buffer.Bytes < partitionBytes / 2))
            .ToDictionary(buffer => buffer.Range.Partition);
        consumer.IncrementalAssign(filling.Values.Select(buffer => new PartitionOffset(buffer.Range.Partition, buffer.Next).ToClient()));
        while (filling.Count > 0)
        {
            var result = Consume(filling.Keys);
            if (!filling.TryGetValue(result.TopicPartition.ToCore(), out var buffer) || result.Offset.Value < buffer.Next) continue;
            if (result.IsPartitionEOF || result.Offset.Value >= buffer.Range.End) buffer.Next = buffer.Range.End;
            else buffer.Add(Convert(result, buffer.Range.Partition));
            if (!buffer.IsFetched && (buffer.Bytes < partitionBytes || (buffer == wanted && buffer.Count < count))) continue;
            filling.Remove(buffer.Range.Partition);
            consumer.IncrementalUnassign([result.TopicPartition]);
        }
    }

    private ConsumeResult<byte[]?, byte[]?> Consume(IEnumerable<CorePartition> awaited)
    {
        const int pollMs = 100;
        try
        {
            for (var waitedMs = 0; waitedMs < SilenceMax.TotalMilliseconds; waitedMs += pollMs)
            {
                cancellation.ThrowIfCancellationRequested();
                if (consumer.Poll(TimeSpan.FromMilliseconds(pollMs)) is { } result) return result;
            }
        }
        catch (ConsumeException failed)
        {
            var partition = failed.ConsumerRecord?.Topic is null ? awaited.First() : failed.ConsumerRecord.TopicPartition.ToCore();
            if (AclErrors.IsDenial(failed.Error.Code)) throw new TopicException($"This user is not authorized to read {partition}: {failed.Error.Reason}");
            if (failed.Error.Code is ErrorCode.Local_AutoOffsetReset or ErrorCode.OffsetOutOfRange)
                throw new TopicException($"Retention removed records of {partition} while they were being read. Run the command again, or start later.");
            throw new BrokerUnavailableException($"Cannot read {partition}: {failed.Error.Reason}", failed);
        }

        throw new BrokerUnavailableException($"Cannot read {awaited.First()}: no records were received for {SilenceMax.TotalSeconds:0} s.");
    }

    private static FetchedRecord Convert(ConsumeResult<byte[]?, byte[]?> result, CorePartition partition)
    {
        var message = result.Message;
        RecordHeader[] headers = message.Headers is { Count: > 0 } all ? [.. all.Select(header => new RecordHeader(header.Key, header.GetValueBytes()))] : [];
        var timestamp = message.Timestamp.Type == TimestampType.NotAvailable ? -1 : message.Timestamp.UnixTimestampMs;
        var key = message.Key is null ? default(ReadOnlyMemory<byte>?) : message.Key;
        var origin = FetchedRecord.Find(headers, Engine.Outputs.Header.Origin);
        var record = new LogRecord(partition, result.Offset.Value, timestamp, message.Value ?? [], key, origin, HasValue: message.Value is not null);
        return new FetchedRecord(record, headers);
    }

    /// <summary>The fetched records of one range that the caller has not consumed.</summary>
    private sealed class PartitionBuffer(OffsetRange range)
    {
        private readonly List<FetchedRecord?> records = [];
        private int first;

        public OffsetRange Range { get; } = range;
        public long Next { get; set; } = range.From;
        public long Bytes { get; private set; }
        public bool IsFetched => Next >= Range.End;
        public int Count => records.Count - first;

        public FetchedRecord this[int ahead] => records[first + ahead]!;

        public void Add(FetchedRecord record)
        {
            records.RemoveRange(0, first);
            first = 0;
            records.Add(record);
            Bytes += SizeOf(record);
            Next = record.Record.Offset + 1;
        }

        public FetchedRecord Take()
        {
            var record = this[0];
            records[first++] = null;
            Bytes -= SizeOf(record);
            return record;
        }

        private static long SizeOf(FetchedRecord fetched) =>
            RecordOverheadBytes + fetched.Record.Value.Length + (fetched.Record.Key?.Length ?? 0) + fetched.Headers.Sum(header => header.Value?.Length ?? 0);
    }
}
