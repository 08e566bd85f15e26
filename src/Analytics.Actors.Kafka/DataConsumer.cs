using Analytics.Actors.Kafka.Connections;
using Analytics.Actors.Kafka.Identity;
using Confluent.Kafka;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Kafka;

/// <summary>
/// Receives the records that a <see cref="DataConsumer"/> reads. The methods run on the poll thread, so pause partitions instead of
/// blocking.
/// </summary>
internal interface IRecordSink
{
    /// <summary>Receives a run of records. The sink owns the run and must release it.</summary>
    void OnRecords(RecordRun records);

    /// <summary>The partition has been assigned. This call precedes all others.</summary>
    void OnAssigned()
    {
    }

    /// <summary>True if the sink needs all record headers. See <see cref="RecordRun.Headers"/>.</summary>
    bool WantsHeaders => false;

    /// <summary>True if the sink needs the trace contexts of records.</summary>
    bool WantsTraces => false;

    /// <summary>
    /// The partition has been read up to this offset, and no record exists between the last delivered record and this offset.
    /// </summary>
    void OnSkipped(TopicPartition partition, long next)
    {
    }

    /// <summary>
    /// Reports that the position is outside the partition's log, which was trimmed or re-created, or is on other brokers. The partition is unassigned.
    /// </summary>
    void OnOutOfRange(TopicPartition partition, long position);

    /// <summary>Whether the sink can move the partition between an eager and a paced consumer. See <see cref="OnHandover"/>.</summary>
    bool CanMove => false;

    /// <summary>
    /// The partition is no longer assigned, and all its fetched records were delivered. The sink must assign it to a consumer of the other
    /// <see cref="FetchMode"/>.
    /// </summary>
    /// <param name="hasMore">Whether the log is known to continue after <paramref name="next"/>.</param>
    void OnHandover(TopicPartition partition, long next, bool hasMore)
    {
    }
}

/// <summary>How a <see cref="DataConsumer"/> fetches.</summary>
internal enum FetchMode
{
    /// <summary>
    /// Fetches all partitions all the time, for the lowest latency. Suits partitions that are near the end of their logs.
    /// </summary>
    Eager,

    /// <summary>Fetches a partition only when its records can be delivered soon. Suits partitions with a backlog.</summary>
    Paced,
}

/// <summary>
/// A consumer with manual partition assignment. It joins no group and commits no offsets. Partitions can be added and removed without
/// pausing the others. Any thread may call its methods, and the poll thread executes them in order. The returned task signals completion
/// and need not be awaited. After <see cref="Unassign"/> or <see cref="Pause"/> has completed, no record of that partition is delivered
/// until it is assigned or resumed.
/// </summary>
internal sealed class DataConsumer : IConsumerLoopOwner, IAsyncDisposable
{
    // A partition has a backlog from the first lag on, until its lag falls below the second.
    private const long BacklogFrom = 10_000, BacklogUntil = 1_000;

    // Each move repeats a fetch, so a partition stays with the paced consumer through short gaps between bursts.
    private const long CalmMs = 5_000;

    // How long paused partitions may fill the buffer of a paced consumer while another partition needs the space.
    private const long StarvedMs = 1_000;

    // librdkafka checks a held partition every few milliseconds, which costs more than fetching its records again after a long pause.
    private const long HeldMs = 30_000;

    private const long SweepMs = 100;

    // One fetch response, which has up to 50 MB, with the entries of its records.
    private const long ResponseBytes = 64 * 1024 * 1024;

    // A partition with more buffered bytes than one fetch returns is not keeping up.
    private const long FetchBytes = 256 * 1024;

    private static readonly TimeSpan MetadataTimeout = TimeSpan.FromSeconds(1);

    // A message or a posted command ends the wait.
    private static readonly TimeSpan PollWait = TimeSpan.FromMilliseconds(500);

    private readonly IConsumer<byte[]?, byte[]?> consumer;
    private readonly ConsumerLoop loop;
    private readonly ClientLogger logger;
    private readonly IRecordSink sink;
    private readonly AclErrors? aclErrors;
    private readonly RecreationWatch recreation;
    private readonly ClusterWatch? cluster;
    private readonly IntPtr nativeClient;
    private readonly IDisposable? tracking;
    private readonly Action<long>? received;
    private readonly long bytesMax;

    // Only the poll thread uses the fields below.
    private readonly Dictionary<TopicPartition, AssignedPartition> assigned = [];
    private readonly HashSet<string> known = [];
    private readonly PrefetchBuffer buffer = new();
    private readonly FetchGate? gate;

    // The partitions that librdkafka has yet to be assigned, with their start offsets.
    private readonly Dictionary<AssignedPartition, long> beginning = [];
    private long deliveriesDue, sweptMs;
    private bool mustShed;

    /// <param name="group">Identifies the reader to the brokers. The consumer never joins the group and commits nothing.</param>
    /// <param name="sink">Receives the records of partitions that were assigned without their own sink.</param>
    /// <param name="role">Names the consumer in logs and at the brokers.</param>
    /// <param name="aclErrors">Collects ACL denials. A partition that may not be read is reported to its sink as out of range.</param>
    /// <param name="received">Is called with the size of the received keys and values, including those that are never delivered.</param>
    public DataConsumer(
        KafkaClientOptions options, string group, IRecordSink sink, ClientLog? log = null, string role = "data",
        AclErrors? aclErrors = null,
        FetchMode mode = FetchMode.Eager, Action<long>? received = null)
    {
        this.sink = sink;
        this.aclErrors = aclErrors;
        this.received = received;
        bytesMax = options.ConsumerQueueKilobytesMax * 1024L;
        logger = new ClientLogger(role, log);
        var configuration = mode == FetchMode.Paced ? options.ForPacedReader(role, group) : options.ForReader(role, group);
        recreation = new RecreationWatch(configuration, logger);
        cluster = ClusterWatch.For(options.Cluster, configuration, logger);
        // Transaction markers may follow the last record, so only the client knows that it has read to the end.
        configuration["enable.partition.eof"] = "true";
        consumer = ClientConversions.NewConsumer(configuration, options.Tokens, logger);
        nativeClient = KafkaNative.ClientOf(consumer.Handle).DangerousGetHandle();
        tracking = options.Connections?.Track(BrokerSockets.IdOf(KafkaNative.ClientOf(consumer.Handle)), role, fetches: true);
        loop = new ConsumerLoop(consumer, this, logger);
        if (mode == FetchMode.Paced) gate = new FetchGate(nativeClient, buffer, bytesMax);
        loop.Start();
    }

    /// <summary>Completes when the poll thread ends. It faults if the thread has failed.</summary>
    public Task Completion => loop.Completion;

    /// <summary>
    /// The size of the fetched records that wait for delivery. Only a sink may read it, because it belongs to the poll thread.
    /// </summary>
    public long BufferedBytes => buffer.Bytes;

    // The records of paused partitions are discarded above this size, however short their pause has been.
    private long HardLimit => (2 * bytesMax) + ResponseBytes;

    private static long NowMs => Environment.TickCount64;

    /// <summary>Reads a partition from an offset. A partition that is already assigned is moved there.</summary>
    /// <param name="partitionSink">Receives the partition's records. Null selects the consumer's own sink.</param>
    /// <param name="hasMore">Whether the log is known to continue after the offset, which saves fetching the batch before it.</param>
    public Task Assign(TopicPartition partition, long offset, IRecordSink? partitionSink = null, bool hasMore = false)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        return loop.Post($"assign {partition} at offset {offset}", () =>
        {
            Remove(partition);
            if (known.Add(partition.Topic)) known.UnionWith(MetadataPrefetch.Refresh(consumer.Handle, MetadataTimeout, logger));
            Begin(assigned[partition] = new AssignedPartition(partition, partitionSink ?? sink) { Next = offset, BusyMs = NowMs },
                skipsRecordBefore: hasMore);
            partitionSink?.OnAssigned();
        });
    }

    /// <summary>
    /// Delays subsequent commands until the task completes or the limit expires. The poll thread then executes them together.
    /// </summary>
    public Task HoldCommands(Task until, TimeSpan limit) => loop.Post("batch consumer commands", () => until.Wait(limit));

    public Task Unassign(TopicPartition partition) => loop.Post($"unassign {partition}", () => Remove(partition));

    /// <summary>Stops delivery after the current run, and keeps the fetched records. A partition that is not assigned is ignored.</summary>
    public Task Pause(TopicPartition partition) => loop.Post($"pause {partition}", () =>
    {
        if (!assigned.TryGetValue(partition, out var state)) return;
        state.PausedSinceMs ??= NowMs;
        gate?.Paused(state);
    });

    /// <summary>Continues after the last delivered record.</summary>
    public Task Resume(TopicPartition partition) => loop.Post($"resume {partition}", () =>
    {
        if (!assigned.TryGetValue(partition, out var state) || !state.IsPaused) return;
        state.BusyMs = NowMs;
        buffer.Resume(state);
        gate?.Consider(state);
    });

    /// <summary>Returns the end of a partition's log as of the last fetch, or null if it is not known yet. No broker is asked.</summary>
    public Task<long?> GetHighWatermark(TopicPartition partition)
    {
        long? high = null;
        return loop.Post($"read the high watermark of {partition}", () =>
        {
            if (assigned.ContainsKey(partition) && consumer.KnownHighWatermark(partition) is { } end) high = end;
        }).ContinueWith(_ => high, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
    }

    public async ValueTask DisposeAsync() => await loop.StopAsync().ConfigureAwait(false);

    // Fetching starts at the record before the position, which is not delivered again. That record shows whether the log was truncated
    // since it was read. It also gives librdkafka the leader epoch of the position, which librdkafka needs to detect a later truncation.
    private void Begin(AssignedPartition reading, bool skipsRecordBefore = false)
    {
        if (beginning.Count == 0) _ = loop.Post("assign partitions", BeginAll);
        beginning[reading] = Math.Max(0, reading.Next - (skipsRecordBefore ? 0 : 1));
    }

    // Runs after all waiting commands. A broker serves one fetch at a time, and a fetch for only the first partitions could wait for half a
    // second.
    private void BeginAll()
    {
        var all = beginning.Where(one => !one.Key.IsPaused).ToList();
        foreach (var paused in beginning.Keys.Where(reading => reading.IsPaused)) buffer.AddEnd(paused, PrefetchedKind.Restart);
        beginning.Clear();
        if (all.Count > 0) consumer.IncrementalAssign(all.Select(one => new PartitionOffset(one.Key.Partition, one.Value).ToClient()));
        foreach (var (reading, _) in all)
        {
            reading.IsFetching = true;
            gate?.Assigned(reading);
        }
    }

    // librdkafka discards the messages of these partitions that are still in its queue or in flight.
    private void StopFetching(params List<AssignedPartition> readings)
    {
        var fetching = readings.Where(reading => reading.IsFetching).Select(reading => reading.Partition.ToClient()).ToList();
        if (fetching.Count > 0) consumer.IncrementalUnassign(fetching);
        foreach (var reading in readings)
        {
            reading.IsFetching = false;
            beginning.Remove(reading);
            gate?.Unassigned(reading);
        }
    }

    private void Remove(TopicPartition partition)
    {
        if (!assigned.Remove(partition, out var state)) return;
        StopFetching(state);
        buffer.Discard(state);
    }

    void IConsumerLoopOwner.Step()
    {
        // Delivering more items than the last poll has added keeps the buffer from growing, and still lets new records overtake a backlog.
        if (deliveriesDue <= 0 || !buffer.MayHaveReady)
        {
            var before = buffer.Added;
            if (gate is null) PollEager();
            else PollPaced(gate);
            if (buffer.Bytes >= HardLimit) EvictPaused(HardLimit - ResponseBytes, NowMs);
            deliveriesDue = buffer.Added - before + 1;
            TakeRecreated();
            // A pause that was posted during the poll applies to its records.
            return;
        }

        deliveriesDue--;
        if (buffer.TryTake(out var reading, out var item)) Deliver(reading, item);
    }

    private void PollEager()
    {
        loop.Take(buffer.MayHaveReady ? TimeSpan.Zero : PollWait);
        if (mustShed) Shed();
    }

    // Stops fetching the partitions that do not keep up. The messages in librdkafka's queue are taken first, because they would be lost.
    // Later messages are not awaited: a fast broker would keep refilling the queue until the buffer is at its hard limit.
    private void Shed()
    {
        for (var left = loop.Queued; left > 0 && buffer.Bytes < HardLimit; left -= MessageBatch.MessagesMax) loop.Take(TimeSpan.Zero);
        mustShed = false;
        var isFull = buffer.Bytes > bytesMax / 2;
        var slow = assigned.Values.Where(reading => reading.IsFetching
            && (HasBacklog(reading) || (isFull && reading.BufferedBytes > (reading.IsPaused ? 0 : FetchBytes)))).ToList();
        StopFetching(slow);
        foreach (var reading in slow) buffer.AddEnd(reading, reading.Sink.CanMove ? PrefetchedKind.Handover : PrefetchedKind.Restart);
    }

    private static bool HasBacklog(AssignedPartition reading) => reading.Lag > BacklogFrom && reading.Sink.CanMove;

    private void PollPaced(FetchGate gate)
    {
        if (!Collect(gate, TimeSpan.Zero) && !buffer.MayHaveReady)
            Collect(gate, assigned.Count > 0 ? TimeSpan.FromMilliseconds(SweepMs) : PollWait);
        var nowMs = NowMs;
        if (nowMs - sweptMs < SweepMs) return;
        sweptMs = nowMs;
        if (nowMs - gate.StarvedSinceMs > StarvedMs) EvictPaused(bytesMax / 2, nowMs - StarvedMs);
        foreach (var reading in assigned.Values)
        {
            if (!reading.IsFetching) continue;
            if (nowMs - reading.PausedSinceMs > HeldMs) Evict(reading);
            else if (reading is { IsPaused: false, Lag: < BacklogUntil, Sink.CanMove: true } && nowMs - reading.BusyMs > CalmMs)
                End(reading, PrefetchedKind.Handover);
        }
    }

    // Follows the order of steps that FetchGate requires. Returns whether any message has arrived.
    private bool Collect(FetchGate gate, TimeSpan wait)
    {
        var hasArrived = loop.Take(wait) > 0;
        while (hasArrived && loop.Take(TimeSpan.Zero) > 0) continue;
        gate.Admit(NowMs);
        var late = gate.TakeLateQueue();
        while (late != IntPtr.Zero && loop.Take(TimeSpan.Zero, late) > 0) hasArrived = true;
        return hasArrived;
    }

    // Discards the records of the partitions that have been paused longest.
    private void EvictPaused(long bytesLeft, long pausedBeforeMs)
    {
        var paused = assigned.Values.Where(reading => reading.PausedSinceMs <= pausedBeforeMs && reading.BufferedBytes > 0);
        foreach (var reading in paused.OrderBy(reading => reading.PausedSinceMs))
        {
            if (buffer.Bytes <= bytesLeft) return;
            Evict(reading);
        }
    }

    private void Evict(AssignedPartition reading)
    {
        buffer.Discard(reading);
        End(reading, PrefetchedKind.Restart);
    }

    private void End(AssignedPartition reading, PrefetchedKind kind, string? reason = null)
    {
        StopFetching(reading);
        buffer.AddEnd(reading, kind, reason);
    }

    private void Deliver(AssignedPartition reading, Prefetched item)
    {
        gate?.Consider(reading);
        switch (item.Kind)
        {
            case PrefetchedKind.Records: reading.Sink.OnRecords(item.Run!); break;
            case PrefetchedKind.Skipped: reading.Sink.OnSkipped(reading.Partition, item.To); break;
            case PrefetchedKind.OutOfRange: ReportOutOfRange(reading, item.Reason!); break;
            case PrefetchedKind.Restart: Begin(reading); break;
            case PrefetchedKind.Handover:
                Remove(reading.Partition);
                reading.Sink.OnHandover(reading.Partition, reading.Next, reading.Lag > 0 && gate is null);
                break;
        }
    }

    private void ReportOutOfRange(AssignedPartition reading, string why)
    {
        Remove(reading.Partition);
        logger.Warning($"Offset {reading.Next} of {reading.Partition} is out of range: {why}");
        reading.Sink.OnOutOfRange(reading.Partition, reading.Next);
    }

    private void ClearAclError(TopicPartition partition)
    {
        if (aclErrors is { HasAny: true }) aclErrors.Remove(partition.ToString());
    }

    AssignedPartition? IConsumerLoopOwner.Find(TopicPartition partition)
    {
        TakeRecreated();
        LeaveForeignBrokers();
        return assigned.GetValueOrDefault(partition) is { IsFetching: true } reading ? reading : null;
    }

    void IConsumerLoopOwner.OnReceived(long bytes) => received?.Invoke(bytes);

    void IConsumerLoopOwner.OnRecords(AssignedPartition reading, Prefetched records)
    {
        var end = records.Run!.End = consumer.KnownHighWatermark(reading.Partition);
        ClearAclError(reading.Partition);
        buffer.Add(reading, records);
        reading.Lag = Math.Max(0, (end ?? 0) - reading.Next);
        if (reading.Lag >= BacklogUntil) reading.BusyMs = NowMs;
        if (gate is not null) gate.Fetched(reading, NowMs);
        else mustShed |= HasBacklog(reading) || (reading.IsPaused && buffer.Bytes > bytesMax / 2);
    }

    void IConsumerLoopOwner.OnEnd(AssignedPartition reading, long end)
    {
        ClearAclError(reading.Partition);
        reading.Lag = 0;
        // Aborted records, compacted records and transaction markers advance the position without a record.
        if (end > reading.Next)
        {
            buffer.Add(reading, new Prefetched(PrefetchedKind.Skipped, reading.Next, reading.LeaderEpoch, end));
            reading.Next = end;
            reading.LeaderEpoch = null;
        }

        if (gate is not null) gate.Fetched(reading, NowMs);
        else mustShed |= reading.IsPaused && buffer.Bytes > bytesMax / 2;
    }

    void IConsumerLoopOwner.OnReplaced(AssignedPartition reading) =>
        End(reading, PrefetchedKind.OutOfRange, "the log was truncated and has grown again.");

    void IConsumerLoopOwner.OnConsumeError(TopicPartition partition, long offset, Error error)
    {
        if (error.Code == ErrorCode.Local_AutoOffsetReset && assigned.GetValueOrDefault(partition) is { IsFetching: true } state)
        {
            if (state.IsAt(offset))
            {
                End(state, PrefetchedKind.OutOfRange, error.Reason);
                return;
            }

            // The error concerns an earlier position, but it may have stopped the current fetch.
            StopFetching(state);
            Begin(state, skipsRecordBefore: offset == state.Next - 1);
            return;
        }

        logger.Warning($"{partition}: {error.Reason}");
        if (aclErrors is null || !AclErrors.IsDenial(error.Code) || !assigned.TryGetValue(partition, out var refused)) return;
        // The client reports a denial once and never reports its end. Reopening the partition asks the broker again.
        aclErrors.Add(partition.ToString(), error);
        Remove(partition);
        refused.Sink.OnOutOfRange(partition, refused.Next);
    }

    void IConsumerLoopOwner.OnClosing()
    {
        tracking?.Dispose();
        gate?.Dispose();
        foreach (var reading in assigned.Values) buffer.Discard(reading);
    }

    private void LeaveForeignBrokers()
    {
        if (assigned.Count == 0 || cluster?.Verify(nativeClient) is not { } refusal) return;
        logger.Warning($"The fetched records are discarded. {refusal}");
        foreach (var reading in assigned.Values.ToList())
        {
            Remove(reading.Partition);
            reading.Sink.OnOutOfRange(reading.Partition, reading.Next);
        }
    }

    // No position in the old log is valid in the new log.
    private void TakeRecreated()
    {
        while (recreation.TryTake(out var topic)) ReportRecreated(topic);
    }

    // A separate method, because the closure would otherwise be allocated by every poll.
    private void ReportRecreated(string topic)
    {
        foreach (var state in assigned.Values.Where(state => state.Partition.Topic == topic).ToList())
            ReportOutOfRange(state, "the topic was deleted and re-created.");
    }
}
