namespace Analytics.Actors.Engine.Stations.Timers;

/// <summary>The wake-up timer of one station.</summary>
internal sealed class StationTimer(string station, StationTimers queue)
{
    public string Station => station;

    public StationTimers Queue => queue;

    /// <summary>The station's timer on another clock.</summary>
    public StationTimer? Next { get; set; }

    /// <summary>The due time, in ms; null if the timer is not set.</summary>
    public long? DueMs { get; set; }

    /// <summary>The time of the timer's earliest queue entry, in ms; null if it has no entry.</summary>
    public long? QueuedMs { get; set; }

    /// <summary>
    /// The time of a later queue entry, in ms, left from before the timer moved earlier. It is reused after the earlier entry is dequeued.
    /// </summary>
    public long? LaterMs { get; set; }
}

/// <summary>The timer queue for all stations of one shard, including passivated ones.</summary>
/// <remarks>A postponed timer keeps its queue entry and is re-evaluated when that entry is due. A timer that moves with every record
/// therefore has only one entry. A timer that repeatedly moves earlier and back, as charging orders cause under a daily interval, reuses
/// its later entry.</remarks>
internal sealed class StationTimers
{
    private readonly Dictionary<string, StationTimer> timers = new(StringComparer.Ordinal);
    private readonly PriorityQueue<StationTimer, long> queue = new();

    /// <summary>True for a queue of <see cref="WaitingTimers"/>.</summary>
    public bool AwaitsSources { get; init; }

    /// <summary>A lower bound for the next due time, in ms; null if the queue is empty.</summary>
    public long? NextDueMs => queue.TryPeek(out _, out var dueMs) ? dueMs : null;

    /// <summary>The number of queue entries, which stays close to the number of timers.</summary>
    public int QueuedCount => queue.Count;

    public StationTimer? Find(string station) => timers.GetValueOrDefault(station);

    public StationTimer Of(string station) => Find(station) ?? new StationTimer(station, this);

    public IEnumerable<string> StationsDueBy(long untilMs) => timers.Values.Where(timer => timer.DueMs <= untilMs).Select(timer => timer.Station);

    public void Set(StationTimer timer, long dueMs)
    {
        timer.DueMs = dueMs;
        if (timer.QueuedMs <= dueMs) return;
        timer.LaterMs ??= timer.QueuedMs;
        timer.QueuedMs = dueMs;
        queue.Enqueue(timer, dueMs);
        timers[timer.Station] = timer;
    }

    /// <summary>Brings all timers forward, after the clock was set back by this much.</summary>
    public void MoveBack(long byMs)
    {
        queue.Clear();
        foreach (var timer in timers.Values)
        {
            timer.DueMs -= byMs;
            timer.QueuedMs -= byMs;
            timer.LaterMs = null;
            queue.Enqueue(timer, timer.QueuedMs!.Value);
        }
    }

    /// <summary>Returns the next station whose timer is due, and clears that timer. Returns null if no timer is due.</summary>
    public string? TakeDue(long nowMs)
    {
        if (FirstDue(nowMs) is not { } timer) return null;
        timer.DueMs = null;
        Dequeue();
        return timer.Station;
    }

    /// <summary>Returns the timer that has been due for the longest time, or null if no timer is due.</summary>
    public StationTimer? FirstDue(long nowMs)
    {
        while (queue.TryPeek(out var timer, out var queuedMs) && queuedMs <= nowMs)
        {
            if (timer.QueuedMs == queuedMs && timer.DueMs == queuedMs) return timer;
            Dequeue();
        }

        return null;
    }

    private void Dequeue()
    {
        // Skip an obsolete entry, left by a timer that moved earlier.
        if (!queue.TryDequeue(out var timer, out var queuedMs) || timer.QueuedMs != queuedMs) return;
        timer.QueuedMs = timer.LaterMs;
        timer.LaterMs = null;
        if (timer.DueMs is { } dueMs) Set(timer, dueMs);
        else if (timer.QueuedMs is null) timers.Remove(timer.Station);
    }
}
