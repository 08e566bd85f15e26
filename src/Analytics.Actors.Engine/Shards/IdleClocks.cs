using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Engine.Stations;
using Analytics.Actors.Engine.Stations.Timers;

namespace Analytics.Actors.Engine.Shards;

/// <summary>Derives from a shard's progress how far its idle timers may fire, and up to which time it may judge the silences of devices.</summary>
internal sealed class IdleClocks(
    ShardSettings settings, ShardProgress progress, GroupClocks clocks, PartitionCursors cursors, ShardBacklog backlog, ISourceObserver[] observers)
    : IIdleClocks
{
    private readonly Dictionary<string, (GroupClock, string[])> sourcesByTopic = new(StringComparer.Ordinal);

    /// <summary>Judges the gaps in the observed sources that the shard has read past.</summary>
    public void SettleActivities(long nowMs)
    {
        foreach (var observer in observers) observer.Settle(SourceClockMs(observer.Topic, nowMs));
    }

    public bool IsObserved(TopicConfiguration deviceWindow) => FindObserver(deviceWindow) is not null;

    public ISourceObserver ObserverOf(TopicConfiguration protocol) => FindObserver(protocol)!;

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
            if (!RecordAge.IsHistory(clock.At(nowMs), nowMs) && !progress.Applied(topic).IsPastGrace(nowMs)) return false;
        }

        return true;
    }

    private long ReadRecordsUntilMs(TopicConfiguration protocol, long nowMs)
    {
        if (backlog.HasForwardedEvents || backlog.HasRefusedMessages) return long.MinValue;
        var observer = ObserverOf(protocol);
        var topic = protocol.SourceName;
        var clockMs = !settings.ReportsLogEnds ? ReadUntilMs(topic, nowMs) ?? long.MinValue : progress.Applied(topic).RecordClockMs(cursor =>
            observer.Find(cursor.Partition.Partition) is { } read && cursor.Next >= read.NextOffset
                ? read.NewestMs - WindowTimer.IdleDelayMs : 0);
        var replayedMs = progress.Imports.ReplayedUntilMs(observer, nowMs);
        if (clockMs <= replayedMs) return clockMs;
        // The end offsets predate the replay. Its newest timestamp cannot replace them while it includes records that the shard has not
        // applied.
        return HasUnappliedRecords(topic) ? long.MinValue : replayedMs;
    }

    private bool HasUnappliedRecords(string source) => backlog.Count > 0 || cursors.HasBacklog(source);

    public long IdleClockMs(string topic, long nowMs)
    {
        var (clock, upstream) = SourcesOf(topic);
        var clockMs = clock.At(nowMs);
        if (IsComplete(clock, upstream, nowMs)) return clockMs;
        // End offsets cover neither the rest of an import nor the events that other shards forward.
        if (RecordAge.IsHistory(clockMs, nowMs) || backlog.HasForwardedEvents || backlog.HasRefusedMessages) return long.MinValue;
        foreach (var source in upstream)
        {
            if (ReadUntilMs(source, nowMs) is not { } readMs || readMs < progress.Applied(source).GraceEndMs) return long.MinValue;
            clockMs = Math.Min(clockMs, readMs + WindowTimer.IdleDelayMs);
        }

        return clockMs;
    }

    public long TimerClockMs(ModuleConfiguration module, long nowMs)
    {
        var clock = clocks.Of(module);
        // A virtual time moves only after all earlier records have been applied.
        if (!settings.ReportsLogEnds) return clock.At(nowMs);
        if (!clock.IsLagging) return Math.Min(clock.RecordsAt(nowMs), module.Topics.Min(topic => IdleClockMs(topic, nowMs)));
        var mayAwaitProducers = !RecordAge.IsHistory(clock.At(nowMs), nowMs) && !ProgressOf(module).All(source => source.IsPastGrace(nowMs));
        return clock.HasAllRecords && !mayAwaitProducers ? clock.At(nowMs) : long.MinValue;
    }

    /// <summary>True if a module on this clock has timers, and producers may still deliver records that they have buffered during an outage.</summary>
    public bool AwaitsProducers(GroupClock clock, IReadOnlyList<string> modulesWithTimers, long nowMs)
    {
        foreach (var name in modulesWithTimers)
        {
            if (settings.Pipeline.Modules.GetValueOrDefault(name) is not { Enabled: true } module || clocks.Of(module) != clock) continue;
            if (ProgressOf(module).Any(source => source.IsInGrace(nowMs))) return true;
        }
        return false;
    }

    public bool IsUpToDate(ModuleConfiguration module, long nowMs)
    {
        var clock = clocks.Of(module);
        if (clock.IsLagging || Math.Abs(nowMs - clock.BacklogMs) < WindowTimers.RecheckMs) return false;
        // No clock shows the backlog of a topic that is applied on arrival.
        foreach (var topic in module.Topics)
            if (SourcesOf(topic) is { Clock.Index: 0, Sources: var sources } && Array.Exists(sources, cursors.HasBacklog)) return false;
        return true;
    }

    private IEnumerable<TopicProgress> ProgressOf(ModuleConfiguration module) =>
        module.Topics.SelectMany(topic => SourcesOf(topic).Sources).Select(progress.Applied);

    private (GroupClock Clock, string[] Sources) SourcesOf(string topic)
    {
        if (!sourcesByTopic.TryGetValue(topic, out var found))
            sourcesByTopic.Add(topic, found = (clocks.Of(settings.Pipeline.Topics[topic]), [.. settings.Pipeline.UpstreamSources([topic])]));
        return found;
    }

    // Returns the latest time at which the topic held only records that the shard has applied. Null if no such time is known.
    private long? ReadUntilMs(string source, long nowMs)
    {
        if (settings.ReportsLogEnds) return progress.Applied(source).ReadUntilMs();
        return HasUnappliedRecords(source) ? null : nowMs;
    }
}
