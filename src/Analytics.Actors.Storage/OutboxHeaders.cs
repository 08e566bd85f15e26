using System.Buffers;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records.Binary;

namespace Analytics.Actors.Storage;

/// <summary>
/// Serialises the headers of an outbox entry as a JSON array of alternating names and values. It is an array because Kafka preserves the order of
/// headers and allows duplicate names. This format is persisted and must never change.
/// </summary>
internal static class OutboxHeaders
{
    // The characters that JSON does not escape.
    private static readonly SearchValues<char> Plain = SearchValues.Create(
        [.. Enumerable.Range(' ', '~' - ' ' + 1).Select(code => (char)code).Except(['"', '\\'])]);

    public static string Write(IReadOnlyList<KeyValuePair<string, string>> headers)
    {
        using var text = new PooledBuffer();
        Write(headers, text);
        return Encoding.UTF8.GetString(text.Written);
    }

    /// <summary>Appends the headers as UTF-8.</summary>
    public static void Write(IReadOnlyList<KeyValuePair<string, string>> headers, PooledBuffer text)
    {
        if (IsPlain(headers))
        {
            WritePlain(headers, text);
            return;
        }

        using var json = new Utf8JsonWriter(text, ReadableJson.Writer);
        json.WriteStartArray();
        foreach (var (name, value) in headers)
        {
            json.WriteStringValue(name);
            json.WriteStringValue(value);
        }

        json.WriteEndArray();
    }

    private static bool IsPlain(IReadOnlyList<KeyValuePair<string, string>> headers)
    {
        for (var index = 0; index < headers.Count; index++)
            if (headers[index].Key.AsSpan().ContainsAnyExcept(Plain) || headers[index].Value.AsSpan().ContainsAnyExcept(Plain)) return false;
        return true;
    }

    private static void WritePlain(IReadOnlyList<KeyValuePair<string, string>> headers, PooledBuffer text)
    {
        for (var index = 0; index < headers.Count; index++)
        {
            Encoding.UTF8.GetBytes(headers[index].Key, text.Add(index == 0 ? "[\""u8 : "\",\""u8));
            Encoding.UTF8.GetBytes(headers[index].Value, text.Add("\",\""u8));
        }

        text.Add(headers.Count == 0 ? "[]"u8 : "\"]"u8);
    }

    public static IReadOnlyList<KeyValuePair<string, string>> Read(string text)
    {
        if (text == "[]") return [];
        var values = JsonSerializer.Deserialize<string[]>(text)!;
        if (values.Length % 2 != 0) throw new FormatException($"Stored headers must alternate name and value: {text}");
        var headers = new KeyValuePair<string, string>[values.Length / 2];
        for (var i = 0; i < headers.Length; i++) headers[i] = new(values[2 * i], values[2 * i + 1]);
        return headers;
    }
}
