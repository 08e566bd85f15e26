using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Kafka;

namespace Analytics.Actors.Tool.Demo.Fleet;

/// <summary>
/// Produces station records like a charging platform does: with a short linger, partitioned by key, or with sticky partitioning if a record has no
/// key.
/// </summary>
/// <param name="partitionsOf">Returns the partition count of a topic.</param>
internal sealed class StationProducer(KafkaClientOptions kafka, Func<string, int> partitionsOf) : IDisposable
{
    private const string LingerMs = "100";

    private readonly PartitionProducer producer = new(kafka with { Producer = new Dictionary<string, string>(kafka.Producer) { ["linger.ms"] = LingerMs } });
    private readonly StickyPartitioner unkeyed = new();

    /// <param name="done">Receives the record's partition and its outcome. See <see cref="PartitionProducer.Send"/>.</param>
    public void Send(DemoRecord record, Action<int, SendOutcome> done)
    {
        var partitions = partitionsOf(record.Topic);
        var partition = record.Key is { } key ? Murmur2.Partition(key, partitions) : unkeyed.Next(record.Topic, partitions, record.Value.Length);
        producer.Send(
            new TopicPartition(record.Topic, partition), record.Key is null ? null : Encoding.UTF8.GetBytes(record.Key),
            record.Value, [], record.TimestampMs, outcome => done(partition, outcome));
    }

    /// <summary>Fetches the metadata of these topics. Otherwise, the first records of each topic wait for up to a second.</summary>
    public Task PrepareAsync(IEnumerable<string> topics, TimeSpan limit) => producer.PrepareAsync(topics, limit);

    /// <summary>Waits until every sent record has an outcome.</summary>
    public bool Flush(TimeSpan limit) => producer.Flush(limit);

    public void Dispose() => producer.Dispose();
}
