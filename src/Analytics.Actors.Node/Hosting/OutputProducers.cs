using Analytics.Actors.Kafka;

namespace Analytics.Actors.Node.Hosting;

/// <summary>
/// Makes the producers through which outputs leave: those that take many at a time, one after another, since each ends with the first
/// message that does not arrive; and one for what has to go alone.
/// </summary>
/// <param name="topics">Those that are written to, of which a new producer learns the leaders first.</param>
internal sealed class OutputProducers(KafkaClientOptions options, Func<IReadOnlyCollection<string>> topics, ClientLog? log = null) : IDisposable
{
    // librdkafka's own default, and what is no longer worth calling a batch.
    private const int UsualBatchBytes = 1_000_000;
    private const int LeastBatchBytes = 16 * 1024;

    // Room for what the format adds to the messages of a batch.
    private const int OverheadBytes = 1024;

    private int batchBytes = UsualBatchBytes;

    // Most nodes never need it.
    private PartitionProducer? alone;

    /// <summary>A topic takes no more than so many bytes at once: larger batches would be refused whole.</summary>
    public void Fit(int messageBytesMax) => batchBytes = Math.Clamp(messageBytesMax - OverheadBytes, LeastBatchBytes, batchBytes);

    /// <summary>Its failures concern one message. Where it cannot be made, the next call tries again; for one caller at a time.</summary>
    public PartitionProducer Alone => alone ??= new PartitionProducer(options, log);

    public PartitionProducer New()
    {
        var producer = PartitionProducer.WithoutGaps(options, batchBytes, log);
        foreach (var topic in topics()) producer.Learn(topic, TimeSpan.FromSeconds(1));
        return producer;
    }

    public void Dispose() => alone?.Dispose();

    /// <summary>Notes why one has ended: where a topic takes less than was known, the next one makes smaller batches.</summary>
    public void Ended(SendOutcome outcome)
    {
        if (outcome.IsTooLarge) batchBytes = Math.Max(LeastBatchBytes, batchBytes / 2);
    }
}
