using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Engine.Routing;

/// <summary>Names the limits that apply when a topic gets a lookup, loses it, or gets another one. docs/reference/reliability.md lists them.</summary>
internal static class LookupWarnings
{
    public static IEnumerable<string> Of(PipelineConfiguration from, PipelineConfiguration to)
    {
        var changed = to.Topics.Values.Where(topic => from.Topics.TryGetValue(topic.Name, out var before) && before.Lookup?.Name != topic.Lookup?.Name)
            .ToLookup(topic => topic.View is { HasTimers: true });
        foreach (var lookup in changed[true].Select(view => view.Lookup).OfType<LookupConfiguration>().DistinctBy(lookup => lookup.Name))
        {
            if (to.DeviceWindows[lookup.WindowName].Lookup!.Entries is not null || from.DeviceWindows.ContainsKey(lookup.WindowName)) continue;
            yield return $"If the topic of lookup {lookup.Name} has entries with different sites for a charger, the charger loses its history. "
                + "Keep only the latest entry of each charger in that topic.";
        }

        if (changed[true].Any())
            yield return $"Replay or discard the open dead letters of {Names(changed[true])} first. After the change, a replay can count attempts twice.";
        if (changed[false].Any())
        {
            yield return $"The windows of {Names(changed[false])} do not move. The former stations keep their last data, and the new stations start empty. "
                + "Remove a former station with \"analytics station ID forget\".";
        }
    }

    private static string Names(IEnumerable<TopicConfiguration> topics) => string.Join(", ", topics.Select(topic => topic.Name));
}
