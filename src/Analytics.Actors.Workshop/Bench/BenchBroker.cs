using Analytics.Actors.Core;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Kafka;
using Analytics.Actors.Workshop.Bench.Workloads;

namespace Analytics.Actors.Workshop.Bench;

/// <summary>
/// Provides the Kafka brokers of a benchmark and writes the records that every run of a scenario reads. An embedded broker retains 5 MB per
/// partition, so the records are written once within that limit and then read repeatedly.
/// </summary>
internal sealed class BenchBroker : IAsyncDisposable
{
    private readonly IBenchTopics topics;
    private readonly Dictionary<string, string> names = new(StringComparer.Ordinal);

    private BenchBroker(IBenchTopics topics, bool isEmbedded, int partitions)
    {
        this.topics = topics;
        Partitions = partitions;
        IsEmbedded = isEmbedded;
        Raw = new RawLoop(Kafka.BootstrapServers, isEmbedded);
    }

    public KafkaClientOptions Kafka => topics.Kafka;

    /// <summary>Of each topic, and as many shards.</summary>
    public int Partitions { get; }

    public RawLoop Raw { get; }

    public bool IsEmbedded { get; }

    /// <summary>The prefix of the nodes' group names.</summary>
    public string GroupPrefix => topics.GroupPrefix;

    public static async Task<BenchBroker> StartAsync(
        BenchOptions options, IBenchProgress progress, CancellationToken cancellation, int partitions = 64) =>
        options.BootstrapServers is { } servers
        ? new BenchBroker(new ExternalTopics(servers, progress.Report), isEmbedded: false, partitions)
        : new BenchBroker(await EmbeddedTopics.StartAsync(partitions, cancellation).ConfigureAwait(false), isEmbedded: true, partitions);

    /// <summary>Where a key's records are: with its shard, as the topics have as many partitions as there are shards.</summary>
    public int PartitionOf(ReadOnlySpan<byte> key) => Murmur2.Partition(key, Partitions);

    /// <summary>Returns the ports on which the brokers serve clients.</summary>
    public IReadOnlyCollection<int> Ports()
    {
        using var admin = new Confluent.Kafka.AdminClientBuilder(Kafka.ForAdmin()).Build();
        return [.. admin.GetMetadata(TimeSpan.FromSeconds(60)).Brokers.Select(broker => broker.Port).Distinct()];
    }

    /// <summary>Makes a topic.</summary>
    public async Task<IReadOnlyList<TopicPartition>> AddTopicAsync(string topic, CancellationToken cancellation)
    {
        await topics.CreateAsync(topic, Partitions, cancellation).ConfigureAwait(false);
        var name = names[topic] = topics.NameOf(topic);
        return [.. Enumerable.Range(0, Partitions).Select(partition => new TopicPartition(name, partition))];
    }

    /// <summary>The internal topics of a new group; the node of the one before has ended.</summary>
    /// <param name="endNode">Ends the group's node, should it still run at the end.</param>
    public Task AddGroupAsync(string group, Func<Task> endNode, CancellationToken cancellation) =>
        topics.CreateGroupAsync(group, Partitions, endNode, cancellation);

    /// <summary>A workload's pipeline with the names that its topics have here.</summary>
    public string Translate(string pipeline) => BenchPipelines.Rename(pipeline, names);

    /// <summary>The topic of a module's uploads.</summary>
    public Task<IReadOnlyList<TopicPartition>> AddOutputAsync(string module, CancellationToken cancellation) =>
        AddTopicAsync(BenchPipelines.OutputOf(module), cancellation);

    /// <summary>Writes the log that runs will read, in batches as large as a fetch of a backlog is, and checks that all of it is there.</summary>
    /// <param name="hasPart">Whether the record of a number says something of a station; null: all do.</param>
    public async Task<BenchLog> WriteAsync(Workload workload, long records, CancellationToken cancellation, Func<long, bool>? hasPart = null)
    {
        Dictionary<string, IReadOnlyList<TopicPartition>> partitions = [];
        foreach (var topic in workload.Topics) partitions[topic] = await AddTopicAsync(topic, cancellation).ConfigureAwait(false);
        var log = new BenchLog([.. partitions.Values.SelectMany(list => list)], record => new(topics.NameOf(record.Topic), PartitionOf(record.Key)));
        using (var feed = new BenchFeed(Kafka, ("linger.ms", "200"), ("batch.size", "200000")))
        {
            for (var number = 0L; number < records; number++)
            {
                var record = workload.At(number);
                await feed.SendAsync(log.Add(record, hasPart?.Invoke(number) ?? true), record, null, cancellation).ConfigureAwait(false);
            }

            feed.Finish();
        }

        var held = Raw.Count(log.Partitions);
        if (held != log.Records) throw new BenchFailedException($"{log.Records} records were produced, but the broker has {held}.");
        return log;
    }

    public ValueTask DisposeAsync() => topics.DisposeAsync();
}
