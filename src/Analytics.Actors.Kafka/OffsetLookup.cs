using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Positions;
using Analytics.Actors.Kafka.Lookups;
using Confluent.Kafka;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Kafka;

/// <summary>
/// Looks up offsets: the start or end of a log, the offset for a timestamp, or another group's committed offset. Every method queries the brokers and
/// blocks for at most the timeout per request. Failures throw <see cref="KafkaException"/>.
/// </summary>
internal sealed class OffsetLookup(KafkaClientOptions options, ClientLogger logger, TimeSpan timeout)
{
    /// <summary>Returns the start and end offsets of a partition's log.</summary>
    public LogRange Range(IConsumer<byte[]?, byte[]?> consumer, TopicPartition partition)
    {
        var watermarks = consumer.QueryWatermarkOffsets(partition.ToClient(), timeout);
        return new LogRange(watermarks.Low.Value, watermarks.High.Value);
    }

    /// <summary>Returns the committed offsets of the consumer's group. Partitions without a committed offset are omitted.</summary>
    public Dictionary<TopicPartition, long> Committed(
        IConsumer<byte[]?, byte[]?> consumer, IReadOnlyCollection<TopicPartition> partitions, TimeSpan? limit = null)
    {
        var found = new Dictionary<TopicPartition, long>();
        if (partitions.Count == 0) return found;
        foreach (var position in consumer.Committed(partitions.Select(partition => partition.ToClient()), limit ?? timeout))
        {
            if (!position.Offset.IsSpecial) found[position.TopicPartition.ToCore()] = position.Offset.Value;
        }

        return found;
    }

    /// <summary>Returns the committed offsets of any group, without joining it.</summary>
    public Dictionary<TopicPartition, long> Committed(string group, IReadOnlyCollection<TopicPartition> partitions)
    {
        using var other = NewReader(group);
        // If the ACLs deny access to the group, the request only times out, and the client reports the cause through Consume.
        for (var limit = TimeSpan.FromMilliseconds(500); ; limit = timeout)
        {
            try
            {
                return Committed(other, partitions, limit);
            }
            catch (KafkaException failed) when (failed.Error.Code == ErrorCode.Local_TimedOut)
            {
                other.Consume(TimeSpan.Zero);
                if (limit == timeout) throw;
            }
        }
    }

    /// <summary>Returns the offset for a time. The lookup reads records, so the consumer must have no assignment.</summary>
    public TimeOffset ForTime(IConsumer<byte[]?, byte[]?> consumer, TopicPartition partition, long timeMs) =>
        new TimeLookup(consumer, partition, Range(consumer, partition), timeout).Find(timeMs);

    /// <summary>Returns the offset for the position earliest, latest or a timestamp.</summary>
    public long Find(IConsumer<byte[]?, byte[]?> consumer, TopicPartition partition, StartPosition position)
    {
        if (position.Kind == StartKind.Latest) return Range(consumer, partition).High;
        if (position.Kind == StartKind.Earliest) return Range(consumer, partition).Low;
        if (position.Kind != StartKind.Timestamp) throw new ArgumentOutOfRangeException(nameof(position), position.Kind, "The log has no such position.");
        var found = ForTime(consumer, partition, position.TimestampMs);
        if (!found.IsExact)
            logger.Warning($"The timestamps of {partition} are missing or have mixed units. Offset {found.Offset} may precede the requested time.");
        return found.Offset;
    }

    public IConsumer<byte[]?, byte[]?> NewReader(string group)
    {
        var configuration = options.ForReader("lookup", group);
        // A log may end in transaction markers that no record follows.
        configuration["enable.partition.eof"] = "true";
        return ClientConversions.NewConsumer(configuration, options.Tokens, logger);
    }
}
