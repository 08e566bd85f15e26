using System.Collections.Concurrent;
using Confluent.Kafka;
using CorePartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Kafka.Groups;

/// <summary>
/// A reader in a consumer group that delivers one record per request. A request marks the previous record as done, and the client commits the done
/// records in the background. The reader polls only during a request, so a rebalance never takes away a record that the caller is processing.
/// After most errors, librdkafka leaves partitions unread or continues at a wrong offset, so the reader replaces its client.
/// </summary>
internal sealed class GroupConsumer : IAsyncDisposable
{
    private const string Role = "uploads";
    private static readonly TimeSpan VerifyPause = TimeSpan.FromMilliseconds(100), ReplacementPause = TimeSpan.FromSeconds(1);

    // Without brokers, the last commit waits for the whole session timeout.
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(5);

    private readonly BlockingCollection<Request> requests = [];
    private readonly HashSet<string> topics = [];
    private readonly Func<GroupMember> newMember;
    private readonly ClientLogger logger;
    private readonly string group;
    private readonly Func<string> topic;
    private readonly Task running;
    private GroupMember member;
    private ConsumeResult<byte[]?, byte[]?>? delivered;

    /// <param name="topic">Returns the topic to read. If the topic changes, the reader reads the earlier ones too.</param>
    public GroupConsumer(KafkaClientOptions options, string group, Func<string> topic, ClientLog? log)
    {
        this.group = group;
        this.topic = topic;
        logger = new ClientLogger(Role, log);
        newMember = () => new GroupMember(options, group, new ClientLogger(Role, log));
        member = newMember();
        running = Task.Factory.StartNew(Run, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }

    /// <summary>Marks the previous record as done, even if the token is canceled, and waits for the next record.</summary>
    /// <remarks>Dispose the reader after any exception, because the request may have taken a record without delivering it.</remarks>
    /// <exception cref="InvalidOperationException">The brokers refuse the reader or are not those of the store, or it cannot read a record.</exception>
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

    // A new client would get these errors again.
    private static bool IsPermanent(Error error) => AclErrors.IsDenial(error.Code) || error.Code
        is ErrorCode.InvalidGroupId or ErrorCode.InvalidSessionTimeout or ErrorCode.InconsistentGroupProtocol or ErrorCode.TopicException
        or ErrorCode.Local_InvalidArg or ErrorCode.Local_BadCompression or ErrorCode.Local_NotImplemented;

    private void Run()
    {
        foreach (var (next, cancellation) in requests.GetConsumingEnumerable())
        {
            try
            {
                if (delivered is not null) member.MarkDone(delivered);
                delivered = null;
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
        member.Dispose();
    }

    private ConsumeResult<byte[]?, byte[]?> Poll(CancellationToken cancellation)
    {
        while (true)
        {
            cancellation.ThrowIfCancellationRequested();
            ThrowIfOnOtherBrokers();
            if (topics.Add(topic())) member.Subscribe(topics);
            try
            {
                if (member.Poll() is { } record) return record;
            }
            catch (ConsumeException failed) when (IsTemporary(failed.Error))
            {
                logger.Warning($"The reader of group {group} continues after an error: {failed.Error.Reason}");
            }
            catch (KafkaException failed) when (!IsPermanent(failed.Error))
            {
                ThrowIfOnOtherBrokers();
                logger.Warning($"The reader of group {group} joins it again after an error: {failed.Error.Reason}");
                cancellation.WaitHandle.WaitOne(ReplacementPause);
                cancellation.ThrowIfCancellationRequested();
                ReplaceMember();
            }
        }
    }

    private void ReplaceMember()
    {
        var failed = member;
        member = newMember();
        failed.Dispose();
        member.Subscribe(topics);
    }

    // A check that fails without naming another cluster is repeated, because the metadata may only be late.
    private void VerifyBrokers(CancellationToken cancellation)
    {
        while (member.VerifyBrokers() is { } doubt)
        {
            ThrowIfOnOtherBrokers();
            logger.Warning($"The reader of group {group} waits. {doubt}");
            cancellation.WaitHandle.WaitOne(VerifyPause);
            cancellation.ThrowIfCancellationRequested();
        }
    }

    private void ThrowIfOnOtherBrokers()
    {
        if (member.Refusal is { } refusal)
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
