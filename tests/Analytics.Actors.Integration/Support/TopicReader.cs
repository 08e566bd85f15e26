using Analytics.Actors.Core;
using Analytics.Actors.Kafka;

namespace Analytics.Actors.Integration.Support;

/// <summary>A record that the test consumed from a topic.</summary>
/// <param name="Origin">The <c>aa-origin</c> header, or null if the record has none.</param>
/// <param name="ReadTicks">The time of the read, as a <see cref="System.Diagnostics.Stopwatch"/> timestamp.</param>
internal sealed record ReadRecord(string Topic, int Partition, long Offset, byte[]? Key, byte[] Value, string? Origin, long ReadTicks);

/// <summary>A test consumer that collects all records of some topics from their beginning, in order of arrival.</summary>
internal sealed class TopicReader : IRecordSink, IAsyncDisposable
{
    private readonly Lock gate = new();
    private readonly List<ReadRecord> records = [];
    private readonly Dictionary<string, int> counts = new(StringComparer.Ordinal);
    private readonly Dictionary<TopicPartition, long> positions = [];
    private readonly List<string> failures = [];
    private readonly DataConsumer consumer;

    private TopicReader(KafkaClientOptions options) => consumer = new DataConsumer(options, "integration-reader", this);

    public static Task<TopicReader> StartAsync(string embeddedBroker, IEnumerable<KeyValuePair<string, int>> topics) =>
        StartAsync(KafkaClientOptions.ForEmbeddedBroker(embeddedBroker), topics);

    public static async Task<TopicReader> StartAsync(KafkaClientOptions options, IEnumerable<KeyValuePair<string, int>> topics)
    {
        var reader = new TopicReader(options);
        foreach (var (topic, partitions) in topics)
        {
            for (var partition = 0; partition < partitions; partition++) await reader.consumer.Assign(new TopicPartition(topic, partition), 0);
        }

        return reader;
    }

    public int Count
    {
        get { lock (gate) return records.Count; }
    }

    /// <summary>Returns the number of records read from a topic. Fails if any record could not be read.</summary>
    public int CountOf(string topic)
    {
        lock (gate)
        {
            failures.ShouldBeEmpty();
            return counts.GetValueOrDefault(topic);
        }
    }

    /// <summary>All records read so far. The getter fails if any record could not be read.</summary>
    public IReadOnlyList<ReadRecord> Records
    {
        get
        {
            lock (gate)
            {
                failures.ShouldBeEmpty();
                return [.. records];
            }
        }
    }

    /// <summary>Returns the offset up to which a partition has been read, including transaction markers and aborted records.</summary>
    public long PositionOf(string topic, int partition)
    {
        lock (gate) return positions.GetValueOrDefault(new TopicPartition(topic, partition));
    }

    public void OnSkipped(TopicPartition partition, long next)
    {
        lock (gate) positions[partition] = next;
    }

    public void OnRecords(RecordRun run)
    {
        var now = System.Diagnostics.Stopwatch.GetTimestamp();
        lock (gate)
        {
            foreach (var record in run.Records)
            {
                records.Add(new ReadRecord(record.Partition.Topic, record.Partition.Partition, record.Offset, record.Key?.ToArray(), record.Value.ToArray(),
                    record.Origin, now));
                counts[record.Partition.Topic] = counts.GetValueOrDefault(record.Partition.Topic) + 1;
                positions[record.Partition] = record.Offset + 1;
            }
        }

        run.Release();
    }

    public void OnOutOfRange(TopicPartition partition, long position)
    {
        lock (gate) failures.Add($"{partition} was trimmed before offset {position} was read");
    }

    public ValueTask DisposeAsync() => consumer.DisposeAsync();
}
