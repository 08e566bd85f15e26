using System.Text.Json;

namespace Analytics.Actors.Node.History.Feed;

/// <summary>Finds the fields whose place depends on an upload's format: a batch, a batch in the legacy format, or a single result.</summary>
internal static class UploadFields
{
    public const int DepthMax = 256;

    // 9999-12-31, the last day that a date can show.
    private const double SecondsMax = 253_402_300_799;

    public static readonly JsonDocumentOptions Options = new() { MaxDepth = DepthMax };

    /// <summary>Returns an undefined value if the parent is not an object or lacks the field.</summary>
    public static JsonElement Field(JsonElement parent, string name) =>
        parent.ValueKind == JsonValueKind.Object && parent.TryGetProperty(name, out var value) ? value : default;

    /// <summary>Returns the results of a batch. The legacy format names them <c>results</c>.</summary>
    public static JsonElement ResultsOf(JsonElement upload) =>
        Field(upload, "stations") is { ValueKind: JsonValueKind.Array } current ? current : Field(upload, "results");

    /// <summary>The result of an event-time window has its revision in the window.</summary>
    public static int RevisionOf(JsonElement upload) => RevisionIn(Field(upload, "window")) ?? RevisionIn(upload) ?? 1;

    // A lookup by name in a JSON object is linear, and an upload can name thousands of stations.
    public static Dictionary<string, JsonElement> ByStation(JsonElement map)
    {
        var values = new Dictionary<string, JsonElement>(StringComparer.Ordinal);
        if (map.ValueKind != JsonValueKind.Object) return values;
        foreach (var field in map.EnumerateObject()) values[field.Name] = field.Value;
        return values;
    }

    public static string? Text(JsonElement value) => value.ValueKind == JsonValueKind.String ? value.GetString() : null;

    public static long? Milliseconds(JsonElement value) =>
        value.ValueKind == JsonValueKind.Number && value.TryGetDouble(out var seconds) && seconds is >= 0 and <= SecondsMax
            ? (long)Math.Round(seconds * 1_000)
            : null;

    private static int? RevisionIn(JsonElement parent) =>
        Field(parent, "revision") is { ValueKind: JsonValueKind.Number } number && number.TryGetInt32(out var revision) && revision >= 0
            ? revision : null;
}
