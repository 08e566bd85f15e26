using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Engine.Routing;

/// <summary>
/// Extracts the parts of the configuration that determine how a record is split and announced to batches. A record that is routed again
/// after a crash must follow the same rules, or deduplication would lose or duplicate its station events. A configuration version that
/// changes a rule therefore takes effect at a specific offset in each source partition (see <see cref="Checkpoints.IConfigurationStore"/>).
/// </summary>
internal static class RoutingRules
{
    public static IReadOnlyList<RoutingRule> Of(PipelineConfiguration pipeline, int maxRecordBytes)
    {
        List<RoutingRule> rules = [SizeLimit(maxRecordBytes)];
        foreach (var topic in pipeline.Topics.Values.Concat(pipeline.DeviceWindows.Values.Where(window => window.RowsOf is null))
            .OrderBy(topic => topic.Name, StringComparer.Ordinal))
        {
            var envelope = string.Join(
                " or ", topic.Envelope.Select(form => form.Member is null ? form.Kind.ToString() : $"{form.Kind} {form.Member}"));
            // Without unwrapping, the text must match the text that a store without configuration versions has pinned.
            var unwrap = topic.Unwrap.Count == 0 ? "" : $"; unwrap {string.Join(", ", topic.Unwrap.Select(Wrappings.NameOf))}";
            var idCase = topic.IdCase == IdCase.Sensitive ? "" : $"; ids {topic.IdCase}";
            var zeroId = topic.AllowsZeroId ? "; id 0 allowed" : "";
            var registry = topic.Registry == RegistryUse.Both ? "" : $"; registry {topic.Registry}";
            var formats = topic is { KeyFormat: KeyFormat.Unstated, HeaderFormat: HeaderFormat.Text }
                ? "" : $"; key {topic.KeyFormat}; headers {topic.HeaderFormat}";
            // The order of a source's readers determines the indexes of their items.
            var source = pipeline.Sources.GetValueOrDefault(topic.SourceName);
            var derived = source is null || (source.Readers is [var only] && SourceConfiguration.IsPlain(only)) ? ""
                : $"; source {topic.SourceName} of {string.Join(", ", source.Readers.Select(reader => reader.Name))}; transform {topic.Transform}; "
                    + $"{topic.Protocol.Key} {topic.View?.Name}; lookup {topic.Lookup?.Name}; "
                    + $"keyed {source.Topic.Keyed}; registry {source.Topic.Registry}"
                    + (topic.Entries is null ? "" : $"; format {topic.Entries.Rule}");
            rules.Add(new($"topic {topic.Name}",
                $"envelope {envelope}; station {string.Join(" or ", topic.StationPaths)}; scope {topic.Scope}; keyed {topic.Keyed}{unwrap}{idCase}{registry}"
                + zeroId + formats + derived));
        }

        foreach (var module in pipeline.Modules.Values.OrderBy(module => module.Name, StringComparer.Ordinal))
        {
            rules.Add(new($"module {module.Name}", $"batch {module.Batch.Kind} {module.Batch.LengthMs} ms; output {module.OutputTopic}"));
        }

        // The time field and the time zone determine the event-time window of a station event.
        foreach (var topic in pipeline.Topics.Values.OrderBy(topic => topic.Name, StringComparer.Ordinal))
        {
            if (!pipeline.Modules.Values.Any(module => module.Batch.Kind == BatchKind.Window && module.Topics.Contains(topic.Name)))
                continue;
            rules.Add(new(
                $"windows of {topic.Name}", $"time {topic.TimeField ?? "of the record"}; time zone {topic.TimeZone ?? pipeline.TimeZone}"));
        }

        return rules;
    }

    /// <summary>Returns the only rule that does not come from the pipeline. This rule stays pinned.</summary>
    public static RoutingRule SizeLimit(int maxRecordBytes) =>
        new("maxRecordBytes", maxRecordBytes.ToString(System.Globalization.CultureInfo.InvariantCulture));

    /// <summary>The advice for a user who tries to change which shards read a topic.</summary>
    public const string KeyedChangeAdvice =
        "\"keyed\" cannot change, even after the topic was removed, because the shards that read the topic store its offsets and deduplication state. "
        + "Use a different topic name, or start with a new consumer group and a new database";

    /// <summary>
    /// Returns the rules that define which shards read each source topic. They stay pinned even after a topic is removed. Keyed and unkeyed
    /// topics use different deduplication offsets, so a change would lose or duplicate records.
    /// </summary>
    public static IEnumerable<RoutingRule> Readers(PipelineConfiguration pipeline) => pipeline.KafkaTopics
        .OrderBy(topic => topic.Name, StringComparer.Ordinal)
        .Select(topic => new RoutingRule(Reading + topic.Name, topic.Keyed ? ByShards : ByAll));

    // Existing stores have pinned these exact strings. Do not change them.
    private const string Reading = "reading ", ByShards = "by shards (keyed by station)", ByAll = "by routers (not keyed)";

    /// <summary>Returns the keyed topics among the pinned <see cref="Readers"/> rules of all past configurations.</summary>
    public static IEnumerable<string> KeyedTopics(IEnumerable<RoutingRule> pinned) =>
        pinned.Where(rule => rule.Name.StartsWith(Reading, StringComparison.Ordinal) && rule.Rule == ByShards)
            .Select(rule => rule.Name[Reading.Length..]);

    /// <summary>
    /// Returns the routing rules that differ between two pipelines. An added rule has an empty stored text, and a removed rule has an empty
    /// given text. The comparison also covers the fields that each topic reads, and the ordered list of modules that batch its records.
    /// </summary>
    public static IReadOnlyList<ChangedRule> Changes(PipelineConfiguration from, PipelineConfiguration to)
    {
        var before = WithBatchRules(from).ToDictionary(rule => rule.Name, rule => rule.Rule, StringComparer.Ordinal);
        var after = WithBatchRules(to).ToDictionary(rule => rule.Name, rule => rule.Rule, StringComparer.Ordinal);
        var changed = before.Keys.Union(after.Keys).Order(StringComparer.Ordinal)
            .Select(name => new ChangedRule(name, before.GetValueOrDefault(name, ""), after.GetValueOrDefault(name, "")))
            .Where(rule => rule.Stored != rule.Given).ToList();
        // A repeated field rejects an item only if the topic reads that field. A topic that has changed anyway is not listed twice.
        var fields = to.Topics.Values.Where(
            topic => from.Topics.ContainsKey(topic.Name) && !changed.Exists(rule => rule.Name == $"topic {topic.Name}"))
            .Select(topic => new ChangedRule(
                $"fields of {topic.Name}", ReadFields.Of(from.Topics[topic.Name]).ToString(), ReadFields.Of(topic).ToString()));
        return [.. changed, .. fields.Where(rule => rule.Stored != rule.Given)];
    }

    private static IEnumerable<RoutingRule> WithBatchRules(PipelineConfiguration pipeline) => Of(pipeline, 0).Concat(pipeline.Topics.Values
        .Select(topic =>
            new RoutingRule(
                $"batches of {topic.Name}", string.Join(", ", TopicBatches.ModulesOf(topic, pipeline).Select(module => module.Name)))));

    /// <summary>Returns the error message for a configuration that changes pinned rules.</summary>
    public static string Explain(IReadOnlyList<ChangedRule> changed) =>
        "The routing rules of this consumer group cannot change, because records could be lost or duplicated: "
        + string.Join(
            "; ", changed.Select(rule => $"{rule.Name} is \"{rule.Stored}\" in the store and \"{rule.Given}\" in the configuration"))
        + ". Revert the change, or start with a new consumer group and a new database.";
}
