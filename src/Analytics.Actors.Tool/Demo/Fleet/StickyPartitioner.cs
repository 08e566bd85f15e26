namespace Analytics.Actors.Tool.Demo.Fleet;

/// <summary>
/// Chooses partitions for records without a key, like Kafka's sticky partitioner. It fills one batch for a partition before it moves to the next,
/// because a small request costs a broker as much as a large one.
/// </summary>
internal sealed class StickyPartitioner
{
    // Kafka's default batch.size.
    private const int BatchBytes = 16 * 1024;

    private readonly Dictionary<string, (int Partition, int Bytes)> current = new(StringComparer.Ordinal);

    /// <summary>Returns the partition for the topic's next record.</summary>
    /// <param name="bytes">The size of the record.</param>
    public int Next(string topic, int partitions, int bytes)
    {
        var (partition, sent) = current.GetValueOrDefault(topic);
        current[topic] = sent + bytes >= BatchBytes ? ((partition + 1) % partitions, 0) : (partition, sent + bytes);
        return partition % partitions;
    }
}
