using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Engine.Stations.Timers;

/// <summary>
/// Fires the timers of one station's windows, each on the clock of its topic. An exact timer fires at its due time. An idle timer waits until the
/// shard has read its sources: see <see cref="WindowTimer.WaitsForSources"/>.
/// </summary>
internal struct WindowTimers()
{
    /// <summary>How often the reason is checked for which due timers wait, in ms.</summary>
    public const long RecheckMs = 1_000;

    // One entry for each clock, and for each queue of waiting timers. An entry may be early, so that a sample in order does not move it.
    private StationTimer? first;

    /// <summary>The node's time at which the timers are checked again that wait for the station's own calls.</summary>
    public long RecheckDueMs { get; private set; } = DueTimes.Never;

    /// <summary>True if a timer was due but had to wait.</summary>
    public readonly bool IsOverdue
    {
        get
        {
            for (var timer = first; timer is not null; timer = timer.Next)
                if (timer is { DueMs: not null, Queue.AwaitsSources: true }) return true;
            return RecheckDueMs != DueTimes.Never;
        }
    }

    /// <summary>No timer is due before this time on any clock. Null if there is no timer.</summary>
    public readonly long? DueMs
    {
        get
        {
            long? dueMs = null;
            for (var timer = first; timer is not null; timer = timer.Next) dueMs = DueTimes.Earlier(dueMs, timer.DueMs);
            return dueMs;
        }
    }

    /// <summary>See <see cref="IIdleClocks.IdleClockMs"/>. A module's output is not idle while the station has pending calls of that module.</summary>
    public static long IdleClockMs(Station station, string topic, long nowMs)
    {
        var producer = station.Context.Pipeline.Topics[topic].OutputOf;
        var awaitsOutput = producer is not null && station.Calls.Queues.TryGetValue(producer, out var queue) && queue is { Count: > 0, IsStuck: false };
        return awaitsOutput ? long.MinValue : station.Context.IdleClocks.IdleClockMs(topic, nowMs);
    }

    public static bool HasExactTimer(Station station)
    {
        foreach (var window in station.Windows.All.All)
            if (window is { TimerKind.WaitsForSources: false, DueMs: not DueTimes.Never }) return true;
        return false;
    }

    public static void Fire(Station station, bool waitsForSources, long nowMs)
    {
        var outputs = station.Context.Outputs;
        var triggers = new WindowTriggers(station, [], [], nowMs);
        foreach (var window in station.Windows.All.All)
        {
            if (window.TimerKind is not { } timer || timer.WaitsForSources != waitsForSources) continue;
            var clockMs = window.Context.GroupClock.TimersAt(nowMs);
            if (window.DueMs > clockMs || (waitsForSources && window.DueMs > (clockMs = IdleClockMs(station, window.Topic.Name, nowMs)))) continue;
            outputs.Raise(new TimerFired(outputs.Shard, timer.Name, station.Id));
            var change = window.Fire(clockMs);
            station.Windows.Touch(window);
            StationWindows.ReportWarnings(station, window.Context, window.Topic.Name);
            triggers.AddTimer(window, change);
        }

        triggers.Begin();
    }

    /// <summary>Makes sure that the station is woken when a clock reaches this time.</summary>
    public void Wake(Station station, GroupClock clock, long dueMs)
    {
        if (dueMs != DueTimes.Never) Enqueue(station, station.Context.TimersOf(clock), dueMs);
    }

    /// <summary>Postpones the timers of the windows on a clock.</summary>
    public static void Skip(Station station, GroupClock clock, BacklogGap gap)
    {
        foreach (var window in station.Windows.All.All)
        {
            if (window.Context.GroupClock != clock || (window.TimerKind is null && window.Topic.Span is null)) continue;
            window.Skip(gap);
            station.Windows.Touch(window);
        }

        foreach (var window in (station.Device?.All ?? default).All)
            if (window.Context.GroupClock == clock) window.Skip(gap);
    }

    public void Clear()
    {
        RecheckDueMs = DueTimes.Never;
        for (var timer = first; timer is not null; timer = timer.Next) timer.DueMs = null;
    }

    /// <summary>Sets the timers of all windows.</summary>
    /// <param name="firedMs">The node's time if the due timers have just been fired. A timer that is still due then waits for its sources.</param>
    public void Schedule(Station station, long? firedMs = null)
    {
        foreach (var window in station.Windows.All.All)
        {
            var source = window.TimerKind is { WaitsForSources: true } ? window.Topic : null;
            Schedule(station, window.Context.GroupClock, window.DueMs, source, isDevice: false, firedMs);
        }

        foreach (var window in (station.Device?.All ?? default).All)
        {
            var source = station.Context.IdleClocks.IsObserved(window.Topic) ? window.Topic : null;
            Schedule(station, window.Context.GroupClock, window.DueMs, source, isDevice: true, firedMs);
        }
    }

    /// <summary>Sets one timer.</summary>
    /// <param name="source">The topic whose sources the timer waits for, or null.</param>
    /// <param name="isDevice">True for the timer of a device window.</param>
    /// <param name="firedMs">See <see cref="Schedule(Station, long?)"/>.</param>
    public void Schedule(Station station, GroupClock clock, long dueMs, TopicConfiguration? source, bool isDevice, long? firedMs)
    {
        if (firedMs is not { } nowMs || dueMs > clock.TimersAt(nowMs))
            Wake(station, clock, dueMs);
        else if (source is not null && station.Context.WaitingTimers.QueueFor(clock, source, isDevice, dueMs, nowMs) is { } queue)
            Enqueue(station, queue, dueMs);
        else
            RecheckDueMs = Math.Min(RecheckDueMs, nowMs + RecheckMs);
    }

    /// <summary>Returns true if the due timer of a module must wait for its sources. The station is then woken again.</summary>
    public bool TryAwaitSources(Station station, ModuleConfiguration module, long dueMs, long nowMs)
    {
        if (station.Context.WaitingTimers.QueueFor(station.Context.ClockOf(module), module, dueMs, nowMs) is not { } queue) return false;
        Enqueue(station, queue, dueMs);
        return true;
    }

    private void Enqueue(Station station, StationTimers queue, long dueMs)
    {
        var timer = first;
        while (timer is not null && timer.Queue != queue) timer = timer.Next;
        if (timer is null)
        {
            timer = queue.Of(station.Id);
            timer.Next = first;
            first = timer;
        }

        if (!(timer.DueMs <= dueMs)) queue.Set(timer, dueMs);
    }
}
