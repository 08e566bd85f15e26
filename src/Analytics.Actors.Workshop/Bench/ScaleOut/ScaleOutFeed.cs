using Analytics.Actors.Core;

namespace Analytics.Actors.Workshop.Bench.ScaleOut;

/// <summary>
/// Produces the records of one case. Unkeyed records go to the partitions in turn, so each partition has records of every station.
/// </summary>
internal sealed class ScaleOutFeed
{
    // The embedded broker retains 5 MB of each partition.
    private const long EmbeddedPartitionBytes = 4_000_000;

    private readonly BenchBroker broker;
    private readonly ScaleOutWorkload workload;
    private readonly Dictionary<string, IReadOnlyList<TopicPartition>> topics;
    private readonly Dictionary<string, int> turns = [];

    private ScaleOutFeed(
        BenchBroker broker, ScaleOutWorkload workload, Dictionary<string, IReadOnlyList<TopicPartition>> topics, bool isKeyed)
    {
        this.broker = broker;
        this.workload = workload;
        this.topics = topics;
        Log = new BenchLog(
            [.. topics.Values.SelectMany(partitions => partitions)],
            record => topics[record.Topic][isKeyed ? broker.PartitionOf(record.Key) : NextTurn(record.Topic)]);
    }

    public BenchLog Log { get; }

    /// <summary>The size of all keys and values produced so far.</summary>
    public long Bytes { get; private set; }

    /// <summary>The number of module calls that the records produced so far trigger.</summary>
    public long Calls => (Log.Records + ScaleOutWorkload.RecordsPerCall - 1) / ScaleOutWorkload.RecordsPerCall;

    public static async Task<ScaleOutFeed> CreateAsync(
        BenchBroker broker, ScaleOutWorkload workload, bool isKeyed, CancellationToken cancellation)
    {
        Dictionary<string, IReadOnlyList<TopicPartition>> topics = [];
        foreach (var topic in workload.Topics) topics[topic] = await broker.AddTopicAsync(topic, cancellation).ConfigureAwait(false);
        await broker.AddOutputAsync(Echo.ModuleName, cancellation).ConfigureAwait(false);
        return new ScaleOutFeed(broker, workload, topics, isKeyed);
    }

    /// <summary>
    /// Produces records as fast as possible until the log has this many, or until the embedded broker cannot retain more unread records.
    /// </summary>
    /// <param name="gate">Hides the records from the nodes, or is null.</param>
    public async Task ProduceRoundAsync(long until, BacklogGate? gate, CancellationToken cancellation)
    {
        // The embedded broker returns one batch per partition and fetch, so it needs batches as large as a fetch. 16 KB is the default of
        // Kafka's producer.
        using var feed = new BenchFeed(broker.Kafka, ("linger.ms", "200"), ("batch.size", broker.IsEmbedded ? "200000" : "16384"));
        await feed.PrepareAsync(topics.Values.Select(partitions => partitions[0].Topic)).ConfigureAwait(false);
        Dictionary<TopicPartition, long> sizes = [];
        for (var isFull = false; !isFull && Log.Records < until;)
        {
            var record = workload.At(Log.Records);
            var partition = Log.Add(record);
            var size = record.Key.Length + record.Value.Length;
            if (gate?.TryClose(partition, record) != true)
                await feed.SendAsync(partition, record, null, cancellation).ConfigureAwait(false);
            Bytes += size;
            isFull = broker.IsEmbedded && (sizes[partition] = sizes.GetValueOrDefault(partition) + size) >= EmbeddedPartitionBytes;
        }

        feed.Finish();
    }

    private int NextTurn(string topic) => turns[topic] = (turns.GetValueOrDefault(topic) + 1) % broker.Partitions;
}
