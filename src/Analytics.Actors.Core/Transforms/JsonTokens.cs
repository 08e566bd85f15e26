using System.Buffers;
using System.Globalization;
using System.Numerics;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Newtonsoft.Json.Linq;

namespace Analytics.Actors.Core.Transforms;

/// <summary>Converts between UTF-8 JSON and the tokens that JmesPath.Net works on. Integers keep all their digits, and strings stay strings.</summary>
internal static class JsonTokens
{
    private const int IntegerDigitsMax = 100;
    private static readonly JsonWriterOptions Writing = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, SkipValidation = true };

    /// <summary>Returns null if the bytes are not exactly one JSON value.</summary>
    public static JToken? Parse(ReadOnlySpan<byte> json)
    {
        try
        {
            var reader = new Utf8JsonReader(json);
            reader.Read();
            var token = Read(ref reader);
            return reader.Read() ? null : token;
        }
        catch (Exception cause) when (cause is JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    public static ReadOnlyMemory<byte> Serialize(JToken token)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(buffer, Writing)) Write(writer, token);
        return buffer.WrittenMemory;
    }

    /// <summary>Returns a whole number as an integer, because the library treats 4 and 4.0 as different values.</summary>
    public static JValue NumberOf(double number) => double.IsInteger(number) && Math.Abs(number) <= 1L << 53 ? new JValue((long)number) : new JValue(number);

    private static JToken Read(ref Utf8JsonReader reader)
    {
        switch (reader.TokenType)
        {
            case JsonTokenType.StartObject:
                var fields = new JObject();
                while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
                {
                    var name = reader.GetString()!;
                    reader.Read();
                    fields[name] = Read(ref reader);
                }

                return fields;
            case JsonTokenType.StartArray:
                var elements = new JArray();
                while (reader.Read() && reader.TokenType != JsonTokenType.EndArray) elements.Add(Read(ref reader));
                return elements;
            case JsonTokenType.String:
                return reader.GetString();
            case JsonTokenType.Number when reader.TryGetInt64(out var integer):
                return integer;
            case JsonTokenType.Number when reader.ValueSpan.Length <= IntegerDigitsMax && reader.ValueSpan.IndexOfAny(".eE"u8) < 0:
                return new JValue(BigInteger.Parse(Encoding.ASCII.GetString(reader.ValueSpan), CultureInfo.InvariantCulture));
            case JsonTokenType.Number:
                return NumberOf(reader.GetDouble());
            default:
                return reader.TokenType == JsonTokenType.Null ? JValue.CreateNull() : reader.GetBoolean();
        }
    }

    private static void Write(Utf8JsonWriter writer, JToken token)
    {
        switch (token)
        {
            case JObject fields:
                writer.WriteStartObject();
                foreach (var field in fields.Properties())
                {
                    writer.WritePropertyName(field.Name);
                    Write(writer, field.Value);
                }

                writer.WriteEndObject();
                break;
            case JArray elements:
                writer.WriteStartArray();
                foreach (var element in elements) Write(writer, element);
                writer.WriteEndArray();
                break;
            case JValue { Value: bool flag }:
                writer.WriteBooleanValue(flag);
                break;
            case JValue { Value: null or double and (double.NaN or double.PositiveInfinity or double.NegativeInfinity) }:
                writer.WriteNullValue();
                break;
            case JValue { Type: JTokenType.Integer or JTokenType.Float } number:
                writer.WriteRawValue(Convert.ToString(number.Value, CultureInfo.InvariantCulture)!, skipInputValidation: true);
                break;
            default:
                writer.WriteStringValue((string?)token);
                break;
        }
    }
}
