using System.Text.Json.Nodes;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Records.Timestamps;

namespace Analytics.Actors.Modules.Code;

/// <summary>Shows the timers and items of a call that applies none of them.</summary>
internal static class EffectViews
{
    /// <summary>Returns the fields <c>timers</c>, <c>items</c> and <c>forget</c>, as far as the call has them.</summary>
    public static JsonObject ToJson(CallEffects effects) => JsonNode.Parse(effects.ToJson(), documentOptions: new() { MaxDepth = 128 })!.AsObject();

    public static IEnumerable<string> Describe(CallEffects effects)
    {
        if (effects.Forgets) yield return "forget the private state and the timers";
        foreach (var (name, dueMs) in effects.Timers)
            yield return dueMs is { } due ? $"set timer {name} for {RecordTimestamp.Format(due)}" : $"cancel timer {name}";
        foreach (var item in effects.Items) yield return $"send to {item.Key} of {item.Topic}: {JsonNode.Parse(item.Json.Span)!.ToJsonString()}";
    }
}
