using System.Text.Json.Nodes;
using Analytics.Actors.Kafka;

namespace Analytics.Actors.Workshop.Bench.Nodes;

/// <summary>The configuration and the pipeline of a node under test. The node listens on free ports and logs JSON.</summary>
internal sealed record NodeFiles(KafkaClientOptions Kafka, string Group, int Shards, string Pipeline)
{
    public string NodeId { get; init; } = "bench";

    /// <summary>The folder with the code of the modules, or null for the default.</summary>
    public string? CodeFolder { get; init; }

    /// <summary>True to allow deployments. It needs a <see cref="CodeFolder"/>.</summary>
    public bool Deploys { get; init; }

    /// <inheritdoc cref="BenchOptions.IsExactlyOnce"/>
    public bool IsExactlyOnce { get; init; }

    /// <summary>The value of <c>deadLetters.bytesPerModule</c>, or null for the default.</summary>
    public long? FailedCallBytes { get; init; }

    /// <summary>Writes both files, and returns the path of the configuration.</summary>
    /// <param name="settings">Sections that replace the defaults. Without <c>store</c>, the node uses a SQLite file in the folder.</param>
    public async Task<string> WriteAsync(string folder, JsonObject? settings, CancellationToken cancellation)
    {
        var pipelineFile = Path.Combine(folder, "pipeline.json");
        await File.WriteAllTextAsync(pipelineFile, Pipeline, cancellation).ConfigureAwait(false);
        var configuration = new JsonObject
        {
            ["group"] = Group,
            ["nodeId"] = NodeId,
            ["pipeline"] = pipelineFile,
            ["kafka"] = new JsonObject
            {
                ["bootstrapServers"] = Kafka.BootstrapServers,
                ["consumer"] = new JsonObject(Kafka.Consumer.Select(option => KeyValuePair.Create(option.Key, (JsonNode?)option.Value))),
            },
            ["shards"] = Shards,
            ["store"] = new JsonObject { ["path"] = Path.Combine(folder, "state.db") },
            ["http"] = new JsonObject { ["port"] = 0 },
            ["metrics"] = new JsonObject { ["port"] = 0 },
            ["log"] = new JsonObject { ["format"] = "json" },
        };
        // The program under test may be an earlier release, which would refuse the key.
        if (IsExactlyOnce) configuration["kafka"]!["exactlyOnce"] = true;
        if (FailedCallBytes is { } bytes) configuration["deadLetters"] = new JsonObject { ["bytesPerModule"] = bytes };
        if (CodeFolder is not null) configuration["code"] = new JsonObject { ["folders"] = new JsonArray(CodeFolder) };
        if (Deploys) configuration["code"]!["deploy"] = true;
        foreach (var (name, value) in settings ?? []) configuration[name] = value?.DeepClone();
        var file = Path.Combine(folder, "node.json");
        await File.WriteAllTextAsync(file, configuration.ToJsonString(), cancellation).ConfigureAwait(false);
        return file;
    }
}
