using System.Buffers;
using System.Text.Json;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;

namespace Analytics.Actors.Core.Outputs;

/// <summary>Writes what goes to output topics: a batch's upload, or one result sent alone. JSON in UTF-8.</summary>
internal static class UploadWriter
{
    /// <summary>
    /// One upload: <c>batch_id, module, timestamp (s), stations: [result + station_id], station_count, expected_count,
    /// failed: [ids whose call ended in an error], missing: [ids without a result and without an error], revision</c>.
    /// The legacy format writes <c>results</c> and <c>stations_count</c> instead of <c>stations</c> and <c>station_count</c>.
    /// </summary>
    /// <param name="results">Station id and result object, in the order of the expected stations.</param>
    public static byte[] Batch(
        string batchId, string module, UploadFormat format, IReadOnlyList<KeyValuePair<string, ReadOnlyMemory<byte>>> results,
        int expected, IReadOnlyList<string> failed, IReadOnlyList<string> missing, int revision, long nowMs)
    {
        using var buffer = new PooledBuffer();
        using var item = new PooledBuffer();
        using (var writer = new Utf8JsonWriter(buffer))
        {
            writer.WriteStartObject();
            writer.WriteString("batch_id", batchId);
            writer.WriteString("module", module);
            writer.WriteNumber("timestamp", nowMs / 1000.0);
            writer.WriteStartArray(format == UploadFormat.Legacy ? "results" : "stations");
            foreach (var (station, result) in results)
            {
                item.Clear();
                WriteItem(station, result, item);
                writer.WriteRawValue(item.Written, skipInputValidation: true);
            }

            writer.WriteEndArray();
            writer.WriteNumber(format == UploadFormat.Legacy ? "stations_count" : "station_count", results.Count);
            writer.WriteNumber("expected_count", expected);
            ModuleInput.WriteTexts(writer, "failed", failed);
            ModuleInput.WriteTexts(writer, "missing", missing);
            writer.WriteNumber("revision", revision);
            writer.WriteEndObject();
        }

        return buffer.ToArray();
    }

    /// <summary>
    /// One result of a module without batches: <c>station_id, module, output, timestamp (s)</c>, and the <c>window</c> of event time that it is of.
    /// </summary>
    public static byte[] Single(string station, string module, ReadOnlyMemory<byte> result, EventSpan? span, long nowMs)
    {
        using var buffer = new PooledBuffer();
        using (var writer = new Utf8JsonWriter(buffer))
        {
            writer.WriteStartObject();
            writer.WriteString("station_id", station);
            writer.WriteString("module", module);
            writer.WritePropertyName("output");
            writer.WriteRawValue(result.Span, skipInputValidation: true);
            if (span is { } window) ModuleInput.Write(writer, "window", window);
            writer.WriteNumber("timestamp", nowMs / 1000.0);
            writer.WriteEndObject();
        }

        return buffer.ToArray();
    }

    /// <summary>
    /// A result as it stands in an upload, with its station's id: what modules that depend on it get. The id is always ours: one that the module wrote is
    /// left out.
    /// </summary>
    public static byte[] Item(string station, ReadOnlyMemory<byte> result)
    {
        using var item = new PooledBuffer();
        WriteItem(station, result, item);
        return item.ToArray();
    }

    private static void WriteItem(string station, ReadOnlyMemory<byte> result, PooledBuffer to)
    {
        var members = Members(result.Span);
        // Written with an escape, the name may be there and not be seen.
        if (members.IndexOf("station_id"u8) >= 0 || members.Contains((byte)'\\')) members = Members(WithoutStation(result.Span));
        to.Write("{"u8);
        to.Write(members);
        to.Write(members.IsEmpty ? "\"station_id\":\""u8 : ",\"station_id\":\""u8);
        to.Write(JsonEncodedText.Encode(station).EncodedUtf8Bytes);
        to.Write("\"}"u8);
    }

    // What stands between an object's braces.
    private static ReadOnlySpan<byte> Members(ReadOnlySpan<byte> json) => json.Trim(" \t\r\n"u8)[1..^1].Trim(" \t\r\n"u8);

    private static ReadOnlySpan<byte> WithoutStation(ReadOnlySpan<byte> result)
    {
        var buffer = new ArrayBufferWriter<byte>(result.Length + 2);
        using var writer = new Utf8JsonWriter(buffer);
        writer.WriteStartObject();
        var reader = new Utf8JsonReader(result);
        reader.Read();
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var name = reader.ValueTextEquals("station_id"u8) ? null : reader.GetString();
            reader.Read();
            var start = (int)reader.TokenStartIndex;
            reader.Skip();
            if (name is null) continue;
            writer.WritePropertyName(name);
            writer.WriteRawValue(result[start..(int)reader.BytesConsumed], skipInputValidation: true);
        }

        writer.WriteEndObject();
        writer.Flush();
        return buffer.WrittenSpan;
    }
}
