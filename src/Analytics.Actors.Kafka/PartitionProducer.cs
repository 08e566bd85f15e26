using Analytics.Actors.Kafka.Identity;
using Analytics.Actors.Kafka.Transactions;
using Confluent.Kafka;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Kafka;

/// <summary>The delivery status of a produced record.</summary>
internal enum SendResult
{
    /// <summary>The record is in the log.</summary>
    Sent,

    /// <summary>The record was not acknowledged and may or may not be in the log. The caller must resend it before sending the next record.</summary>
    Retriable,

    /// <summary>Like <see cref="Retriable"/>, but the cause is that the producer has stopped.</summary>
    Interrupted,

    /// <summary>The record is not in the log and can never be written, because it is too large or invalid for its topic.</summary>
    Impossible,
}

/// <summary>The outcome of producing one record.</summary>
/// <param name="Offset">The record's offset; -1 if it was not sent.</param>
/// <param name="Error">The error text; null if the record was sent.</param>
internal readonly record struct SendOutcome(SendResult Result, long Offset, string? Error)
{
    /// <summary>True if the message or its batch exceeds the topic's size limit.</summary>
    public bool IsTooLarge { get; init; }

    /// <summary>True if the topic rejects the record's timestamp.</summary>
    public bool IsTimestampRefused { get; init; }

    /// <summary>True if the user may not use an idempotent producer. Before Kafka 2.8, that requires the cluster ACL IdempotentWrite.</summary>
    public bool IsForbidden { get; init; }
}

/// <summary>
/// Produces records to partitions that the caller chooses. It uses acks=all and no delivery timeout, so a message waits while its broker is down.
/// Every message gets exactly one outcome, even if the producer is disposed with messages in flight. By default, messages are independent, so a
/// caller that needs ordering sends one at a time. A producer from <see cref="WithoutGaps"/> preserves the order with many messages in flight.
/// </summary>
internal sealed class PartitionProducer : IDisposable
{
    // RD_KAFKA_RESP_ERR__GAPLESS_GUARANTEE, which Confluent.Kafka does not define.
    private const ErrorCode GaplessGuarantee = (ErrorCode)(-148);

    private readonly NativeProducer producer;
    private readonly bool isWithoutGaps;
    private readonly ClusterWatch? cluster;
    private volatile bool hasEnded;

    // Why the last acknowledgement did not count. Only the client's thread uses it.
    private string? foreignAcknowledgement;

    public PartitionProducer(KafkaClientOptions options, ClientLog? log = null) : this(options.ForProducer("producer"), options, false, log)
    {
    }

    private PartitionProducer(Dictionary<string, string> configuration, KafkaClientOptions options, bool isWithoutGaps, ClientLog? log)
    {
        this.isWithoutGaps = isWithoutGaps;
        var logger = new ClientLogger("producer", log);
        cluster = ClusterWatch.For(options.Cluster, configuration, logger);
        producer = new NativeProducer(configuration, options, logger, (error, offset, done) => End(error, offset, (Action<SendOutcome>)done));
    }

    /// <summary>
    /// Creates a producer that writes to each partition in order, without duplicates and without gaps. The first failed message stops the producer. All
    /// later messages are interrupted, and the caller must continue with a new producer.
    /// </summary>
    /// <param name="batchBytesMax">The maximum batch size in bytes. A larger message is sent alone.</param>
    public static PartitionProducer WithoutGaps(KafkaClientOptions options, int batchBytesMax, ClientLog? log = null) =>
        new(options.ForOutputs("outputs", batchBytesMax), options, true, log);

    /// <summary>Like <see cref="WithoutGaps"/>, but for transactions. Call <see cref="InitTransactions"/> first.</summary>
    public static PartitionProducer Transactional(KafkaClientOptions options, string id, int batchBytesMax, ClientLog? log = null) =>
        new(options.ForTransactions("outputs", id, batchBytesMax), options, true, log);

    /// <summary>Fences all earlier producers with this transactional id, and waits until their last transaction has ended.</summary>
    /// <returns>The cause of a failure with its remedy, or null.</returns>
    public string? InitTransactions(string id, TimeSpan limit) =>
        producer.Transact(client => KafkaNative.rd_kafka_init_transactions(client, (int)limit.TotalMilliseconds)) is { } error
            ? TransactionErrors.OfInitialization(error, id)
            : null;

    /// <returns>The cause of a failure, or null.</returns>
    public string? BeginTransaction() => Describe(producer.Transact(KafkaNative.rd_kafka_begin_transaction));

    /// <returns>The cause of a failure, or null. After a failure, the transaction may have committed.</returns>
    public string? CommitTransaction(TimeSpan limit) =>
        Describe(producer.Transact(client => KafkaNative.rd_kafka_commit_transaction(client, Math.Max(1, (int)limit.TotalMilliseconds))));

    /// <summary>Returns the error that has ended the open transaction, or null if the client knows none.</summary>
    /// <remarks>librdkafka has no query for this. A second begin always fails, and reports the error in place of the wrong state.</remarks>
    public string? TransactionError() =>
        producer.Transact(KafkaNative.rd_kafka_begin_transaction) is { Code: not ErrorCode.Local_State } error ? Describe(error) : null;

    /// <summary>
    /// Prefetches the partition leaders of the topics. Otherwise, the first record for a topic waits for librdkafka's one-second metadata timer. An
    /// unreachable topic falls back to that timer.
    /// </summary>
    public async Task PrepareAsync(IEnumerable<string> topics, TimeSpan limit)
    {
        foreach (var topic in topics) await Task.Run(() => producer.FetchMetadata(topic, limit)).ConfigureAwait(false);
    }

    /// <summary>Synchronously prefetches the partition leaders of one topic.</summary>
    public void FetchMetadata(string topic, TimeSpan limit) => producer.FetchMetadata(topic, limit);

    /// <inheritdoc cref="ClusterWatch.KnownRefusal"/>
    public string? ClusterRefusal => cluster is null ? null : producer.With(cluster, static (watch, client) => watch.KnownRefusal(client));

    /// <summary>The number of messages without an outcome.</summary>
    public int InFlightCount => producer.InFlightCount;

    /// <summary>
    /// Sends one record. Its bytes are copied before this method returns. <paramref name="done"/> is called exactly once: on the client's thread, or on the
    /// caller's thread if the message is rejected immediately. The callback must not block or throw.
    /// </summary>
    /// <param name="value">The value, or null for a record without one.</param>
    /// <param name="timestampMs">The record timestamp, in Unix milliseconds.</param>
    public void Send(
        TopicPartition destination, byte[]? key, ReadOnlyMemory<byte>? value, ReadOnlySpan<RecordHeader> headers,
        long timestampMs, Action<SendOutcome> done)
    {
        if (ClusterRefusal is { } foreign)
        {
            Interrupt(foreign, done);
            return;
        }

        var refusal = hasEnded ? ErrorCode.Local_Fatal : producer.Produce(
            destination, key, key is not null, value.GetValueOrDefault().Span, value.HasValue, headers, timestampMs, done);
        if (refusal != ErrorCode.NoError) End(refusal, -1, done);
    }

    /// <summary>Waits up to the limit for all outcomes. Returns true if every message has its outcome.</summary>
    public bool Flush(TimeSpan limit) => producer.Flush(limit);

    /// <summary>Stops immediately and interrupts the messages in flight. For a graceful stop, call <see cref="Flush"/> first.</summary>
    public void Dispose() => producer.Dispose();

    private static string? Describe(Error? error) => error is null ? null : TransactionErrors.OfTransaction(error);

    private void End(ErrorCode error, long offset, Action<SendOutcome> done)
    {
        if (error == ErrorCode.NoError && CheckAcknowledgement() is { } foreign)
        {
            Interrupt(foreign, done);
            return;
        }

        // Also stop after a local rejection, because the client would accept the next message and leave a gap.
        if (isWithoutGaps && error != ErrorCode.NoError) hasEnded = true;
        // Messages after a fatal error get only a generic error code, so look up the actual cause.
        if (error is ErrorCode.Local_Fatal or ErrorCode.Local_PurgeQueue or ErrorCode.Local_PurgeInflight
            && producer.FatalError() == ErrorCode.ClusterAuthorizationFailed)
            error = ErrorCode.ClusterAuthorizationFailed;
        done(Outcome(error, offset));
    }

    // An acknowledgement of a producer without gaps also vouches for the earlier messages, so none counts after one from other brokers.
    private string? CheckAcknowledgement()
    {
        if (cluster is null || (isWithoutGaps && foreignAcknowledgement is not null)) return foreignAcknowledgement;
        return foreignAcknowledgement = producer.With(cluster, static (watch, client) => watch.Verify(client));
    }

    private void Interrupt(string reason, Action<SendOutcome> done)
    {
        if (isWithoutGaps) hasEnded = true;
        done(new SendOutcome(SendResult.Interrupted, -1, reason));
    }

    private static SendOutcome Outcome(ErrorCode code, long offset)
    {
        if (code == ErrorCode.NoError) return new SendOutcome(SendResult.Sent, offset, null);
        var result = code switch
        {
            ErrorCode.MsgSizeTooLarge or ErrorCode.RecordListTooLarge or ErrorCode.InvalidTimestamp or ErrorCode.InvalidRecord
                or ErrorCode.PolicyViolation or ErrorCode.UnsupportedForMessageFormat or ErrorCode.TopicException
                or ErrorCode.Local_InvalidArg or ErrorCode.Local_BadMsg => SendResult.Impossible,
            // The last three errors affect messages that follow a failed message.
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
