using System.Buffers;
using System.Runtime.InteropServices;
using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Node.History.Journal;
using static Analytics.Actors.Node.History.Feed.UploadFields;

namespace Analytics.Actors.Node.History.Feed;

/// <summary>
/// Splits the uploads of all releases into the results of their stations. The results are copies, so they outlive the record's buffer.
/// </summary>
internal static class UploadParser
{
    /// <summary>
    /// Returns null if the record is not an upload: another application wrote it, or it is a batch handler's own payload.
    /// </summary>
    /// <param name="resultId">The header <c>aa-result-id</c> of a recomputed single result.</param>
    public static IReadOnlyList<StationResult>? Parse(in LogRecord record, string? resultId = null)
    {
        if (!Origin.TryParse(record.Origin, out _)) return null;
        try
        {
            using var document = JsonDocument.Parse(record.Value, Options);
            return Parse(document.RootElement, record, resultId);
        }
        catch (Exception invalid) when (invalid is JsonException or InvalidOperationException)
        {
            // The second exception reports a string that is not valid Unicode.
            return null;
        }
    }

    private static List<StationResult>? Parse(JsonElement root, in LogRecord record, string? resultId)
    {
        if (Text(Field(root, "module")) is not { } module) return null;
        var uploadedMs = Milliseconds(Field(root, "timestamp")) ?? Math.Max(0, record.TimestampMs);
        var common = new StationResult
        {
            Station = "",
            Json = default,
            Module = module,
            TimeMs = Milliseconds(Field(root, "record_timestamp")) ?? uploadedMs,
            UploadedMs = uploadedMs,
            BatchId = Text(Field(root, "batch_id")),
            Revision = RevisionOf(root),
            Origin = record.Origin,
            ResultId = resultId,
            Version = Text(Field(root, "version")),
            IsRecomputed = record.IsRecomputed || Field(root, "recomputed").ValueKind == JsonValueKind.True,
            WindowStart = Text(Field(Field(root, "window"), "start")),
            ForecastStartMs = Milliseconds(Field(root, "forecast_start")),
        };
        return common.BatchId is null ? ReadSingle(root, common) : ReadBatch(root, common);
    }

    private static List<StationResult>? ReadSingle(JsonElement root, StationResult common) =>
        Text(Field(root, "station_id")) is { Length: > 0 } station && Field(root, "output") is { ValueKind: JsonValueKind.Object } output
            ? [common with { Station = station, Json = WithoutStation(output) }]
            : null;

    private static List<StationResult>? ReadBatch(JsonElement root, StationResult common)
    {
        var items = ResultsOf(root);
        if (items.ValueKind != JsonValueKind.Array) return null;
        var versions = ByStation(Field(root, "versions"));
        var starts = ByStation(Field(root, "forecast_starts"));
        var results = new List<StationResult>(items.GetArrayLength());
        foreach (var item in items.EnumerateArray())
        {
            if (Text(Field(item, "station_id")) is not { Length: > 0 } station) return null;
            results.Add(common with
            {
                Station = station,
                Json = WithoutStation(item),
                Version = versions.TryGetValue(station, out var version) ? Text(version) : common.Version,
                ForecastStartMs = starts.TryGetValue(station, out var start) ? Milliseconds(start) : common.ForecastStartMs,
            });
        }

        return results;
    }

    // Copies the raw text of the fields, so that numbers keep their digits.
    private static ReadOnlyMemory<byte> WithoutStation(JsonElement result)
    {
        var json = new ArrayBufferWriter<byte>(JsonMarshal.GetRawUtf8Value(result).Length);
        json.Write("{"u8);
        foreach (var field in result.EnumerateObject())
        {
            if (field.NameEquals("station_id"u8)) continue;
            json.Write(json.WrittenCount > 1 ? ",\""u8 : "\""u8);
            json.Write(JsonMarshal.GetRawUtf8PropertyName(field));
            json.Write("\":"u8);
            json.Write(JsonMarshal.GetRawUtf8Value(field.Value));
        }

        json.Write("}"u8);
        return json.WrittenMemory;
    }
}
