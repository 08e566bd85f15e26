using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using System.Numerics;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Records.Changes;
using Avro;

namespace Analytics.Actors.Kafka.Schemas;

/// <summary>
/// Converts an Avro value to JSON: records become objects, times ISO 8601 strings, decimals numbers, bytes base64, and a union the value that it
/// holds. It reads the bytes itself, because the library's decoder allocates a declared length before it checks it.
/// </summary>
internal ref struct AvroJson(ReadOnlySpan<byte> value, Utf8JsonWriter to, int bytesMax)
{
    // The same limit as for JSON records.
    private const int DepthMax = 64;

    private ReadOnlySpan<byte> rest = value;
    private int depth;
    private bool isInChangeEvent;

    /// <param name="schema">A result of <see cref="AvroSchemas.Parse"/>.</param>
    /// <exception cref="AvroException">The bytes do not match the schema.</exception>
    public static byte[] Of(Schema schema, ReadOnlyMemory<byte> value, int bytesMax)
    {
        var json = new ArrayBufferWriter<byte>();
        using var to = new Utf8JsonWriter(json, new JsonWriterOptions { SkipValidation = true });
        var reader = new AvroJson(value.Span, to, bytesMax);
        reader.Write(schema);
        if (!reader.rest.IsEmpty) throw new AvroException($"{reader.rest.Length} unexpected bytes follow the value");
        to.Flush();
        return json.WrittenSpan.ToArray();
    }

    private void Write(Schema schema)
    {
        // An array item may take no bytes at all, so the input does not bound the output.
        if (to.BytesCommitted + to.BytesPending > bytesMax) throw new AvroException($"the value exceeds {bytesMax} bytes when converted to JSON");
        if (++depth > DepthMax) throw new AvroException($"the value is nested more than {DepthMax} levels deep");
        switch (schema)
        {
            case RecordSchema { Fields: [{ Name: "scale" }, { Name: "value" }] } when AvroSchemas.ConnectNameOf(schema) == LogicalTypes.VariableScaleDecimal:
                var scale = ReadLong();
                WriteDecimal(Take(ReadLong()), scale);
                break;
            case RecordSchema record:
                isInChangeEvent |= record.Name == "Envelope";
                to.WriteStartObject();
                foreach (var field in record.Fields)
                {
                    to.WritePropertyName(field.Name);
                    Write(field.Schema);
                }

                to.WriteEndObject();
                break;
            case ArraySchema array:
                to.WriteStartArray();
                WriteBlocks(array.ItemSchema, hasKeys: false);
                to.WriteEndArray();
                break;
            case MapSchema map:
                to.WriteStartObject();
                WriteBlocks(map.ValueSchema, hasKeys: true);
                to.WriteEndObject();
                break;
            case UnionSchema union: Write(Choose(union.Schemas)); break;
            case EnumSchema named: to.WriteStringValue(Choose(named.Symbols)); break;
            default: WriteScalar(schema); break;
        }

        depth--;
    }

    private void WriteBlocks(Schema item, bool hasKeys)
    {
        for (var count = ReadLong(); count != 0; count = ReadLong())
        {
            // A negative count is followed by the block's size in bytes.
            if (count < 0) ReadLong();
            if (count < -bytesMax || count > bytesMax) throw new AvroException($"a block declares {count} items");
            for (var index = 0; index < Math.Abs(count); index++)
            {
                if (hasKeys) to.WritePropertyName(ReadString());
                Write(item);
            }
        }
    }

    // A logical type that does not fit its underlying type is ignored, as the specification requires.
    private void WriteScalar(Schema schema)
    {
        var connectName = AvroSchemas.ConnectNameOf(schema);
        switch (schema.Tag, AvroSchemas.LogicalTypeOf(schema))
        {
            case (Schema.Type.Int or Schema.Type.Long, _) when LogicalTypes.TimeOf(connectName, isInChangeEvent) is { } time:
                to.WriteStringValue(time.Format(ReadLong()));
                break;
            case (Schema.Type.Bytes, _) when connectName == LogicalTypes.Bits: WriteBits(Take(ReadLong())); break;
            case var (tag, name) when TimeOf(tag, name) is { } time:
                to.WriteStringValue(time.Format(ReadLong()) ?? throw new AvroException("a time is outside the years 1 to 9999"));
                break;
            case (Schema.Type.Bytes or Schema.Type.Fixed, "decimal") when ScaleOf(schema) is { } scale: WriteDecimal(ReadBytes(schema), scale); break;
            case (Schema.Type.Fixed, "uuid") when schema is FixedSchema { Size: 16 }: to.WriteStringValue(new Guid(Take(16), bigEndian: true)); break;
            case (Schema.Type.Bytes or Schema.Type.Fixed, _): to.WriteBase64StringValue(ReadBytes(schema)); break;
            case (Schema.Type.Null, _): to.WriteNullValue(); break;
            case (Schema.Type.Boolean, _) when rest is [] or [0 or 1, ..]: to.WriteBooleanValue(Take(1)[0] == 1); break;
            case (Schema.Type.Int or Schema.Type.Long, _): to.WriteNumberValue(ReadLong()); break;
            case (Schema.Type.Float, _): WriteNumber(BinaryPrimitives.ReadSingleLittleEndian(Take(sizeof(float)))); break;
            case (Schema.Type.Double, _): WriteNumber(BinaryPrimitives.ReadDoubleLittleEndian(Take(sizeof(double)))); break;
            case (Schema.Type.String, _): to.WriteStringValue(ReadString()); break;
            default: throw new AvroException($"the bytes are not a value of type {schema.Tag}");
        }
    }

    // JSON has no NaN and no infinity.
    private readonly void WriteNumber<T>(T number) where T : INumberBase<T>
    {
        if (T.IsFinite(number)) to.WriteRawValue(number.ToString("R", CultureInfo.InvariantCulture), skipInputValidation: true);
        else to.WriteNullValue();
    }

    private static TimeType? TimeOf(Schema.Type tag, string? logicalType) => (tag, logicalType) switch
    {
        (Schema.Type.Long, "timestamp-millis") => new(TimeMeaning.Instant, TimeType.Millisecond),
        (Schema.Type.Long, "timestamp-micros") => new(TimeMeaning.Instant, TimeType.Microsecond),
        (Schema.Type.Long, "timestamp-nanos") => new(TimeMeaning.Instant, TimeType.Nanosecond),
        (Schema.Type.Long, "local-timestamp-millis") => new(TimeMeaning.LocalTime, TimeType.Millisecond),
        (Schema.Type.Long, "local-timestamp-micros") => new(TimeMeaning.LocalTime, TimeType.Microsecond),
        (Schema.Type.Long, "local-timestamp-nanos") => new(TimeMeaning.LocalTime, TimeType.Nanosecond),
        (Schema.Type.Int, "date") => new(TimeMeaning.Date, TimeType.Day),
        (Schema.Type.Int, "time-millis") => new(TimeMeaning.TimeOfDay, TimeType.Millisecond),
        (Schema.Type.Long, "time-micros") => new(TimeMeaning.TimeOfDay, TimeType.Microsecond),
        _ => null,
    };

    private readonly void WriteBits(ReadOnlySpan<byte> bytes)
    {
        if (LogicalTypes.FormatBits(bytes) is { } number) to.WriteRawValue(number, skipInputValidation: true);
        else to.WriteBase64StringValue(bytes);
    }

    // Null if the schema is not a valid decimal.
    private static int? ScaleOf(Schema schema) =>
        int.TryParse(schema.GetProperty("precision")?.Trim('"'), CultureInfo.InvariantCulture, out var precision) && precision > 0
        && int.TryParse(schema.GetProperty("scale")?.Trim('"') ?? "0", CultureInfo.InvariantCulture, out var scale)
        && scale >= 0 && scale <= Math.Min(precision, LogicalTypes.DecimalDigitsMax) ? scale : null;

    private readonly void WriteDecimal(ReadOnlySpan<byte> bytes, long scale)
    {
        var number = LogicalTypes.FormatDecimal(bytes, scale) ?? throw new AvroException(
            $"a decimal has {bytes.Length} bytes and the scale {scale}; the limits are {LogicalTypes.DecimalBytesMax} and {LogicalTypes.DecimalDigitsMax}");
        to.WriteRawValue(number, skipInputValidation: true);
    }

    private T Choose<T>(IList<T> all) =>
        ReadLong() is var index && index >= 0 && index < all.Count
            ? all[(int)index]
            : throw new AvroException($"union or enum index {index} is out of range for {all.Count} alternatives");

    private string ReadString() => Encoding.UTF8.GetString(Take(ReadLong()));

    private ReadOnlySpan<byte> ReadBytes(Schema schema) => Take(schema is FixedSchema sized ? sized.Size : ReadLong());

    // Zigzag encoding, seven bits per byte.
    private long ReadLong()
    {
        var bits = 0UL;
        for (var shift = 0; shift < 64; shift += 7)
        {
            var next = Take(1)[0];
            bits |= (ulong)(next & 0x7F) << shift;
            if (next < 0x80) return Varints.FromZigzag(bits);
        }

        throw new AvroException("a number has more than 10 bytes");
    }

    private ReadOnlySpan<byte> Take(long length)
    {
        if (length < 0 || length > rest.Length) throw new AvroException($"the value needs {length} more bytes, but {rest.Length} remain");
        var taken = rest[..(int)length];
        rest = rest[(int)length..];
        return taken;
    }
}
