using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Engine.Outputs;
using Analytics.Actors.Kafka;
using Analytics.Actors.Node.Texts;

namespace Analytics.Actors.Node.Tracing;

/// <summary>
/// Parses recorded records for all commands that accept them. It reads this product's own format, the output of <c>kcat -J</c>, of Kafka's console
/// consumer and of a web console, and plain values. The first value determines whether the input holds recorded records or plain values, so the
/// interpretation never changes within a file.
/// </summary>
/// <param name="name">The input's name for error messages.</param>
/// <param name="topic">The topic of values that name none. If null, the caller determines the topic.</param>
/// <param name="isSent">Whether the records will be produced to Kafka, which cannot be undone. Parsing is then stricter: a list is one value, a line
/// with an unknown field is not a recorded record, and directives are recognized only among recorded records.</param>
internal sealed class RecordedLines(string name, string? topic = null, RecordedForm form = RecordedForm.ByForm, bool isSent = false)
{
    public const string Form =
        "Each line must be {\"topic\", \"value\" or \"raw\" (base64), \"partition\", \"offset\", \"timestamp\", \"key\"}, {\"advance\": ms} or {\"answer\": "
            + "{\"module\", \"station\", \"result\" or \"error\"}}. The output of kcat -J is also accepted";

    private static readonly JsonDocumentOptions Deep = new() { MaxDepth = JsonValues.DepthMax };
    private static readonly string[] Own = ["topic", "partition", "offset", "timestamp", "ago", "key", "rawKey", "headers", "value", "raw", "origin"];
    private static readonly string[] Kcat =
    [
        "topic", "partition", "offset", "tstype", "ts", "broker", "headers", "key", "key_schema_id", "key_error", "payload", "value_schema_id",
        "payload_error",
    ];
    private static readonly string[] Web = ["Value", "Offset", "Key", "Partition", "Headers", "Timestamp"];

    // Whether the first value was a recorded record. Null before the first value.
    private bool? areRecorded = form switch { RecordedForm.ByForm => null, RecordedForm.Records => true, _ => false };

    private enum Writer { None, Own, Kcat, Web }

    /// <summary>Prepares the text of a file for <see cref="Read(Stream)"/>.</summary>
    public static Stream FromText(string text) => FromText([text]);

    /// <summary>Returns the same for a text that is read in chunks of whole lines.</summary>
    public static Stream FromText(IEnumerable<string> chunks) => new ChunkStream(WithFiniteNumbers(chunks).Select(Encoding.UTF8.GetBytes));

    // The lines of the console consumer are not JSON, and a key may be "inf".
    private static IEnumerable<string> WithFiniteNumbers(IEnumerable<string> chunks)
    {
        bool? areConsoleLines = null;
        foreach (var chunk in chunks)
        {
            areConsoleLines ??= ConsoleLine.MayBegin(chunk.AsSpan().TrimStart());
            yield return areConsoleLines.Value ? chunk : NonFiniteNumbers.ToNull(chunk);
        }
    }

    /// <summary>Formats a record as a line that <see cref="Read(Stream)"/> restores byte for byte, except for line breaks between the value's fields.</summary>
    public static string Write(in LogRecord record, IReadOnlyList<RecordHeader> headers)
    {
        using var line = new MemoryStream();
        using (var writer = new Utf8JsonWriter(line, ReadableJson.Writer))
        {
            writer.WriteStartObject();
            writer.WriteString("topic", record.Partition.Topic);
            writer.WriteNumber("partition", record.Partition.Partition);
            writer.WriteNumber("offset", record.Offset);
            writer.WriteNumber("timestamp", record.TimestampMs);
            if (record.Key is { } key && Utf8.IsValid(key.Span)) writer.WriteString("key", key.Span);
            else if (record.Key is { } bytes) writer.WriteBase64String("rawKey", bytes.Span);
            if (record.Origin is { } origin) writer.WriteString("origin", origin);
            Write(writer, [.. headers.Where(header => header.Name != Header.Origin)]);
            if (!record.HasValue) writer.WriteNull("value");
            else if (OneLine(record.Value.Span) is { } value)
            {
                writer.WritePropertyName("value");
                writer.WriteRawValue(value, skipInputValidation: true);
            }
            else writer.WriteBase64String("raw", record.Value.Span);
            writer.WriteEndObject();
        }

        return Encoding.UTF8.GetString(line.GetBuffer(), 0, (int)line.Length);
    }

    // Names and values alternate, as in kcat's output, because a name may repeat.
    private static void Write(Utf8JsonWriter writer, RecordHeader[] headers)
    {
        if (headers.Length == 0) return;
        writer.WriteStartArray("headers");
        foreach (var (name, value) in headers)
        {
            writer.WriteStringValue(name);
            if (value is null || Utf8.IsValid(value)) writer.WriteStringValue(value is null ? null : Encoding.UTF8.GetString(value));
            else
            {
                writer.WriteStartObject();
                writer.WriteBase64String("raw", value);
                writer.WriteEndObject();
            }
        }

        writer.WriteEndArray();
    }

    // Returns null if the value is not JSON, is too deep for a line, or would be read as a tombstone. JSON strings contain no raw line breaks.
    private static byte[]? OneLine(ReadOnlySpan<byte> value)
    {
        if (!Utf8.IsValid(value) || value.IsEmpty || value[0] <= ' ' || value[^1] <= ' ' || value.SequenceEqual("null"u8)) return null;
        try
        {
            var reader = new Utf8JsonReader(value, new JsonReaderOptions { MaxDepth = JsonValues.DepthMax / 2 });
            while (reader.Read())
            {
                // Reading to the end validates the whole value.
            }
        }
        catch (JsonException)
        {
            return null;
        }

        var line = value.ToArray();
        line.AsSpan().Replace((byte)'\n', (byte)' ');
        line.AsSpan().Replace((byte)'\r', (byte)' ');
        return line;
    }

    /// <exception cref="TraceInputException">A value is invalid. The message names its line and the expected format.</exception>
    public IEnumerable<RecordedLine> Read(Stream input)
    {
        var values = new JsonValues(input, name, isSent ? "Pass --as lines to send each line unchanged" : Form, TextLimit.Value);
        if (form == RecordedForm.Lines) return values.Lines().Select(Plain);
        return form != RecordedForm.Values && values.First is { } first && ConsoleLine.MayBegin([(char)first])
            ? ConsoleLines(values)
            : values.Values().SelectMany(Lines);
    }

    private RecordedLine Plain(FileValue value) => new(value.Line, topic, value.Bytes);

    private IEnumerable<RecordedLine> ConsoleLines(JsonValues values)
    {
        foreach (var value in values.Lines())
        {
            var text = Encoding.UTF8.GetString(value.Bytes);
            if (ConsoleLine.IsWarning(text)) continue;
            if (!ConsoleLine.Is(text)) throw Error(value.Line, $"invalid JSON. {Form}");
            yield return ConsoleLine.Read(text, value.Line, topic) ?? throw Error(value.Line, ConsoleLine.Uncertain);
        }
    }

    private IEnumerable<RecordedLine> Lines(FileValue value)
    {
        // Most values to send are not recorded records, so avoid parsing them.
        if (form == RecordedForm.Values
            || (isSent && areRecorded != true && value.Bytes.AsSpan().IndexOf("\"topic\""u8) < 0 && value.Bytes.AsSpan().IndexOf("\"Offset\""u8) < 0))
        {
            areRecorded = false;
            return [Plain(value)];
        }

        using var document = JsonDocument.Parse(value.Bytes, Deep);
        var json = document.RootElement;
        if (json.ValueKind != JsonValueKind.Array || json.GetArrayLength() == 0) return Line(value, json) is { } line ? [line] : [];
        var writer = WriterOf(json[0]);
        if (writer == Writer.None || (writer == Writer.Own && isSent)) return Line(value, json) is { } whole ? [whole] : [];
        var lines = json.EnumerateArray().Select(entry => Line(Within(value, entry), entry)).OfType<RecordedLine>().ToList();
        // Web consoles list the newest record first.
        return writer == Writer.Web ? lines.OrderBy(line => line.TimestampMs).ThenBy(line => line.Offset) : lines;
    }

    private static FileValue Within(FileValue list, JsonElement entry)
    {
        var bytes = JsonMarshal.GetRawUtf8Value(entry);
        list.Bytes.AsSpan().Overlaps(bytes, out var at);
        return new FileValue(bytes.ToArray(), list.Line + list.Bytes.AsSpan(0, at).Count((byte)'\n'));
    }

    private RecordedLine? Line(FileValue value, JsonElement json)
    {
        var line = value.Line;
        if (Directive(json, line) is { } directive) return directive;
        var writer = WriterOf(json);
        if (writer != Writer.None && areRecorded == false)
            throw Error(line, $"this line is a recorded record, but earlier lines are plain values{(isSent ? ". Pass --as records or --as values" : "")}");
        areRecorded ??= writer != Writer.None;
        if (areRecorded == false) return Plain(value);
        var record = writer switch { Writer.Kcat => OfKcat(json, line), Writer.Web => OfWeb(json, line), _ => OfOwn(json, line) };
        var headers = HeadersIn(json, writer == Writer.Web ? "Headers" : "headers", line).ToLookup(header => header.Name == Header.Origin);
        if (headers[true].LastOrDefault().Value is { } origin) record = record with { Origin = Encoding.UTF8.GetString(origin) };
        record = record with { Headers = [.. headers[false]] };
        // Both interpretations are plausible, and a produced record cannot be withdrawn.
        if (isSent && form == RecordedForm.ByForm && topic is not null && record.Topic != topic)
            throw Error(line,
                $"this line looks like a recorded record of topic {record.Topic}, but TOPIC is {topic}. Omit TOPIC to send the record to {record.Topic}, "
                    + $"or pass --as values to send the whole line to {topic}");
        return record;
    }

    private Writer WriterOf(JsonElement json)
    {
        if (json.ValueKind != JsonValueKind.Object) return Writer.None;
        if (json.TryGetProperty("topic", out var named) && named.ValueKind == JsonValueKind.String)
        {
            if (json.TryGetProperty("payload", out _) && json.TryGetProperty("offset", out _) && MayBe(json, Kcat)) return Writer.Kcat;
            // Unless records are sent, a line without a value counts as a recorded record, so that the missing value is reported.
            var isWhole = json.TryGetProperty("value", out _) != json.TryGetProperty("raw", out _);
            return isWhole ? MayBe(json, Own) ? Writer.Own : Writer.None
                : !isSent && json.TryGetProperty("offset", out _) && HasOnly(json, Own) ? Writer.Own : Writer.None;
        }

        return json.TryGetProperty("Offset", out _) && json.TryGetProperty("Partition", out _) && json.TryGetProperty("Timestamp", out _) && MayBe(json, Web)
            ? Writer.Web
            : Writer.None;
    }

    private bool MayBe(JsonElement json, string[] fields) => !isSent || HasOnly(json, fields);

    private static bool HasOnly(JsonElement json, string[] fields) => json.EnumerateObject().All(field => fields.Contains(field.Name));

    // Parses a directive between records. A plain value may have fields with the same names.
    private RecordedLine? Directive(JsonElement json, long line)
    {
        if (json.ValueKind != JsonValueKind.Object || (areRecorded != true && (isSent || json.GetPropertyCount() != 1))) return null;
        return json.TryGetProperty("advance", out _) ? new RecordedLine(line, null, null) { AdvanceMs = Passing("advance") }
            : json.TryGetProperty("sleep", out _) ? new RecordedLine(line, null, null) { PauseMs = Passing("sleep") }
            : json.TryGetProperty("answer", out var outcome) ? new RecordedLine(line, null, null) { Outcome = outcome.Clone() }
            : null;

        long Passing(string field) => Duration(json, field, line) ?? throw Error(line, $"\"{field}\" must be an integer number of milliseconds");
    }

    private RecordedLine OfOwn(JsonElement json, long line)
    {
        if (json.ValueKind != JsonValueKind.Object) throw Error(line, $"expected a JSON object. {Form}");
        if (isSent && json.EnumerateObject().FirstOrDefault(field => !Own.Contains(field.Name)) is { Value.ValueKind: not JsonValueKind.Undefined } other)
            throw Error(line, $"\"{other.Name}\" is not a field of a recorded record. Pass --as values to send each line as the record value");
        return new RecordedLine(line, Text(json, "topic", line) ?? topic ?? (isSent ? null : throw Error(line, $"\"topic\" must be a string. {Form}")),
            ValueOf(json, line))
        {
            Partition = (int?)Number(json, "partition", line, int.MaxValue),
            Offset = Number(json, "offset", line),
            TimestampMs = Timestamp(json, "timestamp", line),
            AgoMs = Duration(json, "ago", line),
            Key = json.TryGetProperty("rawKey", out _) ? Base64(json, "rawKey", line) : Text(json, "key", line) is { } key ? Encoding.UTF8.GetBytes(key) : null,
            Origin = Text(json, "origin", line),
        };
    }

    private RecordedLine OfKcat(JsonElement json, long line)
    {
        if (json.TryGetProperty("payload_error", out var failed)) throw Error(line, $"kcat could not decode the value: {failed}");
        return new RecordedLine(line, json.GetProperty("topic").GetString(), Content(json, "payload"))
        {
            Partition = (int?)Number(json, "partition", line, int.MaxValue),
            Offset = Number(json, "offset", line),
            TimestampMs = Timestamp(json, "ts", line),
            Key = Content(json, "key"),
        };
    }

    private RecordedLine OfWeb(JsonElement json, long line) => new(line, topic, Content(json, "Value"))
    {
        Partition = (int?)Number(json, "Partition", line, int.MaxValue),
        Offset = Number(json, "Offset", line),
        TimestampMs = EventTime.TryRead(JsonMarshal.GetRawUtf8Value(json.GetProperty("Timestamp")), LocalClock.Utc, out var timeMs)
            ? timeMs
            : throw Error(line, "\"Timestamp\" is not a valid timestamp"),
        Key = Content(json, "Key"),
    };

    // Headers are either an object with one value or a list of values per name, or an array of alternating names and values.
    private IEnumerable<RecordHeader> HeadersIn(JsonElement json, string field, long line)
    {
        if (!json.TryGetProperty(field, out var headers) || headers.ValueKind == JsonValueKind.Null) return [];
        if (headers.ValueKind == JsonValueKind.Object)
        {
            return headers.EnumerateObject().SelectMany(
                header => header.Value.ValueKind == JsonValueKind.Array ? [.. header.Value.EnumerateArray()] : new[] { header.Value },
                (header, value) => HeaderOf(header.Name, value, line));
        }

        var pairs = headers.ValueKind == JsonValueKind.Array ? headers.EnumerateArray().Chunk(2).ToList() : null;
        return pairs?.TrueForAll(pair => pair is [{ ValueKind: JsonValueKind.String }, _]) == true
            ? pairs.Select(pair => HeaderOf(pair[0].GetString()!, pair[1], line))
            : throw Error(line, $"\"{field}\" must be an object, or an array of alternating names and values");
    }

    private RecordHeader HeaderOf(string name, JsonElement value, long line) =>
        new(name, value.ValueKind == JsonValueKind.Object && value.TryGetProperty("raw", out _) ? Base64(value, "raw", line) : Content(value));

    // Tools write the content as a string, unless they have decoded it themselves.
    private static byte[]? Content(JsonElement json, string field) => json.TryGetProperty(field, out var value) ? Content(value) : null;

    private static byte[]? Content(JsonElement value) =>
        value.ValueKind == JsonValueKind.Null ? null
        : value.ValueKind == JsonValueKind.String ? Encoding.UTF8.GetBytes(value.GetString()!)
        : JsonMarshal.GetRawUtf8Value(value).ToArray();

    // A null "value" is a tombstone. A record whose value is the JSON literal null must use "raw".
    private byte[]? ValueOf(JsonElement json, long line)
    {
        var hasValue = json.TryGetProperty("value", out var value);
        if (hasValue == json.TryGetProperty("raw", out _)) throw Error(line, $"a record needs exactly one of \"value\" (JSON) and \"raw\" (base64). {Form}");
        return !hasValue ? Base64(json, "raw", line) : value.ValueKind == JsonValueKind.Null ? null : JsonMarshal.GetRawUtf8Value(value).ToArray();
    }

    private byte[] Base64(JsonElement json, string field, long line) =>
        json.GetProperty(field) is { ValueKind: JsonValueKind.String } text && text.TryGetBytesFromBase64(out var bytes)
            ? bytes
            : throw Error(line, $"\"{field}\" must be a base64 string");

    private string? Text(JsonElement json, string field, long line) =>
        !json.TryGetProperty(field, out var text) || text.ValueKind == JsonValueKind.Null ? null
        : text.ValueKind == JsonValueKind.String ? text.GetString()
        : throw Error(line, $"\"{field}\" must be a string. {Form}");

    private long? Duration(JsonElement json, string field, long line) =>
        Number(json, field, line) is not { } ms ? null
        : ms <= RecordTimestamp.MaxMs ? ms
        : throw Error(line, $"\"{field}\" must be at most {RecordTimestamp.MaxMs} milliseconds");

    private long? Number(JsonElement json, string field, long line, long max = long.MaxValue) =>
        !json.TryGetProperty(field, out var value) || value.ValueKind == JsonValueKind.Null ? null
        : value.ValueKind == JsonValueKind.Number && value.TryGetInt64(out var number) && number >= 0 && number <= max ? number
        : throw Error(line, $"\"{field}\" must be a non-negative integer. {Form}");

    // Accept any integer, because Kafka allows any timestamp and a trace should show its effect.
    private long? Timestamp(JsonElement json, string field, long line) =>
        !json.TryGetProperty(field, out var value) || value.ValueKind == JsonValueKind.Null ? null
        : value.ValueKind == JsonValueKind.Number && value.TryGetInt64(out var number) ? number
        : throw Error(line, $"\"{field}\" must be an integer. {Form}");

    private TraceInputException Error(long line, string what) => new($"{name}:{line}: {what}");
}
