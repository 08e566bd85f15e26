using System.Text;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Windows;

namespace Analytics.Actors.Core.Modules;

/// <summary>Checks the timers and items of a call before any of them takes effect. Not thread-safe.</summary>
/// <param name="recordBytesMax">The size limit of a record, which also applies to a message between shards.</param>
internal sealed class EffectRules(PipelineConfiguration pipeline, int recordBytesMax, long aheadMaxMs)
{
    /// <summary>The number of timers that one module can have for one key.</summary>
    public const int TimersMax = 100;

    public const int TimerNameLengthMax = 100;

    /// <summary>The number and the size of the items of one call.</summary>
    public const int ItemsMax = 10_000, ItemBytesMax = 4 * 1024 * 1024;

    // The tags, lengths and index of an item in a message.
    private const int ItemOverhead = 24;

    // An earlier time is most likely a duration, or a time in seconds.
    private static readonly long EarliestMs = new DateTimeOffset(2000, 1, 1, 0, 0, 0, TimeSpan.Zero).ToUnixTimeMilliseconds();

    // The warnings of a trial must not mix with those of real windows.
    private readonly WindowContexts trials = new(pipeline.TimeZone, aheadMaxMs);

    /// <summary>Returns the rules for calls whose effects are only shown.</summary>
    public static EffectRules Of(PipelineConfiguration pipeline, int recordBytesMax) => new(pipeline, recordBytesMax, long.MaxValue);

    /// <summary>Returns the outcome with normalized keys, or an error if its effects are invalid.</summary>
    /// <param name="timers">The names of the module's timers for this key before the call.</param>
    public CallOutcome Check(ModuleConfiguration module, in CallCause cause, IEnumerable<string> timers, in CallOutcome outcome, long clockMs)
    {
        if (outcome is not { IsSuccess: true, Effects: { IsEmpty: false } effects }) return outcome;
        List<OutgoingItem> items = new(effects.Items.Count);
        var problem = pipeline.PrecedesUpgrade
            ? $"timers and items need release {Core.ProductVersion.Text} on all nodes. Finish the upgrade first"
            : CheckTimers(effects, cause, timers) ?? CheckSize(effects.Items) ?? CheckItems(module, effects.Items, cause.TimeMs, clockMs, items);
        return problem is null
            ? outcome with { Effects = effects with { Items = items } }
            : new CallOutcome(CallOutcomeKind.Error, default, problem) { DurationUs = outcome.DurationUs, Version = outcome.Version };
    }

    private static string? CheckTimers(CallEffects effects, in CallCause cause, IEnumerable<string> earlier)
    {
        if (effects.Timers.Count == 0) return null;
        HashSet<string> names = effects.Forgets ? [] : [.. earlier];
        foreach (var (name, dueMs) in effects.Timers)
        {
            if (name.Length is 0 or > TimerNameLengthMax || name.Any(char.IsControl))
                return $"a timer's name must have 1 to {TimerNameLengthMax} characters, and no control character";
            if (dueMs < EarliestMs) return $"the timer \"{name}\" is set for a time before the year 2000. Add a duration to the time of the call";
            // The module would be called forever without any time passing.
            if (cause.Timer is not null && dueMs <= cause.TimeMs)
                return $"the call of the timer \"{cause.Timer}\" has set the timer \"{name}\" for its own time or earlier. Choose a later time";
            if (dueMs is null) names.Remove(name);
            else names.Add(name);
        }
        return names.Count <= TimersMax ? null : FormattableString.Invariant(
            $"the module would have {names.Count:N0} timers for this key, and the limit is {TimersMax}. Keep the deadlines in the state, and set one timer");
    }

    private string? CheckSize(IReadOnlyList<OutgoingItem> items)
    {
        if (items.Count > ItemsMax)
            return FormattableString.Invariant($"the call has sent {items.Count:N0} items, and the limit is {ItemsMax:N0}. Send the rest from a timer");
        var bytes = items.Sum(item => (long)item.Json.Length + Encoding.UTF8.GetByteCount(item.Key) + ItemOverhead);
        var bytesMax = Math.Min(ItemBytesMax, recordBytesMax - RecordLimits.EnvelopeBytes);
        return bytes <= bytesMax ? null
            : FormattableString.Invariant($"the call has sent {bytes:N0} bytes of items, and the limit is {bytesMax:N0}. Send fewer or smaller items");
    }

    private string? CheckItems(ModuleConfiguration module, IReadOnlyList<OutgoingItem> items, long timeMs, long clockMs, List<OutgoingItem> accepted)
    {
        foreach (var item in items)
        {
            if (pipeline.Topics.GetValueOrDefault(item.Topic) is not { } topic)
                return $"cannot send to the unknown topic \"{Shorten(item.Topic)}\"{NearestName.Suggest(item.Topic, pipeline.Topics.Keys)}";
            if (!topic.From.Contains(module.Name)) return $"cannot send to {topic.Name}, because its declaration does not list \"{module.Name}\" in \"from\"";
            if (StationIds.ReadText(Encoding.UTF8.GetBytes(item.Key), out var id, topic.AllowsZeroId) is { } invalid)
                return $"cannot send to the key \"{Shorten(item.Key)}\" of {topic.Name}, because {invalid}";
            var key = StationIds.InCase(Encoding.UTF8.GetString(id), topic.IdCase);
            if ((ModuleResult.Validate(item.Json.Span, "it") ?? Try(topic, item.Json, timeMs, clockMs)) is { } problem)
                return $"the item for the key \"{key}\" of {topic.Name} is invalid: {problem}";
            accepted.Add(new OutgoingItem(topic.Name, key, item.Json));
        }
        return null;
    }

    // Each kind of window has its own rules, so an empty one judges the item.
    private string? Try(TopicConfiguration topic, ReadOnlyMemory<byte> item, long timeMs, long clockMs)
    {
        var context = trials.Of(topic);
        var change = TopicWindows.Create(context).Receive(new WindowEvent([item], timeMs), clockMs);
        context.Times.TakeWarnings();
        return change.Rejected is [var rejected, ..] ? rejected.Reason.Detail : null;
    }

    private static string Shorten(string text) =>
        string.Concat(text.Take(TimerNameLengthMax).Select(one => char.IsControl(one) || char.IsSurrogate(one) ? '?' : one));
}
