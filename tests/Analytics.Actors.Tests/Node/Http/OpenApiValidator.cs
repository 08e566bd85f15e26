using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Node.Http;
using Json.Schema;

namespace Analytics.Actors.Tests.Node.Http;

/// <summary>Validates responses against the node's OpenAPI document. A field that the document does not declare is also an error.</summary>
internal sealed class OpenApiValidator
{
    private const string Json = "application/json";

    private readonly JsonObject document = JsonNode.Parse(ApiDocument.Read())!.AsObject();
    private readonly JsonObject schemas;

    public OpenApiValidator()
    {
        // Clients must tolerate unknown fields, but the node must not return any.
        Close(document);
        schemas = document["components"]!["schemas"]!.AsObject();
    }

    /// <summary>The method, path and required right of each operation. The right is null if none is required.</summary>
    public IEnumerable<(string Method, string Path, string? Right)> Operations =>
        from path in document["paths"]!.AsObject()
        from operation in path.Value!.AsObject()
        let security = operation.Value!["security"] ?? document["security"]!
        select (operation.Key.ToUpperInvariant(), path.Key, security.AsArray().Count == 0 ? null : (string?)security[0]!["token"]![0]);

    /// <summary>The example request bodies, each with its schema.</summary>
    public IEnumerable<(JsonNode Schema, JsonNode Example)> Examples =>
        from path in document["paths"]!.AsObject()
        from operation in path.Value!.AsObject()
        where operation.Value!["requestBody"] is not null
        let content = Followed(operation.Value["requestBody"]!)["content"]![Json]
        where content is not null
        select (content["schema"]!, content["example"]!);

    /// <summary>Returns the path to request with GET, including the id if the route takes one.</summary>
    public string RequestPath(string path, string id)
    {
        var isInQuery = document["paths"]![path]!["get"]!["parameters"] is JsonArray parameters
            && parameters.Any(given => (string?)given!["name"] == "id" && (string?)given["in"] == "query");
        return path.Replace("{id}", id, StringComparison.Ordinal) + (isInQuery ? $"?id={id}" : "");
    }

    /// <summary>Returns each violation of the document, with its location in the response.</summary>
    public IReadOnlyList<string> Validate(string method, string path, int status, JsonNode response)
    {
        var responses = document["paths"]![path]![method.ToLowerInvariant()]!["responses"]!;
        return Validate(Followed(responses[$"{status}"] ?? responses["default"]!)["content"]![Json]!["schema"]!, response);
    }

    public IReadOnlyList<string> Validate(JsonNode schema, JsonNode instance)
    {
        var whole = schema.DeepClone().AsObject();
        whole["$defs"] = schemas.DeepClone();
        var evaluated = JsonSchema.FromText(whole.ToJsonString().Replace("#/components/schemas/", "#/$defs/", StringComparison.Ordinal))
            .Evaluate(JsonSerializer.SerializeToElement(instance), new EvaluationOptions { OutputFormat = OutputFormat.List });
        return evaluated.IsValid ? [] :
        [
            .. from detail in evaluated.Details ?? []
               from error in detail.Errors ?? new Dictionary<string, string>()
               select $"{detail.InstanceLocation}: {(detail.EvaluationPath.ToString().EndsWith("/additionalProperties") ? "is not named" : error.Value)}",
        ];
    }

    private JsonNode Followed(JsonNode node) =>
        (string?)node["$ref"] is { } reference ? reference.Split('/').Skip(1).Aggregate((JsonNode)document, (at, name) => at[name]!) : node;

    private static void Close(JsonNode? node)
    {
        if (node is JsonArray list)
        {
            foreach (var item in list) Close(item);
        }
        else if (node is JsonObject fields)
        {
            foreach (var (_, value) in fields) Close(value);
            if (fields["properties"] is JsonObject) fields["additionalProperties"] = false;
        }
    }
}
