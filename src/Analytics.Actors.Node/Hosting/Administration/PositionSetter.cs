using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Hosting.Consuming;
using Analytics.Actors.Node.Hosting.Reconfiguration;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Node.Hosting.Administration;

/// <summary>The exception that is thrown when a source position cannot be set as requested. The message says what is expected.</summary>
internal sealed class PositionRefusedException(string message) : Exception(message);

/// <summary>
/// Sets source positions for an operator while the nodes run. It resolves the target offset immediately and stores it under a new incarnation. Each
/// reader of the partition seeks to that offset after its next poll of the store.
/// </summary>
internal sealed class PositionSetter(CurrentSettings current, ICheckpointStore store, PositionLookup lookup, SourceOpener? opener, TimeProvider time)
{
    /// <param name="partition">The partition, or null for all partitions of the topic.</param>
    /// <param name="positionText">The position as the user wrote it. It is stored in the gap reason.</param>
    /// <returns>The updated rows.</returns>
    public async Task<IReadOnlyList<PartitionRow>> SetAsync(string topic, int? partition, StartPosition to, string positionText, string by)
    {
        var settings = current.Value;
        var sources = settings.Pipeline.SourceTopics.Select(source => source.Name).ToList();
        if (!sources.Contains(topic))
            throw new PositionRefusedException($"Topic {topic} is not a source topic. Use one of: {string.Join(", ", sources.Order(StringComparer.Ordinal))}.");
        if (!(await lookup.PartitionCountsAsync().ConfigureAwait(false)).TryGetValue(topic, out var count))
            throw new PositionRefusedException($"Topic {topic} does not exist.");
        if (settings.IsKeyed(topic) && count != settings.ShardCount)
            throw new PositionRefusedException(GapMessages.PartitionMismatch(topic, settings.ShardCount, count));
        if (partition is { } given && (given < 0 || given >= count))
            throw new PositionRefusedException($"Topic {topic} has no partition {given}. Its partitions are 0 to {count - 1}.");

        var chosen = (partition is { } one ? [one] : Enumerable.Range(0, count)).Select(number => new TopicPartition(topic, number)).ToList();
        var stored = (await store.UpdateSourcesAsync([], CancellationToken.None).ConfigureAwait(false)).ToDictionary(row => row.Partition);
        var from = (await store.ReadPositionsAsync(CancellationToken.None).ConfigureAwait(false)).GroupBy(position => position.Position.Partition)
            .ToDictionary(positions => positions.Key, positions => positions.Min(position => position.Position.Next));
        List<PartitionRow> rows = [];
        foreach (var chosenPartition in chosen)
        {
            var row = stored.GetValueOrDefault(chosenPartition) ?? new PartitionRow(chosenPartition, count, 0);
            var next = settings.Numbering.Shift + await lookup.FindAsync(chosenPartition, to).ConfigureAwait(false);
            rows.Add(row.At(new PartitionPosition(chosenPartition, next, -1, 0)) with
            {
                Incarnation = row.Incarnation + 1,
                GapFrom = from.TryGetValue(chosenPartition, out var previous) ? previous : row.Next,
                GapTo = next,
                GapReason = $"{GapMessages.SetBy}{positionText} by {by}",
                GapAtMs = time.GetUtcNow().ToUnixTimeMilliseconds(),
                IsSeekRequested = true,
            });
        }

        var updated = (await store.UpdateSourcesAsync(rows, CancellationToken.None).ConfigureAwait(false)).ToHashSet();
        if (opener is not null) await opener.PollAsync().ConfigureAwait(false);
        var conflicts = rows.Where(row => !updated.Contains(row)).Select(row => row.Partition.ToString()).ToList();
        return conflicts.Count == 0
            ? rows
            : throw new PositionRefusedException(
                $"The positions of {string.Join(", ", conflicts)} were changed concurrently. Check them with \"analytics positions show\" and set them again.");
    }
}
