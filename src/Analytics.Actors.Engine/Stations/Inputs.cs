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
            var isAvailable = Find(pinned, topic) is { } pinnedTopic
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

    /// <summary>Returns true if waiting cannot complete the input, because a dependency has no result for it.</summary>
    /// <param name="missing">The result of <see cref="Missing"/>.</param>
    public static bool LacksResult(ModuleConfiguration module, ReadOnlySpan<CapturedTopic> pinned, IReadOnlyList<string> missing)
    {
        var lacking = 0;
        foreach (var topic in missing)
            if (Find(pinned, topic) is { IsStale: true }) lacking++;
        return !module.IsCompleteWithout(lacking);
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
            topics[index] = pinned ?? Capture(topic, WindowOf(station, topic), nowMs);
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

    /// <summary>Pins the current data of the module's topics for a call that waits for missing topics, or for the outputs of other modules.</summary>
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

    /// <summary>Pins the topics that have arrived for a waiting trigger in the triggers that await it, so that all of them have the same data.</summary>
    public static void PinForDependents(Station station, Trigger trigger, long nowMs)
    {
        foreach (var dependent in trigger.Dependents)
        {
            var isAwaited = dependent.Awaits.IndexOf(trigger.Id) >= 0 || dependent.Awaits.IndexOf(-trigger.Id) >= 0;
            if (!isAwaited) continue;
            dependent.Pinned = PinAll(station, station.Context.Modules[dependent.Module], dependent.Pinned, default, nowMs);
            dependent.IsInputSaved = false;
            station.Context.Calls.Measure(dependent);
            PinForDependents(station, dependent, nowMs);
        }
    }

    /// <summary>
    /// Pins a module's current output for a trigger that has waited for it. The output becomes the last of the pinned topics.
    /// </summary>
    /// <param name="hasResult">False if the module has no result for the trigger's data. The input then lacks the output.</param>
    public static void PinOutput(Station station, Trigger trigger, string output, bool hasResult, long nowMs)
    {
        var topics = trigger.Pinned.Array!;
        var count = 0;
        foreach (ref readonly var topic in trigger.Pinned.AsSpan())
            if (topic.Topic != output) topics[count++] = topic;
        // The array of a trigger that was loaded from the store has no spare capacity.
        if (count == topics.Length) Array.Resize(ref topics, count + 1);
        topics[count] = hasResult ? Capture(output, WindowOf(station, output), nowMs) : CapturedTopic.WithoutResult(output);
        trigger.Pinned = new ArraySegment<CapturedTopic>(topics, 0, count + 1);
    }

    /// <summary>Returns a copy of the pinned topics that excludes the output of a module, which has no result for the current data.</summary>
    public static CapturedTopic[] WithoutOutput(ReadOnlySpan<CapturedTopic> pinned, string output)
    {
        var topics = new CapturedTopic[Find(pinned, output) is null ? pinned.Length + 1 : pinned.Length];
        var count = 0;
        foreach (ref readonly var topic in pinned)
            if (topic.Topic != output) topics[count++] = topic;
        topics[count] = CapturedTopic.WithoutResult(output);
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

    public static CapturedTopic? Find(ReadOnlySpan<CapturedTopic> pinned, string topic)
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
