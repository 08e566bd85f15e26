using Analytics.Actors.Kafka.Identity;
using Analytics.Actors.Kafka.Lookups;
using Confluent.Kafka;

namespace Analytics.Actors.Kafka.Groups;

/// <summary>
/// One Kafka client in a consumer group. It commits each offset with the id of its topic, because the offset of a deleted topic can be committed to the
/// topic that replaces it, where it would skip records. Only one thread may use it.
/// </summary>
internal sealed class GroupMember : IDisposable
{
    private const string TopicIdNote = "topic id ";
    private static readonly TimeSpan PollTimeout = TimeSpan.FromMilliseconds(100);

    // The lookups of an assignment delay the group's next rebalance.
    private static readonly TimeSpan LookupTimeout = TimeSpan.FromSeconds(5);

    private readonly IConsumer<byte[]?, byte[]?> consumer;
    private readonly IntPtr nativeClient;
    private readonly ClientLogger logger;
    private readonly ClusterWatch? cluster;
    private readonly RecreationWatch recreation;
    private readonly string group;

    // The metadata string of the commits in each topic that has an id.
    private readonly Dictionary<string, string> notes = [];

    public GroupMember(KafkaClientOptions options, string group, ClientLogger logger)
    {
        this.group = group;
        this.logger = logger;
        var configuration = options.ForGroupMember(logger.Client, group);
        recreation = new RecreationWatch(configuration, logger);
        cluster = ClusterWatch.For(options.Cluster, configuration, logger);
        // With a handler, the client changes its assignment during a poll, and not in the background.
        consumer = ClientConversions.NewConsumer(configuration, options.Tokens, logger, assigned: StartsOf);
        nativeClient = KafkaNative.ClientOf(consumer.Handle).DangerousGetHandle();
    }

    /// <inheritdoc cref="ClusterWatch.KnownRefusal"/>
    public string? Refusal => cluster?.KnownRefusal(nativeClient);

    public void Subscribe(IEnumerable<string> topics) => consumer.Subscribe(topics);

    /// <inheritdoc cref="ClusterWatch.Verify"/>
    public string? VerifyBrokers() => cluster?.Verify(nativeClient);

    /// <summary>Waits briefly for a record.</summary>
    /// <exception cref="KafkaException">The client has reported an error, or a topic was re-created. The client may then skip records or stall.</exception>
    public ConsumeResult<byte[]?, byte[]?>? Poll()
    {
        var record = consumer.Consume(PollTimeout);
        if (recreation.TryTake(out var topic))
            throw new KafkaException(new Error(ErrorCode.Local_Outdated, $"Topic {topic} was deleted and re-created"));
        return record;
    }

    /// <summary>Lets the next commit include this record. If the group has removed this member, the partition's next reader repeats the record.</summary>
    public void MarkDone(ConsumeResult<byte[]?, byte[]?> record) => OffsetMetadata.Store(
        nativeClient, new PartitionOffset(record.TopicPartition.ToCore(), record.Offset.Value + 1), record.LeaderEpoch, NoteOf(record.Topic));

    /// <summary>Commits the done records and leaves the group.</summary>
    public void Dispose()
    {
        try
        {
            consumer.Close();
        }
        catch (KafkaException failed)
        {
            logger.Warning($"The reader of group {group} could not leave it: {failed.Error.Reason}");
        }
        consumer.Dispose();
    }

    // An offset without a topic id comes from an operator or from another program, and is trusted.
    private List<TopicPartitionOffset> StartsOf(List<TopicPartition> added)
    {
        logger.Information($"The reader of group {group} has received {added.Count} more partitions.");
        if (added.Count == 0) return [];
        ReadTopicIds([.. added.Select(partition => partition.Topic).Distinct()]);
        var outdated = OffsetMetadata.Read(nativeClient, added.Select(partition => partition.ToCore()), LookupTimeout)
            .Where(committed => committed.Note.StartsWith(TopicIdNote, StringComparison.Ordinal))
            .Where(committed => committed.Note != NoteOf(committed.Position.Partition.Topic))
            .Select(committed => committed.Position.Partition).ToHashSet();
        return added.ConvertAll(partition => new TopicPartitionOffset(partition, outdated.Contains(partition.ToCore()) ? Offset.Beginning : Offset.Unset));
    }

    private string NoteOf(string topic) => notes.GetValueOrDefault(topic, "");

    private void ReadTopicIds(List<string> topics)
    {
        // The embedded broker does not describe topics, and loses its groups together with them.
        if (MockCluster.IsMock(consumer.Handle, LookupTimeout) == true) return;
        foreach (var topic in TopicDescriptions.Read(nativeClient, [.. topics], LookupTimeout, withOperations: false))
        {
            if (topic.Error.IsError) throw new KafkaException(topic.Error);
            var id = TopicDescriptions.IdOf(topic).TrimEnd('=');
            if (id.Length == 0) continue;
            notes[topic.Name] = TopicIdNote + id;
            recreation.Observe(topic.Name, id);
        }
    }
}
