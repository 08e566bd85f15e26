using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Routing;
using Analytics.Actors.Core.Stations;
using Analytics.Actors.Core.Windows;

namespace Analytics.Actors.Core.Shards;

/// <summary>
/// Compares a shard's positions with the log end offsets that the brokers report, to decide up to which time the shard has read its
/// sources.
/// </summary>
/// <remarks>
/// Invariant: an outage or a takeover postpones an idle timer only to the end of its grace time. It never restarts the timer.
/// </remarks>
/// <param name="takenOverMs">The time of the shard's takeover.</param>
internal sealed class SourceProgress(
    ShardSettings settings, ShardId shard, PartitionCursors cursors, ShardBacklog backlog, ISourceObserver[] observers, long takenOverMs)
    : ISourceProgress
{
    // A replay of old records counts as running until its records are applied, and for this long after its last record has arrived.
    private const long ReplayPauseMs = 30_000;

    private readonly Dictionary<string, TopicProgress> sources =
        WatchedTopics(settings.Pipeline).ToDictionary(topic => topic, _ => new TopicProgress(takenOverMs), StringComparer.Ordinal);

    private readonly Dictionary<string, string[]> sourcesByTopic = new(StringComparer.Ordinal);

    /// <summary>
    /// Returns the Kafka topics whose end offsets the host must report, because windows that they feed close when a station is idle.
    /// </summary>
    public static IEnumerable<string> WatchedTopics(PipelineConfiguration pipeline)
    {
        var windowed = pipeline.Spans.Keys.Select(name => PipelineRules.ParseSpanName(name).Topic);
        var timed = pipeline.Topics.Values.Where(topic => topic is { Grid.IsSampled: true } or { View.HasTimers: true });
        return pipeline.UpstreamSources(windowed.Concat(timed.Select(topic => topic.Name)));
    }

    /// <summary>Records the log end offsets that were requested from the brokers at <paramref name="requestedMs"/>.</summary>
    /// <param name="ends">The end offset of a partition whose broker did not respond is <see cref="long.MaxValue"/>.</param>
    public void UpdateEndOffsets(IReadOnlyDictionary<TopicPartition, long> ends, long requestedMs, long nowMs)
    {
        var byTopic = ends.Where(end => end.Value > 0 && (settings.ReaderOf(end.Key) ?? shard) == shard).ToLookup(end => end.Key.Topic);
        foreach (var (topic, progress) in sources)
        {
            if (byTopic[topic].Any(end => end.Value == long.MaxValue)) continue;
            var ofTopic = observers.Where(observer => observer.Topic.SourceName == topic).ToList();
            var recordMs = ofTopic.Select(observer => ReplayedUntilMs(observer, nowMs)).Append(requestedMs - WindowTimer.IdleDelayMs).Min();
            // A replay's timestamp also covers the runs that arrived after the brokers had responded.
            var runEnds = ofTopic.SelectMany(UnappliedRunEnds);
            progress.Add(requestedMs, recordMs, nowMs, byTopic[topic].Select(end => (cursors.Of(end.Key), end.Value)).Concat(runEnds));
        }

        SettleActivities(nowMs);
    }

    /// <summary>Judges the gaps in the observed sources that the shard has read past.</summary>
    public void SettleActivities(long nowMs)
    {
        foreach (var observer in observers) observer.Settle(SourceClockMs(observer.Topic, nowMs));
    }

    public ISourceObserver ObserverOf(TopicConfiguration protocol) =>
        Array.Find(observers, observer => observer.Topic.Name == protocol.Name)!;

    public long SourceClockMs(TopicConfiguration protocol, long nowMs)
    {
        if (backlog.HasForwardedEvents || backlog.HasRefusedMessages) return long.MinValue;
        var observer = ObserverOf(protocol);
        var topic = protocol.SourceName;
        var clockMs = !settings.ReportsLogEnds ? ReadUntilMs(topic, nowMs) ?? long.MinValue : sources[topic].RecordClockMs(cursor =>
            observer.Find(cursor.Partition.Partition) is { } read && cursor.Next >= read.NextOffset
                ? read.NewestMs - WindowTimer.IdleDelayMs : 0);
        var replayedMs = ReplayedUntilMs(observer, nowMs);
        if (clockMs <= replayedMs) return clockMs;
        // The end offsets predate the replay. Its newest timestamp cannot replace them while it includes records that the shard has not
        // applied.
        return HasUnappliedRecords(topic) ? long.MinValue : replayedMs;
    }

    // While records with old timestamps arrive, the end offsets do not show how far the timestamps have come.
    private long ReplayedUntilMs(ISourceObserver observer, long nowMs)
    {
        var newestMs = observer.State.NewestMs;
        if (observer.ArrivedMs - newestMs <= 2 * WindowTimer.IdleDelayMs) return long.MaxValue;
        return nowMs - observer.ArrivedMs is >= 0 and < ReplayPauseMs || UnappliedRunEnds(observer).Any() ? newestMs : long.MaxValue;
    }

    private IEnumerable<(PartitionCursor Cursor, long End)> UnappliedRunEnds(ISourceObserver observer)
    {
        foreach (var read in observer.State.Partitions)
        {
            var cursor = cursors.Of(new TopicPartition(observer.Topic.SourceName, read.Partition));
            if (cursor.Incarnation == read.Incarnation && cursor.Next < read.NextOffset) yield return (cursor, read.NextOffset);
        }
    }

    private bool HasUnappliedRecords(string source) => backlog.Count > 0 || cursors.HasBacklog(source);

    public void ClockSetBack(long byMs)
    {
        foreach (var progress in sources.Values) progress.ClockSetBack(byMs);
    }

    public long IdleClockMs(string topic, long nowMs)
    {
        // End offsets do not cover the events that other shards forward.
        if (backlog.HasForwardedEvents || backlog.HasRefusedMessages) return long.MinValue;
        var clockMs = nowMs;
        foreach (var source in SourcesOf(topic))
        {
            if (ReadUntilMs(source, nowMs) is not { } readMs || readMs < sources[source].GraceEndMs) return long.MinValue;
            clockMs = Math.Min(clockMs, readMs + WindowTimer.IdleDelayMs);
        }

        return clockMs;
    }

    private string[] SourcesOf(string topic)
    {
        if (!sourcesByTopic.TryGetValue(topic, out var found))
            sourcesByTopic.Add(topic, found = [.. settings.Pipeline.UpstreamSources([topic])]);
        return found;
    }

    // Returns the latest time at which the topic held only records that the shard has applied. Null if no such time is known.
    private long? ReadUntilMs(string source, long nowMs)
    {
        if (cursors.Warming.Delays(source)) return null;
        if (settings.ReportsLogEnds) return sources[source].ReadUntilMs();
        return HasUnappliedRecords(source) ? null : nowMs;
    }
}
