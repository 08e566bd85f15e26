using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Workshop.Bench.InProcess;
using Analytics.Actors.Workshop.Bench.Workloads;

namespace Analytics.Actors.Benchmarks.Feeds;

/// <summary>
/// Holds pre-generated records in the layout that the Kafka client delivers: runs of one partition, each with its keys and values in one
/// contiguous block. The records exceed the CPU cache, like those in a node's full mailbox. They are replayed in rounds with increasing
/// offsets and timestamps, so a measurement can process more records than fit in memory.
/// </summary>
internal sealed class RecordRing
{
    private readonly List<Run> runs = [];
    private readonly Dictionary<TopicPartition, long> counts = [];
    private readonly long roundMs;
    private int next;

    /// <param name="from">The number of the first record.</param>
    /// <param name="count">The number of records per round.</param>
    /// <param name="shards">The partition count of each topic. Kafka's partitioner assigns the records by key.</param>
    /// <param name="perRun">The number of records of one partition that are delivered together.</param>
    /// <param name="ends">The end offsets of the logs, if they are not empty. They are advanced past this ring's records.</param>
    public RecordRing(Workload workload, long from, int count, int shards, int perRun = 100, Dictionary<TopicPartition, long>? ends = null)
    {
        ends ??= [];
        Count = count;
        FirstMs = workload.At(from).TimestampMs;
        var open = new Dictionary<TopicPartition, Run>();
        for (var number = from; number < from + count; number++)
        {
            var made = workload.At(number);
            var partition = new TopicPartition(made.Topic, Murmur2.Partition(made.Key, shards));
            if (!open.TryGetValue(partition, out var run)) open.Add(partition, run = new Run(partition, perRun));
            counts[partition] = counts.GetValueOrDefault(partition) + 1;
            var offset = ends.GetValueOrDefault(partition);
            ends[partition] = offset + 1;
            run.Add(new LogRecord(partition, offset, made.TimestampMs, made.Value, made.Key));
            Bytes += made.Value.Length;
            LastMs = made.TimestampMs;
            if (run.Count < perRun) continue;
            runs.Add(run);
            open.Remove(partition);
        }

        runs.AddRange(open.Values);
        foreach (var run in runs) run.Pack();
        roundMs = workload.At(from + count).TimestampMs - FirstMs;
    }

    /// <summary>The number of records per round. <see cref="Bytes"/> is the total size of their values.</summary>
    public int Count { get; }
    public long Bytes { get; }

    /// <summary>The timestamp of the first record in the current round.</summary>
    public long FirstMs { get; private set; }
    public long LastMs { get; private set; }

    /// <summary>The values of a round's records, in no particular order.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> Values => runs.SelectMany(run => run.Records).Select(record => record.Value);

    /// <summary>
    /// Reads at least this many records, resuming where the previous call stopped and continuing into further rounds. Returns the number
    /// read.
    /// </summary>
    public int Read(CoreDriver core, int records, SteppedClock clock)
    {
        var read = 0;
        while (read < records)
        {
            var run = runs[next];
            core.Read(run.Partition, run.Records, clock.NowMs);
            clock.Count += run.Count;
            read += run.Count;
            if (++next < runs.Count) continue;
            next = 0;
            NextRound();
        }

        core.Settle(clock.NowMs);
        return read;
    }

    // Starts the next round: the same records at the next offsets and timestamps.
    private void NextRound()
    {
        FirstMs += roundMs;
        LastMs += roundMs;
        foreach (var run in runs) run.Advance(counts[run.Partition], roundMs);
    }

    /// <summary>Consecutive records of one partition that are delivered together.</summary>
    private sealed class Run(TopicPartition partition, int most)
    {
        private readonly LogRecord[] records = new LogRecord[most];

        public TopicPartition Partition => partition;
        public int Count { get; private set; }
        public IReadOnlyList<LogRecord> Records => Count == records.Length ? records : new ArraySegment<LogRecord>(records, 0, Count);

        public void Add(in LogRecord record) => records[Count++] = record;

        /// <summary>Copies the bytes of the records into one block.</summary>
        public void Pack()
        {
            var block = new byte[records.Sum(record => record.Value.Length + (record.Key?.Length ?? 0))];
            var used = 0;
            foreach (ref var record in records.AsSpan(0, Count))
            {
                record = record with { Value = Moved(record.Value), Key = record.Key is { } key ? Moved(key) : default(ReadOnlyMemory<byte>?) };
            }

            ReadOnlyMemory<byte> Moved(ReadOnlyMemory<byte> bytes)
            {
                var moved = block.AsMemory(used, bytes.Length);
                bytes.CopyTo(moved);
                used += bytes.Length;
                return moved;
            }
        }

        public void Advance(long count, long timeMs)
        {
            foreach (ref var record in records.AsSpan(0, Count))
                record = record with { Offset = record.Offset + count, TimestampMs = record.TimestampMs + timeMs };
        }
    }
}

/// <summary>A virtual node clock that advances by one millisecond per fixed number of records read.</summary>
internal sealed class SteppedClock(long startMs, double recordsPerMs)
{
    public long Count { get; set; }

    public long NowMs => startMs + (long)(Count / recordsPerMs);
}
