using System.Reflection;
using System.Text.Json.Nodes;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Http.Access;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;

namespace Analytics.Actors.Node.Http;

/// <summary>Serves the embedded openapi.json, which describes every route, both unchanged and as a short route list.</summary>
internal static class ApiDocument
{
    public static void Map(IEndpointRouteBuilder routes, string root)
    {
        var text = Read();
        var document = JsonResponses.Text(text);
        var contents = JsonResponses.Json(Contents(JsonNode.Parse(text)!));
        routes.MapGet(root, () => contents).Needs(Right.Read);
        routes.MapGet($"{root}/openapi.json", () => document).Needs(Right.Read);
    }

    public static string Read()
    {
        using var resource = Assembly.GetExecutingAssembly().GetManifestResourceStream("openapi.json")!;
        using var reader = new StreamReader(resource);
        return reader.ReadToEnd();
    }

    // Routes other than GET are prefixed with their method, and the id placeholder is written in uppercase.
    private static JsonArray Contents(JsonNode document) => new(
    [
        .. from path in document["paths"]!.AsObject()
           from operation in path.Value!.AsObject()
           select (JsonNode)new JsonObject
           {
               ["path"] = (operation.Key == "get" ? "" : $"{operation.Key.ToUpperInvariant()} ") + path.Key.Replace("{id}", "ID", StringComparison.Ordinal),
               ["says"] = operation.Value!["summary"]!.DeepClone(),
           },
    ]);
}
