using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Schemas;

namespace Analytics.Actors.Tool.Topics;

/// <summary>An item that a topic tail has extracted from one record.</summary>
internal interface ITailItem
{
    TailPosition Place { get; }

    /// <summary>The number of results or records that the item contributes to the requested count.</summary>
    int Count { get; }
}

/// <summary>
/// Reads a topic from its end: first the latest records, then new records as they arrive. It joins no consumer group and commits no
/// offsets, so it leaves no state on the brokers.
/// </summary>
/// <param name="role">The suffix that follows the group name in the name that the brokers see.</param>
/// <param name="read">Extracts the item from a record, or returns null to skip the record.</param>
internal sealed class TopicTail<T>(
    KafkaClientOptions kafka, string group, string role, string topic, Func<LogRecord, IReadOnlyList<RecordHeader>, T?> read)
        : IAsyncDisposable
    where T : class, ITailItem
{
    // Limits the search for a station that rarely appears. Scanning more records would take minutes.
    public const int ScannedMax = 100_000;
    private const int FirstStep = 20, StepGrowth = 8, BufferBytes = 32 * 1024 * 1024, RecordOverheadBytes = 256;

    // Several producers write to a partition, so its timestamps are only roughly in order.
    private const long DisorderMs = 60_000;
    private static readonly TimeSpan SilenceMax = TimeSpan.FromSeconds(30);

    private readonly PositionLookup lookup = new(kafka, $"{group}.{role}", timeout: TimeSpan.FromSeconds(5));
    private readonly Channel<T> incoming = Channel.CreateUnbounded<T>();
    private readonly List<PartitionTail> tails = [];
    private readonly AclErrors rights = new();
    private readonly SchemaDecoder? schemas = SchemaDecoder.For(kafka, null, _ => { }, TimeProvider.System);
    private DataConsumer? consumer;
    private long readCount;

    /// <summary>True if the scan stopped before the start of the topic, so older records may still match.</summary>
    public bool IsTruncated => tails.Exists(tail => tail.From > tail.Low && tail.Count == 0);

    /// <summary>True if a partition has records in the requested range that the scan did not reach.</summary>
    public bool HasOlder => tails.Exists(tail => tail.From > tail.Low);

    /// <summary>True if retention has removed records of the range before they were read.</summary>
    public bool WasTrimmed { get; private set; }

    /// <summary>The existing topics that this user is authorized to see.</summary>
    public IEnumerable<string> Topics { get; private set; } = [];

    /// <summary>True if the topic has no records in the requested time range.</summary>
    public bool IsEmpty => tails.TrueForAll(tail => tail.Low == tail.High);

    /// <summary>
    /// Passes on the newest items of each partition, whose counts add up to at least <paramref name="least"/> if it has that many. The items come in no
    /// particular order, and one at a time. Returns false if the topic does not exist.
    /// </summary>
    /// <param name="sinceMs">The scan ends at the first offset with this time. Null scans back to the start of the topic.</param>
    /// <param name="untilMs">The scan begins shortly after this time, so the caller must still filter. Null begins at the end of the
    /// topic.</param>
    /// <exception cref="TopicException">This user is not authorized to read the topic.</exception>
    /// <exception cref="BrokerUnavailableException">The brokers do not respond in time.</exception>
    public async Task<bool> ScanAsync(int least, Action<T> take, CancellationToken cancellation, long? sinceMs = null, long? untilMs = null)
    {
        if (!await OpenAsync(sinceMs, untilMs, cancellation).ConfigureAwait(false)) return false;
        // Any single partition may contain all of the newest items.
        await Task.WhenAll(tails.Select(tail => ReadBackAsync(tail, least, take, cancellation))).ConfigureAwait(false);
        return true;
    }

    /// <summary>Yields all items of the opened range, oldest first. The items of a partition stay in log order.</summary>
    public async IAsyncEnumerable<T> ReadAllAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        PriorityQueue<IAsyncEnumerator<T>, TailPosition> heads = new();
        foreach (var tail in tails) await AdvanceAsync(ReadForwardAsync(tail).GetAsyncEnumerator(cancellation)).ConfigureAwait(false);
        while (heads.TryDequeue(out var oldest, out _))
        {
            yield return oldest.Current;
            await AdvanceAsync(oldest).ConfigureAwait(false);
        }

        async ValueTask AdvanceAsync(IAsyncEnumerator<T> items)
        {
            if (await items.MoveNextAsync().ConfigureAwait(false)) heads.Enqueue(items, items.Current.Place);
        }

        async IAsyncEnumerable<T> ReadForwardAsync(PartitionTail tail)
        {
            for (var offset = tail.Low; offset < tail.High;)
            {
                List<T> found = [];
                offset = await ReadAsync(tail, offset, tail.High, BufferBytes / tails.Count, found.Add, cancellation).ConfigureAwait(false);
                foreach (var item in found) yield return item;
            }
        }
    }

    /// <summary>Finds the offsets of a time range. Returns false if the topic does not exist.</summary>
    public async Task<bool> OpenAsync(long? sinceMs, long? untilMs, CancellationToken cancellation)
    {
        var counts = await lookup.PartitionCountsAsync().WaitAsync(cancellation).ConfigureAwait(false);
        Topics = counts.Keys;
        if (!counts.TryGetValue(topic, out var count)) return false;
        var logs = await lookup.ReadAsync(
            Enumerable.Range(0, count).ToDictionary(partition => new TopicPartition(topic, partition), _ => (long?)null))
            .WaitAsync(cancellation).ConfigureAwait(false);
        if (logs.Count < count)
            throw new BrokerUnavailableException($"The brokers for {count - logs.Count} of {count} partitions of {topic} do not respond.");
        foreach (var (partition, facts) in logs)
        {
            var low = sinceMs is not { } ms ? facts.Log.Low
                : await lookup.FindAsync(partition, new StartPosition(StartKind.Timestamp, ms)).WaitAsync(cancellation)
                    .ConfigureAwait(false);
            var high = untilMs is not { } endMs ? facts.Log.High
                : await lookup.FindAsync(partition, new StartPosition(StartKind.Timestamp, endMs + DisorderMs)).WaitAsync(cancellation)
                    .ConfigureAwait(false);
            tails.Add(new PartitionTail(partition, low, Math.Max(low, high)));
        }

        consumer = new DataConsumer(kafka, $"{group}.{role}", new RangeSink(null, 0, 0, (_, _) => { }), role: role, aclErrors: rights);
        return true;
    }

    /// <summary>Yields the items that arrive after the scan of <see cref="ScanAsync"/>, until cancellation.</summary>
    public IAsyncEnumerable<T> FollowAsync(CancellationToken cancellation)
    {
        foreach (var tail in tails) Follow(tail.Partition, tail.High);
        return incoming.Reader.ReadAllAsync(cancellation);
    }

    public async ValueTask DisposeAsync()
    {
        if (consumer is not null) await consumer.DisposeAsync().ConfigureAwait(false);
        lookup.Dispose();
        schemas?.Dispose();
    }

    // If the topic is re-created, reading restarts at offset 0.
    private void Follow(TopicPartition partition, long from)
    {
        _ = consumer!.Assign(partition, from, new RangeSink(schemas, from, long.MaxValue, Take, () => Follow(partition, 0)));

        void Take(LogRecord record, IReadOnlyList<RecordHeader> headers)
        {
            if (read(record, headers) is { } found) incoming.Writer.TryWrite(found);
        }
    }

    private async Task ReadBackAsync(PartitionTail tail, int least, Action<T> take, CancellationToken cancellation)
    {
        while (tail.Count < least && tail.From > tail.Low && tail.High - tail.From < ScannedMax)
        {
            // A record can have one result or thousands, so the records so far show how many more are needed.
            var scanned = tail.High - tail.From;
            var needed = tail.Count == 0 ? ScannedMax : (least - tail.Count) * scanned / tail.Count;
            var step = Math.Max(FirstStep, Math.Min(Math.Min(needed + 1, scanned * StepGrowth), ScannedMax - scanned));
            var from = Math.Max(tail.Low, tail.From - step);
            await ReadAsync(tail, from, tail.From, long.MaxValue, Take, cancellation).ConfigureAwait(false);
            tail.From = from;
        }

        void Take(T item)
        {
            tail.Count += item.Count;
            take(item);
        }
    }

    /// <summary>Reads a range, or as much of it as has about this many bytes. Returns the offset at which to continue.</summary>
    private async Task<long> ReadAsync(PartitionTail tail, long from, long until, long bytesMax, Action<T> take, CancellationToken cancellation)
    {
        var isTrimmed = false;
        var sink = new RangeSink(schemas, from, until, (record, headers) =>
        {
            Interlocked.Increment(ref readCount);
            if (read(record, headers) is { } wanted) take(wanted);
        }, () => isTrimmed = true) { BytesLeft = bytesMax };
        await consumer!.Assign(tail.Partition, from, sink).WaitAsync(cancellation).ConfigureAwait(false);
        // All partitions share one thread, so a record of any partition shows that the brokers respond.
        var ended = Task.WhenAny(sink.Done, consumer.Completion);
        for (var countBefore = -1L; !ended.IsCompleted;)
        {
            if (countBefore == Interlocked.Read(ref readCount))
                throw new BrokerUnavailableException($"Cannot read {tail.Partition}: no records were received for {SilenceMax.TotalSeconds:0} s.");
            countBefore = Interlocked.Read(ref readCount);
            await ((Task)ended.WaitAsync(SilenceMax, cancellation)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellation.ThrowIfCancellationRequested();
        }
        await ended.Unwrap().ConfigureAwait(false);
        if (rights.All.GetValueOrDefault(tail.Partition.ToString()) is { } refused)
            throw new TopicException($"This user is not authorized to read {tail.Partition}: {refused}");
        await consumer.Unassign(tail.Partition).ConfigureAwait(false);
        var next = await sink.Done.ConfigureAwait(false);
        if (!isTrimmed) return next;
        WasTrimmed = true;
        var first = await lookup.FindAsync(tail.Partition, new StartPosition(StartKind.Earliest)).WaitAsync(cancellation).ConfigureAwait(false);
        // A re-created topic has none of the range's records.
        return first > next ? first : until;
    }

    /// <summary>The offset range of one partition, and the count of the items read from its end so far.</summary>
    private sealed class PartitionTail(TopicPartition partition, long low, long high)
    {
        public TopicPartition Partition => partition;
        public long Low => low;
        public long High { get; } = high;

        /// <summary>The offset from which all records have been read.</summary>
        public long From { get; set; } = high;
        public int Count { get; set; }
    }

    /// <summary>Receives the records of a partition between two offsets.</summary>
    private sealed class RangeSink(
        SchemaDecoder? schemas, long from, long to, Action<LogRecord, IReadOnlyList<RecordHeader>> take, Action? lost = null) : IRecordSink
    {
        private readonly TaskCompletionSource<long> done = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>Completes with the offset at which the sink has stopped.</summary>
        public Task<long> Done => done.Task;

        public long BytesLeft { get; set; } = long.MaxValue;

        public bool WantsHeaders => true;

        public void OnRecords(RecordRun records)
        {
            foreach (var (record, headers) in Plain(records.Records).Zip(records.Headers!))
            {
                if (record.Offset >= from && record.Offset < to && !done.Task.IsCompleted) take(record, headers);
                BytesLeft -= record.Value.Length + RecordOverheadBytes;
            }

            var last = records.Records[^1].Offset;
            records.Release();
            if (last >= to - 1 || (BytesLeft <= 0 && last >= from)) done.TrySetResult(Math.Min(last + 1, to));
        }

        // If the schema registry does not respond, the values stay undecoded.
        private IReadOnlyList<LogRecord> Plain(IReadOnlyList<LogRecord> records)
        {
            if (schemas is null) return records;
            List<LogRecord> plain = [];
            try
            {
                while (plain.Count < records.Count)
                {
                    plain.AddRange(schemas.Decode([.. records.Skip(plain.Count)], 0, null, out var missing));
                    if (missing is { } request) schemas.LearnAsync(request).GetAwaiter().GetResult();
                }
            }
            catch (SchemaUnavailableException away)
            {
                Console.Error.WriteLine(away.Message);
            }

            return [.. plain, .. records.Skip(plain.Count)];
        }

        public void OnSkipped(TopicPartition partition, long next)
        {
            if (next >= to) done.TrySetResult(to);
        }

        public void OnOutOfRange(TopicPartition partition, long position)
        {
            lost?.Invoke();
            done.TrySetResult(position);
        }
    }
}
