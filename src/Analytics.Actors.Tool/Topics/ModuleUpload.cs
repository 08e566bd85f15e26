using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Node.History.Feed;
using Analytics.Actors.Tool.Terminal;

namespace Analytics.Actors.Tool.Topics;

/// <summary>A parsed record of a module's output topic, in any upload format: a batch of station results, or a single result.</summary>
/// <param name="Batch">The batch id; null for a single result of a module without batches.</param>
/// <param name="Results">The results by station.</param>
/// <param name="Given">The number of results in the record, before any filtering.</param>
internal sealed record ModuleUpload(
    TailPosition Place, string? Batch, int Revision, int? Expected, IReadOnlyList<KeyValuePair<string, JsonObject>> Results,
    IReadOnlyList<string> Failed,
    IReadOnlyList<string> Missing, int Given) : ITailItem
{
    private const string Station = "station_id";

    /// <summary>The start of the result's event-time window, or null if the result has no window.</summary>
    public string? Window { get; init; }

    /// <summary>The missing stations that a part of a large upload only counts.</summary>
    public int UnlistedMissing { get; init; }

    /// <summary>The version of the module that computed the results. Uploads of earlier releases have none.</summary>
    public string? Version { get; init; }

    /// <summary>The stations whose results come from another version than <see cref="Version"/>.</summary>
    public JsonObject? OtherVersions { get; init; }

    /// <summary>True if <c>analytics recompute</c> published the results for a past batch.</summary>
    public bool IsRecomputed { get; init; }

    /// <summary>The value that a batch handler returned, or null if the record has a standard format.</summary>
    public JsonObject? Payload { get; init; }

    public int Count => Math.Max(1, Results.Count);

    /// <summary>Orders the uploads of one millisecond. A batch id ends with the offset of its record, or with another number that grows.</summary>
    public long Sequence => long.TryParse(Batch.AsSpan((Batch?.LastIndexOf(':') ?? -1) + 1), CultureInfo.InvariantCulture, out var number) ? number : 0;

    /// <summary>The number of results beyond the requested limit.</summary>
    public int Omitted { get; init; }

    /// <summary>Returns null if the record is not an upload. Other applications may also write to the topic.</summary>
    /// <param name="batchHeader">The header <c>aa-batch</c>. It is also the key of a batch's upload, whatever the value is.</param>
    /// <param name="revisionHeader">The header <c>aa-revision</c>, which earlier releases did not write.</param>
    public static ModuleUpload? Read(in LogRecord record, string? batchHeader = null, string? revisionHeader = null)
    {
        try
        {
            using var value = JsonDocument.Parse(record.Value, UploadFields.Options);
            if (Read(value.RootElement) is not JsonObject upload) return null;
            var place = new TailPosition(record.TimestampMs, record.Partition.Partition, record.Offset);
            if (batchHeader is not null && record.Key is { } key && Encoding.UTF8.GetString(key.Span) == batchHeader && !IsStandard(upload))
            {
                var revision = int.TryParse(revisionHeader, CultureInfo.InvariantCulture, out var number) ? number : 1;
                var isRecomputed = revision > BatchRevision.LiveMax;
                return new ModuleUpload(place, batchHeader, revision, null, [], [], [], 0) { Payload = upload, IsRecomputed = isRecomputed };
            }

            return Read(upload, place) is { } read ? read with
            {
                Version = upload["version"]?.ToString(),
                OtherVersions = upload["versions"] as JsonObject,
                IsRecomputed = upload["recomputed"]?.GetValueKind() == JsonValueKind.True,
            } : null;
        }
        catch (Exception other) when (other is JsonException or InvalidOperationException or FormatException or ArgumentException)
        {
            return null;
        }
    }

    /// <summary>Returns the upload filtered to one station, or null if the upload does not mention the station.</summary>
    public ModuleUpload? Of(string station)
    {
        if (Payload is not null) return Names(Payload, station) ? this : null;
        var filtered = this with
        {
            Results = [.. Results.Where(result => result.Key == station)],
            Failed = [.. Failed.Where(failed => failed == station)],
            Missing = [.. Missing.Where(missing => missing == station)],
            UnlistedMissing = 0,
        };
        return filtered.Results.Count + filtered.Failed.Count + filtered.Missing.Count == 0 ? null : filtered;
    }

    // A handler may use some of the standard names, and its other fields must not be hidden then.
    private static bool IsStandard(JsonObject upload) =>
        (upload["stations"] ?? upload["results"]) is JsonArray
        && ((string[])["batch_id", "module", "expected_count", "failed", "missing", "revision"]).All(upload.ContainsKey);

    // The layout of a custom payload is unknown, so the station's id may be any key or string in it.
    private static bool Names(JsonNode? node, string station) => node switch
    {
        JsonObject fields => fields.Any(field => field.Key == station || Names(field.Value, station)),
        JsonArray items => items.Any(item => Names(item, station)),
        _ => node?.GetValueKind() == JsonValueKind.String && node.ToString() == station,
    };

    private static ModuleUpload? Read(JsonObject upload, TailPosition place)
    {
        if (upload["output"] is JsonObject alone && upload[Station] is { } station)
        {
            var window = upload["window"] as JsonObject;
            return new ModuleUpload(place, null, (int)Math.Max(1, Tables.Number(window?["revision"])), null, [KeyValuePair.Create(Text(station), alone)],
                [], [], 1) { Window = window?["start"]?.ToString() };
        }

        // The "legacy" upload format uses the name "results".
        if ((upload["stations"] ?? upload["results"]) is not JsonArray results || upload["batch_id"] is not { } batch) return null;
        var byStation = results.OfType<JsonObject>().Where(result => result[Station] is not null)
            .Select(result => KeyValuePair.Create(Text(result[Station]), WithoutStationId(result))).ToList();
        var missing = Texts(upload["missing"]);
        return new ModuleUpload(
            place, Text(batch), (int)Math.Max(1, Tables.Number(upload["revision"])), (int?)upload["expected_count"], byStation,
            Texts(upload["failed"]), missing, byStation.Count)
        {
            UnlistedMissing = Math.Max(0, (int)Tables.Number(upload["missing_count"]) - missing.Count),
        };
    }

    // If a module wrote a field twice, the last value wins, as in most JSON readers.
    private static JsonNode? Read(JsonElement value)
    {
        switch (value.ValueKind)
        {
            case JsonValueKind.Object:
                var fields = new JsonObject();
                foreach (var field in value.EnumerateObject()) fields[field.Name] = Read(field.Value);
                return fields;
            case JsonValueKind.Array:
                return new JsonArray([.. value.EnumerateArray().Select(Read)]);
            default:
                return value.ValueKind == JsonValueKind.Null ? null : JsonValue.Create(value.Clone());
        }
    }

    private static string Text(JsonNode? node) => node?.ToString() ?? "";

    private static List<string> Texts(JsonNode? node) => [.. (node as JsonArray ?? []).Select(Text)];

    private static JsonObject WithoutStationId(JsonObject result)
    {
        result.Remove(Station);
        return result;
    }
}
