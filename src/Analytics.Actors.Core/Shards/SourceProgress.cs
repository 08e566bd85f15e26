using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Routing;
using Analytics.Actors.Core.Stations;

namespace Analytics.Actors.Core.Shards;

/// <summary>Compares a shard's positions with the log end offsets that the brokers report, to decide whether the shard has caught up.</summary>
/// <param name="takenOverMs">The time of the shard's takeover.</param>
internal sealed class SourceProgress(ShardSettings settings, ShardId shard, PartitionCursors logs, ShardBacklog backlog, long takenOverMs) : ISourceProgress
{
    // End offsets are requested every two seconds. A longer gap between two responses indicates a broker outage.
    private const long OutageMs = 4_500;

    // The latest end offsets, and the topics that the shard has read up to those offsets.
    private (IReadOnlyDictionary<TopicPartition, long> Ends, long RequestedMs)? latest;
    private readonly HashSet<string> readToEnd = new(StringComparer.Ordinal);

    public long ReadableSinceMs { get; private set; } = takenOverMs;

    /// <summary>Returns the Kafka topics whose end offsets the host must report, because their windows close when a station is idle.</summary>
    public static IEnumerable<string> WatchedTopics(PipelineConfiguration pipeline) =>
        pipeline.Spans.Keys.Select(name => pipeline.Topics[PipelineRules.ParseSpanName(name).Topic])
            .Concat(pipeline.Topics.Values.Where(topic => topic.Grid is { IsSampled: true }))
            .Select(topic => topic.SourceName).Distinct(StringComparer.Ordinal);

    /// <summary>Records the log end offsets that were requested from the brokers at <paramref name="requestedMs"/>.</summary>
    public void UpdateEndOffsets(IReadOnlyDictionary<TopicPartition, long> ends, long requestedMs)
    {
        // After an outage, producers need time to deliver the records that they buffered.
        if (requestedMs - (latest?.RequestedMs ?? 0) > OutageMs) ReadableSinceMs = Math.Max(ReadableSinceMs, requestedMs);
        latest = (ends, requestedMs);
        readToEnd.Clear();
    }

    public void ClockSetBack(long nowMs) => ReadableSinceMs = Math.Min(ReadableSinceMs, nowMs);

    public bool HasRead(string topic, long timeMs)
    {
        // A buffered record or a refused message of another shard may belong to this topic.
        if (backlog.Fullness >= 1 || backlog.Count > 0 || backlog.HasRefusedMessages) return false;
        topic = settings.Pipeline.Topics.GetValueOrDefault(topic)?.SourceName ?? topic;
        if (logs.Warming.Delays(topic)) return false;
        if (!settings.ReportsLogEnds) return !logs.HasBacklog(topic);
        if (latest is not var (ends, requestedMs) || requestedMs < timeMs) return false;
        // Positions only increase, so a topic stays read to its end until new end offsets arrive.
        if (readToEnd.Contains(topic)) return true;
        foreach (var (partition, end) in ends)
        {
            if (partition.Topic == topic && (settings.ReaderOf(partition) ?? shard) == shard && !(logs.Of(partition).Next >= end) && end > 0) return false;
        }

        return readToEnd.Add(topic);
    }
}
