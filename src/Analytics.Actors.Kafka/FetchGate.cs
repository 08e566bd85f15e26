using static Analytics.Actors.Kafka.KafkaNative;

namespace Analytics.Actors.Kafka;

/// <summary>
/// Decides which partitions of a paced consumer are fetched. Partitions with a backlog take turns, and none gets a turn while the
/// <see cref="PrefetchBuffer"/> is full. Only the poll thread uses the gate.
/// </summary>
/// <remarks>
/// librdkafka's own pause discards prefetched records and the response in flight. The gate uses the queue limit instead: with
/// <c>queued.min.messages=1</c>, librdkafka does not fetch a partition that is forwarded to a non-empty queue. A held partition is
/// therefore forwarded to a queue that always contains one event, the plug. A response that was already in flight arrives behind the plug.
/// <para>Invariant: records keep their order only if the caller repeats these steps. It empties the consumer queue, calls
/// <see cref="Admit"/>, and then empties the queue of <see cref="TakeLateQueue"/>.</para>
/// </remarks>
internal sealed unsafe class FetchGate : IDisposable
{
    // The number of partitions with a backlog that are fetched at the same time. It limits the size of a response.
    private const int TurnsMax = 16;

    // The default of max.partition.fetch.bytes.
    private const long TurnBytes = 256 * 1024;

    // Allows the next fetch of a partition while the records of its previous fetch are being delivered.
    private const long PartitionBytesMax = 2 * TurnBytes;

    // A turn that has lasted this long is overdue.
    private const long TurnMs = 100;

    // RD_KAFKA_EVENT_DESCRIBECONSUMERGROUPS_RESULT
    private const int PlugEvent = 0x4000;

    private readonly IntPtr client, open, held;
    private readonly PrefetchBuffer buffer;
    private readonly long bytesMax;
    private readonly Queue<AssignedPartition> line = new();
    private readonly Dictionary<AssignedPartition, long> turns = [];
    private IntPtr plugged, retired;
    private long overdueServedMs;
    private bool isDisposed;

    /// <param name="bytesMax">No partition gets a turn while the buffer holds this many bytes.</param>
    public FetchGate(IntPtr client, PrefetchBuffer buffer, long bytesMax)
    {
        this.client = client;
        this.buffer = buffer;
        this.bytesMax = bytesMax;
        open = rd_kafka_queue_get_consumer(client);
        held = rd_kafka_queue_new(client);
        retired = rd_kafka_queue_new(client);
        Plug();
    }

    /// <summary>Since when a partition has been waiting for space in the buffer, or null if none is waiting.</summary>
    public long? StarvedSinceMs { get; private set; }

    /// <summary>Closes a partition that librdkafka has just been assigned. An earlier unassignment has removed its forwarding.</summary>
    public void Assigned(AssignedPartition partition)
    {
        partition.IsHeld = false;
        Hold(partition);
    }

    /// <summary>Closes a paused partition. A partition that has its turn is closed after its response.</summary>
    public void Paused(AssignedPartition partition)
    {
        if (partition.IsFetching && !turns.ContainsKey(partition)) Hold(partition);
    }

    public void Unassigned(AssignedPartition partition) => turns.Remove(partition);

    /// <summary>
    /// Ends a partition's turn after a response. A partition at the end of its log stays open, so that new records arrive at once.
    /// </summary>
    public void Fetched(AssignedPartition partition, long nowMs)
    {
        if (turns.Remove(partition, out var sinceMs) && nowMs - sinceMs > TurnMs) overdueServedMs = nowMs;
        if (partition.Lag is not 0 || !HasCapacity(partition)) Hold(partition);
    }

    /// <summary>Puts a held partition in line if it can take more records.</summary>
    public void Consider(AssignedPartition partition)
    {
        if (!partition.IsHeld || partition.IsInLine || !HasCapacity(partition)) return;
        partition.IsInLine = true;
        line.Enqueue(partition);
    }

    /// <summary>Opens the partitions whose turn has come.</summary>
    public void Admit(long nowMs)
    {
        if (AwaitsOverdue(nowMs)) return;
        while (turns.Count < TurnsMax && line.TryPeek(out var next))
        {
            if (HasCapacity(next))
            {
                if (buffer.Bytes + (turns.Count * TurnBytes) >= bytesMax)
                {
                    StarvedSinceMs ??= nowMs;
                    return;
                }

                Forward(next, open);
                next.IsHeld = false;
                StarvedSinceMs = null;
                if (next.Lag is not 0) turns[next] = nowMs;
            }

            line.Dequeue().IsInLine = false;
        }

        StarvedSinceMs = null;
    }

    /// <summary>
    /// Returns a queue with messages that arrived for held partitions, or zero if there are none. The caller must empty it.
    /// </summary>
    public IntPtr TakeLateQueue()
    {
        // librdkafka can add an error to a queue shortly after the forwarding has changed, so the previous queue is kept.
        if (rd_kafka_queue_length(retired) > 0)
        {
            rd_kafka_queue_forward(retired, plugged);
            rd_kafka_queue_forward(retired, IntPtr.Zero);
        }

        if (rd_kafka_queue_length(plugged) <= 1) return IntPtr.Zero;
        rd_kafka_queue_destroy(retired);
        retired = plugged;
        Plug();
        var plug = rd_kafka_queue_poll(retired, 0);
        var isPlug = rd_kafka_event_type(plug) == PlugEvent;
        rd_kafka_event_destroy(plug);
        return isPlug ? retired : throw Unsupported();
    }

    /// <summary>Must be called before the consumer is closed.</summary>
    public void Dispose()
    {
        if (isDisposed) return;
        isDisposed = true;
        foreach (var queue in (ReadOnlySpan<IntPtr>)[held, plugged, retired, open]) rd_kafka_queue_destroy(queue);
    }

    private static bool HasCapacity(AssignedPartition partition) =>
        partition is { IsFetching: true, IsPaused: false, BufferedBytes: < PartitionBytesMax };

    // A broker returns a batch above max.partition.fetch.bytes only if no earlier partition of the request has records. Overdue partitions
    // are therefore fetched alone. If that does not help either, their broker is not responding, and they stay open without a turn.
    private bool AwaitsOverdue(long nowMs)
    {
        var awaits = false;
        foreach (var (partition, sinceMs) in turns)
        {
            if (nowMs - Math.Max(sinceMs + TurnMs, overdueServedMs) > TurnMs) turns.Remove(partition);
            else awaits |= nowMs - sinceMs > TurnMs;
        }

        return awaits;
    }

    private void Hold(AssignedPartition partition)
    {
        if (!partition.IsHeld) Forward(partition, held);
        partition.IsHeld = true;
        Consider(partition);
    }

    private void Forward(AssignedPartition partition, IntPtr destination)
    {
        var queue = rd_kafka_queue_get_partition(client, partition.Partition.Topic, partition.Partition.Partition);
        if (queue == IntPtr.Zero) throw new InvalidOperationException($"librdkafka has no queue for {partition.Partition}.");
        rd_kafka_queue_forward(queue, destination);
        rd_kafka_queue_destroy(queue);
    }

    // librdkafka has no call that adds an event to a queue. It rejects a request for no groups locally, and adds that result before it
    // returns.
    private void Plug()
    {
        plugged = rd_kafka_queue_new(client);
        rd_kafka_DescribeConsumerGroups(client, null, 0, IntPtr.Zero, plugged);
        if (rd_kafka_queue_length(plugged) != 1) throw Unsupported();
        rd_kafka_queue_forward(held, plugged);
    }

    private static NotSupportedException Unsupported() =>
        new($"librdkafka {Confluent.Kafka.Library.VersionString} is not supported: its queues behave unexpectedly. "
            + $"Unset {FileVariable} to use the shipped build.");
}
