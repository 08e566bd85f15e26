using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Validation;

namespace Analytics.Actors.Core.Stations;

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

    /// <summary>Returns the window of a topic, and creates it on first use.</summary>
    public TopicWindow Of(Station station, TopicConfiguration topic) => Find(topic.Name) ?? Create(station, topic);

    /// <summary>Passes an event to a window, updates the window's timer, and reports its warnings and dead letters.</summary>
    public WindowChange Receive(Station station, TopicWindow window, in StationEvent stationEvent, long nowMs)
    {
        UseClock(station, window.Context);
        var input = new WindowEvent(stationEvent.Items.Span, stationEvent.TimestampMs) { IsWarm = stationEvent.IsWarm, Siblings = windows };
        var change = window.Receive(input, nowMs);
        window.TrackRecord(nowMs, !change.Changed);
        if (change.Changed)
        {
            FindClock(station, window);
            Touch(window);
        }

        station.Timers.Note(station, window);
        ReportWarnings(station, window.Context, window.Topic.Name);
        for (var index = 0; index < change.Rejected.Count; index++)
        {
            var item = change.Rejected[index];
            station.Context.Outputs.Reject(stationEvent.ToDeadLetter(item.Index, item.Form, station.Id, item.Reason, item.Bytes, nowMs));
        }

        return change;
    }

    /// <summary>Restores a window from its stored row.</summary>
    public void Restore(Station station, WindowContext context, byte[] state, Func<int, byte[]?>? extraRow)
    {
        UseClock(station, context);
        var window = TopicWindows.Load(context, state, extraRow);
        Put(station, window);
        FindClock(station, window);
    }

    /// <summary>Replaces a window with an empty one, so that the next checkpoint deletes its rows.</summary>
    public void Clear(Station station, TopicConfiguration topic) => Touch(Create(station, topic));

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
        foreach (var window in windows.All)
            if (window.Expire(nowMs)) Touch(window);
    }

    /// <summary>Selects the station's time zone for the items that a window of this context reads next.</summary>
    public readonly void UseClock(Station station, WindowContext context)
    {
        if (station.Context.ZoneField is not null) context.Times.Clock = Clock ?? context.Clock;
    }

    private TopicWindow Create(Station station, TopicConfiguration topic)
    {
        var window = TopicWindows.Create(station.Context.WindowContexts.Of(topic));
        Put(station, window);
        return window;
    }

    private void Put(Station station, TopicWindow window)
    {
        windows.Set(window);
        station.Timers.ResetExact(station);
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
