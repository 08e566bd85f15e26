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

    /// <summary>The partition count of each topic, which is also the shard count.</summary>
    public int Partitions { get; }

    public RawLoop Raw { get; }

    public bool IsEmbedded { get; }

    /// <inheritdoc cref="BenchOptions.IsExactlyOnce"/>
    public bool IsExactlyOnce { get; private init; }

    /// <summary>The prefix of the nodes' group names.</summary>
    public string GroupPrefix => topics.GroupPrefix;

    public static async Task<BenchBroker> StartAsync(
        BenchOptions options, IBenchProgress progress, CancellationToken cancellation, int partitions = 64) =>
        options.BootstrapServers is { } servers
        ? new BenchBroker(new ExternalTopics(servers, progress.Report), isEmbedded: false, partitions) { IsExactlyOnce = options.IsExactlyOnce }
        : new BenchBroker(await EmbeddedTopics.StartAsync(partitions, cancellation).ConfigureAwait(false), isEmbedded: true, partitions);

    /// <summary>Returns the partition of a key. It matches the key's shard, because the topics have one partition per shard.</summary>
    public int PartitionOf(ReadOnlySpan<byte> key) => Murmur2.Partition(key, Partitions);

    /// <summary>Returns the ports on which the brokers serve clients.</summary>
    public IReadOnlyCollection<int> Ports()
    {
        using var admin = new Confluent.Kafka.AdminClientBuilder(Kafka.ForAdmin()).Build();
        return [.. admin.GetMetadata(TimeSpan.FromSeconds(60)).Brokers.Select(broker => broker.Port).Distinct()];
    }

    /// <summary>Creates a topic.</summary>
    public async Task<IReadOnlyList<TopicPartition>> AddTopicAsync(string topic, CancellationToken cancellation)
    {
        await topics.CreateAsync(topic, Partitions, cancellation).ConfigureAwait(false);
        var name = names[topic] = topics.NameOf(topic);
        return [.. Enumerable.Range(0, Partitions).Select(partition => new TopicPartition(name, partition))];
    }

    /// <summary>Creates the internal topics of a new group. The node of the previous group must have stopped.</summary>
    /// <param name="endNode">Stops the group's node if it is still running at disposal.</param>
    public Task AddGroupAsync(string group, Func<Task> endNode, CancellationToken cancellation) =>
        topics.CreateGroupAsync(group, Partitions, endNode, cancellation);

    /// <summary>Rewrites a workload's pipeline with the topic names on these brokers.</summary>
    public string Translate(string pipeline) => BenchPipelines.Rename(pipeline, names);

    /// <summary>Creates the output topic of a module.</summary>
    public Task<IReadOnlyList<TopicPartition>> AddOutputAsync(string module, CancellationToken cancellation) =>
        AddTopicAsync(BenchPipelines.OutputOf(module), cancellation);

    /// <summary>Writes the log that the runs read, in batches as large as the fetch of a backlog, and checks that the broker has all records.</summary>
    /// <param name="hasEvent">Returns whether the record with this number contains a station event. Null means that all records do.</param>
    public async Task<BenchLog> WriteAsync(Workload workload, long records, CancellationToken cancellation, Func<long, bool>? hasEvent = null)
    {
        Dictionary<string, IReadOnlyList<TopicPartition>> partitions = [];
        foreach (var topic in workload.Topics) partitions[topic] = await AddTopicAsync(topic, cancellation).ConfigureAwait(false);
        var log = new BenchLog([.. partitions.Values.SelectMany(list => list)], record => new(topics.NameOf(record.Topic), PartitionOf(record.Key)));
        using (var feed = new BenchFeed(Kafka, ("linger.ms", "200"), ("batch.size", "200000")))
        {
            for (var number = 0L; number < records; number++)
            {
                var record = workload.At(number);
                await feed.SendAsync(log.Add(record, hasEvent?.Invoke(number) ?? true), record, null, cancellation).ConfigureAwait(false);
            }

            feed.Finish();
        }

        var held = Raw.Count(log.Partitions);
        if (held != log.Records) throw new BenchFailedException($"{log.Records} records were produced, but the broker has {held}.");
        return log;
    }

    public ValueTask DisposeAsync() => topics.DisposeAsync();
}
