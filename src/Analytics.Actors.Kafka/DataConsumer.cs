using Confluent.Kafka;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Kafka;

/// <summary>
/// Receives the records that a <see cref="DataConsumer"/> reads. The methods run on the poll thread, so pause partitions instead of blocking.
/// </summary>
internal interface IRecordSink
{
    /// <summary>The records belong to the sink, which gives them back.</summary>
    void OnRecords(RecordRun records);

    /// <summary>It takes all headers of records: see <see cref="RecordRun.Headers"/>.</summary>
    bool WantsHeaders => false;

    /// <summary>It takes the trace contexts of records.</summary>
    bool WantsTraces => false;

    /// <summary>The partition has been read up to this offset, and no record exists between the last delivered record and this offset.</summary>
    void OnSkipped(TopicPartition partition, long next)
    {
    }

    /// <summary>The position is outside the partition's log (trimmed, or recreated). The partition is no longer assigned.</summary>
    void OnOutOfRange(TopicPartition partition, long position);
}

/// <summary>
/// A consumer with manual partition assignment. It joins no group and commits no offsets. Partitions can be added and removed without pausing the
/// others. Any thread may call its methods, and the poll thread executes them in order. The returned task signals completion and need not be awaited.
/// After <see cref="Unassign"/> or <see cref="Pause"/> has completed, no record of that partition is delivered until it is assigned or resumed.
/// </summary>
internal sealed class DataConsumer : IConsumerLoopOwner, IAsyncDisposable
{
    private static readonly TimeSpan MetadataTimeout = TimeSpan.FromSeconds(1);

    private readonly IConsumer<byte[]?, byte[]?> consumer;
    private readonly ConsumerLoop loop;
    private readonly ClientLogger logger;
    private readonly IRecordSink sink;
    private readonly AclErrors? rights;
    private readonly RecreationWatch recreation;

    // All below is the poll thread's own.
    private readonly Dictionary<TopicPartition, AssignedPartition> assigned = [];
    private readonly HashSet<string> known = [];

    // Those of them that the client has still to be told of, with their offsets.
    private readonly Dictionary<TopicPartition, long> beginning = [];

    /// <param name="group">Names the reader to brokers; it is never joined and nothing is committed in it.</param>
    /// <param name="sink">Takes what partitions bring that were assigned without one of their own.</param>
    /// <param name="rights">Hears what the brokers forbid; the taker of a partition that may not be read is told that it is out of range.</param>
    /// <param name="role">What it reads, for its name in logs and at brokers.</param>
    public DataConsumer(KafkaClientOptions options, string group, IRecordSink sink, ClientLog? log = null, string role = "data", AclErrors? rights = null)
    {
        this.sink = sink;
        this.rights = rights;
        logger = new ClientLogger(role, log);
        var configuration = options.ForReader(role, group);
        recreation = new RecreationWatch(configuration, logger.Native);
        // Behind the last record there may be markers of transactions: only the client knows that it has read to the end.
        configuration["enable.partition.eof"] = "true";
        consumer = ClientConversions.NewConsumer(configuration, options.Tokens, logger, recreation.Log);
        loop = new ConsumerLoop(consumer, this, logger);
        loop.Start();
    }

    /// <summary>Ends with the poll thread; faulted where that ended by itself (then nothing is read any more).</summary>
    public Task Completion => loop.Completion;

    /// <summary>Reads a partition from that offset on; one that is already assigned is moved there.</summary>
    /// <param name="taker">Takes what it brings; null: the consumer's own sink.</param>
    public Task Assign(TopicPartition partition, long offset, IRecordSink? taker = null)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        return loop.Post($"assign {partition} at offset {offset}", () =>
        {
            Remove(partition);
            // Only then does reading begin at once; see there.
            if (known.Add(partition.Topic)) known.UnionWith(MetadataPrefetch.Refresh(consumer.Handle, MetadataTimeout, logger));
            var reading = new AssignedPartition(partition) { Next = offset, Sink = taker ?? sink };
            Begin(reading);
            assigned[partition] = reading;
        });
    }

    /// <summary>Delays subsequent commands until the task completes or the limit expires. The poll thread then executes them together.</summary>
    public Task HoldCommands(Task until, TimeSpan limit) => loop.Post("batch consumer commands", () => until.Wait(limit));

    public Task Unassign(TopicPartition partition) => loop.Post($"unassign {partition}", () => Remove(partition));

    /// <summary>Stops delivery; what the client had fetched is fetched again later. A partition not assigned is passed over.</summary>
    public Task Pause(TopicPartition partition) => loop.Post($"pause {partition}", () =>
    {
        if (!assigned.TryGetValue(partition, out var state) || state.Paused) return;
        // The client's own pause would do, but when all partitions of a broker are paused its thread sleeps for up to a
        // second and a resumed one waits for it; an assigned one is fetched at once.
        End(partition);
        state.Paused = true;
    });

    /// <summary>Delivery goes on after the last record delivered.</summary>
    public Task Resume(TopicPartition partition) => loop.Post($"resume {partition}", () =>
    {
        if (!assigned.TryGetValue(partition, out var state) || !state.Paused) return;
        Begin(state);
        state.Paused = false;
    });

    /// <summary>
    /// The end of a partition's log as of the last fetch, for lag. Null where it is not known yet. Asks no broker.
    /// </summary>
    public Task<long?> GetHighWatermark(TopicPartition partition)
    {
        long? high = null;
        return loop.Post($"read the high watermark of {partition}", () =>
        {
            if (assigned.ContainsKey(partition) && consumer.KnownHighWatermark(partition) is { } end) high = end;
        }).ContinueWith(_ => high, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
    }

    public async ValueTask DisposeAsync() => await loop.StopAsync().ConfigureAwait(false);

    // From the record before the position on, which is not delivered again. It shows whether the log has lost its end since it was read, and tells
    // the client of which leader the position is: only then does that notice by itself when the log loses its end later.
    private void Begin(AssignedPartition reading, bool isRecordBeforeGone = false)
    {
        if (beginning.Count == 0) _ = loop.Post("assign partitions", BeginAll);
        beginning[reading.Partition] = Math.Max(0, reading.Next!.Value - (isRecordBeforeGone ? 0 : 1));
    }

    // Behind all orders that wait. A broker has one fetch at a time: one for the first partitions alone may wait there for half a second.
    private void BeginAll()
    {
        var all = beginning.Select(one => new PartitionOffset(one.Key, one.Value).ToClient()).ToList();
        beginning.Clear();
        if (all.Count > 0) consumer.IncrementalAssign(all);
    }

    private void End(TopicPartition partition)
    {
        if (!beginning.Remove(partition)) consumer.IncrementalUnassign([partition.ToClient()]);
    }

    private void Remove(TopicPartition partition)
    {
        if (assigned.Remove(partition, out var state) && !state.Paused) End(partition);
    }

    private void ReportOutOfRange(AssignedPartition reading, string why)
    {
        Remove(reading.Partition);
        logger.Warning($"Offset {reading.Next} of {reading.Partition} is out of range: {why}");
        reading.Sink.OnOutOfRange(reading.Partition, reading.Next!.Value);
    }

    private void ClearAclError(TopicPartition partition)
    {
        if (rights is { HasAny: true }) rights.Remove(partition.ToString());
    }

    AssignedPartition? IConsumerLoopOwner.Find(TopicPartition partition)
    {
        TakeRecreated();
        return assigned.GetValueOrDefault(partition);
    }

    void IConsumerLoopOwner.OnRecords(AssignedPartition reading, RecordRun records)
    {
        records.End = consumer.KnownHighWatermark(records.Partition);
        ClearAclError(records.Partition);
        reading.Sink.OnRecords(records);
    }

    void IConsumerLoopOwner.OnEnd(AssignedPartition reading, bool hasPassed)
    {
        ClearAclError(reading.Partition);
        if (hasPassed) reading.Sink.OnSkipped(reading.Partition, reading.Next!.Value);
    }

    void IConsumerLoopOwner.OnReplaced(AssignedPartition reading) =>
        ReportOutOfRange(reading, "the log was truncated and has grown again.");

    void IConsumerLoopOwner.OnConsumeError(TopicPartition partition, long offset, Error error)
    {
        if (error.Code == ErrorCode.Local_AutoOffsetReset && assigned.TryGetValue(partition, out var state) && !state.Paused)
        {
            if (!state.IsAt(offset))
            {
                // Told late, it may have stopped the reading that has begun since: that goes on from where it stands.
                _ = loop.Post($"reassign {partition}", () =>
                {
                    if (!ReferenceEquals(assigned.GetValueOrDefault(partition), state) || state.Paused) return;
                    End(partition);
                    Begin(state, isRecordBeforeGone: offset == state.Next - 1);
                });
                return;
            }

            ReportOutOfRange(state, error.Reason);
            return;
        }

        logger.Warning($"{partition}: {error.Reason}");
        if (rights is null || !AclErrors.IsDenial(error.Code) || !assigned.TryGetValue(partition, out var refused)) return;
        // The client tells of it once, and of its end never: whoever opens the partition anew asks again.
        rights.Add(partition.ToString(), error);
        Remove(partition);
        refused.Sink.OnOutOfRange(partition, refused.Next!.Value);
    }

    void IConsumerLoopOwner.OnPolled() => TakeRecreated();

    // No position of the old log is one of the new.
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
