namespace Analytics.Actors.Core.Times;

/// <summary>
/// The time for the windows, timers and module inputs of one group of related topics in one shard. It is the node's time while the group is up to
/// date. In a backlog, it follows the records, as the virtual time of an offline run does.
/// </summary>
/// <remarks>
/// <code>
///             the stored time is recent
///   Starting --------------------------> Resumed
///      |     &lt;--------------------------    |
///      |             time passes            |  The first record, timer or catch-up moves the clock.
///      v     a live record, or catch-up     v
///   Lagging  -------------------------->  Live
///            &lt;--------------------------
///            the clock has stopped for 5 s
/// </code>
/// Invariant: the clock goes back only with the node's clock. A record that is older than the clock has arrived late.
/// </remarks>
/// <param name="index">The position among the clocks of the shard. Clock 0 belongs to no group and always has the node's time.</param>
/// <param name="offlineRealTimeMs">The real time of an offline run, whose node has a virtual time. 0 on a real node.</param>
internal sealed class GroupClock(int index, long offlineRealTimeMs = 0)
{
    /// <summary>How long the clock runs without contact to the brokers. Then it stops, because a backlog may be building up.</summary>
    public const long LeaseMs = 10_000;

    /// <summary>An import counts as running for this long after its last record.</summary>
    public const long ImportPauseMs = 30_000;

    // How long the timers of modules follow the time of a late record. Further late records may cancel them.
    private const long FollowMs = 10_000;

    // Records belong to a burst if they have waited for this long.
    private const long BurstAfterMs = 1_000;

    private Pin? pin;
    private bool isComplete, isInGap;
    private (long ByMs, long AtMs) lastLate;
    private long steppedMs, burstMs;

    public int Index => index;

    public ClockPhase State { get; private set; } = index == 0 ? ClockPhase.Live : ClockPhase.Starting;

    /// <summary>True if the clock is more than <see cref="RecordAge.LiveMs"/> behind. Only the group's merge then fires its timers.</summary>
    public bool IsLagging => State is ClockPhase.Starting or ClockPhase.Lagging;

    /// <summary>The time that the clock does not pass. It is 0 until a group without a stored time has found its position.</summary>
    public long LimitMs { get; private set; } = index == 0 ? long.MaxValue : 0;

    /// <summary>True if the clock lags and the shard has applied all older records, so a station without records is really idle.</summary>
    public bool IsComplete => HasAllRecords && !isInGap;

    /// <summary>Like <see cref="IsComplete"/>, but also true in the gap between a backlog and the present.</summary>
    public bool HasAllRecords => isComplete && IsLagging;

    /// <summary>The time of the last record, timer or module input, from which the next owner of the shard continues.</summary>
    public long StoredMs { get; private set; }

    /// <summary>The node's time at which the group last worked on a backlog, or 0.</summary>
    public long BacklogMs { get; private set; }

    /// <summary>The node's time at which the group last worked on a backlog, or on a burst of live records that it cannot keep up with; or 0.</summary>
    public long LastBehindMs => Math.Max(BacklogMs, burstMs);

    /// <summary>The time of the last change that a live record or timer has made outside a burst, or 0.</summary>
    public long LastLiveMs => IsLagging || StoredMs - burstMs <= BurstAfterMs ? 0 : StoredMs;

    /// <summary>The clock's time at the first record of the current backlog, or 0 if there is no backlog.</summary>
    public long BacklogFromMs { get; private set; }

    /// <summary>The real time when the clock was last observed. Only a later time is in the future.</summary>
    public long RealTimeMs { get => Math.Max(field, offlineRealTimeMs); private set; }

    /// <summary>The key of the last record or timer that the merge has applied in order.</summary>
    public OrderKey Position { get; private set; }

    public long At(long nowMs) => pin?.TimeMs ?? (LimitMs == 0 ? nowMs : Math.Min(nowMs, LimitMs));

    /// <summary>Returns the time for a change of state. The next owner of the shard does not continue from an earlier time.</summary>
    public long Use(long nowMs)
    {
        var timeMs = At(nowMs);
        StoredMs = Math.Max(StoredMs, Math.Min(timeMs, LimitMs));
        return timeMs;
    }

    /// <summary>Returns the time up to which timers may fire.</summary>
    public long TimersAt(long nowMs) => IsLagging && pin?.FiresTimers != true ? long.MinValue : At(nowMs);

    /// <summary>Returns the time that the records have reached. It is behind the clock while late records arrive.</summary>
    public long RecordsAt(long nowMs) => At(nowMs) - (Math.Abs(nowMs - lastLate.AtMs) < FollowMs ? lastLate.ByMs : 0);

    /// <summary>Returns the key for an event that a device forwards now. The events of timers must not hold up those of a running import.</summary>
    public OrderKey KeyAt(long nowMs)
    {
        var positionLastsMs = RecordAge.IsLive(Position.TimeMs, steppedMs) ? 0 : ImportPauseMs;
        return IsLagging || nowMs - steppedMs <= positionLastsMs ? Position : new OrderKey(nowMs);
    }

    public void Restore(long storedMs, long backlogFromMs, long nowMs)
    {
        LimitMs = StoredMs = Math.Min(storedMs, nowMs);
        Position = new OrderKey(LimitMs);
        BacklogFromMs = backlogFromMs;
        if (backlogFromMs > 0) NoteBacklogWork(nowMs);
    }

    /// <summary>Changes the state if the clock has begun or ceased to lag.</summary>
    public void Observe(long nowMs)
    {
        RealTimeMs = nowMs;
        var isCurrent = RecordAge.IsLive(LimitMs, nowMs);
        if (isCurrent) BacklogFromMs = 0;
        State = (State, isCurrent) switch
        {
            (ClockPhase.Starting, true) => ClockPhase.Resumed,
            (ClockPhase.Resumed, false) => ClockPhase.Starting,
            (ClockPhase.Lagging, true) => ClockPhase.Live,
            (ClockPhase.Live, false) => ClockPhase.Lagging,
            _ => State,
        };
    }

    /// <summary>Lets the clock run up to this time.</summary>
    public void RunUntil(long limitMs)
    {
        LimitMs = Math.Max(LimitMs, limitMs);
        State = IsLagging ? ClockPhase.Lagging : ClockPhase.Live;
    }

    public void Stop(long nowMs) => LimitMs = Math.Min(LimitMs, nowMs);

    /// <summary>Begins to move a lagging clock towards a record. A late record proves nothing about the time that the clock has reached.</summary>
    /// <param name="isGap">True for the time between a backlog and the present.</param>
    public void Approach(in MergeStep step, bool isGap = false)
    {
        isComplete = step.IsComplete && RecordAge.IsLive(step.Key.TimeMs, LimitMs);
        isInGap = isGap;
    }

    /// <summary>Moves the clock to a timer that is due on the way to a record.</summary>
    public void MoveToTimer(long dueMs, in MergeStep step, long nowMs)
    {
        RunUntil(dueMs);
        StoredMs = Math.Max(StoredMs, dueMs);
        var isBetweenRecords = Position.TimeMs < dueMs && dueMs <= step.Key.TimeMs;
        if (isBetweenRecords && !step.Overtakes) Step(new OrderKey(dueMs), nowMs);
    }

    /// <summary>Moves the clock to a record. It keeps running after a live record, and stops at any other.</summary>
    public void MoveToRecord(in MergeStep step, bool isLive, long nowMs)
    {
        if (IsLagging && !isLive) NoteBacklogWork(nowMs);
        RunUntil(isLive ? nowMs + LeaseMs : step.Key.TimeMs);
        Observe(nowMs);
        if (!isLive) Stop(nowMs);
        StoredMs = At(nowMs);
        if (IsLagging && BacklogFromMs == 0) BacklogFromMs = StoredMs;
        if (step.Overtakes) return;
        Step(step.Key, nowMs);
        lastLate = RecordAge.IsLive(step.Key.TimeMs, nowMs) ? default : (nowMs - step.Key.TimeMs, nowMs);
    }

    /// <summary>Moves the clock to the node's time, after the last record.</summary>
    public void CatchUp(long nowMs)
    {
        if (BacklogFromMs > 0) StoredMs = nowMs;
        if (isComplete) lastLate = default;
        RunUntil(nowMs);
        Observe(nowMs);
    }

    public void NoteBacklogWork(long nowMs) => BacklogMs = nowMs;

    /// <summary>Records how long the record that was just applied has waited for the shard.</summary>
    public void NoteWait(long waitedMs, long nowMs) => burstMs = waitedMs > BurstAfterMs ? nowMs : 0;

    /// <summary>Shows the time of a timer that the merge fires, until the result is disposed.</summary>
    public PinScope PinToTimer(long timeMs, long nowMs)
    {
        if (IsLagging) NoteBacklogWork(nowMs);
        return new PinScope(this, new Pin(timeMs, FiresTimers: true));
    }

    /// <summary>In a backlog, shows the time of a call's start until the result is disposed. Other stations have already passed that time.</summary>
    public PinScope PinToCall(long startMs) => new(this, IsLagging ? new Pin(startMs, pin?.FiresTimers == true) : pin);

    private void Step(in OrderKey key, long nowMs)
    {
        Position = key;
        steppedMs = nowMs;
    }

    internal readonly record struct Pin(long TimeMs, bool FiresTimers);

    internal readonly struct PinScope : IDisposable
    {
        private readonly GroupClock clock;
        private readonly Pin? outer;

        public PinScope(GroupClock clock, Pin? pin)
        {
            this.clock = clock;
            outer = clock.pin;
            clock.pin = pin;
        }

        public void Dispose() => clock.pin = outer;
    }
}

/// <summary>The states of a <see cref="GroupClock"/>.</summary>
internal enum ClockPhase
{
    /// <summary>The clock has not moved since the takeover. It has no stored time, or one that can be days old.</summary>
    Starting,

    /// <summary>The clock has not moved since the takeover, but its stored time is recent.</summary>
    Resumed,

    /// <summary>The clock has the node's time, and timers fire on their own.</summary>
    Live,

    /// <summary>The clock is behind, and only the group's merge moves it.</summary>
    Lagging,
}
