using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Items;

namespace Analytics.Actors.Core.Stations;

/// <summary>Triggers a station's modules for tumbling event-time windows (spans), once per window when it closes for this station.</summary>
internal struct StationSpans()
{
    // How often it is looked whether all has been read that was sent before.
    private const long ReadAgainMs = 1_000;

    /// <summary>When the next span may be over, ms, if nothing comes before.</summary>
    public long DueMs { get; private set; } = DueTimes.Never;

    public void Clear() => DueMs = DueTimes.Never;

    /// <summary>Has the windows of spans gather what a part has brought to that of its topic.</summary>
    public void Gather(Station station, WindowContext source, in StationEvent part, long nowMs)
    {
        var isChanged = false;
        for (var index = 0; index < source.Spans.Length; index++)
        {
            var window = (SpanWindow)station.WindowOf(source.Spans[index]);
            var context = window.Context;
            // What has been read of a plain record is there for the span too.
            (context.FastReader, context.SpanEntries.FastReader) = (source.FastReader, source.FastReader);
            window.ReceivesWarm = part.IsWarm;
            var change = station.Apply(window, part, nowMs);
            (context.FastReader, context.SpanEntries.FastReader) = (null, null);
            station.Reject(part, change.Rejected, nowMs);
            isChanged |= change.Changed;
        }

        // Any entry can bring the timer forward: it may open a shorter span, or advance the watermark faster than the clock.
        if (isChanged) Call(station, part.TimestampMs, nowMs);
    }

    public void TimePassed(Station station, long nowMs)
    {
        if (DueMs > nowMs) return;
        var outputs = station.Context.Outputs;
        outputs.Raise(new TimerFired(outputs.Shard, "window", station.Id));
        Call(station, nowMs, nowMs);
    }

    /// <summary>Calls modules for all spans that are over.</summary>
    /// <param name="recordMs">The timestamp of the record that may have closed a span, or the current time if there is no record.</param>
    public void Call(Station station, long recordMs, long nowMs)
    {
        DueMs = DueTimes.Never;
        foreach (var called in station.Context.SpanModules)
        {
            while (CallForNext(station, called, recordMs, nowMs)) { }
        }
    }

    // The oldest span first; after a correction it is looked again.
    private bool CallForNext(Station station, SpanModule called, long recordMs, long nowMs)
    {
        (long StartMs, long EndMs)? oldest = null;
        (long StartMs, long EndMs, long DueMs)? correction = null;
        foreach (var (_, name) in called.Topics)
        {
            if (station.FindWindow(name) is not SpanWindow window) continue;
            if (window.Oldest is { } open && !(oldest?.StartMs <= open.StartMs)) oldest = open;
            if (window.Correction is { } late && !(correction?.DueMs <= late.DueMs)) correction = late;
        }

        if (correction is { } due && due.DueMs <= nowMs)
        {
            CallFor(station, called, due.StartMs, due.EndMs, recordMs, nowMs);
            return true;
        }

        var overMs = oldest is { } span ? CloseTimeMs(station, called, span.EndMs) : DueTimes.Never;
        // Consumer lag and outages are not inactivity.
        if (overMs <= nowMs && overMs != long.MinValue && overMs > IdleClockMs(station, called, nowMs)) overMs = nowMs + ReadAgainMs;
        if (overMs <= nowMs)
        {
            CallFor(station, called, oldest!.Value.StartMs, oldest.Value.EndMs, recordMs, nowMs);
            return true;
        }

        DueMs = Math.Min(DueMs, Math.Min(overMs, correction?.DueMs ?? DueTimes.Never));
        return false;
    }

    private static long IdleClockMs(Station station, SpanModule called, long nowMs) =>
        called.Topics.Min(topic => station.IdleClockMs(topic.Topic, nowMs));

    // Returns when event time will pass the window's end plus its allowed lateness in all topics, if no more records arrive.
    private static long CloseTimeMs(Station station, SpanModule called, long endMs)
    {
        var overMs = long.MinValue;
        foreach (var (_, name) in called.Topics)
        {
            if (station.FindWindow(name) is SpanWindow { IsEmpty: false } window)
                overMs = Math.Max(overMs, window.ReachesAtMs(endMs + called.Module.Span!.LatenessMs));
        }

        return overMs;
    }

    private static void CallFor(Station station, SpanModule called, long startMs, long endMs, long recordMs, long nowMs)
    {
        var isLive = false;
        foreach (var (_, name) in called.Topics) isLive |= station.FindWindow(name) is SpanWindow window && window.HasLiveEntries(startMs);
        var pinned = new CapturedTopic[called.Topics.Length];
        var revision = 0;
        for (var index = 0; index < pinned.Length; index++)
        {
            var (topic, name) = called.Topics[index];
            TopicWindow? entries = null;
            if (station.FindWindow(name) is SpanWindow window)
            {
                if (window.Take(startMs, endMs, nowMs, isLive) is { } taken)
                    (entries, revision) = (taken.Entries, Math.Max(revision, taken.Revision));
                station.Touch(window);
            }

            if (isLive) pinned[index] = Inputs.Pin(topic, entries, nowMs);
        }

        if (isLive) station.Begin(station.Context.PlanOf(called.Module), pinned, recordMs, nowMs, new EventSpan(startMs, endMs, revision));
    }
}
