using Analytics.Actors.Kafka.Authentication;
using Confluent.Kafka;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Kafka;

/// <summary>The delivery status of a produced record.</summary>
internal enum SendResult
{
    /// <summary>The record is in the log.</summary>
    Sent,

    /// <summary>Not acknowledged: it may or may not be in the log. The same message is to be sent again, never the next.</summary>
    Retriable,

    /// <summary>The same, and not for the message's sake: its producer has ended.</summary>
    Interrupted,

    /// <summary>It is not in the log and never can be: too large, or invalid for its topic.</summary>
    Impossible,
}

/// <summary>The outcome of producing one record.</summary>
/// <param name="Offset">The record's offset; -1 if it was not sent.</param>
/// <param name="Error">The error text; null if the record was sent.</param>
internal readonly record struct SendOutcome(SendResult Result, long Offset, string? Error)
{
    /// <summary>The message, or the batch in which it went, has more bytes than the topic takes.</summary>
    public bool IsTooLarge { get; init; }

    /// <summary>The topic takes no record of that time.</summary>
    public bool IsTimestampRefused { get; init; }

    /// <summary>The brokers let this user have no producer that takes many (before Kafka 2.8: the right IdempotentWrite to the cluster).</summary>
    public bool IsForbidden { get; init; }
}

/// <summary>
/// Produces records to partitions that the caller chooses. It uses acks=all and no delivery timeout, so a message waits while its broker is down.
/// Every message gets exactly one outcome, even if the producer is disposed with messages in flight. By default, messages are independent, so a
/// caller that needs ordering sends one at a time. A producer from <see cref="WithoutGaps"/> preserves the order with many messages in flight.
/// </summary>
internal sealed class PartitionProducer : IDisposable
{
    // RD_KAFKA_RESP_ERR__GAPLESS_GUARANTEE, for which the managed library has no name.
    private const ErrorCode GaplessGuarantee = (ErrorCode)(-148);

    private readonly NativeProducer producer;
    private readonly bool isWithoutGaps;
    private volatile bool hasEnded;

    public PartitionProducer(KafkaClientOptions options, ClientLog? log = null) : this(options.ForProducer("producer"), options.Tokens, false, log)
    {
    }

    private PartitionProducer(IReadOnlyDictionary<string, string> configuration, BrokerTokens? tokens, bool isWithoutGaps, ClientLog? log)
    {
        this.isWithoutGaps = isWithoutGaps;
        producer = new NativeProducer(
            configuration, tokens, new ClientLogger("producer", log), (error, offset, done) => End(error, offset, (Action<SendOutcome>)done));
    }

    /// <summary>
    /// What is sent to a partition arrives there in order, once, and nothing behind a message that did not. So the first that does
    /// not arrive ends this producer: all that follow are interrupted, and another one has to go on.
    /// </summary>
    /// <param name="batchBytesMax">Messages go together up to so many bytes; a larger one goes by itself.</param>
    public static PartitionProducer WithoutGaps(KafkaClientOptions options, int batchBytesMax, ClientLog? log = null) =>
        new(options.ForOutputs("outputs", batchBytesMax), options.Tokens, true, log);

    /// <summary>
    /// Learns the leaders of topics before the first record is sent: a topic that the client meets only then is looked up
    /// once a second, so that its first record would wait so long. A topic that is unreachable now is left to that.
    /// </summary>
    public async Task PrepareAsync(IEnumerable<string> topics, TimeSpan limit)
    {
        foreach (var topic in topics) await Task.Run(() => producer.FetchMetadata(topic, limit)).ConfigureAwait(false);
    }

    /// <summary>Synchronously prefetches the partition leaders of one topic.</summary>
    public void FetchMetadata(string topic, TimeSpan limit) => producer.FetchMetadata(topic, limit);

    /// <summary>The number of messages without an outcome.</summary>
    public int InFlightCount => producer.InFlightCount;

    /// <summary>
    /// Sends one record, whose bytes have been copied when this returns. <paramref name="done"/> is called exactly once, on
    /// the client's thread or, where the message is refused at once, on the caller's; it must not block and must not throw.
    /// </summary>
    /// <param name="value">Null: a record without a value.</param>
    /// <param name="timestampMs">Milliseconds since 1970 UTC.</param>
    public void Send(
        TopicPartition destination, byte[]? key, ReadOnlyMemory<byte>? value, ReadOnlySpan<RecordHeader> headers,
        long timestampMs, Action<SendOutcome> done)
    {
        var refusal = hasEnded ? ErrorCode.Local_Fatal : producer.Produce(
            destination, key, key is not null, value.GetValueOrDefault().Span, value.HasValue, headers, timestampMs, done);
        if (refusal != ErrorCode.NoError) End(refusal, -1, done);
    }

    /// <summary>Waits until every message has its outcome, at most for the limit; true where all have.</summary>
    public bool Flush(TimeSpan limit) => producer.Flush(limit);

    /// <summary>Ends at once; messages under way end as retriable. Call <see cref="Flush"/> before for an orderly stop.</summary>
    public void Dispose() => producer.Dispose();

    private void End(ErrorCode error, long offset, Action<SendOutcome> done)
    {
        // Also where the client itself has refused it, and would take the next.
        if (isWithoutGaps && error != ErrorCode.NoError) hasEnded = true;
        // Who comes after the end hears only that there was one.
        if (error is ErrorCode.Local_Fatal or ErrorCode.Local_PurgeQueue or ErrorCode.Local_PurgeInflight
            && producer.FatalError() == ErrorCode.ClusterAuthorizationFailed)
            error = ErrorCode.ClusterAuthorizationFailed;
        done(Outcome(error, offset));
    }

    private static SendOutcome Outcome(ErrorCode code, long offset)
    {
        if (code == ErrorCode.NoError) return new SendOutcome(SendResult.Sent, offset, null);
        var result = code switch
        {
            ErrorCode.MsgSizeTooLarge or ErrorCode.RecordListTooLarge or ErrorCode.InvalidTimestamp or ErrorCode.InvalidRecord
                or ErrorCode.PolicyViolation or ErrorCode.UnsupportedForMessageFormat or ErrorCode.TopicException
                or ErrorCode.Local_InvalidArg or ErrorCode.Local_BadMsg => SendResult.Impossible,
            // The last three: what came behind a message that did not arrive.
            ErrorCode.Local_Fatal or ErrorCode.Local_PurgeQueue or ErrorCode.Local_PurgeInflight or GaplessGuarantee or ErrorCode.ClusterAuthorizationFailed
                or ErrorCode.OutOfOrderSequenceNumber or ErrorCode.UnknownProducerId or ErrorCode.InvalidProducerEpoch => SendResult.Interrupted,
            _ => SendResult.Retriable,
        };
        var reason = code == ErrorCode.Local_UnknownPartition
            ? "the partition does not exist. The topic was deleted, or was re-created with fewer partitions. Add the missing partitions with "
                + "\"kafka-topics.sh --alter --partitions\""
            : $"{code}: {NativeClient.ErrorText((int)code)}";
        return new SendOutcome(result, -1, reason)
        {
            IsTooLarge = code is ErrorCode.MsgSizeTooLarge or ErrorCode.RecordListTooLarge,
            IsTimestampRefused = code is ErrorCode.InvalidTimestamp,
            IsForbidden = code is ErrorCode.ClusterAuthorizationFailed,
        };
    }
}
