using System.Buffers.Text;
using System.Globalization;
using Analytics.Actors.Core.Outputs;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows;
using Analytics.Actors.Core.Windows.Grids;
using Analytics.Actors.Core.Windows.Items;
using Analytics.Actors.Core.Windows.Validation;

namespace Analytics.Actors.Core.Stations;

/// <summary>
/// The windows of one station, its time zone, and the time at which its first open second closes. Like the station's other components, it is a struct
/// embedded in the station, because a node may hold a million stations.
/// </summary>
internal struct StationWindows()
{
    private NamedItems<TopicWindow> windows;

    // Where it is not that of the topics.
    private LocalClock? clock;
    private int secondsWindows;

    /// <summary>When the first open second closes for silence, ms: asked for with every record, and changed by few.</summary>
    public long SilenceDueMs { get; private set; } = DueTimes.Never;

    /// <summary>The next checkpoint has something to write.</summary>
    public bool IsDirty { get; private set; }

    public readonly NamedItems<TopicWindow> All => windows;

    /// <summary>The clock of the station's own zone, where it has said which that is.</summary>
    public readonly LocalClock? Clock => clock;

    public readonly bool IsEmpty
    {
        get
        {
            // Asked of all stations every minute.
            foreach (var window in windows.All)
            {
                if (!window.IsEmpty) return false;
            }

            return true;
        }
    }

    public readonly TopicWindow? Find(string topic) => windows.TryGetValue(topic, out var window) ? window : null;

    public TopicWindow Of(Station station, TopicConfiguration topic)
    {
        if (Find(topic.Name) is { } window) return window;
        window = TopicWindows.Create(station.Context.WindowContexts.Of(topic));
        Put(station, window);
        return window;
    }

    public void Put(Station station, TopicWindow window)
    {
        if (window is SpanWindow { Topic.SpanSiblings.Count: > 0 } span) span.FindSibling = station.FindWindow;
        windows.Set(window);
        FindSilence();
    }

    /// <summary>Puts an empty window in the place of one: the next checkpoint deletes its row.</summary>
    public void Empty(Station station, TopicConfiguration topic)
    {
        Put(station, TopicWindows.Create(station.Context.WindowContexts.Of(topic)));
        Touch(windows[topic.Name]);
    }

    public WindowChange Apply(Station station, TopicWindow window, in StationEvent part, long nowMs)
    {
        UseClock(station, window.Context);
        var change = window.ApplyOrReject(part.Items.Span, part.TimestampMs, nowMs);
        window.TrackRecord(nowMs, !change.Changed);
        if (!change.Changed) return change;
        FindClock(station, window);
        Touch(window);
        return change;
    }

    public void Touch(TopicWindow window) => window.IsDirty = IsDirty = true;

    public void Saved()
    {
        if (!IsDirty) return;
        IsDirty = false;
        foreach (var window in windows.All) window.IsDirty = false;
    }

    /// <summary>Drops what is past its ttl.</summary>
    public void Expire(long nowMs)
    {
        foreach (var window in windows.All)
        {
            if (window.Expire(nowMs)) Touch(window);
        }
    }

    /// <summary>See <see cref="TopicWindow.LimitTimers"/>.</summary>
    public void LimitTimers(long nowMs)
    {
        foreach (var window in windows.All) window.LimitTimers(nowMs);
        FindSilence();
    }

    /// <summary>Times of the items that come next are of the station's clock.</summary>
    public readonly void UseClock(Station station, WindowContext context)
    {
        if (station.Context.ZoneField is not null) context.Times.Clock = clock ?? context.Clock;
    }

    /// <summary>The station's clock is the one that its newest data names.</summary>
    public void FindClock(Station station, TopicWindow window)
    {
        var context = station.Context;
        if (context.ZoneField is not { } member || context.Pipeline.StationTimeZone?.Topic != window.Topic.Name) return;
        clock = null;
        if (window.NewestText(member) is not { Length: > 0 } name) return;
        if (LocalClock.TryParse(name, out var own)) clock = own;
        else context.Outputs.Raise(new WarningsRaised(context.Outputs.Shard, station.Id, window.Topic.Name, new WindowWarnings { UnknownZone = 1 }));
    }

    /// <summary>Seconds of a window have opened or closed.</summary>
    public void NoteSilence(SecondsWindow changed)
    {
        if (secondsWindows == 1) SilenceDueMs = changed.IdleDueMs ?? DueTimes.Never;
        else FindSilence();
    }

    /// <summary>A station's grid carries what it carries: power far beyond that is in another unit.</summary>
    public readonly void CompareCapacity(GridWindow grid)
    {
        const double Beyond = 30;
        var power = grid.NewestLargest;
        if (power < Beyond) return;
        foreach (var window in windows.All)
        {
            if (!window.Context.Plan.HasCapacity || window.TryShape() is not { } known || !known.Names.Contains(WindowPlan.Capacity)) continue;
            if (!Utf8Parser.TryParse(known.GetJson(WindowPlan.Capacity).Span, out double capacity, out _) || capacity <= 0) continue;
            if (power < capacity * Beyond) return;
            ref var notices = ref grid.Context.Times.Warn();
            notices.OtherUnit++;
            notices.UnitHint = string.Create(CultureInfo.InvariantCulture, $"{power:0.###}, but {WindowPlan.Capacity} is {capacity:0.###}");
            return;
        }
    }

    private void FindSilence()
    {
        (SilenceDueMs, secondsWindows) = (DueTimes.Never, 0);
        foreach (var window in windows.All)
        {
            if (window is not SecondsWindow seconds) continue;
            SilenceDueMs = Math.Min(SilenceDueMs, seconds.IdleDueMs ?? DueTimes.Never);
            secondsWindows++;
        }
    }
}
