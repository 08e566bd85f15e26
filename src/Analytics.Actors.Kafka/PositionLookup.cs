using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Positions;
using Analytics.Actors.Kafka.Connections;
using Analytics.Actors.Kafka.Identity;
using Analytics.Actors.Kafka.Lookups;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Kafka;

/// <summary>What the brokers report about one partition's log.</summary>
/// <param name="Found">The checksum of the record at the requested offset; null if there is no such record or no offset was requested.</param>
/// <param name="PartitionCount">The partition count of the topic.</param>
internal sealed record PartitionLogInfo(LogRange Log, RecordDigest? Found, int PartitionCount);

/// <summary>
/// Queries the brokers for the offsets and metadata that are needed before a partition is read. It joins no group and runs one request at a time, off
/// the caller's thread. Results omit the partitions of an unreachable broker, which costs one timeout per broker. If a whole request fails, it throws
/// <see cref="BrokerUnavailableException"/>.
/// </summary>
internal sealed class PositionLookup : IDisposable
{
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(5);

    // The timeout is short, because the next commit follows soon and other queries wait meanwhile.
    private static readonly TimeSpan CommitLimit = TimeSpan.FromSeconds(2);

    // Two requests with this timeout must end before the shards conclude that they have lost all brokers.
    private static readonly TimeSpan EndsLimit = TimeSpan.FromSeconds(4);

    // The special timestamps that ListOffsets accepts.
    private const long FirstOffset = -2, EndOffset = -1;

    private readonly SemaphoreSlim queryLock = new(1, 1);

    // The range requests that have not been sent yet.
    private readonly List<RangeRequest> pendingRanges = [];

    // The shared request for all topics, until it is sent.
    private Task<IReadOnlyDictionary<string, int>>? pendingCounts;
    private readonly ClientLogger logger;
    private readonly OffsetLookup lookup;
    private readonly PartitionOffsets starts, ends;
    private readonly ExpectedCluster? cluster;
    private readonly string address, group;
    private readonly TimeSpan timeout;
    private readonly IConsumer<byte[]?, byte[]?> reader;
    private readonly IDisposable? tracking;

    // The admin client is reused, because disposing one takes about 100 ms.
    private readonly IAdminClient admin;

    // The leader of each partition as of the last metadata request, or -1.
    private volatile Dictionary<TopicPartition, int> leaders = [];
    private bool? isEmbedded;
    private bool hasAddedBootstrap;
    private bool isDisposed;

    /// <param name="group">The group whose committed offsets are queried. The group is never joined.</param>
    public PositionLookup(KafkaClientOptions options, string group, ClientLog? log = null, TimeSpan? timeout = null)
    {
        address = options.BootstrapServers;
        this.group = group;
        cluster = options.Cluster;
        logger = new ClientLogger("positions", log);
        this.timeout = timeout ?? DefaultTimeout;
        lookup = new OffsetLookup(options, logger, this.timeout);
        starts = new PartitionOffsets((partitions, limit) => ListOffsets(partitions, FirstOffset, limit), logger.Warning);
        ends = new PartitionOffsets((partitions, limit) => ListOffsets(partitions, EndOffset, limit), logger.Warning);
        // A broker serves one request per connection at a time, so a fetch that waits at the end of a log would delay the next lookup.
        var configuration = options.WithShortFetchWait().ForReader("positions", group);
        // The end-of-partition event shows that the requested record does not exist.
        configuration["enable.partition.eof"] = "true";
        reader = ClientConversions.NewConsumer(configuration, options.Tokens, logger);
        tracking = options.Connections?.Track(BrokerSockets.IdOf(KafkaNative.ClientOf(reader.Handle)), logger.Client);
        admin = new DependentAdminClientBuilder(reader.Handle).Build();
    }

    /// <summary>The replication factor of each topic, as of the last metadata request.</summary>
    public IReadOnlyDictionary<string, int> Replicas { get; private set; } = new Dictionary<string, int>();

    /// <summary>The authorization errors that this lookup and the consumers have encountered.</summary>
    public AclErrors Denials { get; } = new();

    /// <summary>Why the last request found the brokers unusable although they responded, or null.</summary>
    public string? ClusterRefusal { get; private set; }

    /// <inheritdoc cref="PartitionOffsets.ErrorOf"/>
    public string? ErrorOf(TopicPartition partition) => ends.ErrorOf(partition) ?? starts.ErrorOf(partition);

    /// <summary>Returns the group's committed offsets. Partitions without a committed offset are omitted.</summary>
    public Task<IReadOnlyDictionary<TopicPartition, long>> CommittedAsync(IReadOnlyCollection<TopicPartition> partitions) =>
        QueryAsync<IReadOnlyDictionary<TopicPartition, long>>("fetch the committed offsets", () => lookup.Committed(reader, partitions));

    /// <summary>Returns the committed offsets of another group, or null if the ACLs deny access to that group.</summary>
    public Task<Dictionary<TopicPartition, long>?> CommittedAsync(string other, IReadOnlyCollection<TopicPartition> partitions) =>
        QueryAsync($"fetch the offsets of consumer group {other}", () =>
        {
            try
            {
                return lookup.Committed(other, partitions);
            }
            catch (KafkaException denied) when (denied.Error.Code == ErrorCode.GroupAuthorizationFailed)
            {
                return null;
            }
        });

    /// <summary>
    /// Returns the range of each log, and the digest of the record at each given offset if it exists. Waiting requests are combined, so a node that is
    /// assigned twenty shards needs one or two queries instead of twenty.
    /// </summary>
    public async Task<IReadOnlyDictionary<TopicPartition, PartitionLogInfo>> ReadAsync(IReadOnlyDictionary<TopicPartition, long?> records)
    {
        if (records.Count == 0) return new Dictionary<TopicPartition, PartitionLogInfo>();
        var own = new RangeRequest(records);
        lock (pendingRanges) pendingRanges.Add(own);
        await QueryAsync("fetch the start and end offsets", () =>
        {
            // An earlier caller may already have included this request in its query.
            own.Result ??= ReadTogether(own);
            return true;
        }).ConfigureAwait(false);
        return own.Result!;
    }

    /// <summary>Returns the end offsets of the partitions. Partitions whose broker reports no offset are omitted.</summary>
    public Task<IReadOnlyDictionary<TopicPartition, long>> EndsAsync(IReadOnlyList<TopicPartition> partitions) =>
        QueryAsync<IReadOnlyDictionary<TopicPartition, long>>("fetch the end offsets", () => ends.Read(partitions, timeout));

    /// <summary>Returns the end offset of a partition, including the records of open transactions.</summary>
    public Task<long> HighWatermarkAsync(TopicPartition partition) => QueryAsync("fetch the high watermark", () =>
    {
        var end = new TopicPartitionOffsetSpec { TopicPartition = partition.ToClient(), OffsetSpec = OffsetSpec.Latest() };
        var uncommitted = new ListOffsetsOptions { IsolationLevel = IsolationLevel.ReadUncommitted, RequestTimeout = timeout };
        return admin.ListOffsetsAsync([end], uncommitted).GetAwaiter().GetResult().ResultInfos[0].TopicPartitionOffsetError.Offset.Value;
    });

    /// <summary>
    /// Returns the last stable offsets of the partitions whose leaders respond. It does not wait for other queries, and an unavailable broker or
    /// partition does not fail the others. Do not call this method after disposal.
    /// </summary>
    /// <param name="mayRefresh">True to retry the partitions that have failed, and to look up the leaders again if some have no result.</param>
    public async Task<IReadOnlyDictionary<TopicPartition, long>> ReachableEndsAsync(IReadOnlyList<TopicPartition> partitions, bool mayRefresh)
    {
        var requests = ByLeader(partitions).Select(led => TryAsync(() => ends.Read(led.Partitions, EndsLimit, retriesFailed: mayRefresh)));
        var responses = await Task.WhenAll(requests).ConfigureAwait(false);
        var found = IsOnOwnBrokers() ? responses.SelectMany(response => response ?? []).ToDictionary() : [];
        if (mayRefresh && found.Count < partitions.Count)
            _ = PartitionCountsAsync().ContinueWith(static refreshed => refreshed.Exception, TaskScheduler.Default);
        return found;

        static Task<Dictionary<TopicPartition, long>?> TryAsync(Func<Dictionary<TopicPartition, long>> query) => Task.Run(() =>
        {
            try
            {
                return query();
            }
            catch (KafkaException)
            {
                return null;
            }
        });
    }

    /// <summary>
    /// Returns, for each partition, the first offset whose raw timestamp is at least the given one, or null if there is none. The embedded broker has no
    /// time index, and returns 0.
    /// </summary>
    public async Task<Dictionary<TopicPartition, long?>> IndexedOffsetsAsync(IReadOnlyDictionary<TopicPartition, long> timestamps)
    {
        if (timestamps.Count == 0 || await IsEmbeddedAsync().ConfigureAwait(false)) return timestamps.Keys.ToDictionary(partition => partition, _ => (long?)0);
        var requests = timestamps.Select(one => new TopicPartitionTimestamp(one.Key.ToClient(), new Timestamp(one.Value, TimestampType.CreateTime)));
        var found = await QueryAsync("look up offsets by timestamp", () => reader.OffsetsForTimes(requests, timeout)).ConfigureAwait(false);
        return found.ToDictionary(one => one.TopicPartition.ToCore(), one => one.Offset.IsSpecial ? null : (long?)one.Offset.Value);
    }

    /// <summary>Resolves a user-specified position to an offset: earliest, latest or a timestamp.</summary>
    public Task<long> FindAsync(TopicPartition partition, StartPosition place) =>
        QueryOffsetAsync(partition, () => lookup.Find(reader, partition, place));

    /// <summary>Returns the offset for a time, whichever unit the timestamps of the partition have.</summary>
    public Task<TimeOffset> FindTimeAsync(TopicPartition partition, long timeMs) =>
        QueryOffsetAsync(partition, () => lookup.ForTime(reader, partition, timeMs));

    /// <inheritdoc cref="Compaction.WarningAsync"/>
    public async Task<string?> CompactionWarningAsync(string topic, long? ageMs) =>
        await IsEmbeddedAsync().ConfigureAwait(false) ? null : await Compaction.WarningAsync(admin, topic, ageMs, timeout).ConfigureAwait(false);

    /// <inheritdoc cref="Compaction.IsEnabledAsync"/>
    public async Task<bool> IsCompactedAsync(string topic) =>
        !await IsEmbeddedAsync().ConfigureAwait(false) && await Compaction.IsEnabledAsync(admin, topic, timeout).ConfigureAwait(false);

    /// <summary>
    /// Resolves a position when the log's range is already known. Earliest and latest then need no request, so a node that is assigned a thousand
    /// partitions starts reading immediately.
    /// </summary>
    public ValueTask<long> FindAsync(TopicPartition partition, StartPosition place, LogRange log) => place.Kind switch
    {
        StartKind.Earliest => ValueTask.FromResult(log.Low),
        StartKind.Latest => ValueTask.FromResult(log.High),
        _ => new ValueTask<long>(FindAsync(partition, place)),
    };

    /// <summary>Returns the partition count of every visible topic. Waiting callers share one request.</summary>
    public Task<IReadOnlyDictionary<string, int>> PartitionCountsAsync()
    {
        lock (pendingRanges)
        {
            return pendingCounts ??= QueryAsync<IReadOnlyDictionary<string, int>>($"list the topics at {address}", () =>
            {
                // Later callers need a new request, because the topics may change while this one runs.
                lock (pendingRanges) pendingCounts = null;
                return Describe().Where(topic => topic.Partitions.Count > 0).ToDictionary(topic => topic.Topic, topic => topic.Partitions.Count);
            });
        }
    }

    /// <summary>
    /// Commits offsets to the group for external lag monitoring. Positions are never restored from these offsets. Brokers accept the commit only while the
    /// group has no members.
    /// </summary>
    /// <param name="note">The metadata string that is stored with the offsets.</param>
    public Task CommitAsync(IReadOnlyCollection<PartitionOffset> positions, string note) => QueryAsync("commit offsets", () =>
    {
        RequireOwnBrokers();
        try
        {
            OffsetMetadata.Commit(KafkaNative.ClientOf(reader.Handle).DangerousGetHandle(), positions, note, CommitLimit);
            Denials.Remove($"group {group}");
        }
        catch (KafkaException refused) when (AclErrors.IsDenial(refused.Error.Code))
        {
            Denials.Add($"group {group}", refused.Error);
        }

        return true;
    });

    /// <inheritdoc cref="OffsetMetadata.Read"/>
    public Task<List<(PartitionOffset Position, string Note)>> OffsetMetadataAsync(IReadOnlyCollection<TopicPartition> partitions, TimeSpan? limit = null) =>
        QueryAsync(
            "fetch the offset metadata", () => OffsetMetadata.Read(KafkaNative.ClientOf(reader.Handle).DangerousGetHandle(), partitions, limit ?? timeout));

    /// <summary>
    /// Returns the id of each topic. The id is empty if the brokers do not support topic ids (before Kafka 2.8). A topic that cannot be described is
    /// omitted, because an empty id would make it appear re-created. The topics of the embedded broker end with it, so they get its cluster id.
    /// </summary>
    public async Task<IReadOnlyDictionary<string, string>> TopicIdsAsync(IReadOnlyCollection<string> topics)
    {
        if (await IsEmbeddedAsync().ConfigureAwait(false))
        {
            // The client caches the cluster id until its next metadata response.
            await PartitionCountsAsync().ConfigureAwait(false);
            var cluster = await ClusterIdAsync().ConfigureAwait(false) ?? "";
            return topics.ToDictionary(topic => topic, _ => cluster, StringComparer.Ordinal);
        }

        return (await DescribeAsync(topics).ConfigureAwait(false)).Where(topic => !topic.Error.IsError)
            .ToDictionary(topic => topic.Name, TopicDescriptions.IdOf, StringComparer.Ordinal);
    }

    /// <summary>Returns which of these unlisted topics do not exist. An unlisted topic may instead be hidden from this user by ACLs.</summary>
    public async Task<IReadOnlyList<string>> MissingAsync(IReadOnlyCollection<string> topics) =>
        topics.Count == 0 || await IsEmbeddedAsync().ConfigureAwait(false) ? [.. topics]
        : [.. (await DescribeAsync(topics).ConfigureAwait(false)).Where(topic => topic.Error.Code == ErrorCode.UnknownTopicOrPart).Select(topic => topic.Name)];

    /// <summary>Whether the brokers are the embedded broker. It has no topic ids, never compacts, and does not respond to most admin requests.</summary>
    public async Task<bool> IsEmbeddedAsync() =>
        isEmbedded ??= await QueryAsync(
            "fetch the cluster metadata", () => MockCluster.IsMock(reader.Handle, timeout) ?? throw new KafkaException(ErrorCode.Local_TimedOut))
        .ConfigureAwait(false);

    /// <inheritdoc cref="MockCluster.ClusterIdOf(Handle, TimeSpan)"/>
    public Task<string?> ClusterIdAsync() => QueryAsync("fetch the cluster metadata", () => MockCluster.ClusterIdOf(reader.Handle, timeout));

    /// <summary>Returns whether any broker responds in time. Do not call this method after disposal.</summary>
    /// <param name="topic">An existing topic. A metadata request for a missing topic may auto-create it.</param>
    public Task<bool> IsReachableAsync(string topic, TimeSpan limit) => Task.Run(() =>
    {
        try
        {
            admin.GetMetadata(topic, limit);
            return IsOnOwnBrokers();
        }
        catch (KafkaException)
        {
            ClusterRefusal = null;
            return false;
        }
    });

    public void Dispose()
    {
        // A running query ends by its timeout at the latest.
        queryLock.Wait();
        isDisposed = true;
        tracking?.Dispose();
        admin.Dispose();
        reader.Dispose();
        queryLock.Release();
    }

    private Dictionary<TopicPartition, PartitionLogInfo> ReadTogether(RangeRequest own)
    {
        var all = new Dictionary<TopicPartition, long?>(own.Records);
        List<RangeRequest> others = [];
        lock (pendingRanges)
        {
            pendingRanges.Remove(own);
            foreach (var other in pendingRanges.Where(other => !other.Records.Keys.Any(all.ContainsKey)))
            {
                others.Add(other);
                foreach (var (partition, offset) in other.Records) all.Add(partition, offset);
            }

            pendingRanges.RemoveAll(others.Contains);
        }

        var facts = Read(all);
        // The other callers must not get their results before the brokers are checked.
        RequireOwnBrokers();
        foreach (var other in others) other.Result = Of(other);
        return Of(own);

        Dictionary<TopicPartition, PartitionLogInfo> Of(RangeRequest reading) =>
            reading.Records.Keys.Where(facts.ContainsKey).ToDictionary(partition => partition, partition => facts[partition]);
    }

    private Dictionary<TopicPartition, PartitionLogInfo> Read(IReadOnlyDictionary<TopicPartition, long?> records)
    {
        var counts = Describe().ToDictionary(topic => topic.Topic, topic => topic.Partitions.Count);
        var ranges = new Dictionary<TopicPartition, LogRange>();
        foreach (var (leader, partitions) in ByLeader(records.Keys))
        {
            try
            {
                var first = starts.Read(partitions, timeout);
                var end = ends.Read([.. first.Keys], timeout);
                foreach (var partition in partitions)
                {
                    if (first.TryGetValue(partition, out var low) && end.TryGetValue(partition, out var high)) ranges[partition] = new LogRange(low, high);
                }
            }
            catch (KafkaException failed)
            {
                logger.Warning($"Cannot fetch the start and end offsets of {partitions.Count} partitions from broker {leader} yet: {failed.Error.Reason}");
            }
        }

        var wanted = ranges.Where(range => records[range.Key] is { } offset && range.Value.HasOffset(offset))
            .ToDictionary(range => range.Key, range => records[range.Key]!.Value);
        var found = wanted.Count == 0 ? [] : Records(wanted);
        return ranges.Where(range => !wanted.ContainsKey(range.Key) || found.ContainsKey(range.Key))
            .ToDictionary(range => range.Key, range => new PartitionLogInfo(range.Value, found.GetValueOrDefault(range.Key), counts[range.Key.Topic]));
    }

    private Dictionary<TopicPartition, long> ListOffsets(IReadOnlyList<TopicPartition> partitions, long place, TimeSpan limit)
    {
        var requested = partitions.Select(partition => new TopicPartitionTimestamp(partition.ToClient(), new Timestamp(place, TimestampType.CreateTime)));
        List<TopicPartitionOffsetError> responses;
        try
        {
            responses = reader.OffsetsForTimes(requested, limit).ConvertAll(response => new TopicPartitionOffsetError(response, ErrorCode.NoError));
        }
        catch (TopicPartitionOffsetException partialFailure)
        {
            responses = partialFailure.Results;
        }

        return responses.Where(response => !response.Error.IsError && !response.Offset.IsSpecial)
            .ToDictionary(response => response.TopicPartition.ToCore(), response => response.Offset.Value);
    }

    /// <summary>Returns the digest of the record at each offset, or null if that offset has no record. Partitions that time out are omitted.</summary>
    private Dictionary<TopicPartition, RecordDigest?> Records(Dictionary<TopicPartition, long> wanted)
    {
        var found = new Dictionary<TopicPartition, RecordDigest?>();
        reader.Assign(wanted.Select(offset => new PartitionOffset(offset.Key, offset.Value).ToClient()));
        try
        {
            var begun = System.Diagnostics.Stopwatch.StartNew();
            var refused = 0;
            while (found.Count + refused < wanted.Count && timeout - begun.Elapsed is var left && left > TimeSpan.Zero)
            {
                ConsumeResult<byte[]?, byte[]?>? result;
                try
                {
                    result = reader.Consume(left);
                }
                catch (ConsumeException failed) when (AclErrors.IsDenial(failed.Error.Code))
                {
                    // The records of the other partitions still arrive.
                    Denials.Add(failed.ConsumerRecord.TopicPartition.ToCore().ToString(), failed.Error);
                    refused++;
                    continue;
                }

                if (result is null) break;
                var partition = result.TopicPartition.ToCore();
                if (!wanted.TryGetValue(partition, out var offset) || found.ContainsKey(partition)) continue;
                found[partition] = !result.IsPartitionEOF && result.Offset.Value == offset
                    ? RecordDigest.Of(result.Message.Timestamp.Type == TimestampType.NotAvailable ? -1 : result.Message.Timestamp.UnixTimestampMs,
                        result.Message.Value ?? [])
                    : null;
            }
        }
        finally
        {
            reader.Unassign();
        }

        return found;
    }

    // Also records authorization errors in Denials.
    private async Task<IReadOnlyList<TopicDescription>> DescribeAsync(IReadOnlyCollection<string> topics)
    {
        List<TopicDescription> described;
        try
        {
            described = await TopicDescriptions.ReadAsync(reader.Handle, topics, timeout, withOperations: false).ConfigureAwait(false);
        }
        catch (KafkaException failed)
        {
            throw new BrokerUnavailableException($"Cannot describe the topics: {failed.Error.Reason}", failed);
        }

        RequireOwnBrokers();
        foreach (var topic in described)
        {
            if (AclErrors.IsDenial(topic.Error.Code)) Denials.Add(topic.Name, topic.Error);
            else Denials.Remove(topic.Name);
        }

        return described;
    }

    // Requests the list of all topics, because a request for a topic by name may auto-create it.
    private List<TopicMetadata> Describe()
    {
        var topics = ReadMetadata().Topics;
        Replicas = ReplicationFactors.Of(topics);
        leaders = topics.SelectMany(topic => topic.Partitions, (topic, partition) => (new TopicPartition(topic.Topic, partition.PartitionId), partition.Leader))
            .ToDictionary();
        return topics;
    }

    // librdkafka 2.16 cancels its return to the bootstrap servers if it handles a metadata response just after the last connection has closed. Without
    // help, this client would then never find brokers with new addresses. The library keeps every added address, so it gets one per outage.
    private Metadata ReadMetadata()
    {
        try
        {
            var metadata = admin.GetMetadata(timeout);
            hasAddedBootstrap = false;
            return metadata;
        }
        catch (KafkaException) when (!hasAddedBootstrap)
        {
            reader.AddBrokers(address);
            hasAddedBootstrap = true;
            throw;
        }
    }

    // A request with a partition that has no leader would wait for its whole timeout.
    private IEnumerable<(int Leader, List<TopicPartition> Partitions)> ByLeader(IEnumerable<TopicPartition> partitions) =>
        partitions.GroupBy(partition => leaders.GetValueOrDefault(partition, -1)).Where(led => led.Key >= 0).Select(led => (led.Key, led.ToList()));

    private bool IsOnOwnBrokers()
    {
        ClusterRefusal = cluster?.RefusalOf(KafkaNative.ClientOf(reader.Handle).DangerousGetHandle());
        return ClusterRefusal is null;
    }

    private void RequireOwnBrokers() => cluster?.Require(reader.Handle);

    private Task<T> QueryOffsetAsync<T>(TopicPartition partition, Func<T> query) => QueryAsync($"look up an offset of {partition}", () =>
    {
        try
        {
            return query();
        }
        catch (ConsumeException denied) when (AclErrors.IsDenial(denied.Error.Code))
        {
            Denials.Add(partition.ToString(), denied.Error);
            throw;
        }
    });

    private async Task<T> QueryAsync<T>(string what, Func<T> query)
    {
        await queryLock.WaitAsync().ConfigureAwait(false);
        try
        {
            ObjectDisposedException.ThrowIf(isDisposed, this);
            var result = await Task.Run(query).ConfigureAwait(false);
            RequireOwnBrokers();
            return result;
        }
        catch (KafkaException failed)
        {
            throw new BrokerUnavailableException($"Cannot {what}: {failed.Error.Reason}", failed);
        }
        finally
        {
            queryLock.Release();
        }
    }

    private sealed class RangeRequest(IReadOnlyDictionary<TopicPartition, long?> records)
    {
        public IReadOnlyDictionary<TopicPartition, long?> Records => records;

        /// <summary>The result, or null until the request has been executed. Access requires the query lock.</summary>
        public Dictionary<TopicPartition, PartitionLogInfo>? Result { get; set; }
    }
}
