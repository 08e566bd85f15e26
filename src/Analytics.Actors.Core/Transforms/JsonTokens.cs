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

    // The writer rents an array of up to six times the length of a string, and the array pool of each thread would keep it.
    private const int SegmentLengthMax = 65_536;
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

    /// <param name="memory">If it is given, the limits of a transform's result apply.</param>
    /// <param name="keeps">Selects the elements to write, if the token is a list.</param>
    /// <exception cref="TransformException">The result exceeds a limit.</exception>
    public static ReadOnlyMemory<byte> Serialize(JToken token, MemoryBudget? memory = null, Func<JToken, bool>? keeps = null)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(buffer, Writing)) Write(writer, token, memory, keeps);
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

    private static void Write(Utf8JsonWriter writer, JToken token, MemoryBudget? memory, Func<JToken, bool>? keeps = null)
    {
        switch (token)
        {
            case JObject fields:
                writer.WriteStartObject();
                foreach (var field in fields.Properties())
                {
                    if (memory is not null && field.Name.Length > SegmentLengthMax)
                        throw new TransformException($"a field name of the result has more than {SegmentLengthMax} characters");
                    writer.WritePropertyName(field.Name);
                    Write(writer, field.Value, memory);
                }

                writer.WriteEndObject();
                break;
            case JArray elements:
                writer.WriteStartArray();
                foreach (var element in elements)
                    if (keeps?.Invoke(element) != false) Write(writer, element, memory);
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
            case JValue { Value: string { Length: > SegmentLengthMax } text }:
                for (var start = 0; start < text.Length; start += SegmentLengthMax)
                {
                    var length = Math.Min(SegmentLengthMax, text.Length - start);
                    writer.WriteStringValueSegment(text.AsSpan(start, length), isFinalSegment: start + length == text.Length);
                    CheckSize(writer, memory);
                }

                break;
            default:
                writer.WriteStringValue((string?)token);
                break;
        }

        CheckSize(writer, memory);
    }

    private static void CheckSize(Utf8JsonWriter writer, MemoryBudget? memory)
    {
        if (memory is null) return;
        var length = writer.BytesCommitted + writer.BytesPending;
        if (length > Transform.ExpandedBytesMax)
            throw new TransformException($"the result exceeds {Transform.ExpandedBytesMax} bytes. Send the data in several smaller records");
        // A buffer that grows exists in its old size and in twice that size.
        memory.Require(3 * length);
    }
}
