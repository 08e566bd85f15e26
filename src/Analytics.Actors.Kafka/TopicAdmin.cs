using System.Diagnostics;
using System.Globalization;
using Analytics.Actors.Engine.Positions;
using Analytics.Actors.Kafka.Lookups;
using Confluent.Kafka;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Kafka;

/// <summary>An existing topic and its partition count.</summary>
/// <param name="Created">True if the call created the topic.</param>
internal sealed record TopicState(string Name, int Partitions, bool Created);

/// <summary>A topic is missing or misconfigured. The message says how to fix it.</summary>
internal sealed class TopicException(string message, Exception? inner = null) : Exception(message, inner);

/// <summary>The brokers did not respond in time or rejected the request. A later retry may succeed.</summary>
internal sealed class BrokerUnavailableException(string message, Exception? inner = null) : Exception(message, inner);

/// <summary>
/// Manages topics and queries offsets outside any consumer, for node startup and for commands. Every method contacts the brokers, and throws
/// <see cref="BrokerUnavailableException"/> if they do not respond in time.
/// </summary>
internal sealed class TopicAdmin : IDisposable
{
    private static readonly TimeSpan Retention = TimeSpan.FromDays(7);
    private static readonly TimeSpan VisibleWithin = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan LeaderTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan DeleteTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan VisibleRetry = TimeSpan.FromMilliseconds(100);

    private readonly KafkaClientOptions options;
    private readonly TimeSpan timeout;
    private readonly IAdminClient admin;
    private readonly IConsumer<byte[]?, byte[]?> reader;
    private readonly OffsetLookup lookup;
    private readonly TopicChanges changes;
    private readonly AclCheck acls;

    /// <param name="timeout">The timeout of one request. The default is 10 s.</param>
    public TopicAdmin(KafkaClientOptions options, ClientLog? log = null, TimeSpan? timeout = null)
    {
        this.options = options;
        this.timeout = timeout ?? TimeSpan.FromSeconds(10);
        var logger = new ClientLogger("admin", log);
        lookup = new OffsetLookup(options, logger, this.timeout);
        admin = ClientConversions.NewAdmin(options, logger);
        changes = new TopicChanges(admin, this.timeout);
        acls = new AclCheck(admin, this.timeout);
        reader = lookup.NewReader("none");
    }

    /// <summary>Returns the partition count, or null if the topic does not exist.</summary>
    public Task<int?> GetPartitionCountAsync(string topic) => QueryAsync($"fetch the metadata of topic {topic}", () => PartitionCount(topic));

    /// <summary>
    /// Ensures that a topic exists with this partition count, and creates the topic if it is missing. An existing topic keeps its configuration. Throws
    /// <see cref="TopicException"/> if the topic has another partition count or cannot be created.
    /// </summary>
    /// <param name="configuration">The Kafka topic options for a new topic, or null for the broker's defaults.</param>
    public async Task<TopicState> EnsureTopicAsync(
        string topic, int partitions, IReadOnlyDictionary<string, string>? configuration = null, CancellationToken cancellation = default)
    {
        var count = await GetPartitionCountAsync(topic).ConfigureAwait(false);
        var created = false;
        if (count is null)
        {
            var waited = Stopwatch.StartNew();
            do
            {
                // A topic of the same name that is being deleted is not listed, but blocks creation until it is gone.
                created = created || (await IsEmbeddedAsync().ConfigureAwait(false)
                    ? await AutoCreateAsync(topic, partitions).ConfigureAwait(false)
                    : await changes.CreateAsync(topic, partitions, configuration).ConfigureAwait(false));
                if (!created) await RequireVisibleAsync(topic).ConfigureAwait(false);
                // The controller creates the topic, and the metadata reaches the other brokers shortly afterwards.
                count = await GetPartitionCountAsync(topic).ConfigureAwait(false);
                if (count is null) await Task.Delay(VisibleRetry, cancellation).ConfigureAwait(false);
            }
            while (count is null && waited.Elapsed < VisibleWithin);
            if (count is null)
                throw new TopicException(
                    $"Topic {topic} {(created ? "was created" : "already exists")} but is not in the broker metadata after {VisibleWithin.TotalSeconds:0} s.");
        }

        if (count != partitions)
        {
            throw new TopicException(
                $"Topic {topic} has {count} partitions, but {partitions} are required. Re-create it with {partitions} partitions" +
                (created ? ". Another client created it first." : ", or use another name."));
        }

        var leaderWait = Stopwatch.StartNew();
        // Wait for the leaders. Clients would recover without this wait, but only after a delay.
        while (created && !await changes.HasLeadersAsync(topic, partitions).ConfigureAwait(false) && leaderWait.Elapsed < LeaderTimeout)
            await Task.Delay(VisibleRetry, cancellation).ConfigureAwait(false);
        return new TopicState(topic, partitions, created);
    }

    /// <summary>Ensures that an internal topic exists. A new topic retains records for 7 days to outlast an outage, and accepts the largest record.</summary>
    public Task<TopicState> EnsureInternalTopicAsync(string topic, int partitions, CancellationToken cancellation = default) =>
        EnsureTopicAsync(topic, partitions, InternalOptions, cancellation);

    /// <summary>
    /// Checks, without creating anything, whether <see cref="EnsureInternalTopicAsync"/> could create a missing topic. Returns the reason and the fix, or
    /// null if it could.
    /// </summary>
    public async Task<string?> WhyNotCreatedAsync(string topic, int partitions)
    {
        try
        {
            if (await IsEmbeddedAsync().ConfigureAwait(false)) await RequireAutoCreateAsync(topic, partitions).ConfigureAwait(false);
            else if (!await changes.CreateAsync(topic, partitions, InternalOptions, isTrial: true).ConfigureAwait(false))
                await RequireVisibleAsync(topic).ConfigureAwait(false);
            return null;
        }
        catch (TopicException refused)
        {
            return refused.Message;
        }
    }

    /// <summary>
    /// Deletes topics and waits until they are gone, so that their names can be reused. Missing topics are skipped. Close all clients of the topics first,
    /// because a request for a topic by name may auto-create it again.
    /// </summary>
    public async Task DeleteTopicsAsync(IReadOnlyCollection<string> topics, CancellationToken cancellation = default)
    {
        var waited = Stopwatch.StartNew();
        for (var left = await ExistingAsync(topics).ConfigureAwait(false); left.Count > 0; left = await ExistingAsync(topics).ConfigureAwait(false))
        {
            if (waited.Elapsed > DeleteTimeout)
                throw new TopicException($"Topic {left.First()} still exists {DeleteTimeout.TotalSeconds:0} s after it was deleted.");
            await changes.DeleteAsync(left).ConfigureAwait(false);
            await Task.Delay(VisibleRetry, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Returns the options of the topics, as far as the brokers report them. The embedded broker reports none.</summary>
    public async Task<TopicConfigurations> GetConfigurationsAsync(IReadOnlyCollection<string> topics) =>
        await IsEmbeddedAsync().ConfigureAwait(false) ? TopicConfigurations.None : await changes.DescribeAsync(topics).ConfigureAwait(false);

    /// <summary>Deletes empty consumer groups and their offsets.</summary>
    /// <returns>The reason why a group could not be deleted; null on success.</returns>
    public Task<string?> DeleteGroupsAsync(IReadOnlyCollection<string> groups) => changes.DeleteGroupsAsync(groups);

    /// <summary>
    /// Returns the operations that this user is denied on topics that it writes to. The list is empty if all operations are allowed, or if the brokers do
    /// not report them (before Kafka 2.3).
    /// </summary>
    /// <param name="isRead">True if the user also reads the topics.</param>
    public async Task<IReadOnlyList<string>> ForbiddenAsync(IReadOnlyCollection<string> topics, bool isRead = true) =>
        await IsEmbeddedAsync().ConfigureAwait(false) ? [] : await acls.OfTopicsAsync(topics, isRead).ConfigureAwait(false);

    /// <summary>
    /// Verifies that this user may join a group and commit its offsets. The method commits one offset, because only a commit proves the permission.
    /// </summary>
    /// <param name="unread">A partition that the group does not read.</param>
    /// <exception cref="BrokerUnavailableException">The brokers deny the operation or do not respond.</exception>
    public async Task RequireGroupAsync(string group, TopicPartition unread)
    {
        if (await acls.IsGroupDeniedAsync(group).ConfigureAwait(false)) throw new BrokerUnavailableException(ForbidsGroup("Describe"));
        try
        {
            await SetCommittedAsync(group, [new PartitionOffset(unread, 0)]).ConfigureAwait(false);
        }
        catch (BrokerUnavailableException failed) when (failed.InnerException is KafkaException { Error.Code: ErrorCode.GroupAuthorizationFailed })
        {
            throw new BrokerUnavailableException(ForbidsGroup("Read"), failed);
        }

        string ForbidsGroup(string operation) =>
            $"The brokers at {options.BootstrapServers} do not authorize this user to use consumer group {group} ({operation}). Add the missing ACL.";
    }

    /// <summary>Returns the current start and end offsets of a partition.</summary>
    public Task<LogRange> QueryOffsetsAsync(TopicPartition partition) =>
        QueryAsync($"fetch the offsets of {partition}", () => lookup.Range(reader, partition));

    /// <summary>Returns a group's committed offsets. Partitions without a committed offset are omitted.</summary>
    public Task<IReadOnlyDictionary<TopicPartition, long>> GetCommittedAsync(string group, IReadOnlyList<TopicPartition> partitions) =>
        QueryAsync<IReadOnlyDictionary<TopicPartition, long>>($"fetch the offsets of consumer group {group}", () => lookup.Committed(group, partitions));

    /// <summary>Sets a group's committed offsets. Brokers reject the commit while the group has members.</summary>
    public Task SetCommittedAsync(string group, IReadOnlyList<PartitionOffset> positions) =>
        QueryAsync($"set the offsets of consumer group {group} (the group must have no members)", () =>
        {
            using var member = lookup.NewReader(group);
            member.Commit(positions.Select(position => position.ToClient()));
            return true;
        });

    public void Dispose()
    {
        admin.Dispose();
        reader.Dispose();
    }

    private Dictionary<string, string> InternalOptions => new()
    {
        ["cleanup.policy"] = "delete",
        ["retention.ms"] = Retention.TotalMilliseconds.ToString("0", CultureInfo.InvariantCulture),
        ["max.message.bytes"] = options.TopicMessageBytesMax.ToString(CultureInfo.InvariantCulture),
    };

    // The brokers report that the topic exists, but omit it from the metadata of all topics.
    private async Task RequireVisibleAsync(string topic)
    {
        if ((await acls.OfTopicsAsync([topic], isRead: false).ConfigureAwait(false)).FirstOrDefault() is { } forbidden)
            throw new TopicException($"Topic {topic} exists, but the brokers do not authorize this user {forbidden}. Add the missing ACL.");
    }

    // An embedded broker does not support CreateTopics. It auto-creates every topic that a client requests by name.
    private async Task<bool> AutoCreateAsync(string topic, int partitions)
    {
        await RequireAutoCreateAsync(topic, partitions).ConfigureAwait(false);
        await QueryAsync($"fetch the metadata of topic {topic}", () => admin.GetMetadata(topic, timeout)).ConfigureAwait(false);
        return true;
    }

    private async Task RequireAutoCreateAsync(string topic, int partitions)
    {
        // A topic with an injected error stays missing.
        var isDenied = await QueryAsync("list the topics",
            () => admin.GetMetadata(timeout).Topics.Exists(described => described.Topic == topic && described.Error.IsError)).ConfigureAwait(false);
        if (isDenied || partitions != MockCluster.DefaultPartitions)
            throw new TopicException($"Topic {topic} does not exist. To create it, enter \"topic {topic} {partitions}\" in the embedded broker's console."
                + (isDenied ? "" : $" The embedded broker auto-creates only topics with {MockCluster.DefaultPartitions} partitions."));
    }

    /// <summary>Returns whether the brokers are the embedded broker, which never responds to requests that it does not implement.</summary>
    public Task<bool> IsEmbeddedAsync() =>
        QueryAsync("fetch the cluster metadata", () => MockCluster.IsMock(admin.Handle, timeout) ?? false);

    private async Task<T> QueryAsync<T>(string what, Func<T> query)
    {
        try
        {
            return await Task.Run(query).ConfigureAwait(false);
        }
        catch (TopicPartitionOffsetException failed)
        {
            var first = failed.Results.First(result => result.Error.IsError);
            throw new BrokerUnavailableException($"Cannot {what}: {first.TopicPartition}: {first.Error.Reason}", failed);
        }
        catch (KafkaException failed)
        {
            throw new BrokerUnavailableException($"Cannot {what} at {options.BootstrapServers}: {failed.Error.Reason}", failed);
        }
    }

    private Task<IReadOnlyCollection<string>> ExistingAsync(IReadOnlyCollection<string> topics) => QueryAsync<IReadOnlyCollection<string>>(
        "list the topics",
        () => [.. admin.GetMetadata(timeout).Topics.Where(described => described.Error.Code != ErrorCode.UnknownTopicOrPart)
            .Select(described => described.Topic).Intersect(topics)]);

    // Requests the list of all topics, because a request for a topic by name may auto-create it.
    private int? PartitionCount(string topic)
    {
        var found = admin.GetMetadata(timeout).Topics.SingleOrDefault(described => described.Topic == topic);
        options.Cluster?.Require(admin.Handle);
        if (found is null || found.Error.Code is ErrorCode.UnknownTopicOrPart) return null;
        if (found.Error.IsError && found.Partitions.Count == 0) throw new KafkaException(found.Error);
        return found.Partitions.Count == 0 ? null : found.Partitions.Count;
    }
}
