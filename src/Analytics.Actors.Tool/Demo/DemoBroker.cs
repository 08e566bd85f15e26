using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Embedded;

namespace Analytics.Actors.Tool.Demo;

/// <summary>
/// The Kafka cluster of a demo: an embedded broker that stops with the demo, or the user's brokers. On the user's brokers, the demo reads
/// existing topics from their latest offsets, and deletes everything that it created when it ends.
/// </summary>
internal sealed class DemoBroker : IAsyncDisposable
{
    // Each shard has its own partitions, and each partition causes its own broker requests. A demo with few stations needs only a few
    // shards.
    private const int ShardsPerNode = 4;

    private readonly IAsyncDisposable? temporary;
    private readonly EmbeddedBroker? embedded;

    private DemoBroker(
        string group, KafkaClientOptions kafka, PipelineConfiguration pipeline, int shards, IAsyncDisposable? temporary,
        EmbeddedBroker? embedded)
    {
        Group = group;
        Kafka = kafka;
        Pipeline = pipeline;
        Shards = shards;
        Topics = new DemoTopics(pipeline, group, shards);
        this.temporary = temporary;
        this.embedded = embedded;
    }

    /// <summary>The group name of the nodes.</summary>
    public string Group { get; }

    public KafkaClientOptions Kafka { get; }

    /// <summary>The pipeline that the nodes run.</summary>
    public PipelineConfiguration Pipeline { get; }

    public int Shards { get; }

    public DemoTopics Topics { get; }

    /// <summary>
    /// True for the embedded broker, which keeps only 5 MB per partition and discards older records even if they are unread.
    /// </summary>
    public bool IsEmbedded => embedded is not null;

    /// <summary>The partition count of each source topic.</summary>
    public required IReadOnlyDictionary<string, int> SourcePartitions { get; init; }

    /// <summary>The offsets at which the demo's own uploads and dead letters begin.</summary>
    public required IReadOnlyDictionary<TopicPartition, long> ReadBackFrom { get; init; }

    public static DemoBroker StartEmbedded(PipelineConfiguration pipeline, int nodes)
    {
        const string Group = "demo";
        var shards = ShardsPerNode * nodes;
        var topics = new DemoTopics(pipeline, Group, shards);
        var broker = EmbeddedBroker.Start(1,
            topics.Internal.Concat(topics.Sources).Concat(topics.Outputs).DistinctBy(topic => topic.Key)
                .ToDictionary(StringComparer.Ordinal));
        return new DemoBroker(Group, KafkaClientOptions.ForEmbeddedBroker(broker.BootstrapServers), pipeline, shards, null, broker)
        {
            SourcePartitions = topics.Sources,
            ReadBackFrom = topics.Outputs.Append(new(topics.DeadLetters, topics.Internal[topics.DeadLetters]))
                .SelectMany(topic => Partitions(topic.Key, topic.Value)).ToDictionary(partition => partition, _ => 0L),
        };
    }

    /// <summary>
    /// Creates the missing topics on these brokers. Fails within seconds, with the reason, if the brokers cannot be used.
    /// </summary>
    /// <param name="left">Receives a message about anything that could not be deleted at the end.</param>
    public static async Task<DemoBroker> ConnectAsync(
        string bootstrapServers, PipelineConfiguration pipeline, int nodes, Action<string> left, CancellationToken cancellation)
    {
        await BrokerCheck.RequireOpenAsync(bootstrapServers, cancellation).ConfigureAwait(false);
        var group = "demo-" + Guid.NewGuid().ToString("N")[..8];
        var kafka = new KafkaClientOptions { BootstrapServers = bootstrapServers };
        var temporary = new TemporaryTopics(kafka, left);
        try
        {
            var shards = await ShardsAsync(pipeline, nodes, temporary.Admin).ConfigureAwait(false);
            var topics = new DemoTopics(pipeline, group, shards);
            foreach (var (topic, partitions) in topics.Internal)
                await temporary.EnsureAsync(topic, partitions, cancellation).ConfigureAwait(false);
            var sources = new Dictionary<string, int>(StringComparer.Ordinal);
            foreach (var (topic, partitions) in topics.Sources)
            {
                sources[topic] = pipeline.FindKafkaTopic(topic)!.Keyed
                    ? (await temporary.EnsureAsync(topic, partitions, cancellation).ConfigureAwait(false)).Partitions
                    : (await temporary.GetOrCreateAsync(topic, partitions, cancellation).ConfigureAwait(false)).Partitions;
            }

            var begins = new Dictionary<TopicPartition, long>();
            foreach (var (topic, partitions) in topics.Outputs.Append(new(topics.DeadLetters, topics.Internal[topics.DeadLetters])))
            {
                var state = await temporary.GetOrCreateAsync(topic, partitions, cancellation).ConfigureAwait(false);
                // A newly created topic may not have leaders yet.
                var isNew = state.Created || topics.Internal.ContainsKey(topic);
                foreach (var partition in Partitions(topic, state.Partitions))
                    begins[partition] = isNew ? 0 : (await temporary.Admin.QueryOffsetsAsync(partition).ConfigureAwait(false)).High;
            }

            await temporary.RequireAclsAsync([group, $"{group}.router"], [.. topics.Internal.Keys, .. sources.Keys, .. topics.Outputs.Keys],
                topics.DeadLetters).ConfigureAwait(false);
            return new DemoBroker(group, kafka, DemoTopics.StartAtLatest(pipeline), shards, temporary,
                null) { SourcePartitions = sources, ReadBackFrom = begins };
        }
        catch
        {
            await temporary.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        embedded?.Dispose();
        if (temporary is not null) await temporary.DisposeAsync().ConfigureAwait(false);
    }

    // A topic that is keyed by station needs one partition per shard.
    private static async Task<int> ShardsAsync(PipelineConfiguration pipeline, int nodes, TopicAdmin admin)
    {
        foreach (var topic in pipeline.KafkaTopics.Where(topic => topic.Keyed))
        {
            if (await admin.GetPartitionCountAsync(topic.Name).ConfigureAwait(false) is { } count) return count;
        }

        return ShardsPerNode * nodes;
    }

    private static IEnumerable<TopicPartition> Partitions(string topic, int count) =>
        Enumerable.Range(0, count).Select(partition => new TopicPartition(topic, partition));
}
