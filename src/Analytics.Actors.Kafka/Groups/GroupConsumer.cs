using System.Collections.Concurrent;
using Analytics.Actors.Kafka.Identity;
using Confluent.Kafka;
using CorePartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Kafka.Groups;

/// <summary>
/// A member of a consumer group that delivers one record per request. A request marks the previous record as done, and the client commits the done
/// records in the background. The member polls only during a request, so a rebalance never takes away a record that the caller is processing.
/// </summary>
internal sealed class GroupConsumer : IAsyncDisposable
{
    private const string Role = "uploads";

    private static readonly TimeSpan PollTimeout = TimeSpan.FromMilliseconds(100);

    // Without brokers, the last commit waits for the whole session timeout.
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(5);

    private readonly BlockingCollection<Request> requests = [];
    private readonly HashSet<string> topics = [];
    private readonly IConsumer<byte[]?, byte[]?> consumer;
    private readonly IntPtr nativeClient;
    private readonly ClientLogger logger;
    private readonly ClusterWatch? cluster;
    private readonly string group;
    private readonly Func<string> topic;
    private readonly Task running;
    private ConsumeResult<byte[]?, byte[]?>? delivered;

    /// <param name="topic">Returns the topic to read. If the topic changes, the member reads the earlier ones too.</param>
    public GroupConsumer(KafkaClientOptions options, string group, Func<string> topic, ClientLog? log)
    {
        this.group = group;
        this.topic = topic;
        logger = new ClientLogger(Role, log);
        var configuration = options.ForGroupMember(Role, group);
        cluster = ClusterWatch.For(options.Cluster, configuration, logger);
        // With a handler, the client changes its assignment during a poll, and not in the background.
        consumer = ClientConversions.NewConsumer(
            configuration, options.Tokens, logger,
            assigned: added => logger.Information($"The reader of group {group} has received {added} more partitions."));
        nativeClient = KafkaNative.ClientOf(consumer.Handle).DangerousGetHandle();
        running = Task.Factory.StartNew(Run, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }

    /// <summary>Marks the previous record as done, even if the token is canceled, and waits for the next record.</summary>
    /// <remarks>Dispose the member after any exception, because the request may have taken a record without delivering it.</remarks>
    /// <exception cref="InvalidOperationException">The brokers refuse the member or are not those of the store, or it cannot read a record.</exception>
    public Task<GroupRecord> NextAsync(CancellationToken cancellation)
    {
        var request = new Request(new TaskCompletionSource<GroupRecord>(TaskCreationOptions.RunContinuationsAsynchronously), cancellation);
        requests.Add(request, CancellationToken.None);
        return request.Next.Task;
    }

    /// <summary>Commits the done records and leaves the group. No request may be open.</summary>
    public async ValueTask DisposeAsync()
    {
        requests.CompleteAdding();
        await running.WaitAsync(CloseTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    // The client recovers from these errors without skipping a record.
    private static bool IsTemporary(Error error) => !error.IsFatal && error.Code
        is ErrorCode.UnknownTopicOrPart or ErrorCode.Local_UnknownTopic or ErrorCode.Local_UnknownPartition or ErrorCode.UnknownTopicId
        or ErrorCode.LeaderNotAvailable or ErrorCode.Local_MaxPollExceeded;

    private void Run()
    {
        using var client = consumer;
        foreach (var (next, cancellation) in requests.GetConsumingEnumerable())
        {
            try
            {
                MarkDone();
                var record = Poll(cancellation);
                VerifyBrokers(cancellation);
                delivered = record;
                next.SetResult(GroupRecord.Of(record));
            }
            catch (OperationCanceledException)
            {
                next.SetCanceled(cancellation);
            }
            catch (Exception failure)
            {
                next.SetException(failure is KafkaException refused ? Describe(refused) : failure);
            }
        }

        client.Close();
    }

    private void MarkDone()
    {
        try
        {
            if (delivered is not null) consumer.StoreOffset(delivered);
        }
        catch (KafkaException lost) when (lost.Error.Code == ErrorCode.Local_State)
        {
            // The group has removed this member, and the partition's next reader repeats the record.
        }

        delivered = null;
    }

    private ConsumeResult<byte[]?, byte[]?> Poll(CancellationToken cancellation)
    {
        while (true)
        {
            cancellation.ThrowIfCancellationRequested();
            ThrowIfOnOtherBrokers();
            if (topics.Add(topic())) consumer.Subscribe(topics);
            try
            {
                if (consumer.Consume(PollTimeout) is { } record) return record;
            }
            catch (ConsumeException failed) when (IsTemporary(failed.Error))
            {
                logger.Warning($"The reader of group {group} continues after an error: {failed.Error.Reason}");
            }
        }
    }

    // A check that fails without naming another cluster is repeated, because the metadata may only be late.
    private void VerifyBrokers(CancellationToken cancellation)
    {
        while (cluster?.Verify(nativeClient) is { } doubt)
        {
            ThrowIfOnOtherBrokers();
            logger.Warning($"The reader of group {group} waits. {doubt}");
            cancellation.WaitHandle.WaitOne(PollTimeout);
            cancellation.ThrowIfCancellationRequested();
        }
    }

    private void ThrowIfOnOtherBrokers()
    {
        if (cluster?.KnownRefusal(nativeClient) is { } refusal)
            throw new InvalidOperationException($"Cannot read {topic()} in group {group}: {refusal} Restore the brokers' address, and restart the node.");
    }

    private InvalidOperationException Describe(KafkaException refused)
    {
        var remedy = AclErrors.IsDenial(refused.Error.Code) ? " Grant the node's Kafka principal the Read ACL on the topic and on the group." : "";
        return new InvalidOperationException($"Cannot read {topic()} in group {group}: {refused.Error.Reason.TrimEnd('.')}.{remedy}", refused);
    }

    private readonly record struct Request(TaskCompletionSource<GroupRecord> Next, CancellationToken Cancellation);
}

/// <summary>A record that a <see cref="GroupConsumer"/> has read.</summary>
/// <param name="Value">Empty for a tombstone.</param>
internal sealed record GroupRecord(CorePartition Partition, long Offset, byte[] Value, IReadOnlyList<RecordHeader> Headers)
{
    public static GroupRecord Of(ConsumeResult<byte[]?, byte[]?> read) => new(
        read.TopicPartition.ToCore(), read.Offset.Value, read.Message.Value ?? [],
        [.. (read.Message.Headers ?? []).Select(header => new RecordHeader(header.Key, header.GetValueBytes()))]);

    /// <summary>Returns the text of the last header with this name, or null.</summary>
    public string? HeaderOf(string name) => FetchedRecord.Find(Headers, name);
}
