using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Stations.Timers;

namespace Analytics.Actors.Engine.Stations;

/// <summary>The next due time, in ms, of a module that runs at a fixed interval.</summary>
internal readonly record struct Interval(string Name, long DueMs) : INamed;

/// <summary>The timers of one station's modules that run at a fixed interval.</summary>
internal struct StationIntervals
{
    private NamedItems<Interval> intervals;
    private long postponedUntilMs;

    public readonly NamedItems<Interval> All => intervals;

    /// <summary>
    /// True if the station has received only warm records. Its timers exist but are never due, so that loading the station does not start them.
    /// </summary>
    public readonly bool IsSuspended => intervals.Count > 0 && intervals.First.DueMs == DueTimes.Never;

    /// <summary>When the first timer is due, in ms.</summary>
    public readonly long DueMs
    {
        get
        {
            var dueMs = DueTimes.Never;
            if (IsSuspended) return dueMs;
            foreach (ref readonly var interval in intervals.All) dueMs = Math.Min(dueMs, interval.DueMs);
            return Math.Max(dueMs, postponedUntilMs);
        }
    }

    public void Restore(Interval interval) => intervals.Set(interval);

    public void Clear() => intervals.Clear();

    /// <summary>Starts the timers that the station lacks. The first live record starts the suspended timers.</summary>
    public void Start(Station station, bool isWarm, long nowMs)
    {
        if (IsSuspended && !isWarm) intervals.Clear();
        // The first station event starts all timers, and recovery removes obsolete ones. Equal counts therefore mean that no timer is missing.
        if (intervals.Count == station.Context.IntervalModules.Count) return;
        var suspends = isWarm && (intervals.Count == 0 || IsSuspended);
        foreach (var module in station.Context.IntervalModules)
        {
            if (intervals.ContainsKey(module.Name)) continue;
            intervals.Set(new Interval(module.Name, suspends ? DueTimes.Never : nowMs + module.IntervalMs!.Value));
            station.CoreIsDirty = true;
        }
    }

    public void TimePassed(Station station, long nowMs)
    {
        var context = station.Context;
        foreach (var (module, due) in intervals.All)
        {
            if (due > nowMs || !context.Modules.TryGetValue(module, out var configuration) || configuration.IntervalMs is not { } length) continue;
            // Right after a takeover, the clock still has the time of the last record, which can be days ago.
            var clock = context.ClockOf(configuration);
            if (clock.State == ClockPhase.Starting)
            {
                postponedUntilMs = nowMs + WindowTimers.RecheckMs;
                continue;
            }

            context.Outputs.Raise(new TimerFired(context.Outputs.Shard, "interval", station.Id));
            intervals.Set(new Interval(module, nowMs + length));
            station.CoreIsDirty = true;
            // A call from an earlier interval that has not started also serves this interval. Otherwise calls would pile up behind a stuck call.
            if (station.Calls.Of(module).Latest is { Batches.Count: 0 }) continue;
            station.Calls.Begin(station, context.Pipeline.Plans.OfModule(configuration.Name), [], [], clock.At(nowMs), nowMs, isTick: true);
        }
    }

    /// <summary>Limits each timer to one interval from the current time, in case the clock was set back.</summary>
    public void LimitTimers(Station station, long nowMs)
    {
        postponedUntilMs = 0;
        foreach (var (name, dueMs) in intervals.All)
        {
            var latestMs = nowMs + station.Context.Modules[name].IntervalMs!.Value;
            if (dueMs <= latestMs || dueMs == DueTimes.Never) continue;
            intervals.Set(new Interval(name, latestMs));
            station.CoreIsDirty = true;
        }
    }

    /// <summary>Removes the timers of modules that have no interval after recovery. Such a timer would stay due forever.</summary>
    public void Resume(Station station)
    {
        foreach (var (name, _) in intervals.All)
        {
            if (station.Context.Modules.TryGetValue(name, out var module) && module.IntervalMs is not null) continue;
            intervals.Remove(name);
            station.CoreIsDirty = true;
        }
    }
}
