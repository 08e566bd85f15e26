using Analytics.Actors.Kafka;
using Analytics.Actors.Workshop.Bench.Workloads;
using Confluent.Kafka;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Workshop.Bench.ScaleOut;

/// <summary>
/// Hides a backlog from running nodes while it is being produced. The first record of each partition belongs to an open transaction, and consumers
/// read nothing behind it until the transaction commits.
/// </summary>
/// <remarks>Nodes that keep up with a producer spend their spare time on smaller checkpoints, so only a backlog shows their capacity.</remarks>
internal sealed class BacklogGate : IDisposable
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    private readonly IProducer<byte[], byte[]> producer;
    private readonly HashSet<TopicPartition> closed = [];

    public BacklogGate(KafkaClientOptions kafka, string transactionalId)
    {
        var config = kafka.ForProducer("gate");
        config["enable.idempotence"] = "true";
        config["transactional.id"] = transactionalId;
        config["transaction.timeout.ms"] = config["message.timeout.ms"] = "600000";
        producer = new ProducerBuilder<byte[], byte[]>(config).SetLogHandler((_, _) => { }).Build();
        Run(() =>
        {
            producer.InitTransactions(Limit);
            producer.BeginTransaction();
        });
    }

    /// <summary>Produces the record if it is the first one of its partition. Returns false otherwise.</summary>
    public bool TryClose(TopicPartition partition, WorkloadRecord record)
    {
        if (!closed.Add(partition)) return false;
        Close(partition, record);
        return true;
    }

    /// <summary>Makes all records visible.</summary>
    public void Open() => Run(() => producer.CommitTransaction(Limit));

    public void Dispose() => producer.Dispose();

    private void Close(TopicPartition partition, WorkloadRecord record) => Run(() =>
    {
        var message = new Message<byte[], byte[]>
        {
            Key = record.Key, Value = record.Value, Timestamp = new Timestamp(record.TimestampMs, TimestampType.CreateTime),
        };
        producer.ProduceAsync(new Confluent.Kafka.TopicPartition(partition.Topic, partition.Partition), message).GetAwaiter().GetResult();
    });

    private static void Run(Action step)
    {
        try
        {
            step();
        }
        catch (KafkaException failure)
        {
            throw new BenchFailedException($"The scenario needs a Kafka transaction to build a backlog, and the transaction failed: {failure.Message}");
        }
    }
}
