using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Routing;
using Analytics.Actors.Core.Stations;
using Analytics.Actors.Core.Windows.Items;

namespace Analytics.Actors.Core.Shards;

/// <summary>Compares a shard's positions with the log end offsets that the brokers report, to decide up to which time the shard has read its sources.</summary>
/// <remarks>Invariant: an outage or a takeover postpones an idle timer only to the end of its grace time. It never restarts the timer.</remarks>
/// <param name="takenOverMs">The time of the shard's takeover.</param>
internal sealed class SourceProgress(ShardSettings settings, ShardId shard, PartitionCursors cursors, ShardBacklog backlog, long takenOverMs) : ISourceProgress
{
    // End offsets are requested every two seconds. A longer gap between two responses indicates a broker outage.
    private const long OutageMs = 4_500;

    // After an outage, producers must reconnect and deliver the records that they buffered. They get as long as the outage lasted, within these bounds.
    private const long GraceMinMs = SpanWindow.IdleMs;
    private const long GraceMaxMs = 30_000;

    private readonly Dictionary<string, TopicProgress> sources =
        WatchedTopics(settings.Pipeline).ToDictionary(topic => topic, _ => new TopicProgress(), StringComparer.Ordinal);

    private readonly Dictionary<string, string[]> sourcesByTopic = new(StringComparer.Ordinal);
    private long lastRequestMs = takenOverMs;
    private long graceEndMs = takenOverMs + GraceMinMs;

    /// <summary>Returns the Kafka topics whose end offsets the host must report, because windows that they feed close when a station is idle.</summary>
    public static IEnumerable<string> WatchedTopics(PipelineConfiguration pipeline)
    {
        var windowed = pipeline.Spans.Keys.Select(name => PipelineRules.ParseSpanName(name).Topic);
        var sampled = pipeline.Topics.Values.Where(topic => topic.Grid is { IsSampled: true }).Select(topic => topic.Name);
        return pipeline.UpstreamSources(windowed.Concat(sampled));
    }

    /// <summary>Records the log end offsets that were requested from the brokers at <paramref name="requestedMs"/>.</summary>
    public void UpdateEndOffsets(IReadOnlyDictionary<TopicPartition, long> ends, long requestedMs)
    {
        var gapMs = requestedMs - lastRequestMs;
        if (gapMs > OutageMs) graceEndMs = Math.Max(graceEndMs, requestedMs + Math.Clamp(gapMs, GraceMinMs, GraceMaxMs));
        lastRequestMs = requestedMs;

        foreach (var source in sources.Values) source.BeginResponse(requestedMs);
        foreach (var (partition, end) in ends)
        {
            var isRead = (settings.ReaderOf(partition) ?? shard) == shard;
            if (isRead && end > 0) sources.GetValueOrDefault(partition.Topic)?.AddEnd(cursors.Of(partition), end);
        }
    }

    public void ClockSetBack(long byMs)
    {
        lastRequestMs -= byMs;
        graceEndMs -= byMs;
        foreach (var source in sources.Values) source.Clear();
    }

    public long IdleClockMs(string topic, long nowMs)
    {
        // End offsets do not cover the events that other shards forward.
        if (backlog.HasForwardedEvents || backlog.HasRefusedMessages) return long.MinValue;
        var clockMs = nowMs;
        foreach (var source in SourcesOf(topic))
        {
            if (ReadUntilMs(source, nowMs) is not { } readMs) return long.MinValue;
            clockMs = Math.Min(clockMs, readMs + SpanWindow.IdleMs);
        }

        return clockMs >= graceEndMs ? clockMs : long.MinValue;
    }

    private string[] SourcesOf(string topic)
    {
        if (!sourcesByTopic.TryGetValue(topic, out var found)) sourcesByTopic.Add(topic, found = [.. settings.Pipeline.UpstreamSources([topic])]);
        return found;
    }

    // Returns the latest time at which the topic held only records that the shard has applied. Null if no such time is known.
    private long? ReadUntilMs(string source, long nowMs)
    {
        if (cursors.Warming.Delays(source)) return null;
        if (settings.ReportsLogEnds) return sources[source].ReadUntilMs();
        return backlog.Count > 0 || cursors.HasBacklog(source) ? null : nowMs;
    }

    // A shard with a steady lag never reaches the newest end offsets, so the oldest ones that it has not reached are kept too.
    private sealed class TopicProgress
    {
        private EndOffsets? oldest, newest;
        private long? readUntilMs;

        public void BeginResponse(long requestedMs)
        {
            ReadUntilMs();
            oldest ??= newest;
            newest = new EndOffsets(requestedMs);
        }

        public void AddEnd(PartitionCursor cursor, long end) => newest!.Unread.Push((cursor, end));

        public long? ReadUntilMs()
        {
            if (oldest?.AreReached() == true)
            {
                readUntilMs = oldest.RequestedMs;
                oldest = null;
            }

            if (newest?.AreReached() == true)
            {
                readUntilMs = newest.RequestedMs;
                oldest = newest = null;
            }

            return readUntilMs;
        }

        public void Clear()
        {
            oldest = newest = null;
            readUntilMs = null;
        }
    }

    private sealed record EndOffsets(long RequestedMs)
    {
        public Stack<(PartitionCursor Cursor, long End)> Unread { get; } = new();

        public bool AreReached()
        {
            while (Unread.TryPeek(out var next) && next.Cursor.Next >= next.End) Unread.Pop();
            return Unread.Count == 0;
        }
    }
}
