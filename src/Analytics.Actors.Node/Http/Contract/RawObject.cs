using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Analytics.Actors.Node.Http.Contract;

/// <summary>A JSON object that is copied without parsing, so that it keeps every byte.</summary>
[JsonConverter(typeof(Converter))]
internal readonly record struct RawObject(ReadOnlyMemory<byte> Utf8)
{
    public JsonElement Parse() => JsonElement.Parse(Utf8.Span, new JsonDocumentOptions { MaxDepth = ApiJson.DepthMax });

    private sealed class Converter : JsonConverter<RawObject>
    {
        public override RawObject Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            new(JsonMarshal.GetRawUtf8Value(JsonElement.ParseValue(ref reader)).ToArray());

        public override void Write(Utf8JsonWriter writer, RawObject value, JsonSerializerOptions options) =>
            writer.WriteRawValue(value.Utf8.Span, skipInputValidation: true);
    }
}
