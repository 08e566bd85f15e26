using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Windows;

namespace Analytics.Actors.Core.Stations;

/// <summary>
/// Assembles a module's input from windows. An unchanged window is not shaped again: it caches its fragment, and inputs share that fragment.
/// </summary>
internal static class Inputs
{
    /// <summary>Returns the required topics that have no data. An empty list means that the call may start.</summary>
    /// <param name="pinned">See <see cref="Trigger.Pinned"/>.</param>
    public static IReadOnlyList<string> Missing(
        Station station, ModuleConfiguration module, CapturedTopic[] pinned, long nowMs)
    {
        List<string>? missing = null;
        for (var index = 0; index < module.RequiredTopics.Count; index++)
        {
            var topic = module.RequiredTopics[index];
            var isThere = Find(pinned, topic) is { MayStillArrive: false } brought
                ? brought.Status != TopicStatus.Missing
                : HasData(WindowOf(station, topic), nowMs);
            if (isThere)
            {
                if (module.RequiresAny) return [];
            }
            else
            {
                (missing ??= []).Add(topic);
            }
        }

        return missing ?? (IReadOnlyList<string>)[];
    }

    /// <summary>Captures a snapshot of the module's input.</summary>
    public static CapturedInput Capture(Station station, ModuleConfiguration module, Trigger trigger, long nowMs)
    {
        var topics = new CapturedTopic[module.Topics.Count];
        for (var index = 0; index < topics.Length; index++)
        {
            var topic = module.Topics[index];
            var pinned = Find(trigger.Pinned, topic);
            topics[index] = pinned is { MayStillArrive: false } brought ? brought
                : Capture(topic, WindowOf(station, topic), nowMs) with { IsStale = pinned is not null };
        }

        return new CapturedInput(nowMs, topics) { Owners = station.Context.OwnersOf(module), Span = trigger.Span };
    }

    /// <summary>
    /// Pins a closed second of charging orders for a trigger. The fragment stays linked to the window while it is the window's newest closed second.
    /// </summary>
    public static CapturedTopic Pin(TopicWindow window, InputFragment fragment) => ReferenceEquals(window.Shape(), fragment)
        ? new CapturedTopic(window.Topic.Name, TopicStatus.Available, "", 0, fragment, window, window.Version)
        : new CapturedTopic(window.Topic.Name, TopicStatus.Available, "", 0, fragment, null, -1);

    /// <summary>Pins the entries of an event-time window. They are null if the window has no entries of the topic.</summary>
    public static CapturedTopic Pin(string topic, TopicWindow? entries, long nowMs) => Capture(topic, entries, nowMs) with { Window = null, Version = -1 };

    /// <summary>Pins the current data of the module's topics for a call that waits for the outputs of other modules.</summary>
    /// <param name="awaited">The calls of those modules.</param>
    public static CapturedTopic[] PinAll(
        Station station, ModuleConfiguration module, CapturedTopic[] pinned, in SmallList<Trigger> awaited,
        long nowMs)
    {
        List<CapturedTopic> all = new(module.Topics.Count);
        foreach (var topic in module.Topics)
        {
            if (IsOutputOf(awaited, station.Context.Pipeline.Topics[topic])) continue;
            if (Find(pinned, topic) is { } brought) all.Add(brought);
            // A missing topic is not pinned, because its data may still arrive.
            else if (Capture(topic, WindowOf(station, topic), nowMs) is { Status: not TopicStatus.Missing } captured) all.Add(captured);
        }

        return [.. all];
    }

    /// <summary>Replaces the pinned data of an output topic with the module's current output.</summary>
    /// <param name="isNew">True if the output was computed for the same cause; false if the previous output is used as stale data.</param>
    public static CapturedTopic[] PinOutput(
        Station station, CapturedTopic[] pinned, string output, bool isNew, long nowMs) =>
        [.. pinned.Where(topic => topic.Topic != output), Capture(output, WindowOf(station, output), nowMs) with { IsStale = !isNew }];

    /// <summary>
    /// Returns the input with the module's own latest result. That result may be newer than the other topics, because earlier calls finished after
    /// the capture.
    /// </summary>
    public static CapturedInput WithLastResult(Station station, ModuleConfiguration module, CapturedInput input, long nowMs) => input with
    {
        Topics = [.. input.Topics.Select(topic => topic.Topic == module.OutputTopic ? Capture(topic.Topic, WindowOf(station, topic.Topic), nowMs) : topic)],
    };

    private static bool IsOutputOf(in SmallList<Trigger> awaited, TopicConfiguration topic)
    {
        if (topic.OutputOf is null) return false;
        for (var index = 0; index < awaited.Count; index++)
            if (awaited[index].Module == topic.OutputOf) return true;
        return false;
    }

    private static CapturedTopic? Find(CapturedTopic[] pinned, string topic)
    {
        for (var index = 0; index < pinned.Length; index++)
            if (pinned[index].Topic == topic) return pinned[index];
        return null;
    }

    private static CapturedTopic Capture(string topic, TopicWindow? window, long nowMs)
    {
        if (!HasData(window, nowMs)) return new CapturedTopic(topic, TopicStatus.Missing, "", 0, null, null, 0);
        try
        {
            var age = Math.Max(0, nowMs - (window!.NewestTimeMs ?? nowMs)) / 1000.0;
            return new CapturedTopic(topic, TopicStatus.Available, "", age, window.Shape(), window, window.Version);
        }
        catch (ShapeException failure)
        {
            return new CapturedTopic(topic, failure.InnerException is null ? TopicStatus.Failed : TopicStatus.Faulted, failure.Message, 0, null, null, 0);
        }
    }

    private static bool HasData(TopicWindow? window, long nowMs)
    {
        if (window is null) return false;
        window.Age(nowMs);
        return window.HasInput;
    }

    private static TopicWindow? WindowOf(Station station, string topic) =>
        station.FindWindow(topic) is { Topic.Scope: not TopicScope.Global } own ? own
        : station.Context.Pipeline.Topics[topic].Scope == TopicScope.Global ? station.Context.Globals.Find(topic) : null;
}
