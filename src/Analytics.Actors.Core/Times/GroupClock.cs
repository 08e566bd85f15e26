namespace Analytics.Actors.Core.Times;

/// <summary>
/// The time for the windows, timers and module inputs of one group of related topics in one shard. It is the node's time while the group is up to
/// date. In a backlog, it follows the records, as the virtual time of an offline run does.
/// </summary>
/// <remarks>Invariant: the clock goes back only with the node's clock. A record that is older than the clock has arrived late.</remarks>
/// <param name="index">The position among the clocks of the shard. Clock 0 belongs to no group and always has the node's time.</param>
internal sealed class GroupClock(int index)
{
    /// <summary>A record or a clock that is at most this far behind the node's time is live.</summary>
    public const long LiveMs = 5_000;

    /// <summary>The default delivery.timeout.ms of Kafka producers. A record that takes longer to arrive belongs to an import.</summary>
    public const long DeliveryMaxMs = 120_000;

    /// <summary>How long the clock runs without contact to the brokers. Then it stops, because a backlog may be building up.</summary>
    public const long LeaseMs = 10_000;

    /// <summary>An import counts as running for this long after its last record.</summary>
    public const long ImportPauseMs = 30_000;

    private long steppedMs;

    public int Index => index;

    /// <summary>The time that the clock does not pass. It is 0 until a group without a stored time has found its position.</summary>
    public long LimitMs { get; private set; } = index == 0 ? long.MaxValue : 0;

    /// <summary>True if the clock is more than <see cref="LiveMs"/> behind. Only the group's merge then fires its timers.</summary>
    public bool IsLagging { get; private set; } = index > 0;

    /// <summary>True from the takeover until the clock first moves.</summary>
    public bool IsStarting { get; private set; } = index > 0;

    /// <summary>True if the clock lags and the shard has applied all older records, so a station without records is really idle.</summary>
    public bool IsComplete
    {
        get => field && IsLagging;
        set;
    }

    /// <summary>Replaces the time while a timer fires or a call returns in a backlog, which other stations have already passed.</summary>
    public long? PinnedMs { get; set; }

    /// <summary>True while the merge fires a timer.</summary>
    public bool IsFiring { get; set; }

    /// <summary>The time of the last record, timer or module input, from which the next owner of the shard continues.</summary>
    public long StoredMs { get; set; }

    /// <summary>The node's time at which the group last worked on a backlog, or 0.</summary>
    public long BacklogMs { get; set; }

    /// <summary>The clock's time at the first record of the current backlog, or 0 if there is no backlog.</summary>
    public long BacklogFromMs { get; set; }

    /// <summary>The key of the last record or timer that the merge has applied in order.</summary>
    public OrderKey Position { get; private set; }

    public long At(long nowMs) => PinnedMs ?? (LimitMs == 0 ? nowMs : Math.Min(nowMs, LimitMs));

    /// <summary>Returns the time for a change of state. The next owner of the shard does not continue from an earlier time.</summary>
    public long Use(long nowMs)
    {
        var timeMs = At(nowMs);
        StoredMs = Math.Max(StoredMs, Math.Min(timeMs, LimitMs));
        return timeMs;
    }

    /// <summary>Returns the time up to which timers may fire.</summary>
    public long TimersAt(long nowMs) => IsLagging && !IsFiring ? long.MinValue : At(nowMs);

    /// <summary>Returns the key for an event that a device forwards now. The events of timers must not hold up those of a running import.</summary>
    public OrderKey KeyAt(long nowMs) =>
        IsLagging || nowMs - steppedMs <= (steppedMs - Position.TimeMs > LiveMs ? ImportPauseMs : 0) ? Position : new OrderKey(nowMs);

    public void Step(in OrderKey key, long nowMs)
    {
        Position = key;
        steppedMs = nowMs;
    }

    public void Restore(long storedMs, long nowMs)
    {
        LimitMs = StoredMs = Math.Min(storedMs, nowMs);
        Position = new OrderKey(LimitMs);
    }

    /// <summary>Lets the clock run up to this time.</summary>
    public void RunUntil(long limitMs)
    {
        LimitMs = Math.Max(LimitMs, limitMs);
        IsStarting = false;
    }

    public void Stop(long nowMs) => LimitMs = Math.Min(LimitMs, nowMs);

    /// <summary>Updates <see cref="IsLagging"/>.</summary>
    public void Observe(long nowMs)
    {
        IsLagging = LimitMs < nowMs - LiveMs;
        if (!IsLagging) BacklogFromMs = 0;
    }
}
