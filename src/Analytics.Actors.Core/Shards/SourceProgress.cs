using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Routing;
using Analytics.Actors.Core.Stations;
using Analytics.Actors.Core.Times;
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
    ShardSettings settings, ShardId shard, GroupClocks clocks, PartitionCursors cursors, ShardBacklog backlog, ISourceObserver[] observers, long takenOverMs)
    : ISourceProgress
{
    private readonly Dictionary<string, TopicProgress> sources =
        WatchedTopics(settings.Pipeline).ToDictionary(topic => topic, _ => new TopicProgress(takenOverMs), StringComparer.Ordinal);

    private readonly Dictionary<string, (GroupClock, string[])> sourcesByTopic = new(StringComparer.Ordinal);

    /// <summary>
    /// Returns the Kafka topics that feed windows which close when a station is idle.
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

    public bool IsObserved(TopicConfiguration deviceWindow) => FindObserver(deviceWindow) is not null;

    public ISourceObserver ObserverOf(TopicConfiguration protocol) => FindObserver(protocol)!;

    /// <summary>True while records with old timestamps arrive.</summary>
    public bool IsReplaying(ISourceObserver observer, long nowMs) => ReplayedUntilMs(observer, nowMs) != long.MaxValue;

    public long SourceClockMs(TopicConfiguration protocol, long nowMs)
    {
        var clock = clocks.Of(protocol);
        var clockMs = clock.At(nowMs);
        return IsComplete(clock, [protocol.SourceName], nowMs) ? clockMs : Math.Min(clockMs, ReadRecordsUntilMs(protocol, nowMs));
    }

    private ISourceObserver? FindObserver(TopicConfiguration deviceWindow)
    {
        foreach (var observer in observers)
            if (observer.Topic.Name == deviceWindow.Name) return observer;
        return null;
    }

    // During a grace time, producers may still deliver recent records that the merge knows nothing about.
    private bool IsComplete(GroupClock clock, ReadOnlySpan<string> topics, long nowMs)
    {
        if (!clock.IsComplete) return false;
        foreach (var topic in topics)
        {
            if (clocks.Groups!.OfSource(topic) is null) return false;
            if (nowMs - clock.At(nowMs) <= GroupClock.DeliveryMaxMs && !sources[topic].IsPastGrace(nowMs)) return false;
        }

        return true;
    }

    private long ReadRecordsUntilMs(TopicConfiguration protocol, long nowMs)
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
        return nowMs - observer.ArrivedMs is >= 0 and < GroupClock.ImportPauseMs || UnappliedRunEnds(observer).Any() ? newestMs : long.MaxValue;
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
        var (clock, upstream) = SourcesOf(topic);
        var clockMs = clock.At(nowMs);
        if (IsComplete(clock, upstream, nowMs)) return clockMs;
        // End offsets cover neither the rest of an import nor the events that other shards forward.
        if (nowMs - clockMs > GroupClock.DeliveryMaxMs || backlog.HasForwardedEvents || backlog.HasRefusedMessages) return long.MinValue;
        foreach (var source in upstream)
        {
            if (ReadUntilMs(source, nowMs) is not { } readMs || readMs < sources[source].GraceEndMs) return long.MinValue;
            clockMs = Math.Min(clockMs, readMs + WindowTimer.IdleDelayMs);
        }

        return clockMs;
    }

    private (GroupClock Clock, string[] Sources) SourcesOf(string topic)
    {
        if (!sourcesByTopic.TryGetValue(topic, out var found))
            sourcesByTopic.Add(topic, found = (clocks.Of(settings.Pipeline.Topics[topic]), [.. settings.Pipeline.UpstreamSources([topic])]));
        return found;
    }

    // Returns the latest time at which the topic held only records that the shard has applied. Null if no such time is known.
    private long? ReadUntilMs(string source, long nowMs)
    {
        if (settings.ReportsLogEnds) return sources[source].ReadUntilMs();
        return HasUnappliedRecords(source) ? null : nowMs;
    }
}
