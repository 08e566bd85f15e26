using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Items;

namespace Analytics.Actors.Core.Stations;

/// <summary>Triggers a station's modules for tumbling event-time windows (spans), once per window when it closes for this station.</summary>
internal struct StationSpans()
{
    /// <summary>When the next span closes if no record arrives, in ms.</summary>
    public long DueMs { get; private set; } = DueTimes.Never;

    public void Clear() => DueMs = DueTimes.Never;

    /// <summary>Adds the items that a topic's own window has received to the span windows of that topic.</summary>
    public void Gather(Station station, WindowContext source, in StationEvent stationEvent, long nowMs)
    {
        var isChanged = false;
        foreach (var topic in source.Spans)
        {
            var window = station.Windows.Of(station, topic);
            // The fields of a plain record have been located already.
            window.Context.ShareFastReader(source.FastReader);
            isChanged |= station.Windows.Receive(station, window, stationEvent, nowMs).Changed;
            window.Context.ShareFastReader(null);
        }

        // Any entry can bring the timer forward: it may open a shorter span, or advance the watermark faster than the clock.
        if (isChanged) CallDue(station, stationEvent.TimestampMs, nowMs);
    }

    public void TimePassed(Station station, long nowMs)
    {
        if (DueMs > nowMs) return;
        var outputs = station.Context.Outputs;
        outputs.Raise(new TimerFired(outputs.Shard, "window", station.Id));
        CallDue(station, nowMs, nowMs);
    }

    /// <summary>Calls the modules for all spans that are due, and sets the timer for the next one.</summary>
    /// <param name="recordMs">The timestamp of the record that may have closed a span, or the current time if there is no record.</param>
    public void CallDue(Station station, long recordMs, long nowMs)
    {
        DueMs = DueTimes.Never;
        foreach (var module in station.Context.SpanModules)
        {
            while (FindDue(station, module, nowMs) is { } span) Call(station, module, span, recordMs, nowMs);
        }
    }

    // Corrections come before the oldest open span. If neither is due, the timer is set and the result is null.
    private DueSpan? FindDue(Station station, SpanModule module, long nowMs)
    {
        var spans = new SpanSet(station.Windows.All, module);
        var correction = spans.FirstCorrection();
        if (correction?.DueMs <= nowMs) return correction;

        var oldest = spans.OldestOpen();
        var closeMs = oldest?.DueMs ?? DueTimes.Never;
        var closesForInactivity = closeMs <= nowMs && closeMs != long.MinValue;
        // Consumer lag and outages are not inactivity.
        if (closesForInactivity && closeMs > IdleClockMs(station, module, nowMs)) closeMs = nowMs + WindowTimers.RecheckMs;
        if (closeMs <= nowMs) return oldest;

        DueMs = Math.Min(DueMs, Math.Min(closeMs, correction?.DueMs ?? DueTimes.Never));
        return null;
    }

    private static long IdleClockMs(Station station, SpanModule module, long nowMs) =>
        module.Topics.Min(topic => WindowTimers.IdleClockMs(station, topic.Topic, nowMs));

    private static void Call(Station station, SpanModule module, DueSpan span, long recordMs, long nowMs)
    {
        var closed = new SpanSet(station.Windows.All, module).Close(span, nowMs);
        foreach (var (_, name) in module.Topics)
            if (station.Windows.Find(name) is { } window) station.Windows.Touch(window);
        if (closed is not var (entries, revision)) return;

        var pinned = new CapturedTopic[entries.Length];
        for (var index = 0; index < pinned.Length; index++) pinned[index] = Inputs.Pin(module.Topics[index].Topic, entries[index], nowMs);
        var plan = station.Context.PlanOf(module.Module);
        station.Calls.Begin(station, plan, [], pinned, recordMs, nowMs, new EventSpan(span.StartMs, span.EndMs, revision));
    }
}
