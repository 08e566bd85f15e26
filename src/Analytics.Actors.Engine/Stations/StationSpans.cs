using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Items;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Engine.Stations.Timers;

namespace Analytics.Actors.Engine.Stations;

/// <summary>Triggers a station's modules for tumbling event-time windows (spans), once per window when it closes for this station.</summary>
internal static class StationSpans
{
    /// <summary>Adds the items that a topic's own window has received to the span windows of that topic.</summary>
    public static void Gather(Station station, WindowContext source, in StationEvent stationEvent, long nowMs)
    {
        if (source.Spans.Length == 0) return;
        // A device that leaves its station was there during the earlier spans.
        var entries = source.Topic.Shape != ShapeKind.Devices ? stationEvent
            : stationEvent with { Items = Array.FindAll(stationEvent.Items.ToArray(), item => !DeviceCode.IsRemoval(item.Span)) };
        var isChanged = false;
        foreach (var topic in source.Spans)
        {
            var window = station.Windows.Of(station, topic);
            // The fields of a plain record have been located already.
            window.Context.ShareFastReader(source.FastReader);
            isChanged |= station.Windows.Receive(station, window, entries, nowMs).Changed;
            window.Context.ShareFastReader(null);
        }

        // Any entry can bring the timer forward: it may open a shorter span, or advance the watermark faster than the clock.
        if (isChanged) CallDue(station, stationEvent.TimestampMs, nowMs);
    }

    public static void TimePassed(Station station, long nowMs)
    {
        foreach (var module in station.Context.SpanModules)
        {
            if (FindDue(station, module, nowMs) is null) continue;
            var outputs = station.Context.Outputs;
            outputs.Raise(new TimerFired(outputs.Shard, "window", station.Id));
            CallDue(station, null, nowMs);
            return;
        }
    }

    /// <summary>Calls the modules for all spans that are due, and sets the timer for the next one.</summary>
    /// <param name="recordMs">The timestamp of the record that may have closed a span, or null if there is no record.</param>
    public static void CallDue(Station station, long? recordMs, long nowMs)
    {
        foreach (var module in station.Context.SpanModules)
        {
            while (FindDue(station, module, nowMs) is { } span) Call(station, module, span, recordMs, nowMs);
        }
    }

    // Corrections come before the oldest open span. If neither is due, the timer is set and the result is null.
    private static DueSpan? FindDue(Station station, SpanModule module, long nowMs)
    {
        var clock = station.Context.ClockOf(module.Module);
        var clockMs = clock.TimersAt(nowMs);
        var spans = new SpanSet(station.Windows.All, module);
        var correction = spans.FirstCorrection();
        if (correction?.DueMs <= clockMs) return correction;

        var oldest = spans.OldestOpen();
        var closeMs = oldest?.DueMs ?? DueTimes.Never;
        // Consumer lag and outages are not inactivity.
        if (closeMs == long.MinValue || (closeMs <= clockMs && closeMs <= IdleClockMs(station, module, nowMs))) return oldest;
        var source = closeMs <= clockMs ? SlowestTopic(station, module, nowMs) : null;
        station.Timers.Schedule(station, clock, closeMs, source, isDevice: false, nowMs);
        station.Timers.Wake(station, clock, correction?.DueMs ?? DueTimes.Never);
        return null;
    }

    private static long IdleClockMs(Station station, SpanModule module, long nowMs) =>
        module.Topics.Min(topic => WindowTimers.IdleClockMs(station, topic.Topic, nowMs));

    private static TopicConfiguration SlowestTopic(Station station, SpanModule module, long nowMs) =>
        station.Context.Pipeline.Topics[module.Topics.MinBy(topic => station.Context.IdleClocks.IdleClockMs(topic.Topic, nowMs)).Topic];

    private static void Call(Station station, SpanModule module, DueSpan span, long? recordMs, long nowMs)
    {
        var clockMs = station.Context.ClockOf(module.Module).At(nowMs);
        var closed = new SpanSet(station.Windows.All, module).Close(span, clockMs);
        foreach (var (_, name) in module.Topics)
            if (station.Windows.Find(name) is { } window) station.Windows.Touch(window);
        if (closed is not var (entries, revision)) return;

        var pinned = new CapturedTopic[entries.Length];
        for (var index = 0; index < pinned.Length; index++) pinned[index] = Inputs.Pin(module.Topics[index].Topic, entries[index], clockMs);
        var plan = station.Context.Pipeline.Plans.OfModule(module.Module.Name);
        station.Calls.Begin(station, plan, [], pinned, recordMs ?? clockMs, nowMs, new EventSpan(span.StartMs, span.EndMs, revision));
    }
}
