using System.Text;
using System.Text.Unicode;
using Analytics.Actors.Core.Transforms;
using Newtonsoft.Json.Linq;

namespace Analytics.Actors.Core.Records;

/// <summary>Builds the document that a transform reads, and preserves the key and headers of a record in its dead letter.</summary>
internal static class RecordDocument
{
    private const string Marker = "aa-record";

    private static ReadOnlySpan<byte> Prefix => "{\"aa-record\":1,"u8;

    /// <summary>Returns <c>{key, headers, timestamp, value}</c>. A key that is a JSON object, list or string is parsed; any other key is text.</summary>
    public static JObject ForTransform(in LogRecord record, JToken value)
    {
        var key = record.Key is { } bytes ? Unwrapping.ValueOfConnect(bytes).Span : default;
        return new JObject
        {
            ["key"] = record.Key is null ? JValue.CreateNull() : (Unwrapping.BeginsJson(key) ? JsonTokens.Parse(key) : null) ?? Encoding.UTF8.GetString(key),
            ["headers"] = HeadersOf(record), ["timestamp"] = record.TimestampMs, ["value"] = value,
        };
    }

    /// <summary>Returns the memory that the key and the headers take in the result of <see cref="ForTransform"/>.</summary>
    public static long SizeWithoutValue(in LogRecord record)
    {
        var key = record.Key is { } bytes ? Unwrapping.ValueOfConnect(bytes).Span : default;
        return TokenSizes.OfText(key.Length) + (Unwrapping.BeginsJson(key) ? TokenSizes.Of(key) : 0)
            + (record.Headers?.Count ?? 0L) * (TokenSizes.FieldBytes + TokenSizes.ScalarBytes);
    }

    /// <summary>Returns the bytes for the dead letter of a whole record. They are the value itself unless the record has a key or headers.</summary>
    public static ReadOnlyMemory<byte> ForDeadLetter(in LogRecord record)
    {
        var isUnambiguous = record.Key is null && record.Headers is null && !record.Value.Span.StartsWith(Prefix);
        if (isUnambiguous || record.Value.Length > DeadLetter.KeptBytesMax) return record.Value;
        var isText = Utf8.IsValid(record.Value.Span) && !record.Value.Span.Contains((byte)0);
        return JsonTokens.Serialize(new JObject
        {
            // A dead letter keeps only its first bytes, so the rest of a longer key or header need not be escaped.
            [Marker] = 1, ["key"] = record.Key is { } key ? Encoding.UTF8.GetString(key.Span[..Math.Min(key.Length, DeadLetter.KeptBytesMax)]) : null,
            ["headers"] = HeadersOf(record, DeadLetter.KeptBytesMax),
            [isText ? "text" : "raw"] = isText ? Encoding.UTF8.GetString(record.Value.Span) : Convert.ToBase64String(record.Value.Span),
        });
    }

    /// <summary>Reverses <see cref="ForDeadLetter"/> for a replayed record.</summary>
    public static LogRecord FromDeadLetter(in LogRecord replayed)
    {
        if (!replayed.Value.Span.StartsWith(Prefix) || JsonTokens.Parse(replayed.Value.Span) is not JObject saved)
            return replayed with { Key = null, Headers = null };
        return replayed with
        {
            Key = (string?)saved["key"] is { } key ? Encoding.UTF8.GetBytes(key) : default(ReadOnlyMemory<byte>?),
            Headers = [.. ((JObject)saved["headers"]!).Properties().Select(header => KeyValuePair.Create(header.Name, (string?)header.Value))],
            Value = (string?)saved["text"] is { } text ? Encoding.UTF8.GetBytes(text) : Convert.FromBase64String((string)saved["raw"]!),
        };
    }

    private static JObject HeadersOf(in LogRecord record, int lengthMax = int.MaxValue)
    {
        var headers = new JObject();
        foreach (var (name, value) in record.Headers ?? [])
        {
            if (lengthMax < 0) break;
            headers[Shorten(name)] = value is null ? JValue.CreateNull() : Shorten(value);
            lengthMax -= name.Length + (value?.Length ?? 0);
        }

        return headers;

        string Shorten(string text) => text[..Math.Min(text.Length, lengthMax)];
    }
}
