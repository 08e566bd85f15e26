using Analytics.Actors.Core;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Routing;

namespace Analytics.Actors.Engine.Progress;

/// <summary>
/// Owns what a shard knows about its sources: the end offsets, the contact to the brokers, and running imports. The merges compare the end offsets with
/// the received positions. Idle timers and the detection of silences compare them with the applied positions.
/// </summary>
internal sealed class ShardProgress(
    ShardSettings settings, ShardId shard, GroupClocks clocks, PartitionCursors cursors, ISourceObserver[] observers, long takenOverMs)
{
    private readonly Dictionary<TopicPartition, InputProgress> received = [];

    private readonly Dictionary<string, TopicProgress> applied =
        WatchedTopics(settings.Pipeline).ToDictionary(topic => topic, _ => new TopicProgress(takenOverMs), StringComparer.Ordinal);

    public BrokerContact Brokers { get; } = new();

    public ImportDetector Imports { get; } = new(cursors, clocks.All.Length);

    /// <inheritdoc cref="LogEnds.IsAligning"/>
    public bool IsAligning { get; private set; }

    /// <summary>Returns the Kafka topics that feed modules, which may set timers, or windows that close when a station is idle.</summary>
    public static IEnumerable<string> WatchedTopics(PipelineConfiguration pipeline)
    {
        var read = pipeline.Modules.Values.Where(module => module.Enabled).SelectMany(module => module.Topics);
        var timed = pipeline.Topics.Values.Where(topic => topic is { Grid.IsSampled: true } or { View.HasTimers: true });
        return pipeline.UpstreamSources(read.Concat(timed.Select(topic => topic.Name)));
    }

    public InputProgress Received(TopicPartition partition)
    {
        if (!received.TryGetValue(partition, out var progress)) received.Add(partition, progress = new InputProgress());
        return progress;
    }

    /// <param name="topic">One of the <see cref="WatchedTopics"/>.</param>
    public TopicProgress Applied(string topic) => applied[topic];

    /// <summary>Returns the sum of the known end offsets in the partitions of a merged topic that the shard reads.</summary>
    public long SumOfEnds(string topic) => received.Where(pair => pair.Key.Topic == topic).Sum(pair => pair.Value.Last?.Next ?? 0);

    public void Close(TopicPartition partition) => received.Remove(partition);

    /// <summary>Records the reported end offsets for the merges. Returns the partitions of the report that the shard merges by time.</summary>
    public List<TopicPartition> UpdateReceived(LogEnds ends)
    {
        var merged = ends.Offsets.Keys
            .Where(partition => IsRead(partition) && clocks.Groups?.OfSource(partition.Topic) is not null && !ends.Unread.Contains(partition.Topic)).ToList();
        foreach (var partition in merged)
            if (ends.Offsets[partition] is var end and not LogEnds.Unknown) Received(partition).Add(new InputEnd(end, ends.AskedMs));
        IsAligning = ends.IsAligning;
        if (ends.HasResponse) Brokers.Responded(ends.AskedMs);
        return merged;
    }

    /// <summary>Takes a periodic report of end offsets, for the idle timers.</summary>
    public void UpdateApplied(LogEnds ends, long nowMs)
    {
        var byTopic = ends.Offsets.Where(end => end.Value > 0 && IsRead(end.Key)).ToLookup(end => end.Key.Topic);
        foreach (var (topic, progress) in applied)
        {
            if (byTopic[topic].Any(end => end.Value == LogEnds.Unknown)) continue;
            var ofTopic = observers.Where(observer => observer.Topic.SourceName == topic).ToList();
            var recordMs = ofTopic.Select(observer => Imports.ReplayedUntilMs(observer, nowMs)).Append(ends.AskedMs - WindowTimer.IdleDelayMs).Min();
            // A replay's timestamp also covers the runs that arrived after the brokers had responded.
            var runEnds = ofTopic.SelectMany(Imports.UnappliedRunEnds);
            progress.Add(ends.AskedMs, recordMs, nowMs, byTopic[topic].Select(end => (cursors.Of(end.Key), end.Value)).Concat(runEnds));
        }
    }

    public void ClockSetBack(long byMs, long nowMs)
    {
        Brokers.ClockSetBack(byMs);
        foreach (var progress in received.Values) progress.ClockSetBack(nowMs);
        foreach (var progress in applied.Values) progress.ClockSetBack(byMs);
    }

    private bool IsRead(TopicPartition partition) => (settings.ReaderOf(partition) ?? shard) == shard;
}
