using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Engine.Stations.Timers;

/// <summary>
/// Holds the timers of one shard that are due, but must wait until the shard has read their sources. There is one queue for each topic, so a
/// check costs the same for any number of waiting stations.
/// </summary>
internal sealed class WaitingTimers(IIdleClocks idleClocks)
{
    private readonly List<TopicQueue> queues = [];

    /// <summary>The node's time at which the progress of the sources is checked again, or null if no timer waits.</summary>
    public long? CheckDueMs { get; private set; }

    /// <summary>Returns the queue in which a due timer must wait. Returns null if the shard has read the topic's sources up to the due time.</summary>
    /// <param name="clock">The clock on which the timer is due.</param>
    /// <param name="isDevice">True if the topic is that of a device window.</param>
    public StationTimers? QueueFor(GroupClock clock, TopicConfiguration topic, bool isDevice, long dueMs, long nowMs)
    {
        if (dueMs <= ReadUntilMs(topic, isDevice, nowMs)) return null;
        CheckDueMs ??= nowMs + WindowTimers.RecheckMs;
        foreach (var queue in queues)
            if (queue.Clock == clock && queue.Topic.Name == topic.Name) return queue.Timers;
        queues.Add(new TopicQueue(clock, topic, isDevice, new StationTimers { AwaitsSources = true }));
        return queues[^1].Timers;
    }

    /// <summary>Returns the stations that have a waiting timer on a clock.</summary>
    public IEnumerable<string> StationsOn(GroupClock clock) =>
        queues.Where(queue => queue.Clock == clock).SelectMany(queue => queue.Timers.StationsDueBy(long.MaxValue));

    /// <summary>Removes the timers whose sources the shard has read far enough, and passes each with its station and due time.</summary>
    public void Release(Action<GroupClock, string, long> released, long nowMs)
    {
        CheckDueMs = null;
        foreach (var queue in queues)
        {
            if (queue.Timers.QueuedCount > 0) queue.Release(ReadUntilMs(queue.Topic, queue.IsDevice, nowMs), released);
            if (queue.Timers.QueuedCount > 0) CheckDueMs = nowMs + WindowTimers.RecheckMs;
        }
    }

    /// <summary>Removes all timers, regardless of their sources.</summary>
    public void ReleaseAll(Action<GroupClock, string, long> released)
    {
        CheckDueMs = null;
        foreach (var queue in queues) queue.Release(long.MaxValue, released);
    }

    private long ReadUntilMs(TopicConfiguration topic, bool isDevice, long nowMs) =>
        isDevice ? idleClocks.SourceClockMs(topic, nowMs) : idleClocks.IdleClockMs(topic.Name, nowMs);

    private sealed record TopicQueue(GroupClock Clock, TopicConfiguration Topic, bool IsDevice, StationTimers Timers)
    {
        public void Release(long untilMs, Action<GroupClock, string, long> released)
        {
            while (Timers.FirstDue(untilMs) is { DueMs: { } dueMs }) released(Clock, Timers.TakeDue(untilMs)!, dueMs);
        }
    }
}
