using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Charging;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Node.Configuration;

namespace Analytics.Actors.Tool.Demo;

/// <summary>The topics of a demo, grouped by purpose, with their partition counts.</summary>
/// <param name="group">The nodes' group, which prefixes the names of the internal topics.</param>
/// <param name="shards">The partition count of topics that are keyed by station.</param>
internal sealed class DemoTopics(PipelineConfiguration pipeline, string group, int shards)
{
    private const int SourcePartitions = 4, OutputPartitions = 2;

    public string DeadLetters => $"{group}.dead-letters";

    /// <summary>The group's internal topics.</summary>
    public IReadOnlyDictionary<string, int> Internal => new Dictionary<string, int>(StringComparer.Ordinal)
    {
        [DeadLetters] = OutputPartitions,
        [$"{group}.replays"] = OutputPartitions,
    };

    /// <summary>The topics that stations write to.</summary>
    public IReadOnlyDictionary<string, int> Sources => pipeline.KafkaTopics.Where(topic => topic.OutputOf is null)
        .ToDictionary(topic => topic.Name, topic => topic.Keyed ? shards : SourcePartitions, StringComparer.Ordinal);

    /// <summary>The topics that receive the uploads of modules.</summary>
    public IReadOnlyDictionary<string, int> Outputs => pipeline.Modules.Values.Where(module => module.Enabled).Select(module => module.OutputTopic).Distinct()
        .ToDictionary(topic => topic, _ => OutputPartitions, StringComparer.Ordinal);

    public IReadOnlyDictionary<string, int> All => Internal.Concat(Sources).Concat(Outputs).DistinctBy(topic => topic.Key).ToDictionary();

    /// <summary>Returns the pipeline with a prefix in front of the name of every topic.</summary>
    public static PipelineConfiguration WithPrefix(PipelineConfiguration pipeline, string prefix)
    {
        var root = JsonNode.Parse(pipeline.Text,
            documentOptions: new JsonDocumentOptions { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true })!;
        foreach (var reader in Entries("topics").Concat(Entries("lookups")))
            if (reader.Value?["source"] is { } source) source.ReplaceWith($"{prefix}{source}");
        foreach (var section in new[] { root["topics"], root["sources"] }.OfType<JsonObject>()) RenameKeys(section, _ => true);
        foreach (var (name, module) in Entries("modules"))
        {
            foreach (var (_, value) in module!.AsObject().Where(key => key.Key is not ("settings" or "dependsOn")).ToList()) RenameReferences(value);
            module["output"] = prefix + pipeline.Modules[name].OutputTopic;
        }

        var reading = ChargingPipeline.Read(JsonSerializer.SerializeToUtf8Bytes(root), "the demo's pipeline");
        return reading.Configuration ?? throw new BadArgumentsException(
            $"The demo cannot add its prefix to the topics of this pipeline. Omit --bootstrap. {string.Join("; ", reading.Problems)}");

        JsonObject Entries(string section) => root[section] as JsonObject ?? [];

        void RenameKeys(JsonObject section, Func<string, bool> isTopic)
        {
            for (var index = 0; index < section.Count; index++)
            {
                var (name, value) = section.GetAt(index);
                if (isTopic(name)) section.SetAt(index, prefix + name, value?.DeepClone());
            }
        }

        void RenameReferences(JsonNode? node)
        {
            if (node is JsonArray list) list.ToList().ForEach(RenameReferences);
            if (node is JsonValue && pipeline.Topics.ContainsKey($"{node}")) node.ReplaceWith($"{prefix}{node}");
            if (node is not JsonObject keys) return;
            RenameKeys(keys, pipeline.Topics.ContainsKey);
            foreach (var (_, value) in keys.ToList()) RenameReferences(value);
        }
    }
}
