using System.Buffers.Text;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Records.Json;

namespace Analytics.Actors.Core.Records.Changes;

/// <summary>
/// The parts of a schema of Kafka Connect's JsonConverter that need decoding. A value that does not fit its type stays as it is, because a
/// converter can be set to write decimals as numbers.
/// </summary>
internal sealed class ConnectSchema
{
    private static readonly FieldLocator DecimalParts = new(["scale", "value"]);

    private string? name;
    private long scale;
    private TimeType? time;
    private ConnectSchema? element;
    private (byte[] QuotedName, ConnectSchema Schema)[] fields = [];

    /// <summary>Returns null if nothing needs decoding.</summary>
    public static ConnectSchema? Parse(ReadOnlyMemory<byte> json)
    {
        try
        {
            using var document = JsonDocument.Parse(json);
            var isChangeEvent = Text(document.RootElement, "name")?.EndsWith(".Envelope", StringComparison.Ordinal) == true;
            return Of(document.RootElement, isChangeEvent);
        }
        catch (Exception invalid) when (invalid is JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    public byte[] Decode(ReadOnlySpan<byte> value)
    {
        var json = new JsonBuilder(value.Length + 64);
        Write(value, json);
        return json.ToArray();
    }

    private static ConnectSchema? Of(JsonElement schema, bool isChangeEvent)
    {
        if (schema.ValueKind != JsonValueKind.Object) return null;
        var name = Text(schema, "name");
        if (LogicalTypes.TimeOf(name, isChangeEvent) is { } time) return new ConnectSchema { time = time };
        if (name is LogicalTypes.VariableScaleDecimal or LogicalTypes.Bits) return new ConnectSchema { name = name };
        if (name == LogicalTypes.Decimal)
            return long.TryParse(Text(Field(schema, "parameters"), "scale"), out var scale) ? new ConnectSchema { name = name, scale = scale } : null;
        if ((Of(Field(schema, "items"), isChangeEvent) ?? Of(Field(schema, "values"), isChangeEvent)) is { } element)
            return new ConnectSchema { element = element };
        if (Field(schema, "fields") is not { ValueKind: JsonValueKind.Array } declared) return null;
        List<(byte[], ConnectSchema)> fields = [];
        foreach (var field in declared.EnumerateArray())
            if (Of(field, isChangeEvent) is { } typed && Text(field, "field") is { } fieldName) fields.Add((JsonBuilder.Quote(fieldName), typed));
        return fields.Count == 0 ? null : new ConnectSchema { fields = [.. fields] };
    }

    private static JsonElement Field(JsonElement parent, string name) =>
        parent.ValueKind == JsonValueKind.Object && parent.TryGetProperty(name, out var value) ? value : default;

    private static string? Text(JsonElement parent, string name) =>
        Field(parent, name) is { ValueKind: JsonValueKind.String or JsonValueKind.Number } value ? value.ToString() : null;

    private static byte[]? BytesOf(ReadOnlySpan<byte> json)
    {
        if (json is not [(byte)'"', ..] || UnavailableValues.IsPlaceholder(json)) return null;
        var reader = new Utf8JsonReader(json);
        return reader.Read() && reader.TryGetBytesFromBase64(out var bytes) ? bytes : null;
    }

    private static long? IntegerOf(ReadOnlySpan<byte> json) =>
        Utf8Parser.TryParse(json, out long number, out var length) && length == json.Length ? number : null;

    private static string? FormatVariableScale(ReadOnlySpan<byte> value)
    {
        Span<JsonSlice> found = stackalloc JsonSlice[2];
        if (!DecimalParts.TryLocate(value, found) || IntegerOf(found[0].Of(value)) is not { } scale) return null;
        return BytesOf(found[1].Of(value)) is { } unscaled ? LogicalTypes.FormatDecimal(unscaled, scale) : null;
    }

    private void Write(ReadOnlySpan<byte> value, JsonBuilder json)
    {
        if (FormatScalar(value) is { } decoded) json.Value(Encoding.UTF8.GetBytes(decoded));
        else if (value[0] == '{') WriteObject(value, json);
        else if (value[0] == '[' && element is not null) WriteList(value, element, json);
        else json.Value(value);
    }

    private string? FormatScalar(ReadOnlySpan<byte> value) => name switch
    {
        LogicalTypes.Decimal => BytesOf(value) is { } unscaled ? LogicalTypes.FormatDecimal(unscaled, scale) : null,
        LogicalTypes.VariableScaleDecimal => FormatVariableScale(value),
        LogicalTypes.Bits => BytesOf(value) is { } bits ? LogicalTypes.FormatBits(bits) : null,
        _ when time is not null && IntegerOf(value) is { } count => time.Format(count) is { } text ? $"\"{text}\"" : "null",
        _ => null,
    };

    private void WriteObject(ReadOnlySpan<byte> value, JsonBuilder json)
    {
        json.StartObject();
        for (var field = new ItemFields(value); field.MoveNext();)
        {
            json.Name(field.Name);
            if ((element ?? Find(field.Name)) is { } typed) typed.Write(field.Value, json);
            else json.Value(field.Value);
        }

        json.EndObject();
    }

    private static void WriteList(ReadOnlySpan<byte> value, ConnectSchema element, JsonBuilder json)
    {
        json.StartList();
        foreach (var entry in JsonList.Elements(value)) element.Write(entry.Of(value), json);
        json.EndList();
    }

    private ConnectSchema? Find(ReadOnlySpan<byte> quotedName)
    {
        if (quotedName.Contains((byte)'\\') && !JsonText.HasLoneSurrogate(quotedName))
            quotedName = JsonBuilder.Quote(Encoding.UTF8.GetString(JsonText.Unescape(quotedName)));
        foreach (var (known, schema) in fields)
            if (quotedName.SequenceEqual(known)) return schema;
        return null;
    }
}
