using System.Reflection;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Node.Configuration;
using Analytics.Actors.Node.Http.Contract;

namespace Analytics.Actors.Tests.Manual;

/// <summary>Generates openapi.json from <see cref="ApiRoutes"/>.</summary>
internal sealed class OpenApiDocument
{
    private const string Introduction =
        "Any node responds for the whole cluster. The aa-unreachable header lists nodes that did not respond within 2 s. Data that is read from the "
        + "store for such a node has \"stale\": true. A numeric time is in milliseconds since 1970 UTC, and a text time is in ISO 8601. null means "
        + "that a value is absent or unknown. A newer node may return additional fields.";

    private const string Credentials =
        "Required if the node's configuration defines credentials. A client certificate is also accepted. Write access (steer) includes read "
        + "access, and the right deploy includes both.";

    private const string Failures =
        "400, 401, 403, 404, 405, 409 (the command was not executed; the error gives the reason), 413, 415, 429, 500 or 503 (the node is "
        + "starting, stopping or not responding).";

    private readonly ApiSchemas schemas = new();

    public static JsonObject Generate() => new OpenApiDocument().Describe();

    private JsonObject Describe()
    {
        var routes = (
            from section in typeof(ApiRoutes).GetNestedTypes()
            from field in section.GetFields(BindingFlags.Public | BindingFlags.Static)
            select (Tag: JsonNamingPolicy.KebabCaseLower.ConvertName(section.Name).Replace('-', ' '), Route: (ApiRoute)field.GetValue(null)!)).ToList();
        var paths = new JsonObject();
        foreach (var (tag, route) in routes) (paths[route.Path] ??= new JsonObject())[route.Method.Method.ToLowerInvariant()] = Operation(tag, route);
        return new JsonObject
        {
            ["openapi"] = "3.1.0",
            ["info"] = new JsonObject { ["title"] = "Analytics.Actors", ["version"] = "1", ["description"] = Introduction },
            ["security"] = Security(Right.Read),
            ["tags"] = new JsonArray([.. routes.Select(one => one.Tag).Distinct().Select(tag => new JsonObject { ["name"] = tag })]),
            ["paths"] = paths,
            ["components"] = new JsonObject
            {
                ["securitySchemes"] = new JsonObject
                {
                    ["token"] = new JsonObject { ["type"] = "http", ["scheme"] = "bearer", ["description"] = Credentials },
                },
                ["responses"] = new JsonObject { ["Error"] = Response(typeof(ErrorView), Failures, null) },
                ["schemas"] = schemas.Components,
            },
        };
    }

    private JsonObject Operation(string tag, ApiRoute route)
    {
        var types = route.GetType().GenericTypeArguments;
        var responses = new JsonObject { ["200"] = Response(types[^1], route.Returns ?? ApiSchemas.SummaryOf(types[^1]) ?? "OK", route.FileType) };
        if (route.IsProbe) responses["503"] = responses["200"]!.DeepClone();
        if (route.Right is not null) responses["default"] = new JsonObject { ["$ref"] = "#/components/responses/Error" };
        ApiParameter[] limit = route.Limit is var (usual, most) ? [new("limit", typeof(long)) { Default = usual, Minimum = 1, Maximum = most }] : [];
        JsonArray parameters = [.. route.Parameters.Concat(limit).Select(parameter => Parameter(route, parameter))];
        return WithoutNulls(new JsonObject
        {
            ["tags"] = new JsonArray(tag),
            ["summary"] = route.Summary,
            ["description"] = route.Description,
            ["security"] = route.Right == Right.Read ? null : Security(route.Right),
            ["parameters"] = parameters.Count == 0 ? null : parameters,
            ["requestBody"] = types is [var body, _] ? RequestBody(route, body) : null,
            ["responses"] = responses,
        });
    }

    private JsonObject Parameter(ApiRoute route, ApiParameter parameter)
    {
        var isInPath = route.Path.Contains($"{{{parameter.Name}}}", StringComparison.Ordinal);
        var schema = schemas.Of(parameter.Type);
        if (parameter.Choices is { } choices) (schema["items"] ?? schema)["enum"] = JsonSerializer.SerializeToNode(choices);
        schema["minimum"] = parameter.Minimum;
        schema["maximum"] = parameter.Maximum;
        schema["default"] = JsonSerializer.SerializeToNode(parameter.Default);
        return WithoutNulls(new JsonObject
        {
            ["name"] = parameter.Name,
            ["in"] = isInPath ? "path" : "query",
            ["required"] = isInPath || parameter.IsRequired ? true : null,
            ["description"] = parameter.Description,
            ["explode"] = parameter.Type.IsArray ? false : null,
            ["schema"] = WithoutNulls(schema),
        });
    }

    private JsonObject RequestBody(ApiRoute route, Type body)
    {
        var example = route.GetType().GetProperty(nameof(PostRoute<,>.Example))!.GetValue(route);
        return new JsonObject { ["required"] = true, ["content"] = Content(body, route.FileType, example) };
    }

    private JsonObject Response(Type type, string description, string? fileType) =>
        new() { ["description"] = description, ["content"] = Content(type, fileType, null) };

    private JsonObject Content(Type type, string? fileType, object? example) => type == typeof(Stream)
        ? new JsonObject { [fileType!] = new JsonObject() }
        : new JsonObject
        {
            ["application/json"] = WithoutNulls(
                new() { ["schema"] = schemas.Of(type), ["example"] = JsonSerializer.SerializeToNode(example, ApiJson.Options) }),
        };

    private static JsonArray Security(Right? right) => right is { } needed ? [new JsonObject { ["token"] = new JsonArray(AccessOptions.Name(needed)) }] : [];

    private static JsonObject WithoutNulls(JsonObject fields)
    {
        foreach (var (name, _) in fields.Where(field => field.Value is null).ToList()) fields.Remove(name);
        return fields;
    }
}
