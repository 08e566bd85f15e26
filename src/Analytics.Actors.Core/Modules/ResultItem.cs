using System.Buffers;
using System.Text.Json;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Records.Json;

namespace Analytics.Actors.Core.Modules;

/// <summary>A result with its station id.</summary>
internal static class ResultItem
{
    /// <summary>
    /// Writes a result with its station id, as it appears in an upload and as dependent modules receive it. A station id that the module wrote is
    /// replaced.
    /// </summary>
    public static byte[] Of(string station, ReadOnlyMemory<byte> result)
    {
        using var item = new PooledBuffer();
        Write(station, result, item);
        return item.ToArray();
    }

    /// <summary>Appends the bytes that <see cref="Of"/> returns.</summary>
    public static void Write(string station, ReadOnlyMemory<byte> result, PooledBuffer to)
    {
        var fields = Fields(result.Span);
        // A field name with escape sequences would not match the byte search.
        if (fields.IndexOf("station_id"u8) >= 0 || fields.Contains((byte)'\\')) fields = Fields(WithoutStation(result.Span));
        to.Add("{"u8).Add(fields).Separate(fields.Length).Add("\"station_id\":"u8).AddString(station).Add("}"u8);
    }

    // Returns the text between the braces of a JSON object.
    private static ReadOnlySpan<byte> Fields(ReadOnlySpan<byte> json) => json.Trim(" \t\r\n"u8)[1..^1].Trim(" \t\r\n"u8);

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
