using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Positions;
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
    public Dictionary<TopicPartition, long> Committed(IConsumer<byte[]?, byte[]?> consumer, IReadOnlyCollection<TopicPartition> partitions)
    {
        var found = new Dictionary<TopicPartition, long>();
        if (partitions.Count == 0) return found;
        foreach (var position in consumer.Committed(partitions.Select(partition => partition.ToClient()), timeout))
        {
            if (!position.Offset.IsSpecial) found[position.TopicPartition.ToCore()] = position.Offset.Value;
        }

        return found;
    }

    /// <summary>Returns the committed offsets of any group, without joining it.</summary>
    public Dictionary<TopicPartition, long> Committed(string group, IReadOnlyCollection<TopicPartition> partitions)
    {
        using var other = NewReader(group);
        return Committed(other, partitions);
    }

    /// <summary>Returns the offset for a time. The lookup reads records, so the consumer must have no assignment.</summary>
    public TimeOffset ForTime(IConsumer<byte[]?, byte[]?> consumer, TopicPartition partition, long timeMs) =>
        new TimeLookup(consumer, partition, Range(consumer, partition), timeout).Find(timeMs);

    public IConsumer<byte[]?, byte[]?> NewReader(string group)
    {
        var configuration = options.ForReader("lookup", group);
        // A log may end in transaction markers that no record follows.
        configuration["enable.partition.eof"] = "true";
        return ClientConversions.NewConsumer(configuration, options.Tokens, logger);
    }
}

/// <summary>
/// Resolves a topic's configured start position to an offset. An instance serves one assignment and fetches another group's offsets only once.
/// </summary>
internal sealed class StartLookup(OffsetLookup lookup, ClientLogger logger)
{
    private readonly Dictionary<string, Dictionary<TopicPartition, long>> groups = [];

    /// <param name="all">All partitions that are being looked up, so that one request covers them.</param>
    public long Find(
        IConsumer<byte[]?, byte[]?> consumer, TopicPartition partition, StartPosition start, IReadOnlyCollection<TopicPartition> all)
    {
        switch (start.Kind)
        {
            case StartKind.Latest:
                return lookup.Range(consumer, partition).High;
            case StartKind.Earliest:
                return lookup.Range(consumer, partition).Low;
            case StartKind.Timestamp:
                var found = lookup.ForTime(consumer, partition, start.TimestampMs);
                if (!found.IsExact)
                    logger.Warning($"The timestamps of {partition} are missing or have mixed units. Offset {found.Offset} may precede the requested time.");
                return found.Offset;
            case StartKind.Group:
                var group = start.Group ?? throw new ArgumentException("A start position of kind Group requires a group name.", nameof(start));
                if (!groups.TryGetValue(group, out var taken)) groups[group] = taken = lookup.Committed(group, all);
                if (taken.TryGetValue(partition, out var offset)) return offset;
                var low = lookup.Range(consumer, partition).Low;
                logger.Warning(
                    $"Consumer group {group} has no committed offset for {partition}. Starting at the earliest offset, {low}, so that no record is skipped.");
                return low;
            default:
                throw new ArgumentOutOfRangeException(nameof(start), start.Kind, "Unknown kind of start position.");
        }
    }
}
