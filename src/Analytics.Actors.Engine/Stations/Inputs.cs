using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Windows;

namespace Analytics.Actors.Engine.Stations;

/// <summary>
/// Assembles a module's input from windows. An unchanged window is not shaped again: it caches its fragment, and inputs share that
/// fragment.
/// </summary>
internal static class Inputs
{
    /// <summary>Returns the required topics that have no data. An empty list means that the call may start.</summary>
    /// <param name="pinned">See <see cref="Trigger.Pinned"/>.</param>
    /// <param name="expectsOutputs">True if the outputs of modules count as available, because they are checked later.</param>
    public static IReadOnlyList<string> Missing(
        Station station, ModuleConfiguration module, ReadOnlySpan<CapturedTopic> pinned, long nowMs, bool expectsOutputs = false)
    {
        List<string>? missing = null;
        for (var index = 0; index < module.RequiredTopics.Count; index++)
        {
            var topic = module.RequiredTopics[index];
            var isAvailable = Find(pinned, topic) is { MayStillArrive: false } pinnedTopic
                ? pinnedTopic.Status != TopicStatus.Missing
                : HasData(WindowOf(station, topic), nowMs);
            if (isAvailable || (expectsOutputs && station.Context.Pipeline.Topics[topic].OutputOf is not null))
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
            // Recovery ages a window to the time of the input. Pinned data that has expired by then must be stored with the call.
            Age(pinned?.Window, nowMs);
            topics[index] = pinned is { MayStillArrive: false } pinnedTopic ? pinnedTopic
                : Capture(topic, WindowOf(station, topic), nowMs) with { IsStale = pinned is not null };
        }

        return new CapturedInput(station.Context.ClockOf(module).At(nowMs), topics)
        {
            Cache = station.Context.InputCacheOf(module), NodeTimeMs = nowMs,
        };
    }

    /// <summary>
    /// Pins a closed second of charging orders for a trigger. The fragment stays linked to the window while it is the window's newest
    /// closed second.
    /// </summary>
    public static CapturedTopic Pin(TopicWindow window, InputFragment fragment) => ReferenceEquals(window.Shape(), fragment)
        ? new CapturedTopic(window.Topic.Name, TopicStatus.Available, "", 0, fragment, window, window.Version)
        : new CapturedTopic(window.Topic.Name, TopicStatus.Available, "", 0, fragment, null, -1);

    /// <summary>Pins the entries of an event-time window. They are null if the window has no entries of the topic.</summary>
    public static CapturedTopic Pin(string topic, TopicWindow? entries, long nowMs) =>
        Capture(topic, entries, nowMs) with { Window = null, Version = -1 };

    /// <summary>Pins the current data of the module's topics for a call that waits for the outputs of other modules.</summary>
    /// <param name="awaited">The calls of those modules.</param>
    public static ArraySegment<CapturedTopic> PinAll(
        Station station, ModuleConfiguration module, ReadOnlySpan<CapturedTopic> pinned, in SmallList<Trigger> awaited, long nowMs)
    {
        var all = new CapturedTopic[module.Topics.Count];
        var count = 0;
        for (var index = 0; index < all.Length; index++)
        {
            var topic = module.Topics[index];
            if (IsOutputOf(awaited, station.Context.Pipeline.Topics[topic])) continue;
            if (Find(pinned, topic) is { } pinnedTopic) all[count++] = pinnedTopic;
            // A missing topic is not pinned, because its data may still arrive.
            else if (Capture(topic, WindowOf(station, topic), nowMs) is { Status: not TopicStatus.Missing } captured)
                all[count++] = captured;
        }

        return new ArraySegment<CapturedTopic>(all, 0, count);
    }

    /// <summary>
    /// Pins a module's current output for a trigger that has waited for it. The output becomes the last of the pinned topics.
    /// </summary>
    /// <param name="isNew">True if the output was computed for the same cause; false if the previous output is used as stale data.</param>
    public static void PinOutput(Station station, Trigger trigger, string output, bool isNew, long nowMs)
    {
        var topics = trigger.Pinned.Array!;
        var count = 0;
        foreach (ref readonly var topic in trigger.Pinned.AsSpan())
            if (topic.Topic != output) topics[count++] = topic;
        // The array of a trigger that was loaded from the store has no spare capacity.
        if (count == topics.Length) Array.Resize(ref topics, count + 1);
        topics[count] = Capture(output, WindowOf(station, output), nowMs) with { IsStale = !isNew };
        trigger.Pinned = new ArraySegment<CapturedTopic>(topics, 0, count + 1);
    }

    /// <summary>Returns a copy of the pinned topics with the previous output of a module that is not called for the same cause.</summary>
    public static CapturedTopic[] WithStaleOutput(Station station, ReadOnlySpan<CapturedTopic> pinned, string output, long nowMs)
    {
        var topics = new CapturedTopic[Find(pinned, output) is null ? pinned.Length + 1 : pinned.Length];
        var count = 0;
        foreach (ref readonly var topic in pinned)
            if (topic.Topic != output) topics[count++] = topic;
        topics[count] = Capture(output, WindowOf(station, output), nowMs) with { IsStale = true };
        return topics;
    }

    /// <summary>
    /// Returns the input with the module's own latest result. That result may be newer than the other topics, because earlier calls
    /// finished after the capture.
    /// </summary>
    public static CapturedInput WithLastResult(Station station, ModuleConfiguration module, Trigger trigger, long nowMs)
    {
        var input = trigger.Captured!;
        for (var index = 0; index < input.Topics.Length; index++)
        {
            if (input.Topics[index].Topic != module.OutputTopic) continue;
            using var pinned = station.Context.ClockOf(module).PinToCall(trigger.BacklogTimeMs);
            input = input with { Topics = [.. input.Topics] };
            input.Topics[index] = Capture(module.OutputTopic, WindowOf(station, module.OutputTopic), nowMs);
        }

        return input;
    }

    private static bool IsOutputOf(in SmallList<Trigger> awaited, TopicConfiguration topic)
    {
        if (topic.OutputOf is null) return false;
        for (var index = 0; index < awaited.Count; index++)
            if (awaited[index].Module == topic.OutputOf) return true;
        return false;
    }

    private static CapturedTopic? Find(ReadOnlySpan<CapturedTopic> pinned, string topic)
    {
        for (var index = 0; index < pinned.Length; index++)
            if (pinned[index].Topic == topic) return pinned[index];
        return null;
    }

    public static CapturedTopic Capture(string topic, TopicWindow? window, long nowMs)
    {
        if (!HasData(window, nowMs)) return new CapturedTopic(topic, TopicStatus.Missing, "", 0, null, null, 0);
        try
        {
            var clockMs = window!.Context.GroupClock.At(nowMs);
            var age = Math.Max(0, clockMs - (window.NewestTimeMs ?? clockMs)) / 1000.0;
            return new CapturedTopic(topic, TopicStatus.Available, "", age, window.Shape(), window, window.Version);
        }
        catch (ShapeException failure)
        {
            return new CapturedTopic(
                topic, failure.InnerException is null ? TopicStatus.Failed : TopicStatus.Faulted, failure.Message, 0, null, null, 0);
        }
    }

    private static bool HasData(TopicWindow? window, long nowMs)
    {
        Age(window, nowMs);
        return window is { HasInput: true };
    }

    private static void Age(TopicWindow? window, long nowMs) => window?.Age(window.Context.GroupClock.Use(nowMs));

    private static TopicWindow? WindowOf(Station station, string topic) =>
        station.Windows.Find(topic) is { Topic.Scope: not TopicScope.Global } own ? own
        : station.Context.Pipeline.Topics[topic].Scope == TopicScope.Global ? station.Context.Globals.Find(topic) : null;
}
