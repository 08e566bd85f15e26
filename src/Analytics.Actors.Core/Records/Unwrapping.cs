using System.Buffers;
using System.Text.Json;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Records.Changes;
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

    private static readonly FieldLocator CloudEvents = new(["specversion", "data", "data_base64", "iodebeziumop"]);

    /// <summary>The result of unwrapping a value.</summary>
    /// <param name="Value">The inner value. Empty if there is none.</param>
    /// <param name="Removes">True if the envelope signals a deletion. The value, if present, identifies what was deleted.</param>
    /// <param name="Reason">Why the value cannot be unwrapped, or null on success.</param>
    public readonly record struct Content(ReadOnlyMemory<byte> Value, bool Removes = false, Rejection? Reason = null)
    {
        /// <summary>The changed rows, if the value was a change event.</summary>
        public RowEvent[]? Rows { get; init; }

        /// <summary>The innermost change event or CloudEvent, whose attributes a transform can read. Empty if there is none.</summary>
        public ReadOnlyMemory<byte> Envelope { get; init; }
    }

    /// <param name="bytesMax">The size limit of the decompressed value, so that a small record cannot exhaust the memory.</param>
    /// <param name="connect">Remembers the schemas of earlier records.</param>
    public static Content Unwrap(IReadOnlyList<Wrapping> layers, ReadOnlyMemory<byte> value, int bytesMax, ConnectEnvelopes? connect = null)
    {
        var content = new Content(value);
        connect ??= new ConnectEnvelopes();
        foreach (var layer in layers)
        {
            if (TryUnwrap(layer, content.Value, bytesMax, connect) is not { } inner) continue;
            content = inner.Envelope.IsEmpty ? inner with { Envelope = content.Envelope } : inner;
            if (content.Removes || content.Reason is not null) break;
        }

        return content;
    }

    /// <summary>Identifies the format of an unusable value and returns a rejection with advice. Returns null if the format is unknown.</summary>
    public static Rejection? Explain(TopicConfiguration topic, ReadOnlyMemory<byte> value, int bytesMax)
    {
        var layers = topic.Unwrap.ToList();
        var inside = Unwrap(layers, value, bytesMax).Value;
        while (layers.Count < topic.Unwrap.Count + LayersMax && Find(inside) is { } layer && !IsRepeat(layer, layers))
        {
            layers.Add(layer);
            var content = Unwrap([layer], inside, bytesMax);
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
        foreach (var method in Compression.All)
            if (Compression.Matches(method, value.Span)) return method;
        var connect = new ConnectEnvelopes();
        foreach (var layer in (Wrapping[])[Wrapping.JsonSchema, Wrapping.Connect, Wrapping.Debezium, Wrapping.Canal, Wrapping.Maxwell, Wrapping.CloudEvents])
            if (TryUnwrap(layer, value, bytesMax: 0, connect) is not null) return layer;
        return null;
    }

    /// <summary>True if a change event is found again, as in a flattened row, which keeps its marks.</summary>
    public static bool IsRepeat(Wrapping layer, IReadOnlyList<Wrapping> outer) => Wrappings.IsChangeEvent(layer) && outer.Contains(layer);

    /// <summary>Returns the fields of an envelope beside its data.</summary>
    public static byte[] AttributesOf(ReadOnlySpan<byte> envelope) => RowJson.Map(envelope, static (name, value) =>
        RowJson.TextOf(name) is "data" or "data_base64" or "before" or "after" or "old" ? default : value);

    // Returns null if the value does not have the layer.
    private static Content? TryUnwrap(Wrapping layer, ReadOnlyMemory<byte> value, int bytesMax, ConnectEnvelopes connect) => layer switch
    {
        Wrapping.JsonSchema => HasPrefix(value.Span) && BeginsJson(value.Span[PrefixLength..]) ? new Content(value[PrefixLength..]) : null,
        Wrapping.Connect => TryUnwrapConnect(value, connect),
        Wrapping.Debezium => TryUnwrapDebezium(value, connect),
        Wrapping.Canal => BinlogEvents.ReadCanal(value) is { } rows ? ContentOf(rows, value) : null,
        Wrapping.Maxwell => BinlogEvents.ReadMaxwell(value) is { } rows ? ContentOf(rows, value) : null,
        Wrapping.CloudEvents => TryUnwrapEvent(value, connect),
        // The transform reads the bytes as they are.
        Wrapping.Text => null,
        _ => Compression.Matches(layer, value.Span) ? Decompress(layer, value, bytesMax) : null,
    };

    private static Content? TryUnwrapConnect(ReadOnlyMemory<byte> value, ConnectEnvelopes connect)
    {
        if (!connect.TryOpen(value, out var payload)) return null;
        return JsonText.IsNull(payload.Span) ? new Content(default, Removes: true) : new Content(payload);
    }

    private static Content? TryUnwrapDebezium(ReadOnlyMemory<byte> value, ConnectEnvelopes connect)
    {
        var payload = TryUnwrapConnect(value, connect);
        var change = payload?.Value ?? value;
        return DebeziumEvents.Read(change, out var isFlattened) is { } rows ? ContentOf(rows, isFlattened ? default : change) : payload;
    }

    // The value is the new row, or a list of the new rows. Without one, it is the deleted row.
    private static Content ContentOf(RowEvent[] rows, ReadOnlyMemory<byte> envelope)
    {
        var content = new Content(default) { Rows = rows, Envelope = envelope };
        if (rows is [{ After.IsEmpty: false } only]) return content with { Value = only.After };
        if (Array.TrueForAll(rows, row => row.After.IsEmpty)) return content with { Value = rows is [var first, ..] ? first.Before : default, Removes = true };
        var list = new JsonBuilder().StartList();
        foreach (var row in rows.Where(row => !row.After.IsEmpty)) list.Value(row.After.Span);
        return content with { Value = list.EndList().ToArray() };
    }

    private static Content? TryUnwrapEvent(ReadOnlyMemory<byte> value, ConnectEnvelopes connect)
    {
        Span<JsonSlice> found = stackalloc JsonSlice[CloudEvents.SlotCount];
        var isEvent = value.Span.IndexOf("specversion"u8) >= 0 && CloudEvents.TryLocate(value.Span, found) && found[0].Kind == JsonTokenType.String;
        if (!isEvent || !(found[1].IsPresent || found[2].IsPresent)) return null;
        if (found[1].Kind == JsonTokenType.StartObject && found[3].Kind == JsonTokenType.String)
        {
            // Debezium moves the operation of its change event into an attribute.
            var change = new JsonBuilder().StartObject().Name("\"op\""u8).Value(found[3].Of(value.Span));
            for (var field = new ItemFields(connect.Open(found[1].Of(value)).Span); field.MoveNext();) change.Name(field.Name).Value(field.Value);
            return new Content(change.EndObject().ToArray()) { Envelope = value };
        }

        if (found[1].HasValue) return new Content(found[1].Of(value)) { Envelope = value };
        if (found[2].Kind != JsonTokenType.String)
            return new Content(default, Reason: new Rejection("wrapped", "The CloudEvent has neither data nor data_base64."));
        var reader = new Utf8JsonReader(found[2].Of(value.Span));
        reader.Read();
        return reader.TryGetBytesFromBase64(out var bytes)
            ? new Content(bytes) { Envelope = value }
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
            ? "The value looks like Avro or Protobuf in the schema registry wire format. The node decodes it if kafka.schemaRegistry is set, "
                + "the topic's \"schemaRegistry\" includes the value, and the id has four bytes. The default id of Apicurio Registry 2 has eight."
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
        Wrapping.Canal => "a message of Canal",
        Wrapping.Maxwell => "a message of Maxwell",
        _ => "a CloudEvent in structured mode",
    };
}
