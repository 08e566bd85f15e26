using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Windows.Items;

/// <summary>A module that runs per event-time window, with its input topics and the windows that collect their entries.</summary>
internal sealed record SpanModule(ModuleConfiguration Module, (string Topic, string Window)[] Topics)
{
    public static SpanModule Of(PipelineConfiguration pipeline, ModuleConfiguration module) => new(
        module,
        [.. module.SpanTopics.Select(topic => (topic, Window: PipelineRules.SpanName(topic, module.Name)))
            .Where(one => pipeline.Spans.ContainsKey(one.Window))]);
}

/// <summary>A span and the time at which its module is due.</summary>
/// <param name="DueMs">It is <see cref="long.MinValue"/> if entries have moved the watermark of every topic past the span.</param>
internal readonly record struct DueSpan(long StartMs, long EndMs, long DueMs);

/// <summary>The span windows that one station keeps for one module. A span closes in all of the module's topics at once.</summary>
internal readonly struct SpanSet(NamedItems<TopicWindow> windows, SpanModule module)
{
    /// <summary>Returns the closed span whose correction is due first, or null.</summary>
    public DueSpan? FirstCorrection()
    {
        DueSpan? first = null;
        for (var index = 0; index < module.Topics.Length; index++)
        {
            if (At(index)?.Correction is { } correction && correction.DueMs < (first?.DueMs ?? DueTimes.Never)) first = correction;
        }

        return first;
    }

    /// <summary>Returns the oldest open span, or null. It is due when all topics have passed its end plus the allowed lateness.</summary>
    public DueSpan? OldestOpen()
    {
        (long StartMs, long EndMs)? oldest = null;
        for (var index = 0; index < module.Topics.Length; index++)
        {
            if (At(index)?.Oldest is { } open && open.StartMs < (oldest?.StartMs ?? long.MaxValue)) oldest = open;
        }

        if (oldest is not var (startMs, endMs)) return null;
        var leastDelayMs = long.MaxValue;
        for (var index = 0; index < module.Topics.Length; index++)
        {
            if (At(index) is { IsEmpty: false } window) leastDelayMs = Math.Min(leastDelayMs, window.DelayMs);
        }

        var dueMs = long.MinValue;
        for (var index = 0; index < module.Topics.Length; index++)
        {
            if (At(index) is { IsEmpty: false } window) dueMs = Math.Max(dueMs, window.ReachesAtMs(endMs + module.Module.Span!.LatenessMs, leastDelayMs));
        }

        return new DueSpan(startMs, endMs, dueMs);
    }

    /// <summary>
    /// Closes a span, and returns the number of the call with the entries of each topic. The entries of a topic are null if it has none. Returns null if
    /// all entries are from warm records.
    /// </summary>
    public (TopicWindow?[] Entries, int Revision)? Close(DueSpan span, long nowMs)
    {
        var entries = new TopicWindow?[module.Topics.Length];
        var isLive = false;
        for (var index = 0; index < entries.Length; index++) isLive |= At(index)?.HasLiveEntries(span.StartMs) == true;

        var revision = 0;
        for (var index = 0; index < entries.Length; index++)
        {
            if (At(index)?.Take(span.StartMs, span.EndMs, nowMs, isLive) is not { } taken) continue;
            entries[index] = taken.Entries;
            revision = Math.Max(revision, taken.Revision);
        }

        return isLive ? (entries, revision) : null;
    }

    private SpanWindow? At(int index) => windows.TryGetValue(module.Topics[index].Window, out var window) ? (SpanWindow)window : null;
}
