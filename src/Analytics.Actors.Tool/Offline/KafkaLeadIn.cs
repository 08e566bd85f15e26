using Analytics.Actors.Charging;
using Analytics.Actors.Core.Pipeline;

namespace Analytics.Actors.Tool.Offline;

/// <summary>How far before the requested range one Kafka topic must supply records. Null means from its oldest record.</summary>
/// <param name="WindowMs">The time span that the windows of an active station hold. The user is warned if retention has removed part of
/// it.</param>
/// <param name="ReadMs">The time span that is read. It also covers delayed rows, and stations that have been silent for a long
/// time.</param>
internal readonly record struct LeadIn(long? WindowMs, long? ReadMs)
{
    public LeadIn Union(LeadIn other) => new(Longer(WindowMs, other.WindowMs), Longer(ReadMs, other.ReadMs));

    private static long? Longer(long? one, long? other) => one is { } left && other is { } right ? Math.Max(left, right) : null;
}

/// <summary>
/// Derives from a pipeline which Kafka topics an offline run reads, and how long before the requested range it starts in each.
/// </summary>
internal static class KafkaLeadIn
{
    // Covers the delays between a record and its calls, and event times that are ahead of their record.
    private const long MarginMs = 3_600_000;

    private static readonly LeadIn Everything = new(null, null);

    /// <summary>Returns the lead-in of each Kafka topic that the enabled modules need.</summary>
    /// <param name="stateful">The modules that are known to keep private state.</param>
    public static SortedDictionary<string, LeadIn> Of(PipelineConfiguration pipeline, IReadOnlySet<string> stateful)
    {
        var consumed = pipeline.SourceTopics.Select(topic => topic.Name).ToHashSet(StringComparer.Ordinal);
        var calledEarly = CalledInLeadIn(pipeline, stateful);
        var topics = new SortedDictionary<string, LeadIn>(StringComparer.Ordinal);
        var earlyMs = new Dictionary<string, long?>(StringComparer.Ordinal);
        foreach (var module in pipeline.Modules.Values.Where(module => module.Enabled))
        {
            foreach (var topic in module.Topics.Select(name => pipeline.Topics[name])) Add(topic, LeadOf(topic, module));
        }

        if (pipeline.StationTimeZone is { } zones) Add(pipeline.Topics[zones.Topic], Everything);
        return topics;

        LeadIn LeadOf(TopicConfiguration topic, ModuleConfiguration module)
        {
            var lead = Of(topic, module, !calledEarly.Contains(module.Name) && Triggers(pipeline, module).SequenceEqual([topic.Name]));
            return lead with { ReadMs = lead.ReadMs + EarlyMs(module) };
        }

        // Returns how long before the range the module's calls must be correct, or null for all of its calls.
        long? EarlyMs(ModuleConfiguration module)
        {
            // State depends on every earlier call, and a station's interval timer starts with its first record.
            if (module.ReadsOwnOutput || module.IntervalMs is not null || stateful.Contains(module.Name)) return null;
            if (!calledEarly.Contains(module.Name)) return 0;
            // Modules that read each other's results find this null, and they do depend on all earlier calls.
            if (!earlyMs.TryAdd(module.Name, null)) return earlyMs[module.Name];
            var needed = new LeadIn(0, 0);
            foreach (var reader in pipeline.Modules.Values.Where(reader => reader.Enabled))
            {
                foreach (var output in reader.Topics.Select(name => pipeline.Topics[name]).Where(topic => topic.OutputOf == module.Name))
                    needed = needed.Union(LeadOf(output, reader));
            }

            return earlyMs[module.Name] = needed.ReadMs;
        }

        void Add(TopicConfiguration topic, LeadIn lead)
        {
            if (consumed.Contains(topic.SourceName))
                topics[topic.SourceName] = topics.TryGetValue(topic.SourceName, out var other) ? other.Union(lead) : lead;
            if (topic is { IsDeviceWindow: false, Lookup: { } lookup }
                && pipeline.DeviceWindows[lookup.WindowName] is { Source: not null } table)
                Add(table, Everything);
        }
    }

    /// <summary>Returns the enabled modules whose results before the requested range can be part of an input within it.</summary>
    public static HashSet<string> CalledInLeadIn(PipelineConfiguration pipeline, IReadOnlySet<string> stateful)
    {
        var called = new HashSet<string>(stateful, StringComparer.Ordinal);
        for (var count = -1; count != called.Count;)
        {
            count = called.Count;
            foreach (var module in pipeline.Modules.Values.Where(module => module.Enabled))
            {
                foreach (var topic in module.Topics.Select(name => pipeline.Topics[name]))
                {
                    if (topic.OutputOf is not { } source || !pipeline.Modules[source].Enabled) continue;
                    // A call sees only the result that has just triggered it if nothing else triggers the module and the window keeps
                    // nothing else.
                    var isAlwaysNew = topic is { Window: 1, Mode: UpdateMode.Append or UpdateMode.Replace }
                        && module is { IntervalMs: null, Span: null }
                        && Triggers(pipeline, module).SequenceEqual([topic.Name]);
                    if (!isAlwaysNew || called.Contains(module.Name)) called.Add(source);
                }
            }
        }

        return called;
    }

    /// <summary>Returns how long a window batch of the module can collect outcomes, or 0 if the module has other batches.</summary>
    public static long BatchSpanMs(ModuleConfiguration module) =>
        module.Batch is { Kind: BatchKind.Window } batch ? batch.LengthMs + batch.LatenessMs + batch.DeadlineMs : 0;

    private static IEnumerable<string> Triggers(PipelineConfiguration pipeline, ModuleConfiguration module) =>
        module.Span is not null ? module.SpanTopics : module.Topics.Where(topic => pipeline.Triggers(topic, module));

    private static LeadIn Of(TopicConfiguration topic, ModuleConfiguration module, bool isOnlyTrigger)
    {
        var delayMs = topic.TimeField is null && topic.Grid is null ? 0 : topic.LatenessMs;
        var lead = module.Span is { } span && module.SpanTopics.Contains(topic.Name)
            ? new LeadIn(span.LengthMs + span.LatenessMs, span.LengthMs + span.LatenessMs + (span.CorrectionMs ?? 0) + delayMs)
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
        // A charger's transactions and connector states have no time limit.
        return lead with { ReadMs = topic.Ocpp is null ? lead.ReadMs + BatchSpanMs(module) + MarginMs + (topic.Lookup?.HoldMs ?? 0) : null };
    }
}
