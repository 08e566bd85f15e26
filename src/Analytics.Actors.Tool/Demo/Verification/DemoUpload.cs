using System.Text.Json;

namespace Analytics.Actors.Tool.Demo.Verification;

/// <summary>A record of an output topic, as the demo's own consumer read it.</summary>
/// <param name="Origin">The <c>aa-origin</c> header; null if absent.</param>
/// <param name="ReadMs">The read time, on the same clock as the acknowledgements.</param>
internal sealed record UploadRecord(string Topic, int Partition, long Offset, string? Origin, ReadOnlyMemory<byte> Value, long ReadMs);

/// <summary>The parsed fields of an upload. Absent fields are null.</summary>
internal sealed record DemoUpload
{
    public string? BatchId { get; init; }
    public string? Module { get; init; }
    public bool HasTimestamp { get; init; }
    public IReadOnlyList<string>? Stations { get; init; }
    public int? StationCount { get; init; }
    public int? ExpectedCount { get; init; }
    public IReadOnlyList<string>? Failed { get; init; }
    public IReadOnlyList<string>? Missing { get; init; }

    /// <summary>Set if a part of a large upload counts its missing stations instead of listing them.</summary>
    public int? MissingCount { get; init; }
    public int? Revision { get; init; }

    /// <summary>The station of a single result from a module without batches, or null for a batch.</summary>
    public string? SingleStation { get; init; }

    /// <summary>
    /// Parses either upload format: <c>stations</c>, or the legacy <c>results</c>. Returns a fault if the value is neither.
    /// </summary>
    public static (DemoUpload? Upload, string? Fault) Read(ReadOnlyMemory<byte> value)
    {
        try
        {
            using var document = JsonDocument.Parse(value);
            return Read(document.RootElement);
        }
        catch (JsonException)
        {
            return (null, "an upload is not valid JSON");
        }
    }

    private static (DemoUpload? Upload, string? Fault) Read(JsonElement json)
    {
        if (json.ValueKind != JsonValueKind.Object) return (null, "an upload is not a JSON object");
        var results = Field("stations", "results");
        var stations = StationsOf(results);
        if (results.ValueKind != JsonValueKind.Undefined && stations is null) return (null, "an upload has a result without station_id");
        return (new DemoUpload
        {
            BatchId = Text(Field("batch_id")),
            Module = Text(Field("module")),
            HasTimestamp = Field("timestamp").ValueKind == JsonValueKind.Number,
            Stations = stations,
            StationCount = Number(Field("station_count", "stations_count")),
            ExpectedCount = Number(Field("expected_count")),
            Failed = StationsOf(Field("failed")),
            Missing = StationsOf(Field("missing")),
            MissingCount = Number(Field("missing_count")),
            Revision = Number(Field("revision")),
            SingleStation = Text(Field("station_id")),
        }, null);

        JsonElement Field(string name, string orElse = "") =>
            json.TryGetProperty(name, out var field) || json.TryGetProperty(orElse, out field) ? field : default;
    }

    private static string? Text(JsonElement value) =>
        value.ValueKind is JsonValueKind.String or JsonValueKind.Number ? value.ToString() : null;

    private static int? Number(JsonElement value) =>
        value.ValueKind == JsonValueKind.Number && value.TryGetInt32(out var number) ? number : null;

    // Reads a list of station ids, or of objects with a station_id. Returns null if an element has no id.
    private static IReadOnlyList<string>? StationsOf(JsonElement list)
    {
        if (list.ValueKind != JsonValueKind.Array) return null;
        var stations = new string[list.GetArrayLength()];
        var count = 0;
        foreach (var entry in list.EnumerateArray())
        {
            if (Text(entry.ValueKind == JsonValueKind.Object && entry.TryGetProperty("station_id", out var id)
                ? id : entry) is not { } station) return null;
            stations[count++] = station;
        }

        return stations;
    }
}
