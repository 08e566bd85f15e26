using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;

namespace Analytics.Actors.Core.Stations;

/// <summary>
/// Fires the timers of one station's windows. An exact timer fires at its due time. An idle timer waits until the shard has read its sources: see
/// <see cref="WindowTimer.WaitsForSources"/>.
/// </summary>
internal struct WindowTimers()
{
    /// <summary>How often a due idle timer checks whether the shard has caught up with its sources, in ms.</summary>
    public const long RecheckMs = 1_000;

    private int exactCount;

    /// <summary>When the first exact timer is due, in ms.</summary>
    public long ExactDueMs { get; private set; } = DueTimes.Never;

    /// <summary>No idle timer and no held item of a device is due before this time. It may be early, so that a sample in order does not move it.</summary>
    public long IdleDueMs { get; private set; } = DueTimes.Never;

    /// <summary>See <see cref="ISourceProgress.IdleClockMs"/>. A module's output is not idle while the station has pending calls of that module.</summary>
    public static long IdleClockMs(Station station, string topic, long nowMs)
    {
        var producer = station.Context.Pipeline.Topics[topic].OutputOf;
        var awaitsOutput = producer is not null && station.Calls.Queues.TryGetValue(producer, out var queue) && queue is { Count: > 0, IsStuck: false };
        return awaitsOutput ? long.MinValue : station.Context.Progress.IdleClockMs(topic, nowMs);
    }

    /// <summary>Takes the due time of a window that may have changed.</summary>
    public void Note(Station station, TopicWindow window)
    {
        if (window.TimerKind is not { } timer) return;
        if (timer.WaitsForSources) NoteIdle(window.DueMs);
        else if (exactCount == 1) ExactDueMs = window.DueMs;
        else ResetExact(station);
    }

    public void NoteIdle(long dueMs) => IdleDueMs = Math.Min(IdleDueMs, dueMs);

    /// <summary>Recomputes the exact timers after a window was added or replaced.</summary>
    public void ResetExact(Station station)
    {
        ExactDueMs = DueTimes.Never;
        exactCount = 0;
        foreach (var window in station.Windows.All.All)
        {
            if (window.TimerKind is not { WaitsForSources: false }) continue;
            ExactDueMs = Math.Min(ExactDueMs, window.DueMs);
            exactCount++;
        }
    }

    /// <summary>Recomputes all timers after the windows were loaded, cleared or limited.</summary>
    public void Reset(Station station)
    {
        ResetExact(station);
        IdleDueMs = station.Device?.DueMs ?? DueTimes.Never;
        foreach (var window in station.Windows.All.All)
            if (window.TimerKind is { WaitsForSources: true }) NoteIdle(window.DueMs);
    }

    public void FireExact(Station station, long nowMs)
    {
        if (ExactDueMs > nowMs) return;
        Fire(station, waitsForSources: false, nowMs);
        ResetExact(station);
    }

    public void FireIdle(Station station, long nowMs)
    {
        if (IdleDueMs > nowMs) return;
        station.Context.Derived.TimePassed(station, nowMs);
        Fire(station, waitsForSources: true, nowMs);
        Reset(station);
        if (IdleDueMs <= nowMs) IdleDueMs = nowMs + RecheckMs;
    }

    private static void Fire(Station station, bool waitsForSources, long nowMs)
    {
        var outputs = station.Context.Outputs;
        var triggers = new WindowTriggers(station, [], [], nowMs);
        foreach (var window in station.Windows.All.All)
        {
            if (window.TimerKind is not { } timer || timer.WaitsForSources != waitsForSources || window.DueMs > nowMs) continue;
            var clockMs = waitsForSources ? IdleClockMs(station, window.Topic.Name, nowMs) : nowMs;
            if (window.DueMs > clockMs) continue;
            outputs.Raise(new TimerFired(outputs.Shard, timer.Name, station.Id));
            var change = window.Fire(clockMs);
            station.Windows.Touch(window);
            StationWindows.ReportWarnings(station, window.Context, window.Topic.Name);
            triggers.AddTimer(window, change);
        }

        triggers.Begin();
    }
}
