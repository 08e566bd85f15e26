using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Pipeline.History;

namespace Analytics.Actors.Tool.Offline;

/// <summary>
/// Derives from a pipeline which Kafka topics an offline run reads, and how long before the requested range it starts in each.
/// </summary>
internal static class KafkaLeadIn
{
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

        if (pipeline.StationTimeZone is { } zones) Add(pipeline.Topics[zones.Topic], LeadIn.Everything);
        return topics;

        LeadIn LeadOf(TopicConfiguration topic, ModuleConfiguration module)
        {
            var lead = LeadIn.Of(topic, module, !calledEarly.Contains(module.Name) && LeadIn.Triggers(pipeline, module).SequenceEqual([topic.Name]));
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
                foreach (var output in reader.Topics.Select(name => pipeline.Topics[name]).Where(topic => topic.Writers.Contains(module.Name)))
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
                Add(table, LeadIn.Everything);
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
                    // A call sees only the result that has just triggered it if nothing else triggers the module and the window keeps
                    // nothing else.
                    var isAlwaysNew = topic is { Window: 1, Mode: UpdateMode.Append or UpdateMode.Replace, From.Count: 0 }
                        && module is { IntervalMs: null, Span: null }
                        && LeadIn.Triggers(pipeline, module).SequenceEqual([topic.Name]);
                    if (!isAlwaysNew || called.Contains(module.Name)) called.UnionWith(topic.Writers.Where(source => pipeline.Modules[source].Enabled));
                }
            }
        }

        return called;
    }
}
