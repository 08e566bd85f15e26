using System.Text.Json;
using System.Text.Unicode;

namespace Analytics.Actors.Core.Records.Json;

/// <summary>
/// Describes malformed JSON and wrong envelopes for dead letters: what was expected, what was found, and the bytes around the error.
/// </summary>
internal static class JsonFaults
{
    // A record can have very many such items, which therefore share their texts.
    private static readonly Dictionary<JsonTokenType, Rejection> NotObjects = Enum.GetValues<JsonTokenType>()
        .ToDictionary(kind => kind, kind => new Rejection("item-not-object", $"The item is {JsonText.KindName(kind)}, but an object is expected."));

    public static Rejection ItemNotObject(JsonTokenType kind) => NotObjects[kind];

    private const int ContextBytes = 24, FieldsShownMax = 8;

    /// <summary>Returns why the record is not valid JSON, or null if it is valid.</summary>
    public static Rejection? FindSyntaxError(ReadOnlySpan<byte> json)
    {
        var reader = new Utf8JsonReader(json, new JsonReaderOptions { MaxDepth = int.MaxValue });
        var isObject = new Stack<bool>();
        var last = JsonTokenType.None;
        var end = 0;
        try
        {
            while (reader.Read())
            {
                last = reader.TokenType;
                end = (int)reader.BytesConsumed;
                if (last is JsonTokenType.StartObject or JsonTokenType.StartArray) isObject.Push(last == JsonTokenType.StartObject);
                else if (last is JsonTokenType.EndObject or JsonTokenType.EndArray) isObject.Pop();
            }

            return null;
        }
        catch (JsonException)
        {
            if (!Utf8.IsValid(json)) return StringRepair.InvalidUtf8("The record", json);
            var (at, expected) = Locate(json, JsonScanner.SkipSpace(json, end), last, isObject.Count == 0 ? null : isObject.Peek());
            return NotJson("record", json, at, expected);
        }
    }

    /// <param name="subject">"record" or "item".</param>
    /// <param name="json">The bytes from the start of the subject.</param>
    public static Rejection NotJson(string subject, ReadOnlySpan<byte> json, int at, string expected)
    {
        at = Math.Clamp(at, 0, json.Length);
        var (from, to) = (CharacterStart(json, at - ContextBytes), CharacterStart(json, at + ContextBytes));
        var found = at == json.Length ? "the end of the record" : $"'{JsonText.Display(TokenAt(json[at..to]))}'";
        return new Rejection("not-json", $"The {subject} is not valid JSON at byte {at}: expected {expected}, found {found}. "
            + $"Context: {(from > 0 ? "..." : "")}{JsonText.Display(json[from..at])}<HERE>{JsonText.Display(json[at..to])}{(to < json.Length ? "..." : "")}");
    }

    /// <param name="json">A well-formed record.</param>
    public static Rejection WrongEnvelope(ReadOnlySpan<byte> json, string expected)
    {
        json = json[JsonScanner.SkipSpace(json, 0)..];
        var found = JsonText.KindName(JsonScanner.Kind(json[0]));
        if (json[0] == '{')
        {
            List<string> fields = [];
            var members = new ItemFields(json);
            while (fields.Count <= FieldsShownMax && members.MoveNext())
                fields.Add($"'{JsonText.Display(members.Name[1..^1])}' ({JsonText.KindName(JsonScanner.Kind(members.Value[0]))})");
            if (fields.Count > FieldsShownMax) fields[^1] = "...";
            found = fields.Count == 0 ? "an empty object" : $"an object with {string.Join(", ", fields)}";
        }

        return new Rejection(
            "wrong-envelope", $"The topic expects {expected}, but the record is {found}. It begins with: {JsonText.Display(json)}");
    }

    // The reader reports its position only as line and column, so the place is derived from the last token that it accepted.
    private static (int At, string Expected) Locate(ReadOnlySpan<byte> json, int at, JsonTokenType last, bool? isInObject)
    {
        if (last is not (JsonTokenType.None or JsonTokenType.StartObject or JsonTokenType.StartArray or JsonTokenType.PropertyName))
        {
            if (isInObject is null) return (at, "the end of the record");
            if (JsonScanner.At(json, at) != ',') return (at, isInObject.Value ? "',' or '}'" : "',' or ']'");
            at = JsonScanner.SkipSpace(json, at + 1);
        }

        var isName = isInObject == true && last != JsonTokenType.PropertyName;
        if (JsonScanner.At(json, at) != '"') return (at, isName ? "a field name in double quotes" : "a value");
        return isName && JsonScanner.SkipString(json, at) is >= 0 and var end
            ? (JsonScanner.SkipSpace(json, end), "':'")
            : (at, "a complete string with valid escapes");
    }

    private static ReadOnlySpan<byte> TokenAt(ReadOnlySpan<byte> json) =>
        json.IndexOfAny(",:{}[] \t\r\n"u8) is >= 0 and var end ? json[..Math.Max(1, end)] : json;

    private static int CharacterStart(ReadOnlySpan<byte> json, int at)
    {
        at = Math.Clamp(at, 0, json.Length);
        for (var back = 0; back < 3 && at > 0 && at < json.Length && (json[at] & 0xC0) == 0x80; back++) at--;
        return at;
    }
}
