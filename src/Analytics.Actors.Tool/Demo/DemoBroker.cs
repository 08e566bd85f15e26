using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Embedded;

namespace Analytics.Actors.Tool.Demo;

/// <summary>
/// The Kafka cluster of a demo: an embedded broker that stops with the demo, or the user's brokers. On the user's brokers, the demo uses
/// only topics that it creates, and deletes them when it ends.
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
    public IReadOnlyDictionary<string, int> SourcePartitions => field ??= Topics.Sources;

    /// <summary>What precedes the names that the topics have in the user's pipeline.</summary>
    public string TopicPrefix { get; private init; } = "";

    /// <summary>The partitions of the uploads and dead letters.</summary>
    public IEnumerable<TopicPartition> OutputPartitions => Topics.Outputs.Append(new(Topics.DeadLetters, Topics.Internal[Topics.DeadLetters]))
        .SelectMany(topic => Enumerable.Range(0, topic.Value), (topic, partition) => new TopicPartition(topic.Key, partition));

    public static DemoBroker StartEmbedded(PipelineConfiguration pipeline, int nodes)
    {
        const string Group = "demo";
        var shards = ShardsPerNode * nodes;
        var broker = EmbeddedBroker.Start(1, new DemoTopics(pipeline, Group, shards).All);
        return new DemoBroker(Group, KafkaClientOptions.ForEmbeddedBroker(broker.BootstrapServers), pipeline, shards, null, broker);
    }

    /// <summary>
    /// Creates the demo's topics on these brokers. Fails within seconds, with the reason, if the brokers cannot be used.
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
            var shards = ShardsPerNode * nodes;
            // Nodes and consumers may read the topics of the pipeline, or may be waiting for them.
            // The group followed by a dot is reserved for the internal topics.
            var prefix = $"{group}-";
            pipeline = DemoTopics.WithPrefix(pipeline, prefix);
            var topics = new DemoTopics(pipeline, group, shards);
            foreach (var (topic, partitions) in topics.All) await temporary.EnsureAsync(topic, partitions, cancellation).ConfigureAwait(false);
            await temporary.RequireAclsAsync([group, $"{group}.router"], [.. topics.All.Keys], topics.DeadLetters).ConfigureAwait(false);
            return new DemoBroker(group, kafka, pipeline, shards, temporary, null) { TopicPrefix = prefix };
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
}
