using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Positions;
using Analytics.Actors.Kafka;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Node.Hosting.Consuming;

/// <summary>
/// Records a <see cref="TopicStart"/> before a node becomes ready or a configuration version takes effect, and derives the first offset of each
/// partition from it. A record that is produced after that moment is consumed even if its partition opens much later, or on another node.
/// </summary>
internal sealed class TopicStarts(ICheckpointStore store, PositionLookup lookup, Action<string> warn, TimeProvider time)
{
    /// <summary>Queries the brokers for the current state of the topics. The result marks whatever the brokers do not report as unknown.</summary>
    public async Task<Dictionary<string, TopicStart>> ObserveAsync(IReadOnlyCollection<string> topics)
    {
        var unknown = new TopicStart(time.GetUtcNow().ToUnixTimeMilliseconds(), "", null);
        var starts = topics.ToDictionary(topic => topic, _ => unknown, StringComparer.Ordinal);
        if (topics.Count == 0) return starts;
        try
        {
            var counts = await lookup.PartitionCountsAsync().ConfigureAwait(false);
            foreach (var missing in await lookup.MissingAsync([.. topics.Where(topic => !counts.ContainsKey(topic))]).ConfigureAwait(false))
                starts[missing] = unknown with { Ends = [] };
            var existing = topics.Where(counts.ContainsKey).ToList();
            if (existing.Count == 0) return starts;
            var ids = await lookup.TopicIdsAsync(existing).ConfigureAwait(false);
            var logs = await lookup.ReadAsync(existing.SelectMany(Partitions).ToDictionary(partition => partition, _ => (long?)null)).ConfigureAwait(false);
            foreach (var topic in existing)
            {
                var ends = Partitions(topic).Select(partition => logs.GetValueOrDefault(partition)?.Log.High).ToList();
                starts[topic] = unknown with { TopicId = ids.GetValueOrDefault(topic, ""), Ends = ends };
            }

            IEnumerable<TopicPartition> Partitions(string topic) => Enumerable.Range(0, counts[topic]).Select(number => new TopicPartition(topic, number));
        }
        catch (BrokerUnavailableException)
        {
            // The time alone still defines the start, and the health check reports the outage.
        }

        return starts;
    }

    /// <summary>Returns the stored starts of the topics. A topic without one gets its current state.</summary>
    public async Task<Dictionary<string, TopicStart>> PinAsync(IReadOnlyCollection<string> topics, CancellationToken cancellation)
    {
        var starts = await ObserveAsync(topics).ConfigureAwait(false);
        var unpinned = starts.ToDictionary(start => start.Value.ToRule(start.Key).Name, start => start.Key, StringComparer.Ordinal);
        // The store pins nothing if one of the rules already has another value.
        while (unpinned.Count > 0)
        {
            var stored = await store.PinRulesAsync([.. unpinned.Values.Select(topic => starts[topic].ToRule(topic))], cancellation).ConfigureAwait(false);
            if (stored.Count == 0) break;
            foreach (var rule in stored)
            {
                starts[unpinned[rule.Name]] = TopicStart.FromRule(rule.Stored);
                unpinned.Remove(rule.Name);
            }
        }

        return starts;
    }

    /// <summary>Returns the first offset to consume in a partition that has no position yet.</summary>
    public async Task<long> FirstOffsetAsync(TopicPartition partition, StartPosition position, TopicStart? start, LogRange log, GroupOffsets groups)
    {
        if (position.Kind == StartKind.Latest) return await LatestAsync(partition, start, log).ConfigureAwait(false);
        if (position.Kind != StartKind.Group) return await lookup.FindAsync(partition, position, log).ConfigureAwait(false);
        if (!groups.Offsets.TryGetValue(partition, out var found))
            throw new BrokerUnavailableException($"Cannot fetch the offset of consumer group {position.Group} for {partition}.");
        // The group has processed everything before its offset, even if it has continued since the start.
        if (found <= log.High) return found.Value;
        // The library also reads uncommitted records, so its offset can be inside an open transaction.
        if (found is not null && found <= await lookup.HighWatermarkAsync(partition).ConfigureAwait(false))
            throw new BrokerUnavailableException($"The committed offset {found} of {partition} is inside an open transaction.");
        return await FallbackAsync(partition, position, start, log, found).ConfigureAwait(false);
    }

    private async Task<long> FallbackAsync(TopicPartition partition, StartPosition position, TopicStart? start, LogRange log, long? beyondEnd)
    {
        var isLatest = position.Fallback == StartKind.Latest;
        var first = isLatest ? await LatestAsync(partition, start, log).ConfigureAwait(false) : log.Low;
        if (log.Low == log.High && beyondEnd is null) return first;
        var cause = beyondEnd is null ? $"Consumer groups {position.Group} and {position.Group}-{partition.Topic} have no committed offset for {partition}"
            : $"The committed offset {beyondEnd} of the old consumer group is beyond the end of {partition}, which is {log.High}";
        warn($"{cause}. Starting at the {(isLatest ? "latest" : "earliest")} offset, {first}, according to \"startFallback\". "
            + "To start elsewhere, run \"analytics positions set\".");
        return first;
    }

    private async Task<long> LatestAsync(TopicPartition partition, TopicStart? start, LogRange log)
    {
        if (start is null) return log.High;
        if (start.EndOf(partition.Partition) is { } end)
        {
            if (end <= log.High) return end;
            warn($"Partition {partition} ended at offset {end} when consumption of its topic began, but now ends at {log.High}. "
                + $"Its log was truncated or replaced, so all its records are consumed, beginning at offset {log.Low}.");
            return log.Low;
        }

        // Timestamps in seconds are rounded down.
        var sinceMs = start.AtMs - start.AtMs % 1_000;
        var (offset, isExact) = await lookup.FindTimeAsync(partition, sinceMs).ConfigureAwait(false);
        var late = $"Partition {partition} was unavailable when consumption of its topic began at {RecordTimestamp.Format(sinceMs)}.";
        if (!isExact)
        {
            warn($"{late} Its timestamps are missing or have mixed units, so older records may be consumed too, beginning at offset {offset}.");
        }
        else if (offset > log.Low)
        {
            warn($"{late} The records before offset {offset} have earlier timestamps and are skipped. "
                + "If some of them were produced later, rewind the partition with \"analytics positions set\".");
        }

        return offset;
    }
}
