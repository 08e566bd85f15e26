using Analytics.Actors.Kafka;

namespace Analytics.Actors.Node.Hosting.Producing;

/// <summary>
/// Creates the Kafka producers for outputs. A batching producer stops at its first failed delivery and is then replaced. A separate producer sends
/// the messages that must go one at a time.
/// </summary>
/// <param name="topics">The output topics. A new producer looks up their leaders first.</param>
internal sealed class OutputProducers(KafkaClientOptions options, Func<IReadOnlyCollection<string>> topics, ClientLog? log = null) : IDisposable
{
    // The default of librdkafka, and the smallest size that is still a useful batch.
    private const int DefaultBatchBytes = 1_000_000;
    private const int MinBatchBytes = 16 * 1024;

    // The allowance for the overhead of the record batch format.
    private const int OverheadBytes = 1024;

    private int batchBytes = DefaultBatchBytes;

    // Created on first use, because most nodes never need it.
    private PartitionProducer? unbatched;

    /// <summary>Caps the batch size at a topic's message size limit, because the broker would reject a larger batch as a whole.</summary>
    public void LimitBatchSize(int messageBytesMax) => batchBytes = Math.Clamp(messageBytesMax - OverheadBytes, MinBatchBytes, batchBytes);

    /// <summary>
    /// The producer for single messages, whose failures affect only one message. If creation fails, the next access retries. Not thread-safe.
    /// </summary>
    public PartitionProducer Unbatched => unbatched ??= new PartitionProducer(options, log);

    public IReadOnlyCollection<string> Topics => topics();

    public TimeSpan TransactionTimeout => options.TransactionTimeout;

    public PartitionProducer Create()
    {
        var producer = PartitionProducer.WithoutGaps(options, batchBytes, log);
        FetchLeaders(producer);
        return OnOwnBrokers(producer);
    }

    public PartitionProducer CreateTransactional(string id)
    {
        var producer = PartitionProducer.Transactional(options, id, batchBytes, log);
        // Without a connection, librdkafka postpones the search for the transaction coordinator by 500 ms.
        foreach (var topic in topics().Take(1)) producer.FetchMetadata(topic, TimeSpan.FromSeconds(1));
        return OnOwnBrokers(producer);
    }

    public void FetchLeaders(PartitionProducer producer)
    {
        foreach (var topic in topics()) producer.FetchMetadata(topic, TimeSpan.FromSeconds(1));
    }

    public void Dispose() => unbatched?.Dispose();

    /// <summary>Records why a producer stopped. If a batch was too large, the next producer uses smaller batches.</summary>
    public void OnFailed(SendOutcome outcome)
    {
        if (outcome.IsTooLarge) batchBytes = Math.Max(MinBatchBytes, batchBytes / 2);
    }

    private static PartitionProducer OnOwnBrokers(PartitionProducer producer)
    {
        if (producer.ClusterRefusal is not { } refusal) return producer;
        producer.Dispose();
        throw new BrokerUnavailableException(refusal);
    }
}
