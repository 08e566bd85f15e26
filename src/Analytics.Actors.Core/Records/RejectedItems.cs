using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;
using Analytics.Actors.Core.Records.Binary;

namespace Analytics.Actors.Core.Records;

/// <summary>
/// The bytes of a dead letter that holds several items of one record: a JSON list of objects with <c>index</c>, <c>station</c>, and the item as
/// <c>text</c> or in Base64 as <c>raw</c>.
/// </summary>
internal static class RejectedItems
{
    /// <summary>Returns the object that stands for a dead letter in the list.</summary>
    public static byte[] EntryOf(DeadLetter item)
    {
        using var buffer = new PooledBuffer();
        using (var writer = new Utf8JsonWriter(buffer, new JsonWriterOptions { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping }))
        {
            writer.WriteStartObject();
            writer.WriteNumber("index", item.Index);
            if (item.Station.Length > 0) writer.WriteString("station", item.Station);
            if (Utf8.IsValid(item.Bytes.Span)) writer.WriteString("text", item.Bytes.Span);
            else writer.WriteBase64String("raw", item.Bytes.Span);
            writer.WriteEndObject();
        }
        return buffer.ToArray();
    }

    /// <summary>Returns the bytes that occur in a list exactly if it has an item of this station.</summary>
    public static byte[] MarkOf(string station) =>
        [.. "\"station\":\""u8, .. JsonEncodedText.Encode(station, JavaScriptEncoder.UnsafeRelaxedJsonEscaping).EncodedUtf8Bytes, (byte)'"'];

    /// <summary>Returns a dead letter for each item of a list. They have the id and the reason of the list.</summary>
    public static IEnumerable<DeadLetter> Of(DeadLetter list) => JsonElement.Parse(list.Bytes.Span).EnumerateArray().Select(entry =>
    {
        var bytes = entry.TryGetProperty("text", out var text) ? Encoding.UTF8.GetBytes(text.GetString()!) : entry.GetProperty("raw").GetBytesFromBase64();
        return list with
        {
            Form = RejectedForm.Item, Index = entry.GetProperty("index").GetInt32(), Bytes = bytes, Length = bytes.Length, Checksum = Checksum.Of(bytes),
            Station = entry.TryGetProperty("station", out var station) ? station.GetString()! : "",
        };
    });
}
