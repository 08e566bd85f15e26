using Analytics.Actors.Kafka.Authentication;
using Analytics.Actors.Kafka.Connections;
using Confluent.Kafka;
using CorePartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Kafka;

/// <summary>Converts between the engine's types and those of Confluent.Kafka, and creates consumers.</summary>
internal static class ClientConversions
{
    public static TopicPartition ToClient(this CorePartition partition) => new(partition.Topic, partition.Partition);

    public static TopicPartitionOffset ToClient(this PartitionOffset position) => new(position.Partition.ToClient(), position.Next);

    public static CorePartition ToCore(this TopicPartition partition) => new(partition.Topic, partition.Partition.Value);

    /// <summary>Creates a consumer of raw bytes that sends its log and errors to the logger.</summary>
    /// <param name="assigned">Receives the partitions that the consumer's group has added to its assignment, and returns their start offsets.</param>
    public static IConsumer<byte[]?, byte[]?> NewConsumer(
        Dictionary<string, string> configuration, BrokerTokens? tokens, ClientLogger logger,
        Func<List<TopicPartition>, IEnumerable<TopicPartitionOffset>>? assigned = null)
    {
        KafkaNative.Initialize();
        var builder = new ConsumerBuilder<byte[]?, byte[]?>(configuration)
            .SetKeyDeserializer(Bytes)
            .SetValueDeserializer(Bytes)
            .SetLogHandler((_, message) => logger.Native(message))
            // A fatal error also ends the poll loop. Other errors report unreachable brokers, and the client retries.
            .SetErrorHandler((_, error) => logger.Warning(error.Reason));
        if (assigned is not null) builder.SetPartitionsAssignedHandler((_, partitions) => assigned(partitions));
        var consumer = builder.Build();
        BrokerSockets.Install(consumer.Handle);
        tokens?.Attach(consumer.Handle, logger);
        return consumer;
    }

    /// <summary>Creates an admin client that sends its log and errors to the logger.</summary>
    public static IAdminClient NewAdmin(KafkaClientOptions options, ClientLogger logger) => NewAdmin(options.ForAdmin(), options.Tokens, logger);

    /// <inheritdoc cref="NewAdmin(KafkaClientOptions, ClientLogger)"/>
    public static IAdminClient NewAdmin(Dictionary<string, string> configuration, BrokerTokens? tokens, ClientLogger logger)
    {
        KafkaNative.Initialize();
        var admin = new AdminClientBuilder(configuration)
            .SetLogHandler((_, message) => logger.Native(message))
            .SetErrorHandler((_, error) => logger.Warning(error.Reason))
            .Build();
        BrokerSockets.Install(admin.Handle);
        tokens?.Attach(admin.Handle, logger);
        return admin;
    }

    /// <summary>Returns a partition's high watermark as of the last fetch, or null if there has been no fetch.</summary>
    public static long? KnownHighWatermark(this IConsumer<byte[]?, byte[]?> consumer, CorePartition partition)
    {
        try
        {
            var high = consumer.GetWatermarkOffsets(partition.ToClient()).High;
            return high.IsSpecial ? null : high.Value;
        }
        catch (KafkaException)
        {
            return null;
        }
    }

    private static readonly IDeserializer<byte[]?> Bytes = new NullableBytes();

    private sealed class NullableBytes : IDeserializer<byte[]?>
    {
        public byte[]? Deserialize(ReadOnlySpan<byte> data, bool isNull, SerializationContext context) => isNull ? null : data.ToArray();
    }
}

/// <summary>
/// Prefetches the partition leaders of topics for a client. Otherwise, librdkafka looks up a newly assigned topic on a one-second timer. One request
/// covers all topics, because each response waits behind a fetch while the client is consuming.
/// </summary>
internal static class MetadataPrefetch
{
    public static IReadOnlyList<string> Refresh(Handle client, TimeSpan limit, ClientLogger logger)
    {
        var (topics, reason) = NativeClient.FetchMetadata(KafkaNative.ClientOf(client).DangerousGetHandle(), limit);
        if (reason.Length > 0) logger.Information($"The partition leaders are not known yet: {reason}");
        return topics;
    }
}
