using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Tests.Tidy;

namespace Analytics.Actors.Tests.Manual;

/// <summary>Checks that the generated JSON documents match the declarations in the source.</summary>
public sealed class GeneratedFileTests
{
    private static readonly JsonSerializerOptions Readable = new() { WriteIndented = true, Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    [Fact]
    public void The_schema_of_a_node_matches_its_settings() => Check("cluster-config/node.schema.json", NodeSchema.Generate());

    [Fact]
    public void The_OpenAPI_document_matches_the_routes() => Check("src/Analytics.Actors.Node/Http/openapi.json", OpenApiDocument.Generate());

    private static void Check(string path, JsonNode generated)
    {
        var file = Path.Combine(Repository.Root, path);
        var expected = $"{generated.ToJsonString(Readable)}\n";
        if (Environment.GetEnvironmentVariable("ANALYTICS_UPDATE_DOCS") == "1") File.WriteAllText(file, expected);
        File.ReadAllText(file).Split('\n').ShouldBe(expected.Split('\n'), $"Run this test with ANALYTICS_UPDATE_DOCS=1 to update {path}.");
    }
}
