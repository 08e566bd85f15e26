using System.Text.Json;
using System.Text.Json.Nodes;

namespace Analytics.Actors.Node.Http;

/// <summary>
/// Converts between the API's records and JSON. Fields have the names of the properties in snake case, and computed properties are omitted.
/// Reading drops unknown fields and gives missing ones a default. So pass on another node's original JSON, never a record that was read from it.
/// </summary>
internal static class ApiJson
{
    private static readonly JsonSerializerOptions Form = new() { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower, IgnoreReadOnlyProperties = true };

    public static JsonObject? ToObject<T>(T record) => JsonSerializer.SerializeToNode(record, Form)?.AsObject();

    public static JsonArray ToArray<T>(IEnumerable<T> records) => JsonSerializer.SerializeToNode(records, Form)!.AsArray();

    public static T Read<T>(JsonNode? line) => line.Deserialize<T>(Form)!;

    public static List<T> ReadAll<T>(IEnumerable<JsonNode?>? lines) => [.. (lines ?? []).Select(Read<T>)];
}
