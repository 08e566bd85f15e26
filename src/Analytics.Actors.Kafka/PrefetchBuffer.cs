namespace Analytics.Actors.Kafka;

/// <summary>The next item for a sink. All kinds after <see cref="Skipped"/> follow the last fetched record of an assignment.</summary>
internal enum PrefetchedKind
{
    Records,
    Skipped,
    OutOfRange,

    /// <summary>Fetching has stopped, and another consumer is to continue.</summary>
    Handover,

    /// <summary>Fetching has stopped, and this consumer starts it again.</summary>
    Restart,
}

/// <summary>One fetched but undelivered item of a partition.</summary>
/// <param name="From">The partition's fetch position before the item.</param>
/// <param name="FromEpoch">The leader epoch of the record before <paramref name="From"/>.</param>
/// <param name="To">The partition's fetch position after the item.</param>
/// <param name="Reason">Why the position is out of range.</param>
internal readonly record struct Prefetched(
    PrefetchedKind Kind, long From, int? FromEpoch, long To, RecordRun? Run = null, string? Reason = null)
{
    // The approximate size of an item, and of a record's entry in its run.
    private const long EntryBytes = 128;

    public long Bytes => Kind switch
    {
        PrefetchedKind.Records => Run!.Bytes + (Run.Records.Count * EntryBytes),
        PrefetchedKind.Skipped => EntryBytes,
        _ => 0,
    };
}

/// <summary>
/// Holds the fetched records of a consumer until they are delivered, so a pause discards nothing. Partitions take turns, and a partition
/// that had nothing waiting goes before those with a backlog. Only the poll thread uses the buffer.
/// </summary>
/// <remarks>The records are copies. A message left in a librdkafka queue would keep its whole fetch response in memory.</remarks>
internal sealed class PrefetchBuffer
{
    private readonly Queue<AssignedPartition> fresh = new(), backlogged = new();

    public long Bytes { get; private set; }

    /// <summary>The number of items added since the consumer was created.</summary>
    public long Added { get; private set; }

    /// <summary>False if <see cref="TryTake"/> has nothing to return.</summary>
    public bool MayHaveReady => fresh.Count + backlogged.Count > 0;

    public void Add(AssignedPartition partition, Prefetched item)
    {
        partition.Buffered.Enqueue(item);
        partition.BufferedBytes += item.Bytes;
        Bytes += item.Bytes;
        Added++;
        Schedule(partition, fresh);
    }

    /// <summary>Adds an item that follows the last fetched record.</summary>
    public void AddEnd(AssignedPartition partition, PrefetchedKind kind, string? reason = null) =>
        Add(partition, new Prefetched(kind, partition.Next, partition.LeaderEpoch, partition.Next, Reason: reason));

    public void Resume(AssignedPartition partition)
    {
        partition.PausedSinceMs = null;
        Schedule(partition, backlogged);
    }

    /// <summary>Takes the next item of a partition that is not paused.</summary>
    public bool TryTake(out AssignedPartition partition, out Prefetched item)
    {
        while (fresh.TryDequeue(out partition!) || backlogged.TryDequeue(out partition!))
        {
            partition.IsScheduled = false;
            if (partition.IsPaused || !partition.Buffered.TryDequeue(out item)) continue;
            partition.BufferedBytes -= item.Bytes;
            Bytes -= item.Bytes;
            Schedule(partition, backlogged);
            return true;
        }

        item = default;
        return false;
    }

    /// <summary>Discards the items of a partition, and moves its fetch position back to the first undelivered record.</summary>
    public void Discard(AssignedPartition partition)
    {
        if (partition.Buffered.TryPeek(out var first))
        {
            partition.Next = first.From;
            partition.LeaderEpoch = first.FromEpoch;
        }

        while (partition.Buffered.TryDequeue(out var item)) item.Run?.Release();
        Bytes -= partition.BufferedBytes;
        partition.BufferedBytes = 0;
    }

    private static void Schedule(AssignedPartition partition, Queue<AssignedPartition> queue)
    {
        if (partition.IsScheduled || partition.IsPaused || partition.Buffered.Count == 0) return;
        partition.IsScheduled = true;
        queue.Enqueue(partition);
    }
}

/// <summary>The fetch position and state of one assigned partition. Only the poll thread uses it.</summary>
internal sealed class AssignedPartition(Core.TopicPartition partition, IRecordSink sink)
{
    public Core.TopicPartition Partition => partition;

    public IRecordSink Sink => sink;

    /// <summary>The next offset to fetch. The records before it are delivered or buffered.</summary>
    public long Next { get; set; }

    /// <summary>The leader epoch of the record before <see cref="Next"/>, or null if that record was not fetched.</summary>
    public int? LeaderEpoch { get; set; }

    /// <summary>
    /// The number of offsets between <see cref="Next"/> and the log end at the last fetch, or null before the first fetch.
    /// </summary>
    public long? Lag { get; set; }

    /// <summary>Whether the partition is assigned in librdkafka. Messages that arrive while it is not are ignored.</summary>
    public bool IsFetching { get; set; }

    public long? PausedSinceMs { get; set; }

    public bool IsPaused => PausedSinceMs is not null;

    /// <summary>When the partition was last assigned, resumed or far behind.</summary>
    public long BusyMs { get; set; }

    // The state that belongs to PrefetchBuffer.
    public Queue<Prefetched> Buffered { get; } = new();
    public long BufferedBytes { get; set; }
    public bool IsScheduled { get; set; }

    // The state that belongs to FetchGate.
    public bool IsHeld { get; set; }
    public bool IsInLine { get; set; }

    /// <summary>
    /// Whether an offset that could not be read is the current position. librdkafka reports such an error late, so the partition may have
    /// been moved since. A higher offset also counts, because librdkafka skips offsets that hold no record. A negative offset means that
    /// the log was truncated.
    /// </summary>
    public bool IsAt(long offset) => offset < 0 || offset >= (LeaderEpoch is null ? Next : Next - 1);
}
