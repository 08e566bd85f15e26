using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Windows;

namespace Analytics.Actors.Engine.Outputs;

/// <summary>Serializes the records of output topics as UTF-8 JSON: the upload of a batch, or a single result.</summary>
internal static class UploadWriter
{
    /// <summary>
    /// Writes an upload: <c>batch_id, module, timestamp (s), stations: [result + station_id], station_count, expected_count, failed: [ids whose call
    /// ended in an error], missing: [ids without a result and without an error], revision</c>, and the provenance. The legacy format writes
    /// <c>results</c> and <c>stations_count</c> instead of <c>stations</c> and <c>station_count</c>.
    /// </summary>
    /// <param name="results">Station ids and result objects, in the order of the expected stations.</param>
    /// <param name="isReprocessed">Adds <c>"reprocessed": true</c>, because an earlier upload may have the same id and revision.</param>
    /// <param name="isComplete">Adds <c>complete</c>. A handler's call and its dead letter keep only these bytes, and the payload needs the flag.</param>
    public static byte[] Batch(
        string batchId, string module, UploadFormat format, in SmallList<KeyValuePair<string, ReadOnlyMemory<byte>>> results,
        int expected, in SmallList<string> failed, in SmallList<string> missing, int revision, in Provenance provenance, long nowMs,
        bool isReprocessed = false, bool? isComplete = null)
    {
        using var json = new PooledBuffer();
        json.Add("{\"batch_id\":"u8).AddString(batchId).Add(",\"module\":"u8).AddString(module).Add(",\"timestamp\":"u8).AddSeconds(nowMs)
            .Add(format == UploadFormat.Legacy ? ",\"results\":["u8 : ",\"stations\":["u8);
        for (var index = 0; index < results.Count; index++) ResultItem.Write(results[index].Key, results[index].Value, json.Separate(index));
        json.Add(format == UploadFormat.Legacy ? "],\"stations_count\":"u8 : "],\"station_count\":"u8).AddNumber(results.Count)
            .Add(",\"expected_count\":"u8).AddNumber(expected).Add(",\"failed\":"u8).AddStrings(failed).Add(",\"missing\":"u8).AddStrings(missing)
            .Add(",\"revision\":"u8).AddNumber(revision);
        if (isComplete is { } complete) json.Add(complete ? ",\"complete\":true"u8 : ",\"complete\":false"u8);
        if (revision > BatchRevision.LiveMax) json.Add(",\"recomputed\":true"u8);
        return Write(provenance, json).Add(isReprocessed ? ",\"reprocessed\":true}"u8 : "}"u8).ToArray();
    }

    /// <summary>
    /// Writes a result that belongs to no batch: <c>station_id, module, output, timestamp (s)</c>, the provenance, and its event-time
    /// <c>window</c> if it has one.
    /// </summary>
    /// <param name="recomputedRevision">Null for a live result. An event-time window keeps its own revision, because a late entry can still follow.</param>
    public static byte[] Single(
        string station, string module, ReadOnlyMemory<byte> result, EventSpan? span, in Provenance provenance, long nowMs, int? recomputedRevision = null)
    {
        using var json = new PooledBuffer();
        json.Add("{\"station_id\":"u8).AddString(station).Add(",\"module\":"u8).AddString(module).Add(",\"output\":"u8).Add(result.Span);
        if (span is { } window) ModuleInput.Write(window, json.Add(",\"window\":"u8));
        else if (recomputedRevision is { } revision) json.Add(",\"revision\":"u8).AddNumber(revision);
        if (recomputedRevision is not null) json.Add(",\"recomputed\":true"u8);
        return Write(provenance, json.Add(",\"timestamp\":"u8).AddSeconds(nowMs)).Add("}"u8).ToArray();
    }

    // Writes version, versions (only if the results have several), the forecast starts, pipeline_version and record_timestamp (s).
    private static PooledBuffer Write(in Provenance provenance, PooledBuffer json)
    {
        WriteVersion(provenance.Version, json.Add(",\"version\":"u8));
        if (provenance.OtherVersions is { } others)
        {
            json.Add(",\"versions\":{"u8);
            for (var index = 0; index < others.Count; index++) WriteVersion(others[index].Value, json.Separate(index).AddString(others[index].Key).Add(":"u8));
            json.Add("}"u8);
        }

        WriteForecastStarts(provenance, json);
        json.Add(",\"pipeline_version\":"u8);
        if (provenance.PipelineVersion is { } number) json.AddNumber(number);
        else json.Add("null"u8);
        json.Add(",\"record_timestamp\":"u8);
        return provenance.RecordMs > 0 ? json.AddSeconds(provenance.RecordMs) : json.Add("null"u8);
    }

    // Writes forecast_start (s) if a result is a forecast, and forecast_starts if the results have several starts.
    private static void WriteForecastStarts(in Provenance provenance, PooledBuffer json)
    {
        if (provenance is { ForecastStartMs: null, OtherForecastStarts: null }) return;
        WriteSeconds(provenance.ForecastStartMs, json.Add(",\"forecast_start\":"u8));
        if (provenance.OtherForecastStarts is not { } others) return;
        json.Add(",\"forecast_starts\":{"u8);
        for (var index = 0; index < others.Count; index++) WriteSeconds(others[index].Value, json.Separate(index).AddString(others[index].Key).Add(":"u8));
        json.Add("}"u8);
    }

    private static void WriteSeconds(long? timeMs, PooledBuffer json)
    {
        if (timeMs is { } known) json.AddNumber(known / 1000.0);
        else json.Add("null"u8);
    }

    private static void WriteVersion(string? version, PooledBuffer json)
    {
        if (string.IsNullOrEmpty(version)) json.Add("null"u8);
        else json.AddString(version);
    }
}
