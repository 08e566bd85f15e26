using System.Buffers;
using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using static Analytics.Actors.Node.History.Feed.UploadFields;

namespace Analytics.Actors.Tool.Recompute;

/// <summary>The changes that turn an upload of the offline runner into a recomputed upload. Null leaves a part unchanged.</summary>
/// <param name="Station">Removes all other stations.</param>
internal readonly record struct UploadChanges(
    string? Station = null, string? BatchId = null, long? PipelineVersion = null, int? Revision = null);

/// <summary>Reads and rewrites the JSON of an upload or a single result, in the current or the legacy format.</summary>
internal sealed class RecomputedUpload
{
    private static readonly JsonWriterOptions Plain = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, MaxDepth = DepthMax };

    private readonly JsonElement root;

    private RecomputedUpload(JsonElement root) => this.root = root;

    /// <summary>Null for a single result.</summary>
    public string? BatchId => Text(root, "batch_id");
    public string? Module => Text(root, "module");
    public string? Version => Text(root, "version");

    /// <summary>The record key that nodes use.</summary>
    public string Key => BatchId ?? Text(root, "station_id") ?? "";

    /// <summary>The value of the header <c>aa-batch</c>, or null if nodes write none.</summary>
    public string? BatchHeader => BatchId ?? (Text(Field(root, "window"), "start") is { } start ? $"{Module}:{start}" : null);

    public int Revision => RevisionOf(root);

    /// <summary>The time of the record or timer that caused the upload, or else of the upload itself, in Unix milliseconds.</summary>
    public long TimeMs => Milliseconds("record_timestamp") ?? Milliseconds("timestamp") ?? 0;

    public int ResultCount => BatchId is null ? 1 : Items(Results).Count();

    private JsonElement Results => ResultsOf(root);

    /// <summary>Returns null if the bytes are not a JSON object. Other applications may write to an output topic.</summary>
    public static RecomputedUpload? Read(ReadOnlySpan<byte> json)
    {
        try
        {
            return JsonElement.Parse(json, Options) is { ValueKind: JsonValueKind.Object } root ? new(root) : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    public static ulong Hash(string text) => BinaryPrimitives.ReadUInt64LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(text)));

    /// <summary>
    /// Returns each station with a digest of its outcome and of the module version. Times and revisions are not part of the digest.
    /// </summary>
    public IEnumerable<(string Station, ulong Digest)> Outcomes()
    {
        if (BatchId is null)
            return [(Key, Digest(Field(root, "output") is { ValueKind: not JsonValueKind.Undefined } output ? output.GetRawText() : ""))];
        return Items(Results).Select(result => (Text(result, "station_id") ?? "", Digest(result.GetRawText())))
            .Concat(((string[])["failed", "missing"]).SelectMany(
                kind => Items(Field(root, kind)).Select(id => (id.ToString(), Digest(kind)))));

        ulong Digest(string outcome) => Hash($"{Version}\n{outcome}");
    }

    /// <summary>Returns the upload as one line of JSON with <c>"recomputed": true</c>.</summary>
    public byte[] Write(UploadChanges changes)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(buffer, Plain))
        {
            json.WriteStartObject();
            foreach (var field in root.EnumerateObject()) Write(field, changes, json);
            if (BatchHeader is null && changes.Revision is { } revision) json.WriteNumber("revision", revision);
            json.WriteBoolean("recomputed", true);
            json.WriteEndObject();
        }

        return buffer.WrittenSpan.ToArray();
    }

    private void Write(JsonProperty field, UploadChanges changes, Utf8JsonWriter json)
    {
        switch (field.Name)
        {
            case "recomputed":
                break;
            case "batch_id" when changes.BatchId is { } id:
                json.WriteString(field.Name, id);
                break;
            case "pipeline_version" when changes.PipelineVersion is { } version:
                json.WriteNumber(field.Name, version);
                break;
            case "revision" when changes.Revision is { } revision:
                json.WriteNumber(field.Name, revision);
                break;
            case "window" when changes.Revision is not null:
                json.WriteStartObject(field.Name);
                foreach (var inner in field.Value.EnumerateObject()) Write(inner, new UploadChanges(Revision: changes.Revision), json);
                json.WriteEndObject();
                break;
            case "stations" or "results" or "failed" or "missing" when changes.Station is { } station:
                json.WriteStartArray(field.Name);
                foreach (var item in Items(field.Value).Where(item => IsOf(item, station))) item.WriteTo(json);
                json.WriteEndArray();
                break;
            case "station_count" or "stations_count" when changes.Station is { } station:
                json.WriteNumber(field.Name, Items(Results).Count(item => IsOf(item, station)));
                break;
            case "expected_count" when changes.Station is not null:
                json.WriteNumber(field.Name, 1);
                break;
            default:
                field.WriteTo(json);
                break;
        }
    }

    private long? Milliseconds(string name) =>
        Field(root, name) is { ValueKind: JsonValueKind.Number } seconds ? (long)Math.Round(seconds.GetDouble() * 1_000) : null;

    private static bool IsOf(JsonElement item, string station) =>
        (item.ValueKind == JsonValueKind.String ? item.GetString() : Text(item, "station_id")) == station;

    private static string? Text(JsonElement parent, string name)
    {
        try
        {
            return Field(parent, name) is { ValueKind: JsonValueKind.String } text ? text.GetString() : null;
        }
        catch (InvalidOperationException)
        {
            // Another application has written a string that is not valid Unicode.
            return null;
        }
    }

    private static IEnumerable<JsonElement> Items(JsonElement list) => list.ValueKind == JsonValueKind.Array ? list.EnumerateArray() : [];
}
