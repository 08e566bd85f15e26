using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Kafka;
using Analytics.Actors.Tool.Cli.Topics;

namespace Analytics.Actors.Tool.Cli.Models;

/// <summary>Looks up the offset ranges of topics, and opens readers for them. It leaves no state on the brokers.</summary>
internal sealed class KafkaLog(KafkaTarget target) : IDisposable
{
    private readonly PositionLookup lookup = new(target.Kafka.WithShortFetchWait(), GroupOf(target), timeout: target.LookupTimeout);

    public static RangeReader Reader(KafkaTarget target, IReadOnlyList<OffsetRange> ranges, CancellationToken cancellation, int? bufferBytes = null) =>
        new(target.Kafka, GroupOf(target), ranges, cancellation, bufferBytes);

    /// <summary>Returns the offsets that the partitions of these topics hold now, ordered by partition. Topics that do not exist are left out.</summary>
    /// <exception cref="BrokerUnavailableException">The broker of a partition does not respond.</exception>
    public async Task<IReadOnlyList<OffsetRange>> RangesAsync(IEnumerable<string> topics, CancellationToken cancellation)
    {
        var counts = await lookup.PartitionCountsAsync().WaitAsync(cancellation).ConfigureAwait(false);
        var partitions = topics.SelectMany(topic => Enumerable.Range(0, counts.GetValueOrDefault(topic)).Select(number => new TopicPartition(topic, number)))
            .Order().ToList();
        var logs = await lookup.ReadAsync(partitions.ToDictionary(partition => partition, _ => (long?)null)).WaitAsync(cancellation).ConfigureAwait(false);
        return partitions.ConvertAll(partition => logs.TryGetValue(partition, out var found)
            ? new OffsetRange(partition, found.Log.Low, found.Log.High)
            : throw new BrokerUnavailableException($"The broker for {partition} does not respond."));
    }

    /// <summary>Returns the first offset whose timestamp is not before the time.</summary>
    public Task<long> OffsetAtAsync(TopicPartition partition, long timeMs, CancellationToken cancellation) =>
        lookup.FindAsync(partition, new StartPosition(StartKind.Timestamp, timeMs)).WaitAsync(cancellation);

    public void Dispose() => lookup.Dispose();

    private static string GroupOf(KafkaTarget target) => $"{target.Group}.history";
}
