using System.Globalization;
using Analytics.Actors.Kafka.Lookups;
using Confluent.Kafka;
using Confluent.Kafka.Admin;

namespace Analytics.Actors.Kafka;

/// <summary>
/// Sends the admin requests that create and delete topics and delete consumer groups. Brokers apply changes asynchronously, so the caller must poll
/// until a change is visible.
/// </summary>
internal sealed class TopicChanges(IAdminClient admin, TimeSpan timeout)
{
    // Kafka's recommendation for topics that must survive a broker failure. The number of brokers caps it.
    private const int FallbackReplicas = 3;
    private const string ReplicasOption = "default.replication.factor";
    private const string SizeOption = TopicConfigurations.SizeOption;
    private const int ManagedBytesMax = 8 * 1024 * 1024;
    private const string InternalPrefix = "__";
    private static readonly TimeSpan DescribeTimeout = TimeSpan.FromSeconds(3);

    /// <summary>
    /// Creates a topic and returns false if it already exists. The replication factor is the brokers' default or that of the existing topics, whichever is
    /// higher.
    /// </summary>
    /// <param name="isTrial">If true, the brokers only validate the request.</param>
    public async Task<bool> CreateAsync(string topic, int partitions, IReadOnlyDictionary<string, string>? configuration, bool isTrial = false)
    {
        try
        {
            var specification = new TopicSpecification
            {
                Name = topic,
                NumPartitions = partitions,
                ReplicationFactor = await ReplicasAsync().ConfigureAwait(false),
                Configs = configuration?.ToDictionary(entry => entry.Key, entry => entry.Value),
            };
            await admin.CreateTopicsAsync([specification],
                new CreateTopicsOptions { RequestTimeout = timeout, OperationTimeout = timeout, ValidateOnly = isTrial }).ConfigureAwait(false);
            return true;
        }
        catch (CreateTopicsException refused) when (refused.Results.Count > 0)
        {
            var error = refused.Results.Find(result => result.Error.IsError)?.Error ?? refused.Error;
            if (error.Code == ErrorCode.TopicAlreadyExists) return false;
            if (error.Code is ErrorCode.PolicyViolation or ErrorCode.InvalidConfig && WithSmallerRecords(configuration) is { } smaller)
                return await CreateAsync(topic, partitions, smaller, isTrial).ConfigureAwait(false);
            throw new TopicException(
                error.Code is ErrorCode.TopicAuthorizationFailed or ErrorCode.ClusterAuthorizationFailed
                    ? $"Topic {topic} does not exist, and this user is not authorized to create it. Create it with {partitions} partitions, "
                        + "or add an ACL that allows Create on the topic."
                    : $"Topic {topic} does not exist and cannot be created automatically. Create it with {partitions} partitions. Cause: {error.Reason}",
                    refused);
        }
        catch (KafkaException failed)
        {
            throw new BrokerUnavailableException($"Topic {topic} does not exist and cannot be created: {failed.Error.Reason}", failed);
        }
    }

    /// <summary>
    /// The options for the next attempt after the brokers refused a topic: first with the limit that most managed services allow, then with the
    /// brokers' default. Null if the options have no size limit.
    /// </summary>
    internal static Dictionary<string, string>? WithSmallerRecords(IReadOnlyDictionary<string, string>? configuration)
    {
        if (configuration?.GetValueOrDefault(SizeOption) is not { } size) return null;
        var smaller = configuration.Where(option => option.Key != SizeOption).ToDictionary();
        if (long.Parse(size, CultureInfo.InvariantCulture) > ManagedBytesMax) smaller[SizeOption] = ManagedBytesMax.ToString(CultureInfo.InvariantCulture);
        return smaller;
    }

    /// <summary>Returns whether the partition leaders know the topic. The leaders of a newly created topic briefly reject clients.</summary>
    public async Task<bool> HasLeadersAsync(string topic, int partitions)
    {
        try
        {
            await admin.ListOffsetsAsync(
                Enumerable.Range(0, partitions)
                    .Select(partition =>
                        new TopicPartitionOffsetSpec { TopicPartition = new TopicPartition(topic, partition), OffsetSpec = OffsetSpec.Latest() }),
                new ListOffsetsOptions { RequestTimeout = timeout }).ConfigureAwait(false);
            return true;
        }
        catch (KafkaException)
        {
            return false;
        }
    }

    /// <inheritdoc cref="TopicConfigurations.ReadAsync"/>
    public Task<TopicConfigurations> DescribeAsync(IEnumerable<string> topics) =>
        TopicConfigurations.ReadAsync(admin, topics, timeout < DescribeTimeout ? timeout : DescribeTimeout);

    /// <summary>Deletes topics. Topics that do not exist are skipped.</summary>
    public async Task DeleteAsync(IReadOnlyCollection<string> topics)
    {
        if (topics.Count == 0) return;
        try
        {
            await admin.DeleteTopicsAsync(topics, new DeleteTopicsOptions { RequestTimeout = timeout, OperationTimeout = timeout }).ConfigureAwait(false);
        }
        catch (DeleteTopicsException refused) when (refused.Results.Count > 0)
        {
            if (refused.Results.Find(result => result.Error.IsError && result.Error.Code != ErrorCode.UnknownTopicOrPart) is not { } first) return;
            throw new TopicException($"Cannot delete topic {first.Topic}: {first.Error.Reason}", refused);
        }
        catch (KafkaException failed)
        {
            throw new BrokerUnavailableException($"Cannot delete the topics: {failed.Error.Reason}", failed);
        }
    }

    /// <summary>Deletes consumer groups and their offsets. Unknown groups are skipped, and groups with members remain.</summary>
    /// <returns>The reason why a group could not be deleted; null on success.</returns>
    public async Task<string?> DeleteGroupsAsync(IReadOnlyCollection<string> groups)
    {
        if (groups.Count == 0) return null;
        try
        {
            await admin.DeleteGroupsAsync([.. groups], new DeleteGroupsOptions { RequestTimeout = timeout }).ConfigureAwait(false);
            return null;
        }
        catch (DeleteGroupsException refused) when (refused.Results.Count > 0)
        {
            return refused.Results.Find(result => result.Error.IsError && result.Error.Code != ErrorCode.GroupIdNotFound) is { } first
                ? $"{first.Group}: {first.Error.Reason}"
                : null;
        }
        catch (KafkaException failed)
        {
            return failed.Error.Reason;
        }
    }

    // The broker default is one replica unless it is configured, and the existing topics may each have been created with an explicit factor.
    private async Task<short> ReplicasAsync()
    {
        var metadata = await Task.Run(() => admin.GetMetadata(timeout)).ConfigureAwait(false);
        var others = ReplicationFactors.Of(metadata.Topics).Where(topic => !topic.Key.StartsWith(InternalPrefix, StringComparison.Ordinal)).Select(
            topic => topic.Value)
            .DefaultIfEmpty().Max();
        var usual = await DefaultReplicasAsync(metadata.Brokers[0].BrokerId).ConfigureAwait(false) ?? (others == 0 ? FallbackReplicas : 0);
        return (short)Math.Min(Math.Max(others, usual), metadata.Brokers.Count);
    }

    private async Task<int?> DefaultReplicasAsync(int broker)
    {
        try
        {
            var described = await admin.DescribeConfigsAsync(
                [new ConfigResource { Type = ResourceType.Broker, Name = broker.ToString(CultureInfo.InvariantCulture) }],
                new DescribeConfigsOptions { RequestTimeout = timeout }).ConfigureAwait(false);
            return int.Parse(described[0].Entries[ReplicasOption].Value, CultureInfo.InvariantCulture);
        }
        catch (Exception unknown) when (unknown is KafkaException or KeyNotFoundException or FormatException)
        {
            // This requires a separate ACL, which a user who may create topics does not necessarily have.
            return null;
        }
    }
}
