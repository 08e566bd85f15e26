using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Engine.Stations.Timers;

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

    /// <summary>Starts the timers of the modules for which the station has data. The first live record starts the suspended timers.</summary>
    public void Start(Station station, bool isWarm, long nowMs)
    {
        if (IsSuspended && !isWarm) intervals.Clear();
        // Recovery removes obsolete timers, so equal counts mean that no timer is missing.
        if (intervals.Count == station.Context.IntervalModules.Count) return;
        var suspends = isWarm && (intervals.Count == 0 || IsSuspended);
        for (var index = 0; index < station.Context.IntervalModules.Count; index++)
        {
            var module = station.Context.IntervalModules[index];
            if (intervals.ContainsKey(module.Name) || !HasData(station, module, null)) continue;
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
            // The result would pass for the present one.
            if (!context.IdleClocks.IsUpToDate(configuration, nowMs) || context.Items.IsFull(configuration))
            {
                postponedUntilMs = nowMs + context.IntervalPauses.NextMs(module, length, nowMs);
                continue;
            }
            context.IntervalPauses.End(module);
            station.CoreIsDirty = true;
            var clock = context.ClockOf(configuration);
            if (!HasData(station, configuration, clock.Use(nowMs)))
            {
                intervals.Remove(module);
                continue;
            }

            context.Outputs.Raise(new TimerFired(context.Outputs.Shard, "interval", station.Id));
            intervals.Set(new Interval(module, nowMs + length));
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

    // A global topic counts only for a module without other topics, and a module's own result does not keep it running.
    private static bool HasData(Station station, ModuleConfiguration module, long? clockMs)
    {
        var hasOwnTopics = false;
        for (var index = 0; index < module.Topics.Count; index++)
        {
            var topic = module.Topics[index];
            if (topic == module.OutputTopic || station.Context.Pipeline.Topics[topic].Scope == TopicScope.Global) continue;
            hasOwnTopics = true;
            var window = station.Windows.Find(topic);
            if (clockMs is { } timeMs) window?.Age(timeMs);
            if (window is { IsEmpty: false }) return true;
        }
        return !hasOwnTopics;
    }
}
