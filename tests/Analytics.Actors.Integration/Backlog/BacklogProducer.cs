using System.Collections.Concurrent;
using Confluent.Kafka;

namespace Analytics.Actors.Integration.Backlog;

/// <summary>Writes records in timestamp order. Its batches are small, so that a node needs many fetches for a small backlog.</summary>
internal sealed class BacklogProducer : IDisposable
{
    public const int BatchBytes = 4_096;

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(120);

    private readonly IProducer<string?, string> producer;

    /// <param name="transactionalId">The producer's transactional id, or null to write without transactions.</param>
    public BacklogProducer(string bootstrapServers, string? transactionalId = null)
    {
        producer = new ProducerBuilder<string?, string>(new ProducerConfig
        {
            BootstrapServers = bootstrapServers, BatchSize = BatchBytes, EnableIdempotence = true, MaxInFlight = 1,
            TransactionalId = transactionalId, TransactionTimeoutMs = 600_000,
        }).Build();
        if (transactionalId is not null) producer.InitTransactions(Limit);
    }

    public void Send(IEnumerable<BacklogRecord> records)
    {
        ConcurrentQueue<Error> outcomes = new();
        foreach (var record in records.OrderBy(record => record.TimestampMs))
        {
            var timestamp = new Timestamp(record.TimestampMs, TimestampType.CreateTime);
            producer.Produce(
                new TopicPartition(record.Topic, record.Partition), new() { Key = record.Key, Value = record.Value, Timestamp = timestamp },
                report => outcomes.Enqueue(report.Error));
        }

        producer.Flush(Limit).ShouldBe(0);
        outcomes.Where(outcome => outcome.IsError).ShouldBeEmpty();
    }

    /// <summary>Writes the records in a new transaction, and leaves that transaction open.</summary>
    public void Begin(IEnumerable<BacklogRecord> records)
    {
        producer.BeginTransaction();
        Send(records);
    }

    public void Commit() => producer.CommitTransaction(Limit);

    public void Abort() => producer.AbortTransaction(Limit);

    public void Dispose() => producer.Dispose();
}
