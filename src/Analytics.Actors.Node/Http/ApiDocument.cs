using System.Reflection;
using System.Text.Json.Nodes;
using Analytics.Actors.Node.Http.Contract;
using Microsoft.AspNetCore.Routing;

namespace Analytics.Actors.Node.Http;

/// <summary>Serves the embedded openapi.json, which is generated from <see cref="ApiRoutes"/>, both unchanged and as a short route list.</summary>
internal static class ApiDocument
{
    public static void Map(IEndpointRouteBuilder routes)
    {
        var contents = new Lazy<List<PathView>>(() => Contents(JsonNode.Parse(Read())!));
        routes.Serve(ApiRoutes.Discovery.Contents, _ => Task.FromResult(contents.Value));
        routes.ServeResult(ApiRoutes.Discovery.Document, _ => Task.FromResult(JsonResponses.Text(Read())));
    }

    public static string Read()
    {
        using var resource = Assembly.GetExecutingAssembly().GetManifestResourceStream("openapi.json")!;
        using var reader = new StreamReader(resource);
        return reader.ReadToEnd();
    }

    // Routes other than GET are prefixed with their method, and the id placeholder is written in uppercase.
    private static List<PathView> Contents(JsonNode document) =>
    [
        .. from path in document["paths"]!.AsObject()
           from operation in path.Value!.AsObject()
           let method = operation.Key == "get" ? "" : $"{operation.Key.ToUpperInvariant()} "
           select new PathView(method + path.Key.Replace("{id}", "ID", StringComparison.Ordinal), $"{operation.Value!["summary"]}"),
    ];
}
