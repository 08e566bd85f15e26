using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Engine.Stations.Timers;

/// <summary>
/// Holds the timers of one shard that are due, but must wait until the shard has read their sources. There is one queue for each topic or module, so a
/// check costs the same for any number of waiting stations.
/// </summary>
internal sealed class WaitingTimers(IIdleClocks idleClocks, Predicate<ModuleConfiguration> awaitsReceivers)
{
    private readonly OrderedDictionary<(GroupClock Clock, string Name), SourceQueue> queues = [];

    /// <summary>The node's time at which the progress of the sources is checked again, or null if no timer waits.</summary>
    public long? CheckDueMs { get; private set; }

    /// <summary>Returns the queue in which a due timer must wait. Returns null if the shard has read the topic's sources up to the due time.</summary>
    /// <param name="clock">The clock on which the timer is due.</param>
    /// <param name="isDevice">True if the topic is that of a device window.</param>
    public StationTimers? QueueFor(GroupClock clock, TopicConfiguration topic, bool isDevice, long dueMs, long nowMs)
    {
        if (!queues.TryGetValue((clock, topic.Name), out var queue)) queues.Add((clock, topic.Name), queue = QueueOf(clock, topic, isDevice));
        return Await(queue, dueMs, nowMs);
    }

    /// <summary>Like the method for a topic, but for the timers that a module has set.</summary>
    public StationTimers? QueueFor(GroupClock clock, ModuleConfiguration module, long dueMs, long nowMs)
    {
        // No topic has a space in its name.
        var name = $"module {module.Name}";
        if (!queues.TryGetValue((clock, name), out var queue)) queues.Add((clock, name), queue = QueueOf(clock, module));
        return Await(queue, dueMs, nowMs);
    }

    /// <summary>Returns the stations that have a waiting timer on a clock.</summary>
    public IEnumerable<string> StationsOn(GroupClock clock) =>
        queues.Values.Where(queue => queue.Clock == clock).SelectMany(queue => queue.Timers.StationsDueBy(long.MaxValue));

    /// <summary>Returns the due time of the first waiting timer that a module has set on a clock, or null.</summary>
    public long? FirstOfModules(GroupClock clock)
    {
        long? firstMs = null;
        foreach (var queue in queues.Values)
            if (queue.Clock == clock && queue.IsOfModule) firstMs = DueTimes.Earlier(firstMs, queue.Timers.FirstDue(long.MaxValue)?.DueMs);
        return firstMs;
    }

    /// <summary>Removes the timers whose sources the shard has read far enough, and passes each with its station and due time.</summary>
    public void Release(Action<GroupClock, string, long> released, long nowMs)
    {
        CheckDueMs = null;
        foreach (var queue in queues.Values)
        {
            if (queue.Timers.QueuedCount > 0) queue.Release(queue.ReadUntilMs(nowMs), released);
            if (queue.Timers.QueuedCount > 0) CheckDueMs = nowMs + WindowTimers.RecheckMs;
        }
    }

    /// <summary>Removes all timers, regardless of their sources.</summary>
    public void ReleaseAll(Action<GroupClock, string, long> released)
    {
        CheckDueMs = null;
        foreach (var queue in queues.Values) queue.Release(long.MaxValue, released);
    }

    private SourceQueue QueueOf(GroupClock clock, TopicConfiguration topic, bool isDevice) =>
        new(clock, nowMs => isDevice ? idleClocks.SourceClockMs(topic, nowMs) : idleClocks.IdleClockMs(topic.Name, nowMs));

    // In a backlog, the merge waits for the receivers, and keeps the timers in their order.
    private SourceQueue QueueOf(GroupClock clock, ModuleConfiguration module) =>
        new(clock, nowMs => !clock.IsLagging && awaitsReceivers(module) ? long.MinValue : idleClocks.TimerClockMs(module, nowMs)) { IsOfModule = true };

    private StationTimers? Await(SourceQueue queue, long dueMs, long nowMs)
    {
        if (dueMs <= queue.ReadUntilMs(nowMs)) return null;
        CheckDueMs ??= nowMs + WindowTimers.RecheckMs;
        return queue.Timers;
    }

    private sealed record SourceQueue(GroupClock Clock, Func<long, long> ReadUntilMs)
    {
        public StationTimers Timers { get; } = new() { AwaitsSources = true };

        public bool IsOfModule { get; init; }

        public void Release(long untilMs, Action<GroupClock, string, long> released)
        {
            while (Timers.FirstDue(untilMs) is { DueMs: { } dueMs }) released(Clock, Timers.TakeDue(untilMs)!, dueMs);
        }
    }
}
