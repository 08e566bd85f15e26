using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Changes;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Samples;
using Analytics.Actors.Core.Windows.Validation;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Engine.Stations;

/// <summary>The windows of one station, and the time zone in which they read local times.</summary>
internal struct StationWindows
{
    private NamedItems<TopicWindow> windows;

    /// <summary>True if the next checkpoint must write or delete a row.</summary>
    public bool IsDirty { get; private set; }

    public readonly NamedItems<TopicWindow> All => windows;

    /// <summary>The clock of the station's own time zone, if the station has reported one.</summary>
    public LocalClock? Clock { get; private set; }

    public readonly bool IsEmpty
    {
        get
        {
            foreach (var window in windows.All)
                if (!window.IsEmpty) return false;
            return true;
        }
    }

    /// <summary>True if the window of a view that depends on the passage of time has unsaved changes.</summary>
    public readonly bool HasChangedTimelines
    {
        get
        {
            if (!IsDirty) return false;
            foreach (var window in windows.All)
                if (window is { IsDirty: true, Topic.View.HasTimers: true }) return true;
            return false;
        }
    }

    /// <summary>The time of the latest update of any window, in ms; null if there is no data.</summary>
    public readonly long? NewestTimeMs => windows.Values.Max(window => window.NewestTimeMs);

    /// <summary>Reports the warnings that a window has collected, under the name of a topic.</summary>
    public static void ReportWarnings(Station station, WindowContext context, string topic)
    {
        if (!context.Times.HasWarnings) return;
        var outputs = station.Context.Outputs;
        outputs.Raise(new WarningsRaised(outputs.Shard, station.Id, topic, context.Times.TakeWarnings()));
    }

    public readonly TopicWindow? Find(string topic) => windows.TryGetValue(topic, out var window) ? window : null;

    /// <summary>Returns when a window on this clock last received an event, or 0 if none has since the station was loaded.</summary>
    public readonly long LastRecordMs(GroupClock clock)
    {
        var lastMs = 0L;
        foreach (var window in windows.All)
            if (window.Context.GroupClock == clock) lastMs = Math.Max(lastMs, window.LastRecordMs);
        return lastMs;
    }

    /// <summary>Returns the window of a topic, and creates it on first use.</summary>
    public TopicWindow Of(Station station, TopicConfiguration topic) => Find(topic.Name) ?? Create(station, topic);

    /// <summary>Passes an event to a window, updates the window's timer, and reports its warnings and dead letters.</summary>
    /// <param name="samples">See <see cref="WindowEvent.Samples"/>.</param>
    public WindowChange Receive(Station station, TopicWindow window, in StationEvent stationEvent, long nowMs, ReadOnlySpan<DeviceSample> samples = default)
    {
        UseClock(station, window.Context);
        var input = new WindowEvent(stationEvent.Items.Span, stationEvent.TimestampMs)
        {
            Samples = samples, IsWarm = stationEvent.IsWarm, Siblings = windows,
        };
        var clock = window.Context.GroupClock;
        var clockMs = clock.At(nowMs);
        // The sweep runs once per minute of the node's time, in which a backlog can advance by days.
        if (clock.IsLagging && clockMs / Milliseconds.MinuteMs != window.LastRecordMs / Milliseconds.MinuteMs)
        {
            Expire(window, clockMs);
            for (var index = 0; index < window.Topic.SpanSiblings.Count; index++)
                if (Find(window.Topic.SpanSiblings[index]) is { } sibling) Expire(sibling, clockMs);
        }

        var change = window.Receive(input, clockMs);
        window.TrackRecord(clockMs, !change.Changed);
        if (change.Changed)
        {
            FindClock(station, window);
            Touch(window);
        }

        station.Timers.Wake(station, clock, window.DueMs);
        ReportWarnings(station, window.Context, window.Topic.Name);
        for (var index = 0; index < change.Rejected.Count; index++)
        {
            var item = change.Rejected[index];
            // These items are rejected because no call sees them, and no call is due for a warm record.
            if (stationEvent.IsWarm && item.Reason.Code is "late-entry" or "window-full") continue;
            var reason = window.Topic.IsTable ? LogicalTypes.Advise(item.Reason) : item.Reason;
            station.Context.Outputs.Reject(stationEvent.ToDeadLetter(item.Index, item.Form, station.Id, reason, item.Bytes, nowMs));
        }

        return change;
    }

    /// <summary>Restores a window from its stored row.</summary>
    public void Restore(Station station, WindowContext context, byte[] state, Func<int, byte[]?>? extraRow)
    {
        UseClock(station, context);
        var window = TopicWindows.Load(context, state, extraRow);
        windows.Set(window);
        FindClock(station, window);
    }

    /// <summary>Replaces a window with an empty one, so that the next checkpoint deletes its rows.</summary>
    public void Clear(Station station, TopicConfiguration topic) => Touch(Create(station, topic));

    /// <summary>Makes a window that was edited or rebuilt the station's window of its topic.</summary>
    public void Replace(Station station, TopicWindow window)
    {
        if (Find(window.Topic.Name) is { } old && !ReferenceEquals(old, window))
        {
            old.Retire();
            window.TrackRecord(old.LastRecordMs, old.WasLastSkipped);
            windows.Set(window);
        }

        FindClock(station, window);
        Touch(window);
        station.Timers.Wake(station, window.Context.GroupClock, window.DueMs);
    }

    /// <summary>Includes a window in the next checkpoint.</summary>
    public void Touch(TopicWindow window) => window.IsDirty = IsDirty = true;

    public void Saved()
    {
        if (!IsDirty) return;
        IsDirty = false;
        foreach (var window in windows.All) window.IsDirty = false;
    }

    /// <summary>Drops the entries that are older than their TTL.</summary>
    public void Expire(long nowMs)
    {
        foreach (var window in windows.All) Expire(window, Math.Min(nowMs, window.Context.GroupClock.LimitMs));
    }

    /// <summary>Selects the station's time zone for the items that a window of this context reads next.</summary>
    public readonly void UseClock(Station station, WindowContext context)
    {
        if (station.Context.ZoneField is not null) context.Times.Clock = Clock ?? context.Clock;
    }

    private void Expire(TopicWindow window, long clockMs)
    {
        if (window.Expire(clockMs, windows)) Touch(window);
    }

    private TopicWindow Create(Station station, TopicConfiguration topic)
    {
        var window = TopicWindows.Create(station.Context.WindowContexts.Of(topic));
        windows.Set(window);
        return window;
    }

    // The newest entry of the configured topic names the station's time zone.
    private void FindClock(Station station, TopicWindow window)
    {
        var context = station.Context;
        if (context.ZoneField is not { } field || context.Pipeline.StationTimeZone?.Topic != window.Topic.Name) return;
        Clock = null;
        if (window.NewestText(field) is not { Length: > 0 } name) return;
        if (LocalClock.TryParse(name, out var own)) Clock = own;
        else context.Outputs.Raise(new WarningsRaised(context.Outputs.Shard, station.Id, window.Topic.Name, new WindowWarnings { UnknownZone = 1 }));
    }
}
