using System.Text.Json;
using System.Text.Json.Nodes;

namespace Analytics.Actors.Integration.Support;

/// <summary>Reads the shipped pipeline file so that a test can modify it.</summary>
internal static class ShippedPipeline
{
    public static JsonNode Read() => JsonNode.Parse(
        File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "cluster-config", "pipeline.json")),
        documentOptions: new() { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true })!;

    /// <summary>Returns the declaration of a module in the pipeline.</summary>
    public static JsonObject Module(this JsonNode pipeline, string name) => pipeline["modules"]![name]!.AsObject();
}
