using System.Buffers;
using System.Text.Json;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Records.Json;

namespace Analytics.Actors.Core.Records;

/// <summary>
/// Removes the layers that common tools put around a value: compression, connector and event envelopes, and the schema registry prefix. Only the
/// layers that are configured for the topic are removed. A value without such a layer passes unchanged, so producers can migrate one at a time.
/// </summary>
internal static class Unwrapping
{
    // More layers than any real value has. The limit bounds the diagnosis of an unusable value.
    private const int LayersMax = 4;

    private const int PrefixLength = 5, GuidPrefixLength = 17;

    private static readonly SearchValues<byte> IdentifierBytes = SearchValues.Create("_0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"u8);

    private static readonly FieldLocator Connect = new(["schema", "payload"]);
    private static readonly FieldLocator Debezium = new(["op", "before", "after"]);
    private static readonly FieldLocator CloudEvents = new(["specversion", "data", "data_base64"]);

    /// <summary>The result of unwrapping a value.</summary>
    /// <param name="Value">The inner value. Empty if there is none.</param>
    /// <param name="Removes">True if the envelope signals a deletion. The value, if present, identifies what was deleted.</param>
    /// <param name="Reason">Why the value cannot be unwrapped, or null on success.</param>
    public readonly record struct Content(ReadOnlyMemory<byte> Value, bool Removes = false, Rejection? Reason = null);

    /// <param name="bytesMax">The size limit of the decompressed value, so that a small record cannot exhaust the memory.</param>
    public static Content Unwrap(IReadOnlyList<Wrapping> layers, ReadOnlyMemory<byte> value, int bytesMax)
    {
        var content = new Content(value);
        foreach (var layer in layers)
        {
            if (!IsWrapped(layer, content.Value)) continue;
            content = Unwrap(layer, content.Value, bytesMax);
            if (content.Removes || content.Reason is not null) break;
        }

        return content;
    }

    /// <summary>Identifies the format of an unusable value and returns a rejection with advice. Returns null if the format is unknown.</summary>
    public static Rejection? Explain(TopicConfiguration topic, ReadOnlyMemory<byte> value, int bytesMax)
    {
        var layers = topic.Unwrap.ToList();
        var inside = Unwrap(layers, value, bytesMax).Value;
        while (layers.Count < topic.Unwrap.Count + LayersMax && Find(inside) is { } layer)
        {
            layers.Add(layer);
            var content = Unwrap(layer, inside, bytesMax);
            inside = content.Value;
            if (content.Removes || content.Reason is not null) break;
        }

        if (DescribeUnsupported(inside.Span) is { } foreign) return new Rejection("not-supported", foreign);
        if (layers.Count == topic.Unwrap.Count) return null;
        return new Rejection("wrapped",
            $"The value is {Describe(layers[topic.Unwrap.Count])}. Add \"unwrap\": {Wrappings.Write(layers)} to topic {topic.Name} in the pipeline file.");
    }

    /// <summary>Returns the outermost layer of a value, or null if it has no known layer.</summary>
    public static Wrapping? Find(ReadOnlyMemory<byte> value)
    {
        foreach (var layer in (Wrapping[])[.. Compression.All, Wrapping.JsonSchema, Wrapping.Connect, Wrapping.Debezium, Wrapping.CloudEvents])
            if (IsWrapped(layer, value)) return layer;
        return null;
    }

    private static bool IsWrapped(Wrapping layer, ReadOnlyMemory<byte> value)
    {
        var bytes = value.Span;
        Span<JsonSlice> found = stackalloc JsonSlice[3];
        return layer switch
        {
            Wrapping.JsonSchema => HasPrefix(bytes) && BeginsJson(bytes[PrefixLength..]),
            Wrapping.Connect => bytes.IndexOf("payload"u8) >= 0 && Connect.TryLocate(bytes, found[..2])
                && found[0].Kind is JsonTokenType.StartObject or JsonTokenType.Null && found[1].IsPresent,
            Wrapping.Debezium => bytes.IndexOf("\"op\""u8) >= 0 && Debezium.TryLocate(ValueOfConnect(value).Span, found)
                && found[0].Kind == JsonTokenType.String && (found[1].IsPresent || found[2].IsPresent),
            Wrapping.CloudEvents => bytes.IndexOf("specversion"u8) >= 0 && CloudEvents.TryLocate(bytes, found) && found[0].Kind == JsonTokenType.String
                && (found[1].IsPresent || found[2].IsPresent),
            // The transform reads the bytes as they are.
            Wrapping.Text => false,
            _ => Compression.Matches(layer, bytes),
        };
    }

    private static Content Unwrap(Wrapping layer, ReadOnlyMemory<byte> value, int bytesMax) => layer switch
    {
        Wrapping.JsonSchema => new Content(value[PrefixLength..]),
        Wrapping.Connect => ValueOfConnect(value) is var payload && JsonText.IsNull(payload.Span) ? new Content(default, Removes: true) : new Content(payload),
        Wrapping.Debezium => ValueOfDebezium(ValueOfConnect(value)),
        Wrapping.CloudEvents => ValueOfEvent(value),
        _ => Decompress(layer, value, bytesMax),
    };

    /// <summary>Returns the payload of a Kafka Connect envelope, or the value unchanged if it lacks a schema or a payload.</summary>
    public static ReadOnlyMemory<byte> ValueOfConnect(ReadOnlyMemory<byte> value)
    {
        Span<JsonSlice> found = stackalloc JsonSlice[2];
        return Connect.TryLocate(value.Span, found) && found[0].IsPresent && found[1].IsPresent ? found[1].Of(value) : value;
    }

    // Create, read and update events yield the new row. A delete event yields the old row. Other events have no row.
    private static Content ValueOfDebezium(ReadOnlyMemory<byte> value)
    {
        Span<JsonSlice> found = stackalloc JsonSlice[3];
        Debezium.TryLocate(value.Span, found);
        return found[2].HasValue ? new Content(found[2].Of(value)) : new Content(found[1].HasValue ? found[1].Of(value) : default, Removes: true);
    }

    private static Content ValueOfEvent(ReadOnlyMemory<byte> value)
    {
        Span<JsonSlice> found = stackalloc JsonSlice[3];
        CloudEvents.TryLocate(value.Span, found);
        if (found[1].HasValue) return new Content(found[1].Of(value));
        if (found[2].Kind != JsonTokenType.String)
            return new Content(default, Reason: new Rejection("wrapped", "The CloudEvent has neither data nor data_base64."));
        var reader = new Utf8JsonReader(found[2].Of(value.Span));
        reader.Read();
        return reader.TryGetBytesFromBase64(out var bytes)
            ? new Content(bytes)
            : new Content(default, Reason: new Rejection("wrapped", "The data_base64 field of the CloudEvent is not valid Base64."));
    }

    private static Content Decompress(Wrapping method, ReadOnlyMemory<byte> value, int bytesMax)
    {
        try
        {
            return Compression.Decompress(method, value, bytesMax) is { } plain
                ? new Content(plain)
                : new Content(default, Reason: new Rejection("too-large", $"The decompressed value exceeds the limit of {bytesMax} bytes (maxRecordBytes)."));
        }
        catch (InvalidDataException failure)
        {
            return new Content(default,
                Reason: new Rejection("wrapped", $"The value has a compression header but cannot be decompressed: {failure.Message}"));
        }
    }

    private static bool HasPrefix(ReadOnlySpan<byte> value) => value.Length > PrefixLength && value[0] == 0;

    internal static bool BeginsJson(ReadOnlySpan<byte> value) => JsonScanner.At(value, JsonScanner.SkipSpace(value, 0)) is (byte)'{' or (byte)'[' or (byte)'"';

    private static string? DescribeUnsupported(ReadOnlySpan<byte> value)
    {
        if (IsJavaText(value))
            return "The value looks like the output of Java's toString, in which strings and numbers are ambiguous. Configure the producer to write JSON.";
        return (HasPrefix(value) && !BeginsJson(value[PrefixLength..])) || (value.Length > GuidPrefixLength && value[0] == 1)
            ? "The value looks like Avro or Protobuf in the schema registry wire format. To read Avro, set kafka.schemaRegistry in the node configuration "
                + "and replay this dead letter."
            : null;
    }

    // Matches {stationId=S1, ...}, optionally after a class name.
    private static bool IsJavaText(ReadOnlySpan<byte> value)
    {
        var brace = value.IndexOf((byte)'{');
        if (brace is < 0 or > 64) return false;
        var name = value[brace..].TrimStart((byte)'{');
        return name.IndexOfAnyExcept(IdentifierBytes) is var end and > 0 && name[end] == '=';
    }

    private static string Describe(Wrapping layer) => layer switch
    {
        Wrapping.Gzip or Wrapping.Zstd or Wrapping.Lz4 or Wrapping.Snappy => $"compressed with {Wrappings.NameOf(layer)}",
        Wrapping.Zlib => "compressed with zlib (deflate)",
        Wrapping.JsonSchema => "JSON with a schema registry prefix",
        Wrapping.Connect => "a Kafka Connect JsonConverter envelope (schema, payload)",
        Wrapping.Debezium => "a Debezium change event (op, before, after)",
        _ => "a CloudEvent in structured mode",
    };
}
