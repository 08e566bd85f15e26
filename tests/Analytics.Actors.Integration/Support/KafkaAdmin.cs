using System.Diagnostics;
using System.Globalization;
using Analytics.Actors.Tests;
using Confluent.Kafka;
using Confluent.Kafka.Admin;

namespace Analytics.Actors.Integration.Support;

/// <summary>Administers the topics and ACLs of a real Kafka while nodes run.</summary>
internal sealed class KafkaAdmin(string bootstrapServers) : IDisposable
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60), RequestLimit = TimeSpan.FromSeconds(5);

    private readonly IAdminClient client = new AdminClientBuilder(new Dictionary<string, string> { ["bootstrap.servers"] = bootstrapServers }).Build();

    /// <summary>Creates a topic with the brokers' default replication factor.</summary>
    /// <param name="settings">Kafka topic configuration entries.</param>
    public async Task CreateAsync(string topic, int partitions, params (string Name, string Value)[] settings)
    {
        await client.CreateTopicsAsync([new TopicSpecification
        {
            Name = topic, NumPartitions = partitions, ReplicationFactor = await DefaultReplicationFactorAsync(),
            Configs = settings.ToDictionary(setting => setting.Name, setting => setting.Value),
        }]);
        await Wait.UntilAsync(() => Topics().GetValueOrDefault(topic) == partitions, Limit, () => $"{topic} has {partitions} partitions with leaders")
            .AsSetupAsync();
    }

    /// <summary>Creates a topic with one partition whose replicas are on these brokers. The first broker is the leader.</summary>
    public async Task CreateOnAsync(string topic, params IReadOnlyList<int> brokers)
    {
        await client.CreateTopicsAsync([new TopicSpecification { Name = topic, NumPartitions = 1, ReplicasAssignments = new() { [0] = [.. brokers] } }]);
        await Wait.UntilAsync(() => Topics().GetValueOrDefault(topic) == 1, Limit, () => $"{topic} has a leader").AsSetupAsync();
    }

    /// <summary>Increases a topic's partition count to this number.</summary>
    public async Task GrowAsync(string topic, int partitions)
    {
        await client.CreatePartitionsAsync([new PartitionsSpecification { Topic = topic, IncreaseTo = partitions }]);
        await Wait.UntilAsync(() => Topics().GetValueOrDefault(topic) == partitions, Limit, () => $"{topic} has {partitions} partitions with leaders")
            .AsSetupAsync();
    }

    /// <summary>Returns the configured number of replicas of each partition of a topic.</summary>
    public IReadOnlyList<int> ReplicasOf(string topic) =>
        [.. Metadata().Topics.Single(described => described.Topic == topic).Partitions.Select(partition => partition.Replicas.Length)];

    /// <summary>Waits until exactly these brokers are the in-sync replicas of every partition.</summary>
    public Task InSyncAsync(string topic, params IReadOnlyList<int> brokers) => Wait.UntilAsync(
        () => Metadata(topic).Topics.Single().Partitions.All(partition => partition.InSyncReplicas.Order().SequenceEqual(brokers.Order())),
        Limit, () => $"{topic} is in sync on {string.Join(", ", brokers)}").AsSetupAsync();

    public async Task DeleteAsync(params IReadOnlyList<string> topics)
    {
        if (topics.Count == 0) return;
        await client.DeleteTopicsAsync(topics);
        await Wait.UntilAsync(() => !Topics().Keys.Any(topics.Contains), Limit, () => $"{string.Join(", ", topics)} are deleted").AsSetupAsync();
    }

    /// <summary>Deletes all topics except Kafka's internal topics.</summary>
    public Task DeleteAllAsync() => DeleteAsync(Topics().Keys.Where(topic => !topic.StartsWith("__", StringComparison.Ordinal)).ToList());

    /// <summary>Changes a configuration entry of an existing topic, and waits until every broker knows the new value.</summary>
    public async Task ConfigureAsync(string topic, string name, string value)
    {
        await client.IncrementalAlterConfigsAsync(new()
        {
            [new ConfigResource { Type = ResourceType.Topic, Name = topic }] =
                [new ConfigEntry { Name = name, Value = value, IncrementalOperation = AlterConfigOpType.Set }],
        });
        await AwaitBrokersAsync();
    }

    /// <summary>Waits until every live KRaft broker has applied all earlier changes. A request returns when the controller has committed it.</summary>
    public async Task AwaitBrokersAsync()
    {
        // A broker applies metadata in order, so it knows a change when it has replicated a record of a newer topic.
        var marker = $"marker-{Guid.NewGuid():N}";
        await CreateOnAsync(marker, [.. Metadata().Brokers.Select(broker => broker.BrokerId)]);
        using var producer = new ProducerBuilder<Null, string>(new ProducerConfig { BootstrapServers = bootstrapServers, Acks = Acks.All }).Build();
        await producer.ProduceAsync(marker, new Message<Null, string> { Value = "" });
    }

    /// <summary>Returns the id of the broker that leads a partition.</summary>
    public int LeaderOf(string topic, int partition) =>
        Metadata(topic).Topics.Single().Partitions.Single(described => described.PartitionId == partition).Leader;

    /// <summary>Removes the records before an offset, as retention does.</summary>
    public Task TrimAsync(string topic, int partition, long before) => client.DeleteRecordsAsync([new TopicPartitionOffset(topic, partition, before)]);

    /// <summary>Creates ACLs that allow a user these operations on all resources with this name prefix.</summary>
    public async Task GrantAsync(string user, ResourceType type, string name, params AclOperation[] operations)
    {
        await client.CreateAclsAsync(Rights(user, type, name, operations));
        await AwaitBrokersAsync();
    }

    /// <summary>Deletes ACLs that were granted with the same arguments.</summary>
    public async Task RevokeAsync(string user, ResourceType type, string name, params AclOperation[] operations)
    {
        await client.DeleteAclsAsync(Rights(user, type, name, operations).Select(right => right.ToFilter()));
        await AwaitBrokersAsync();
    }

    /// <summary>Deletes all ACLs.</summary>
    public Task RevokeAllAsync() => client.DeleteAclsAsync(
    [
        new AclBindingFilter
        {
            PatternFilter = new ResourcePatternFilter { Type = ResourceType.Any, ResourcePatternType = ResourcePatternType.Any },
            EntryFilter = new AccessControlEntryFilter { Operation = AclOperation.Any, PermissionType = AclPermissionType.Any },
        },
    ]);

    /// <summary>Returns the log start offset and the log end offset.</summary>
    public async Task<(long First, long End)> RangeAsync(string topic, int partition) =>
        (await OffsetAsync(topic, partition, OffsetSpec.Earliest()), await OffsetAsync(topic, partition, OffsetSpec.Latest()));

    /// <summary>Lists the consumer groups that the brokers know.</summary>
    public async Task<IReadOnlyList<string>> GroupsAsync() => [.. (await client.ListConsumerGroupsAsync()).Valid.Select(group => group.GroupId)];

    public void Dispose() => client.Dispose();

    // librdkafka assigns a request to one broker. If that broker has just been killed, only a new request reaches another broker.
    private Metadata Metadata(string? topic = null)
    {
        var elapsed = Stopwatch.StartNew();
        while (true)
        {
            try
            {
                return topic is null ? client.GetMetadata(RequestLimit) : client.GetMetadata(topic, RequestLimit);
            }
            catch (KafkaException exception) when (exception.Error.IsLocalError && elapsed.Elapsed < Limit)
            {
                continue;
            }
        }
    }

    // Brokers before Kafka 2.4 do not accept -1 as a request for their default.
    private async Task<short> DefaultReplicationFactorAsync()
    {
        var broker = new ConfigResource { Type = ResourceType.Broker, Name = $"{Metadata().Brokers[0].BrokerId}" };
        var configuration = (await client.DescribeConfigsAsync([broker])).Single();
        return short.Parse(configuration.Entries["default.replication.factor"].Value, CultureInfo.InvariantCulture);
    }

    private async Task<long> OffsetAsync(string topic, int partition, OffsetSpec place) =>
        (await client.ListOffsetsAsync(
            [new TopicPartitionOffsetSpec { TopicPartition = new TopicPartition(topic, partition),
                OffsetSpec = place }])).ResultInfos.Single().TopicPartitionOffsetError.Offset;

    private static IEnumerable<AclBinding> Rights(string user, ResourceType type, string name, AclOperation[] operations) =>
        operations.Select(operation => new AclBinding
    {
        Pattern = new ResourcePattern { Type = type, Name = name, ResourcePatternType = ResourcePatternType.Prefixed },
        Entry = new AccessControlEntry { Principal = $"User:{user}", Host = "*", Operation = operation, PermissionType = AclPermissionType.Allow },
    });

    // Returns the number of partitions that have a leader, by topic.
    public Dictionary<string, int> Topics() =>
        Metadata().Topics.ToDictionary(topic => topic.Topic, topic => topic.Partitions.Count(partition => partition.Leader >= 0));
}
