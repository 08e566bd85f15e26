namespace Analytics.Actors.Core.Pipeline.History;

/// <summary>How far before a moment one Kafka topic must supply records, so that the inputs are right from then on. Null means all records.</summary>
/// <param name="WindowMs">The time span that the windows of an active station hold.</param>
/// <param name="ReadMs">The time span that is read. It also covers delayed rows, and stations that have been silent for a long time.</param>
internal readonly record struct LeadIn(long? WindowMs, long? ReadMs)
{
    // Covers the delays between a record and its calls, and event times that are ahead of their record.
    private const long MarginMs = 3_600_000;

    public static LeadIn Everything => new(null, null);

    /// <param name="module">Null for a topic that only queries read.</param>
    /// <param name="isOnlyTrigger">True if every call of the module follows a record of this topic.</param>
    public static LeadIn Of(TopicConfiguration topic, ModuleConfiguration? module, bool isOnlyTrigger)
    {
        var delayMs = topic.TimeField is null && topic.Grid is null ? 0 : topic.LatenessMs;
        var lead = module?.Span is { } span && module.SpanTopics.Contains(topic.Name)
            ? new LeadIn(span.LengthMs + span.LatenessMs, span.LengthMs + span.LatenessMs + span.CorrectionMs + delayMs)
            : topic switch
            {
                // A grid ends at the station's newest row. If something else triggers the module, that row can be as old as the ttl allows.
                { Grid: not null, PeriodMs: { } periodMs } when periodMs * topic.Window is var gridMs =>
                    new LeadIn(Math.Min(gridMs, topic.TtlMs ?? gridMs), (isOnlyTrigger ? 0 : topic.TtlMs) + gridMs + periodMs + delayMs),
                // Every update renews the ttl of merged values, so a value can be of any age.
                { Mode: UpdateMode.Merge } => Everything,
                { Window: 1, Mode: UpdateMode.Append or UpdateMode.Replace } when isOnlyTrigger => new LeadIn(0, delayMs),
                _ => new LeadIn(topic.TtlMs, topic.TtlMs),
            };
        var batchMs = module is null ? 0 : BatchSpanMs(module);
        // A charger's transactions and connector states have no time limit.
        return lead with { ReadMs = topic.View is null ? lead.ReadMs + batchMs + MarginMs + (topic.Lookup?.HoldMs ?? 0) : null };
    }

    /// <summary>Returns how long a window batch of the module can collect outcomes, or 0 if the module has other batches.</summary>
    public static long BatchSpanMs(ModuleConfiguration module) =>
        module.Batch is { Kind: BatchKind.Window } batch ? batch.LengthMs + batch.LatenessMs + batch.DeadlineMs : 0;

    /// <summary>Returns the topics whose records cause the calls of a module.</summary>
    public static IEnumerable<string> Triggers(PipelineConfiguration pipeline, ModuleConfiguration module) =>
        module.Span is not null ? module.SpanTopics : module.Topics.Where(topic => pipeline.Triggers(topic, module));

    public LeadIn Union(LeadIn other) => new(Longer(WindowMs, other.WindowMs), Longer(ReadMs, other.ReadMs));

    private static long? Longer(long? one, long? other) => one is { } left && other is { } right ? Math.Max(left, right) : null;
}
