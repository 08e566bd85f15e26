using Analytics.Actors.Core.Configuration;

namespace Analytics.Actors.Core.Pipeline.Items;

/// <summary>Reads and validates the declarations whose items come from modules.</summary>
internal static class ItemRules
{
    private const string Key = "from";

    private static readonly string[] KafkaKeys =
    [
        "source", "transform", "unwrap", "envelope", "station", "keyed", "schemaRegistry", "start", "startFallback", "warm", "outOfRange", "order",
    ];

    public static TopicConfiguration ReadSenders(ConfigurationObject section, TopicConfiguration topic)
    {
        if (section.Find(Key) is not { } value) return topic;
        List<string> senders = [.. value.Texts("module").Select(sender => sender.Text)];
        if (value.Kind == System.Text.Json.JsonValueKind.Array && senders.Count == 0) value.Reject("must contain at least one module");
        foreach (var key in KafkaKeys.Append(topic.Protocol.Key))
            section.Forbid(key, true, "applies only to records from Kafka, but this topic gets its items from modules. Remove it");
        section.Forbid("scope", topic.Scope == TopicScope.Global, "must be \"station\", because each item goes to one key");
        section.Forbid(Key, topic.OutputOf is not null, "does not apply to the output topic of a module. Declare a topic of another name for the items");
        // The sender names the key, so no field of an item does.
        return topic with { From = senders, StationPaths = [] };
    }

    /// <summary>Checks the senders and the readers of each declaration. A re-keyed topic whose records open window batches stays in Kafka.</summary>
    public static void Resolve(
        OrderedDictionary<string, TopicConfiguration> topics, IReadOnlyDictionary<string, ModuleConfiguration> modules,
        OrderedDictionary<string, ConfigurationObject> declarations)
    {
        foreach (var topic in topics.Values.Where(topic => topic.IsRekeyed || topic.From.Count > 0).ToList())
        {
            var batching = modules.Values.FirstOrDefault(module => module.Batch.Kind == BatchKind.Window && Reaches(module, topic));
            if (batching is not null) topics[topic.Name] = topic with { IsRekeyed = false };
            if (declarations[topic.Name].Find(Key) is not { } value) continue;
            foreach (var unknown in topic.From.Where(sender => !modules.ContainsKey(sender)))
                value.Reject($"unknown module \"{unknown}\"{NearestName.Suggest(unknown, modules.Keys)}");
            if (topic.IsDerived) value.Reject($"another declaration reads a Kafka topic named \"{topic.Name}\". Rename this declaration");
            if (batching is not null)
                value.Reject($"items cannot open the window batches of module \"{batching.Name}\". Give that module a \"trigger\" with a \"window\" instead");
        }

        // The pipeline may still have a cycle of dependencies.
        bool Reaches(ModuleConfiguration module, TopicConfiguration topic)
        {
            var seen = new HashSet<string>(StringComparer.Ordinal) { topic.Name };
            for (var count = 0; count != seen.Count;)
            {
                count = seen.Count;
                seen.UnionWith([.. modules.Values.Where(other => other.Topics.Any(name => seen.Contains(name) && other.IsTriggeredBy(name)))
                    .Select(other => other.OutputTopic)]);
            }
            return topic.Triggers && seen.Contains(module.OutputTopic);
        }
    }

    /// <summary>Reports items that would return to the topics of their sender. No merge could order them.</summary>
    public static void RejectCycle(PipelineConfiguration pipeline, OrderedDictionary<string, ConfigurationObject> declarations)
    {
        if (pipeline.Topics.Values.All(topic => topic.From.Count == 0) || pipeline.Groups.Cycle is not [_, ..] cycle) return;
        var first = cycle.First(link => pipeline.Topics[link.Topic].From.Count > 0);
        var steps = cycle.Select((link, index) =>
            $"module \"{link.Module}\" sends to \"{link.Topic}\", which is related to the topics of \"{cycle[(index + 1) % cycle.Count].Module}\"");
        declarations[first.Topic].Find(Key)!.Reject($"items must not form a cycle: {string.Join("; ", steps)}. Topics are related if they meet in a module. "
            + "Let separate modules read them, or set \"triggers\": false for one of these declarations");
    }
}
