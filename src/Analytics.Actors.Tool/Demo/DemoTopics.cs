using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Pipeline;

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

    /// <summary>Returns the pipeline with every topic set to start at the latest offset, because existing records do not belong to the demo.</summary>
    public static PipelineConfiguration StartAtLatest(PipelineConfiguration pipeline)
    {
        if (pipeline.Topics.Values.All(topic => topic.Start.Kind == StartKind.Latest)) return pipeline;
        var root = JsonNode.Parse(pipeline.Text,
            documentOptions: new JsonDocumentOptions { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true })!;
        foreach (var (_, topic) in root["topics"]!.AsObject()) topic!["start"] = "latest";
        var reading = PipelineReader.Read(JsonSerializer.SerializeToUtf8Bytes(root), "the demo's pipeline");
        return reading.Configuration ?? throw new InvalidOperationException(string.Join("; ", reading.Problems));
    }
}
