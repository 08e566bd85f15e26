using System.Buffers;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Charging;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Literals;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Changes;
using Analytics.Actors.Core.Records.Lenient;
using Analytics.Actors.Core.Transforms;
using Analytics.Actors.Node.Tracing;
using Analytics.Actors.Tool.Suggest.Ocpp;

namespace Analytics.Actors.Tool.Suggest;

/// <summary>A JSON object in a sample record that may describe a station.</summary>
/// <param name="Record">The index of its record in the sample.</param>
internal readonly record struct SampleItem(JsonElement Json, int Record);

/// <summary>The sample records of a topic, with the wrappers of connectors and other tools removed.</summary>
internal sealed class RecordSample
{
    private const int BytesMax = 32 * 1024 * 1024, LayersMax = 4;

    /// <summary>A topic with only default settings.</summary>
    public static readonly TopicConfiguration DefaultTopic =
        ChargingPipeline.Read("""{ "topics": { "T": {} }, "modules": {} }"""u8.ToArray(), "").Configuration!.Topics["T"];

    private readonly List<JsonElement> values = [];

    // The attributes of each value's envelope. They are undefined if it has none.
    private readonly List<JsonElement> attributes = [];

    public RecordSample(IEnumerable<RecordedLine> records)
    {
        var bytes = 0L;
        var connect = new ConnectEnvelopes();
        List<IReadOnlyList<Wrapping>> wrapped = [];
        List<ReadOnlyMemory<byte>> contents = [];
        foreach (var record in records.Where(record => record.IsRecord))
        {
            if ((bytes += record.Value?.Length ?? 0) > BytesMax) break;
            Records.Add(record);
            var (content, layers) = Inside(record.Value, connect);
            if (layers.Count > 0) wrapped.Add(layers);
            // A deleted row may have only its key.
            var value = content.Removes ? default : content.Value;
            contents.Add(value);
            values.Add(Parse(value));
            attributes.Add(content.Envelope.IsEmpty ? default : Parse(Unwrapping.AttributesOf(content.Envelope.Span)));
        }

        // A few unusual records do not determine the wrapping of the topic.
        if (wrapped.Count * 5 > Records.Count) Unwrap = wrapped.MaxBy(layers => layers.Count)!;
        Encoded = RecordEncoding.Of(Records);
        var deletesOwnKeys = Records.Exists(record => record.Value is null) && Records.Zip(values, Encoded.HasOwnKey).Contains(true);
        if (!IsTable && (deletesOwnKeys || RecordEncoding.DeletesRows(Records))) Unwrap = [.. Unwrap, Wrapping.Debezium];
        var invalid = Enumerable.Range(0, values.Count).Where(index => values[index].ValueKind == JsonValueKind.Undefined && !contents[index].IsEmpty).ToList();
        // A topic may have frames from "send" beside the lines of a shipper.
        var isText = LogLineSuggestion.AreLogLines(invalid.Select(TextAt), values.Count(value => value.ValueKind != JsonValueKind.Array));
        if (isText) Unwrap = [.. Unwrap, Wrapping.Text];
        foreach (var index in isText ? Enumerable.Range(0, values.Count) : invalid)
            values[index] = isText ? Parse(DeclaredValue.Of(TextAt(index)).ToString()) : Parse(ReadLeniently(contents[index]));

        string TextAt(int index) => Encoding.UTF8.GetString(contents[index].Span);
    }

    private RecordSample(RecordSample whole)
    {
        Unwrap = whole.Unwrap;
        Encoded = whole.Encoded;
    }

    public RecordEncoding Encoded { get; }

    /// <summary>True if the records are the changes of a table.</summary>
    public bool IsTable => Unwrap.Any(Wrappings.IsChangeEvent);

    public List<RecordedLine> Records { get; } = [];

    /// <summary>The document <c>{key, headers, attributes, value}</c> that a transform reads, for each record.</summary>
    public IReadOnlyList<JsonElement> Documents => field ??= [.. Enumerable.Range(0, Records.Count).Select(DocumentOf)];

    /// <summary>The fields of <see cref="Documents"/>.</summary>
    public List<DocumentField> Fields { get => field ??= DocumentField.Of(Documents); private init; }

    /// <summary>The values that are objects, and the objects in the values that are lists.</summary>
    public IEnumerable<SampleItem> Objects =>
        Items(new EnvelopeForm(EnvelopeKind.Object)).Concat(Items(new EnvelopeForm(EnvelopeKind.List)));

    /// <summary>True if the sample contains JSON objects to analyze.</summary>
    public bool HasObjects => values.Exists(value => value.ValueKind == JsonValueKind.Object
        || (value.ValueKind == JsonValueKind.Array && value.EnumerateArray().Any(item => item.ValueKind == JsonValueKind.Object)));

    /// <summary>The wrappers to remove from the values, outermost first.</summary>
    public IReadOnlyList<Wrapping> Unwrap { get; private set; } = [];

    /// <summary>Returns the items of all records for one envelope form.</summary>
    public IReadOnlyList<SampleItem> Items(EnvelopeForm form)
    {
        List<SampleItem> items = [];
        for (var record = 0; record < values.Count; record++)
        {
            var value = values[record];
            if (form.Kind == EnvelopeKind.Member
                && (value.ValueKind != JsonValueKind.Object || !value.TryGetProperty(form.Member!, out value))) continue;
            if (form.Kind == EnvelopeKind.Object) items.Add(new SampleItem(value, record));
            else if (value.ValueKind == JsonValueKind.Array) foreach (var item in value.EnumerateArray())
                items.Add(new SampleItem(item, record));
        }

        items.RemoveAll(item => item.Json.ValueKind != JsonValueKind.Object);
        return items;
    }

    /// <param name="readsEntries">True if the declaration has the format <c>log</c>, which reads text itself.</param>
    public void DeclareUnwrap(Declaration declaration, bool readsEntries = false)
    {
        Encoded.Declare(declaration);
        var layers = Unwrap.Where(layer => !readsEntries || layer != Wrapping.Text).Select(Wrappings.NameOf).ToList();
        if (layers.Count == 0) return;
        declaration.Set("unwrap", layers is [var only] ? DeclaredValue.Of(only) : DeclaredValue.List(layers),
            "The layers that wrap the record values.");
    }

    /// <summary>Returns the sample with the results of the selection's transform as its values.</summary>
    public RecordSample Select(Selection selection)
    {
        if (selection.Transform is not { } text) return this;
        var transform = new Transform(text);
        var selected = new RecordSample(this);
        foreach (var (record, document) in Records.Zip(Documents))
        {
            var json = JsonMarshal.GetRawUtf8Value(document);
            try
            {
                if (JsonTokens.Parse(json) is not { } input) continue;
                selected.values.Add(Parse(JsonTokens.Serialize(transform.Evaluate(input, json.Length))));
                selected.Records.Add(record);
            }
            catch (TransformException)
            {
                // The trial run reports the record as a dead letter.
            }
        }

        return selected;
    }

    /// <summary>
    /// Returns the sample with the fields of the JSON objects in the strings of a field. Their expressions begin with the variable.
    /// </summary>
    public RecordSample WithParsed(DocumentField strings, string variable)
    {
        var objects = Enumerable.Range(0, Documents.Count)
            .Select(index => OcppSuggestion.Unquoted(strings.Values.GetValueOrDefault(index)));
        var parsed = DocumentField.Of(objects).Select(found => found with { Expression = $"{variable}.{found.Expression}" });
        var extended = new RecordSample(this) { Fields = [.. Fields.Where(other => other != strings), .. parsed] };
        extended.Records.AddRange(Records);
        extended.values.AddRange(values);
        extended.attributes.AddRange(attributes);
        return extended;
    }

    /// <summary>Returns an undefined element if the text is not JSON.</summary>
    public static JsonElement Parse(string text) => Parse(Encoding.UTF8.GetBytes(text));

    private JsonElement DocumentOf(int index)
    {
        var (record, value) = (Records[index], values[index]);
        var key = Encoded.KeyOf(record);
        var document = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(document, ReadableJson.Writer))
        {
            writer.WriteStartObject();
            writer.WritePropertyName("key");
            if (key is ['{' or '[' or '"', ..] && Parse(key).ValueKind != JsonValueKind.Undefined)
                writer.WriteRawValue(key, skipInputValidation: true);
            else writer.WriteStringValue(key);
            writer.WriteStartObject("headers");
            foreach (var header in record.Headers.Where(header => header.Value is not null))
                writer.WriteString(header.Name, Encoded.HeaderOf(header.Value!));
            writer.WriteEndObject();
            // The attributes of a change event describe the connector, and not the row.
            if (!IsTable && attributes.ElementAtOrDefault(index) is { ValueKind: JsonValueKind.Object } envelope)
            {
                writer.WritePropertyName("attributes");
                envelope.WriteTo(writer);
            }

            writer.WritePropertyName("value");
            if (value.ValueKind == JsonValueKind.Undefined) writer.WriteNullValue();
            else writer.WriteRawValue(value.GetRawText(), skipInputValidation: true);
            writer.WriteEndObject();
        }

        return JsonElement.Parse(document.WrittenSpan, new JsonDocumentOptions { MaxDepth = RecordSplitter.DepthMax + 1 });
    }

    private static (Unwrapping.Content Content, List<Wrapping> Layers) Inside(ReadOnlyMemory<byte> value, ConnectEnvelopes connect)
    {
        List<Wrapping> layers = [];
        var content = new Unwrapping.Content(value);
        while (layers.Count < LayersMax && !content.Removes && Unwrapping.Find(content.Value) is { } layer && !Unwrapping.IsRepeat(layer, layers))
        {
            layers.Add(layer);
            var inner = Unwrapping.Unwrap([layer], content.Value, BytesMax, connect);
            content = inner.Envelope.IsEmpty ? inner with { Envelope = content.Envelope } : inner;
        }

        return (content, layers);
    }

    // Repairs malformed JSON the same way as for the records of any topic.
    private static ReadOnlyMemory<byte> ReadLeniently(ReadOnlyMemory<byte> value) =>
        LenientReader.Read(LenientText.FromUtf16(value.Span) ?? value, EnvelopePlan.For(DefaultTopic).Schema) ?? value;

    /// <summary>Returns an undefined element if the value is not JSON.</summary>
    public static JsonElement Parse(ReadOnlyMemory<byte> value)
    {
        try
        {
            using var document = JsonDocument.Parse(value, new JsonDocumentOptions { MaxDepth = RecordSplitter.DepthMax });
            var reader = new Utf8JsonReader(value.Span);
            while (reader.Read()) if (reader.TokenType is JsonTokenType.String or JsonTokenType.PropertyName && reader.ValueIsEscaped)
                reader.GetString();
            return document.RootElement.Clone();
        }
        catch (Exception none) when (none is JsonException or InvalidOperationException)
        {
            // The value is not JSON or contains an unpaired surrogate. The other records are enough for the analysis.
            return default;
        }
    }
}
