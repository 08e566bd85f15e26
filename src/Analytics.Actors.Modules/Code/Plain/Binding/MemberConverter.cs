using System.Text.Json;
using System.Text.Json.Serialization;

namespace Analytics.Actors.Modules.Code.Plain.Binding;

/// <summary>Applies the <c>[JsonConverter]</c> of a member to a value that is read without its owner.</summary>
/// <param name="others">Options without the converter. A converter may pass a value on to the serializer, which must not call it again.</param>
internal sealed class MemberConverter(JsonConverter converter, JsonSerializerOptions others) : JsonConverterFactory
{
    public override bool CanConvert(Type typeToConvert) => converter.CanConvert(typeToConvert);

    public override JsonConverter CreateConverter(Type typeToConvert, JsonSerializerOptions options)
    {
        others.MakeReadOnly();
        var typed = converter is JsonConverterFactory factory ? factory.CreateConverter(typeToConvert, others)! : converter;
        return (JsonConverter)Activator.CreateInstance(typeof(Typed<>).MakeGenericType(typed.Type!), typed, others)!;
    }

    private sealed class Typed<T>(JsonConverter<T> converter, JsonSerializerOptions others) : JsonConverter<T>
    {
        public override T? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            converter.Read(ref reader, typeToConvert, others);

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) => throw new NotSupportedException();
    }
}
