using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Records.Changes;
using Google.Protobuf;
using FieldType = Google.Protobuf.Reflection.FieldDescriptorProto.Types.Type;

namespace Analytics.Actors.Kafka.Schemas;

/// <summary>
/// Converts a Protobuf value in Confluent's wire format to JSON. Unlike Protobuf's own JSON, it keeps the field names of the schema, writes 64-bit
/// integers as numbers, and includes the default values that proto3 omits.
/// </summary>
internal sealed class ProtobufJson(Utf8JsonWriter to, int bytesMax)
{
    private const int IndexesMax = 100, NanosPerSecond = 1_000_000_000;

    private static readonly TimeType Instant = new(TimeMeaning.Instant, TimeSpan.NanosecondsPerTick);
    private static readonly TimeType TimeOfDay = new(TimeMeaning.TimeOfDay, TimeType.Nanosecond);

    private int depth;

    /// <param name="value">The indexes of the message type, followed by the message.</param>
    /// <exception cref="InvalidProtocolBufferException">The bytes are malformed.</exception>
    /// <exception cref="InvalidDataException">The bytes do not match the schema.</exception>
    public static byte[] Of(ProtobufSchema schema, ReadOnlyMemory<byte> value, int bytesMax)
    {
        using var input = ProtobufValues.Open(value);
        var start = input.Position;
        var count = input.ReadSInt32();
        if (count is < 0 or > IndexesMax) throw new InvalidDataException($"the value declares {count} message indexes");
        // A count of 0 stands for the first message of the file.
        List<long> indexes = count == 0 ? [0] : [.. Enumerable.Range(0, count).Select(_ => input.ReadSInt64())];
        var type = schema.Find(indexes) ?? throw new InvalidDataException($"the schema has no message at the indexes {string.Join(", ", indexes)}");

        var json = new ArrayBufferWriter<byte>();
        using var writer = new Utf8JsonWriter(json, new JsonWriterOptions { SkipValidation = true });
        new ProtobufJson(writer, bytesMax).WriteMessage(type, [new WireValue(0, value[(int)(input.Position - start)..])]);
        writer.Flush();
        return json.WrittenSpan.ToArray();
    }

    private static WireValue Last(List<WireValue>? occurrences) => occurrences is [.., var last] ? last : default;

    private static long Signed(List<WireValue>? occurrences) => unchecked((long)Last(occurrences).Bits);

    // Returns the JSON of a type that stands for a number or a time, or null for any other type.
    private static string? FormatKnown(string name, List<WireValue>?[] values) => (name, values) switch
    {
        ("google.protobuf.Timestamp", [var seconds, var nanos]) => Quote(Instant.Format(long.CreateSaturating(
            (Int128)Signed(seconds) * TimeSpan.TicksPerSecond + Signed(nanos) / TimeSpan.NanosecondsPerTick))),
        ("google.protobuf.Duration", [var seconds, var nanos]) =>
            (Signed(seconds) + (decimal)Signed(nanos) / NanosPerSecond).ToString(CultureInfo.InvariantCulture),
        ("confluent.type.Decimal", [var unscaled, _, var scale]) =>
            LogicalTypes.FormatDecimal(Last(unscaled).Bytes.Span, Signed(scale)) ?? throw new InvalidDataException("a decimal has too many digits"),
        ("google.type.Date", [var year, var month, var day]) =>
            Quote(string.Create(CultureInfo.InvariantCulture, $"{Signed(year):0000}-{Signed(month):00}-{Signed(day):00}")),
        ("google.type.TimeOfDay", [var hours, var minutes, var seconds, var nanos]) =>
            Quote(TimeOfDay.Format(unchecked(((Signed(hours) * 60 + Signed(minutes)) * 60 + Signed(seconds)) * NanosPerSecond + Signed(nanos)))),
        _ => null,
    };

    private static string Quote(string? plainText) => plainText is null ? "null" : $"\"{plainText}\"";

    // JSON has no NaN and no infinity.
    private static string FormatNumber(FieldType type, ulong bits) => unchecked(type switch
    {
        FieldType.Double => BitConverter.UInt64BitsToDouble(bits) is var number && double.IsFinite(number) ? Invariant(number) : "null",
        FieldType.Float => BitConverter.UInt32BitsToSingle((uint)bits) is var number && float.IsFinite(number) ? Invariant(number) : "null",
        FieldType.Bool => bits == 0 ? "false" : "true",
        FieldType.Uint64 or FieldType.Fixed64 => Invariant(bits),
        FieldType.Uint32 or FieldType.Fixed32 => Invariant((uint)bits),
        FieldType.Sint32 or FieldType.Sint64 => Invariant(Varints.FromZigzag(bits)),
        FieldType.Int64 or FieldType.Sfixed64 => Invariant((long)bits),
        _ => Invariant((int)bits),
    });

    private static string Invariant(IFormattable number) => number.ToString(null, CultureInfo.InvariantCulture);

    private void WriteMessage(ProtobufMessage type, List<WireValue> parts)
    {
        if (++depth > RecordSplitter.DepthMax) throw new InvalidDataException($"the value is nested more than {RecordSplitter.DepthMax} levels deep");
        var values = ProtobufValues.Read(type, parts);
        if (FormatKnown(type.FullName, values) is { } known) to.WriteRawValue(known, skipInputValidation: true);
        else if (IsWrapper(type)) WriteWrapped(type, values);
        else WriteFields(type, values);
        depth--;
    }

    // The wrappers of numbers and texts, Struct, ListValue and Value stand for the one value that they hold.
    private static bool IsWrapper(ProtobufMessage type) => type.FullName is "google.protobuf.Struct" or "google.type.Decimal"
        || (type.FullName.StartsWith("google.protobuf.", StringComparison.Ordinal) && type.FullName.EndsWith("Value", StringComparison.Ordinal));

    private void WriteWrapped(ProtobufMessage type, List<WireValue>?[] values)
    {
        var index = values.Length == 1 ? 0 : Array.FindIndex(values, value => value is not null);
        if (index < 0 || type.Fields[index].Enum?.Name == "NullValue") to.WriteNullValue();
        else WriteField(type.Fields[index], values[index]);
    }

    private void WriteFields(ProtobufMessage type, List<WireValue>?[] values)
    {
        to.WriteStartObject();
        foreach (var (index, field) in type.Fields.Index())
        {
            var isOtherCase = values[index] is null && field.Declared is { HasOneofIndex: true, Proto3Optional: false };
            if (isOtherCase) continue;
            to.WritePropertyName(field.Declared.Name);
            WriteField(field, values[index]);
        }

        to.WriteEndObject();
    }

    private void WriteField(ProtobufField field, List<WireValue>? occurrences)
    {
        if (field.IsRepeated && field.Message is { Declared.Options.MapEntry: true, Fields.Count: 2 } entry) WriteMap(entry, occurrences ?? []);
        else if (field.IsRepeated) WriteList(field, occurrences ?? []);
        else if (occurrences is not null) WriteValue(field, occurrences);
        else if (field.Declared.HasDefaultValue) WriteDeclaredDefault(field);
        else if (field.HasDefault) WriteValue(field, [default]);
        else to.WriteNullValue();
    }

    private void WriteDeclaredDefault(ProtobufField field)
    {
        var text = field.Declared.DefaultValue;
        if (field.Type is FieldType.String or FieldType.Enum or FieldType.Bytes) to.WriteStringValue(text);
        else if (text is "inf" or "-inf" or "nan") to.WriteNullValue();
        else to.WriteRawValue(text);
    }

    private void WriteList(ProtobufField field, List<WireValue> elements)
    {
        to.WriteStartArray();
        foreach (var element in elements) WriteValue(field, [element]);
        to.WriteEndArray();
    }

    private void WriteMap(ProtobufMessage entry, List<WireValue> entries)
    {
        var (key, value) = (entry.Fields[0], entry.Fields[1]);
        OrderedDictionary<string, List<WireValue>?> map = new(StringComparer.Ordinal);
        foreach (var values in entries.Select(pair => ProtobufValues.Read(entry, [pair])))
            map[key.Type == FieldType.String ? Encoding.UTF8.GetString(Last(values[0]).Bytes.Span) : FormatNumber(key.Type, Last(values[0]).Bits)] = values[1];
        to.WriteStartObject();
        foreach (var (name, occurrences) in map)
        {
            to.WritePropertyName(name);
            WriteValue(value, occurrences ?? [default]);
        }

        to.WriteEndObject();
    }

    private void WriteValue(ProtobufField field, List<WireValue> occurrences)
    {
        // An empty message or an enum takes a byte or two, so the input does not bound the output.
        if (to.BytesCommitted + to.BytesPending > bytesMax) throw new InvalidDataException($"the value exceeds {bytesMax} bytes when converted to JSON");
        var (bits, bytes) = occurrences[^1];
        switch (field.Type)
        {
            case FieldType.Message:
                WriteMessage(field.Message ?? throw new InvalidDataException($"the schema does not define the type {field.Declared.TypeName}"), occurrences);
                break;
            case FieldType.String: to.WriteStringValue(Encoding.UTF8.GetString(bytes.Span)); break;
            case FieldType.Bytes: to.WriteBase64StringValue(bytes.Span); break;
            case FieldType.Enum when field.Enum?.Value.FirstOrDefault(known => known.Number == unchecked((int)bits)) is { } named:
                to.WriteStringValue(named.Name);
                break;
            default: to.WriteRawValue(FormatNumber(field.Type, bits), skipInputValidation: true); break;
        }
    }
}
