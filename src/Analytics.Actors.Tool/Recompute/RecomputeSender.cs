using Analytics.Actors.Core;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Kafka;

namespace Analytics.Actors.Tool.Recompute;

/// <param name="Bytes">The <see cref="Engine.Outputs.RecordSize"/>.</param>
internal sealed record RecomputedRecord(int Partition, byte[] Key, byte[] Value, RecordHeader[] Headers, int Bytes);

/// <summary>
/// Sends records to one topic, in order and with a bounded number in flight. The pipelined producer ends with its first rejected record, so a record that
/// the brokers may find too large is sent alone, through a second producer.
/// </summary>
internal sealed class RecomputeSender : IDisposable
{
    private const int InFlightMax = 2_000, InFlightBytesMax = 16 * 1024 * 1024;

    // A size that a topic with an unknown limit can be expected to accept.
    private const int SmallBytes = 64 * 1024;

    private static readonly TimeSpan AcknowledgeLimit = TimeSpan.FromSeconds(60);

    private readonly string topic;
    private readonly TimeProvider time;
    private readonly int certainBytesMax;
    private readonly PartitionProducer pipelined;
    private readonly Lazy<PartitionProducer> alone;
    private readonly Queue<(Task<SendOutcome> Sent, int Bytes)> inFlight = new();
    private long inFlightBytes;

    public RecomputeSender(KafkaClientOptions kafka, string topic, ShardSettings limits, TimeProvider time)
    {
        this.topic = topic;
        this.time = time;
        certainBytesMax = Math.Min(limits.UncompressedBytesMax(topic), limits.TopicBytesMax.GetValueOrDefault(topic, SmallBytes));
        pipelined = PartitionProducer.WithoutGaps(kafka, Math.Min(ShardSettings.BrokerDefaultBytes, certainBytesMax));
        alone = new Lazy<PartitionProducer>(() => new PartitionProducer(kafka));
    }

    /// <summary>The number of records that the brokers have acknowledged.</summary>
    public int Published { get; private set; }

    public Task PrepareAsync(CancellationToken cancellation) => pipelined.PrepareAsync([topic], AcknowledgeLimit).WaitAsync(cancellation);

    /// <summary>Returns false if the record is too large.</summary>
    /// <exception cref="BrokerUnavailableException">The brokers do not acknowledge a record, or reject one for another reason.</exception>
    public async Task<bool> SendAsync(RecomputedRecord record, CancellationToken cancellation)
    {
        if (record.Bytes <= certainBytesMax)
        {
            inFlight.Enqueue((Send(pipelined, record), record.Bytes));
            inFlightBytes += record.Bytes;
            while (inFlight.Count > InFlightMax || inFlightBytes > InFlightBytesMax) await AwaitOldestAsync(cancellation).ConfigureAwait(false);
            return true;
        }

        await FlushAsync(cancellation).ConfigureAwait(false);
        var outcome = await AwaitAsync(Send(alone.Value, record), cancellation).ConfigureAwait(false);
        if (outcome.IsTooLarge) return false;
        RequireSent(outcome);
        return true;
    }

    /// <summary>Waits until all records are acknowledged.</summary>
    public async Task FlushAsync(CancellationToken cancellation)
    {
        while (inFlight.Count > 0) await AwaitOldestAsync(cancellation).ConfigureAwait(false);
    }

    public void Dispose()
    {
        pipelined.Dispose();
        if (alone.IsValueCreated) alone.Value.Dispose();
    }

    private Task<SendOutcome> Send(PartitionProducer producer, RecomputedRecord record)
    {
        var sent = new TaskCompletionSource<SendOutcome>(TaskCreationOptions.RunContinuationsAsynchronously);
        // With the time of the original upload, retention would remove the record early, or the broker would refuse it.
        var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        producer.Send(new TopicPartition(topic, record.Partition), record.Key, record.Value, record.Headers, nowMs, sent.SetResult);
        return sent.Task;
    }

    private async Task AwaitOldestAsync(CancellationToken cancellation)
    {
        var (sent, bytes) = inFlight.Dequeue();
        RequireSent(await AwaitAsync(sent, cancellation).ConfigureAwait(false));
        inFlightBytes -= bytes;
    }

    private async Task<SendOutcome> AwaitAsync(Task<SendOutcome> sent, CancellationToken cancellation)
    {
        try
        {
            return await sent.WaitAsync(AcknowledgeLimit, cancellation).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            throw new BrokerUnavailableException($"Cannot write to {topic}: no acknowledgement within {AcknowledgeLimit.TotalSeconds:0} s.");
        }
    }

    private void RequireSent(SendOutcome outcome)
    {
        if (outcome.Result != SendResult.Sent) throw new BrokerUnavailableException($"Cannot write to {topic}: {outcome.Error}");
        Published++;
    }
}
