using System.Text;
using System.Text.Unicode;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Changes;
using Analytics.Actors.Core.Transforms;
using Newtonsoft.Json.Linq;

namespace Analytics.Actors.Core.Records;

/// <summary>Builds the document that a transform reads, and preserves the key and headers of a record in its dead letter.</summary>
internal static class RecordDocument
{
    private const string Marker = "aa-record";

    private static ReadOnlySpan<byte> Prefix => "{\"aa-record\":1,"u8;

    /// <summary>Returns <c>{key, headers, timestamp, value}</c>. A key that is a JSON object, list or string is parsed; any other key is text.</summary>
    /// <param name="record">A result of <see cref="Decode"/>.</param>
    /// <param name="attributes">The attributes of the value's envelope, or an empty span to omit that field.</param>
    public static JObject ForTransform(in LogRecord record, JToken value, ReadOnlySpan<byte> attributes = default)
    {
        var key = (record.Key ?? default).Span;
        var document = new JObject
        {
            ["key"] = record.Key is null ? JValue.CreateNull() : (Unwrapping.BeginsJson(key) ? JsonTokens.Parse(key) : null) ?? BinaryText.Of(key),
            ["headers"] = HeadersOf(record, static header => BinaryText.Of(header)), ["timestamp"] = record.TimestampMs, ["value"] = value,
        };
        if (!attributes.IsEmpty) document["attributes"] = JsonTokens.Parse(attributes);
        return document;
    }

    /// <summary>Returns the record with its key and its headers in the declared formats decoded, and without the schema of its key.</summary>
    public static LogRecord Decode(in LogRecord record, TopicConfiguration source, ConnectEnvelopes connect)
    {
        var decoded = record;
        if (record.Key is { } key) decoded = decoded with { Key = connect.Open(BinaryText.DecodeKey(source.KeyFormat, key) ?? Unreadable(key)) };
        if (source.HeaderFormat != HeaderFormat.Amqp || record.Headers is null) return decoded;
        return decoded with
        {
            Headers = [.. record.Headers.Select(header => KeyValuePair.Create(header.Key, BinaryText.DecodeAmqp(header.Value) ?? header.Value))],
        };
    }

    /// <summary>Returns the memory that the key and the headers take in the result of <see cref="ForTransform"/>.</summary>
    public static long SizeWithoutValue(in LogRecord record)
    {
        var key = (record.Key ?? default).Span;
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
            [Marker] = 1, ["key"] = record.Key is { } key ? Preserve(key.Span[..Math.Min(key.Length, DeadLetter.KeptBytesMax)]) : null,
            ["headers"] = HeadersOf(record, static header => Preserve(header), DeadLetter.KeptBytesMax),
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
            Key = Restore(saved["key"]) is { } key ? key : default(ReadOnlyMemory<byte>?),
            Headers = [.. ((JObject)saved["headers"]!).Properties().Select(header => KeyValuePair.Create(header.Name, Restore(header.Value)))],
            Value = (string?)saved["text"] is { } text ? Encoding.UTF8.GetBytes(text) : Convert.FromBase64String((string)saved["raw"]!),
        };
    }

    // The leading NUL keeps a key that lacks its declared format from being read as text.
    private static ReadOnlyMemory<byte> Unreadable(ReadOnlyMemory<byte> key) => (byte[])[0, .. key.Span];

    private static JToken Preserve(ReadOnlySpan<byte> bytes) =>
        Utf8.IsValid(bytes) ? Encoding.UTF8.GetString(bytes) : new JObject { ["raw"] = Convert.ToBase64String(bytes) };

    private static byte[]? Restore(JToken? saved) => saved is JObject binary ? Convert.FromBase64String((string)binary["raw"]!)
        : (string?)saved is { } text ? Encoding.UTF8.GetBytes(text) : null;

    private static JObject HeadersOf(in LogRecord record, Func<byte[], JToken> convert, int lengthMax = int.MaxValue)
    {
        var headers = new JObject();
        foreach (var (name, value) in record.Headers ?? [])
        {
            if (lengthMax < 0) break;
            headers[name[..Math.Min(name.Length, lengthMax)]] = value is null ? JValue.CreateNull() : convert(value[..Math.Min(value.Length, lengthMax)]);
            lengthMax -= name.Length + (value?.Length ?? 0);
        }

        return headers;
    }
}
