using Analytics.Actors.Core;
using Analytics.Actors.Kafka;
using Analytics.Actors.Tool.Topics;

namespace Analytics.Actors.Tool.Offline;

/// <summary>Looks up the offset ranges of topics, and opens readers for them. It leaves no state on the brokers.</summary>
internal sealed class KafkaLog(KafkaTarget target) : IDisposable
{
    private readonly PositionLookup lookup = new(target.Kafka, GroupOf(target), timeout: target.LookupTimeout);

    public static RangeReader Reader(
        KafkaTarget target, IReadOnlyList<OffsetRange> ranges, CancellationToken cancellation, int? bufferBytes = null) =>
        new(target.Kafka, GroupOf(target), ranges, cancellation, bufferBytes);

    /// <summary>
    /// Returns the offsets that the partitions of these topics hold now, ordered by partition. Topics that do not exist are left out.
    /// </summary>
    /// <exception cref="BrokerUnavailableException">The broker of a partition does not respond.</exception>
    public async Task<IReadOnlyList<OffsetRange>> RangesAsync(IEnumerable<string> topics, CancellationToken cancellation)
    {
        var counts = await lookup.PartitionCountsAsync().WaitAsync(cancellation).ConfigureAwait(false);
        var partitions = topics.SelectMany(
            topic => Enumerable.Range(0, counts.GetValueOrDefault(topic)).Select(number => new TopicPartition(topic, number)))
            .Order().ToList();
        var logs = await lookup.ReadAsync(partitions.ToDictionary(partition => partition, _ => (long?)null)).WaitAsync(cancellation)
            .ConfigureAwait(false);
        return partitions.ConvertAll(partition => logs.TryGetValue(partition, out var found)
            ? new OffsetRange(partition, found.Log.Low, found.Log.High)
            : throw new BrokerUnavailableException($"The broker for {partition} does not respond."));
    }

    /// <summary>Returns an offset from which the range includes all records that are not older than the time.</summary>
    public async Task<long> OffsetAtAsync(OffsetRange range, long timeMs, CancellationToken cancellation) =>
        // On the embedded broker, a lookup costs as much as reading the whole log.
        await lookup.IsEmbeddedAsync().WaitAsync(cancellation).ConfigureAwait(false)
            ? range.From
            : (await lookup.FindTimeAsync(range.Partition, timeMs).WaitAsync(cancellation).ConfigureAwait(false)).Offset;

    /// <inheritdoc cref="PositionLookup.CompactionWarningAsync"/>
    public Task<string?> CompactionWarningAsync(string topic, long? ageMs, CancellationToken cancellation) =>
        lookup.CompactionWarningAsync(topic, ageMs).WaitAsync(cancellation);

    public void Dispose() => lookup.Dispose();

    private static string GroupOf(KafkaTarget target) => $"{target.Group}.history";
}
