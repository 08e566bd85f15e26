using System.Buffers;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Analytics.Actors.Core.Literals;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Json;

namespace Analytics.Actors.Core.Records.Lenient;

/// <summary>
/// Repairs common defects in JSON, guided by a schema. NaN becomes null, "3,5" becomes a number where a number is expected, a string that
/// contains JSON is unwrapped where an object or a list is expected, and field names match in any letter case. Valid parts stay byte for
/// byte the same. An ambiguous value stays unchanged or fails the parse. This reader is a fallback, and valid records do not pass through
/// it.
/// </summary>
internal ref partial struct LenientReader
{
    /// <summary>The strategy for finding the end of a malformed item.</summary>
    private enum Recovery { NextItem, Brackets, End }

    private const int Failed = JsonScanner.Failed;

    private static readonly SearchValues<char> Separators = SearchValues.Create(" ,;|/\t\n\uFF0C\uFF1B\u3001");

    private readonly ReadOnlyMemory<byte> source;
    private readonly ReadOnlySpan<byte> json;

    // Sorted by position.
    private readonly List<(int Start, int End, byte[] Text)> edits = [];

    // What was expected at the first fault, and where.
    private string fault = "";
    private int faultAt;

    // A defect that makes well-formed JSON unusable. It rejects the enclosing item, or the record if it is outside all items.
    private Rejection? flaw;

    private LenientItems? found;

    // The record ends in the middle of its list, so the reader closes the open brackets.
    private bool isTruncated;
    private Recovery recovery;
    private int itemsMax = int.MaxValue;
    private bool hasTriedRecovery;
    private ReadOnlySpan<byte> usualBeginning;

    // The number of bytes scanned ahead. The total is limited to a multiple of the input length.
    private long lookahead;

    private readonly long LookaheadMax => 16L * json.Length;

    private LenientReader(ReadOnlyMemory<byte> source)
    {
        this.source = source;
        json = source.Span;
    }

    private static readonly Rejection TooDeep = new(
        "too-deep", $"The record exceeds the maximum nesting depth of {RecordSplitter.DepthMax} levels.");

    /// <summary>
    /// Returns the repaired JSON, or the same memory if no repair is needed. Returns null if the text is unrepairable or unusable.
    /// </summary>
    public static ReadOnlyMemory<byte>? Read(ReadOnlyMemory<byte> text, ValueSchema schema)
    {
        var repaired = Read(text, schema, out _, out var flaw);
        return flaw is null ? repaired : default(ReadOnlyMemory<byte>?);
    }

    /// <param name="items">The items of the record, if it has a list of items.</param>
    /// <param name="flaw">The reason why the whole record is unusable although it is JSON.</param>
    /// <exception cref="RecordLimitException">A list has more than <paramref name="itemsMax"/> items.</exception>
    public static ReadOnlyMemory<byte>? Read(
        ReadOnlyMemory<byte> text, ValueSchema schema, out LenientItems? items, out Rejection? flaw, int itemsMax = int.MaxValue)
    {
        foreach (var strategy in Enum.GetValues<Recovery>())
        {
            var reader = new LenientReader(text) { recovery = strategy, itemsMax = itemsMax };
            if (reader.ReadAll(schema) is { } repaired)
            {
                items = reader.found;
                flaw = reader.flaw;
                return repaired;
            }

            // Another recovery strategy helps only if the list had a malformed item.
            if (!reader.hasTriedRecovery) break;
        }

        items = null;
        flaw = null;
        return null;
    }

    private ReadOnlyMemory<byte>? ReadAll(ValueSchema schema)
    {
        // A trailing zero byte is padding, but a leading one is a schema registry prefix or a length.
        if (JsonScanner.At(json, 0) == 0) return null;
        json.Overlaps(LenientText.Trim(json), out var start);
        if (JsonScanner.SkipSpace(json, 0) < start) edits.Add((0, start, []));
        var end = Value(start, schema, RecordSplitter.DepthMax);
        if (end >= 0 && JsonScanner.At(json, JsonScanner.SkipSpace(json, end)) == '{'
            && (schema.ListForm ?? (schema.Rank is null ? null : schema)) is { } listSchema)
        {
            UndoEdits(0);
            end = Values(start, listSchema);
        }

        if (end < 0 || !LenientText.Trim(json[end..]).IsEmpty) return null;
        if (JsonScanner.SkipSpace(json, end) < json.Length) edits.Add((end, json.Length, []));
        return edits.Count == 0 ? source : ApplyEdits();
    }

    private readonly byte[] ApplyEdits()
    {
        var length = json.Length;
        foreach (var (start, end, text) in edits) length += text.Length - (end - start);
        var written = new byte[length];
        var (from, to) = (0, 0);
        foreach (var (start, end, text) in edits)
        {
            json[from..start].CopyTo(written.AsSpan(to));
            to += start - from;
            text.CopyTo(written, to);
            to += text.Length;
            from = end;
        }

        json[from..].CopyTo(written.AsSpan(to));
        return written;
    }

    /// <summary>Reads the value at a position. Returns the position after the value, or -1.</summary>
    /// <param name="levels">The maximum nesting depth of objects and lists. Deeper nesting is a flaw.</param>
    private int Value(int at, ValueSchema schema, int levels)
    {
        switch (JsonScanner.At(json, at))
        {
            case (byte)'"' or (byte)'\'':
                return Text(at, schema, levels);
            case (byte)'{' or (byte)'[' when levels == 0:
                flaw ??= TooDeep;
                return Skip(at, isStrict: true);
            case (byte)'{' when schema.Kind == FieldType.List && JsonScanner.At(json, JsonScanner.SkipSpace(json, at + 1)) != '}':
                return WrapInList(at, schema, levels);
            case (byte)'{' when schema.Kind is FieldType.Number or FieldType.Text or FieldType.Boolean
                && Typed(at, schema, levels) is var typed and >= 0:
                return typed;
            case (byte)'{':
                return Object(at, schema.Kind == FieldType.Object ? schema : ValueSchema.Any, levels - 1);
            case (byte)'[' when schema.Kind == FieldType.Object:
                return schema.ListForm is { } listSchema ? Items(at, listSchema, levels - 1) : OnlyElement(at, schema, levels);
            case (byte)'[':
                return schema.Rank is null ? List(at, schema.Kind == FieldType.List ? schema.Element : ValueSchema.Any, levels - 1)
                    : Items(at, schema, levels - 1);
            default:
                return Scalar(at, schema, levels);
        }
    }

    /// <summary>Wraps a single value in a list where a list is expected.</summary>
    private int WrapInList(int at, ValueSchema schema, int levels)
    {
        edits.Add((at, at, "["u8.ToArray()));
        var end = Value(at, schema.Element, levels);
        if (end < 0) return Failed;
        edits.Add((end, end, "]"u8.ToArray()));
        if (schema.Rank is not { } rank) return end;
        var items = new LenientItems(rank, source);
        items.Add(at, end);
        Keep(items);
        return end;
    }

    /// <summary>
    /// Converts a list of objects, one per gun, to an object of lists if the schema expects a list with one value per gun in every field.
    /// </summary>
    private int Transposed(int at, ValueSchema schema, int levels)
    {
        var end = JsonScanner.SkipValue(json, at, levels);
        if (end < 0 || schema.Fields.Count == 0 || schema.Fields.Any(field => field.Value.Kind != FieldType.List)) return Failed;
        var list = JsonElement.Parse(json[at..end]);
        if (list.GetArrayLength() < 2 || Transposed(list) is not { } lists || new LenientReader(lists).ReadAll(schema) is not { } repaired)
            return Failed;
        edits.Add((at, end, repaired.ToArray()));
        return end;
    }

    /// <summary>Converts a list of objects to an object with one list per field. Returns null if an element is not an object.</summary>
    public static byte[]? Transposed(JsonElement list)
    {
        var objects = list.EnumerateArray().ToList();
        if (objects.Exists(element => element.ValueKind != JsonValueKind.Object)) return null;
        var lists = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(lists))
        {
            writer.WriteStartObject();
            foreach (var name in objects.SelectMany(element => element.EnumerateObject()).Select(field => field.Name).Distinct())
            {
                writer.WriteStartArray(name);
                foreach (var element in objects)
                {
                    if (element.TryGetProperty(name, out var value)) value.WriteTo(writer);
                    else writer.WriteNullValue();
                }

                writer.WriteEndArray();
            }

            writer.WriteEndObject();
        }

        return lists.WrittenSpan.ToArray();
    }

    /// <summary>Handles a list where an object is expected. A list with a single object is unwrapped.</summary>
    private int OnlyElement(int at, ValueSchema schema, int levels)
    {
        if (Transposed(at, schema, levels) is var afterList and >= 0) return afterList;
        var start = JsonScanner.SkipSpace(json, at + 1);
        if (JsonScanner.At(json, start) == '{')
        {
            var editCount = edits.Count;
            edits.Add((at, start, []));
            var end = Object(start, schema, levels - 1);
            var close = end < 0 ? 0 : JsonScanner.SkipSpace(json, end);
            if (end >= 0 && JsonScanner.At(json, close) == ']')
            {
                edits.Add((end, close + 1, []));
                return close + 1;
            }

            UndoEdits(editCount);
        }

        return List(at, ValueSchema.Any, levels - 1);
    }

    private int Scalar(int at, ValueSchema schema, int levels)
    {
        var end = JsonScanner.SkipValue(json, at, 0);
        if (end >= 0 && IsDelimiter(end))
            return schema.Kind == FieldType.List && schema.Element.Kind != FieldType.Object
                && json[at] is >= (byte)'0' and <= (byte)'9' or (byte)'-'
                ? WrapInList(at, schema, levels)
                : end;
        for (end = at; !IsDelimiter(end); end++)
        {
        }

        if (LenientText.ReadLiteral(json[at..end]) is not { } word) return Fail(at, "a value");
        edits.Add((at, end, word));
        return end;
    }

    private readonly bool IsDelimiter(int at) =>
        (uint)at >= (uint)json.Length
            || json[at] is (byte)',' or (byte)']' or (byte)'}' or (byte)' ' or (byte)'\n' or (byte)'\r' or (byte)'\t';

    /// <summary>Unwraps a value from an object that names its type. Returns -1 if the object is not such a wrapper.</summary>
    private int Typed(int at, ValueSchema schema, int levels)
    {
        var end = JsonScanner.SkipValue(json, at, levels);
        if (end < 0) return Failed;
        var value = TypedValue.Of(json[at..end]);
        if (value[0] == '{') return Failed;
        edits.Add((at, end, (value[0] == '"' ? Coerce(value, schema, levels) : null) ?? value.ToArray()));
        return end;
    }

    private int Text(int at, ValueSchema schema, int levels)
    {
        var end = TextEnd(at);
        if (end < 0) return Fail(at, "a string with a closing quote");
        var repaired = RepairString(at, end);
        if ((Coerce(repaired ?? json[at..end], schema, levels) ?? repaired) is { } written) edits.Add((at, end, written));
        return end;
    }

    /// <summary>Returns the repaired string, or null if the string is already valid JSON.</summary>
    private byte[]? RepairString(int at, int end)
    {
        var repaired = StringRepair.Repair(json[at..end]);
        if (repaired is not null && !Utf8.IsValid(repaired)) flaw ??= StringRepair.InvalidUtf8("A string", json[at..end]);
        return repaired;
    }

    /// <summary>Converts a string to the expected type. Returns null if the conversion is uncertain.</summary>
    private byte[]? Coerce(ReadOnlySpan<byte> quoted, ValueSchema schema, int levels)
    {
        if (schema.Kind is FieldType.Any or FieldType.Text or FieldType.Time or FieldType.LocalTime || !Utf8.IsValid(quoted)) return null;
        var text = LenientText.Trim(JsonText.Unescape(quoted));
        if (LenientText.IsPlaceholder(text)) return JsonText.Null;
        switch (schema.Kind)
        {
            case FieldType.Number:
                return LenientNumber.Read(text);
            case FieldType.Boolean:
                return Ascii.EqualsIgnoreCase(text, "true"u8) ? "true"u8.ToArray() : Ascii.EqualsIgnoreCase(text, "false"u8)
                    ? "false"u8.ToArray() : null;
        }

        if (text[0] is (byte)'{' or (byte)'[' or (byte)'"')
        {
            var inside = new LenientReader(text.ToArray()) { recovery = recovery, itemsMax = itemsMax };
            var repaired = inside.ReadAll(schema);
            hasTriedRecovery |= inside.hasTriedRecovery;
            flaw ??= inside.flaw;
            if (repaired is null) return null;
            if (inside.found is { } items) Keep(items);
            return repaired.Value.ToArray();
        }

        // Wrap a single string where a list is expected, unless it contains separators and may itself be a list.
        if (schema.Kind != FieldType.List || schema.Element.Kind == FieldType.Object
            || Encoding.UTF8.GetString(text).AsSpan().ContainsAny(Separators))
            return null;
        var element = schema.Element.Kind is FieldType.Any or FieldType.Text ? quoted : Coerce(quoted, schema.Element, levels);
        return element.IsEmpty ? null : [(byte)'[', .. element, (byte)']'];
    }

    private int List(int at, ValueSchema element, int levels)
    {
        at = JsonScanner.SkipSpace(json, at + 1);
        if (JsonScanner.At(json, at) == ']') return at + 1;
        while (true)
        {
            at = Value(at, element, levels);
            if (at < 0) return Failed;
            at = JsonScanner.SkipSpace(json, at);
            var next = JsonScanner.At(json, at);
            if (next == ']') return at + 1;
            if (next != ',') return Fail(at, "',' or ']'");
            at = JsonScanner.SkipSpace(json, at + 1);
        }
    }

    private int Object(int at, ValueSchema schema, int levels)
    {
        var matches = schema.Fields.Count == 0 ? [] : MatchFields(at, schema);
        at = JsonScanner.SkipSpace(json, at + 1);
        if (JsonScanner.At(json, at) == '}') return at + 1;
        for (var number = 0; ; number++)
        {
            var end = IsQuote(at) ? TextEnd(at) : Failed;
            if (end < 0) return Fail(at, "a field name in double quotes");
            var field = number < matches.Length ? matches[number] : -1;
            var name = field >= 0 && !json[(at + 1)..(end - 1)].SequenceEqual(schema.Fields[field].Name)
                ? [(byte)'"', .. System.Text.Json.JsonEncodedText.Encode(schema.Fields[field].Name).EncodedUtf8Bytes, (byte)'"']
                : RepairString(at, end);
            if (name is not null) edits.Add((at, end, name));
            at = JsonScanner.SkipSpace(json, end);
            if (JsonScanner.At(json, at) != ':') return Fail(at, "':'");
            at = Value(JsonScanner.SkipSpace(json, at + 1), field >= 0 ? schema.Fields[field].Value : ValueSchema.Any, levels);
            if (at < 0) return Failed;
            at = JsonScanner.SkipSpace(json, at);
            var next = JsonScanner.At(json, at);
            if (next == '}') return at + 1;
            // The record is truncated before its closing brace, but the items have been read.
            if (at == json.Length && (isTruncated || found is not null))
            {
                edits.Add((at, at, "}"u8.ToArray()));
                return at;
            }

            if (next != ',') return Fail(at, "',' or '}'");
            at = JsonScanner.SkipSpace(json, at + 1);
        }
    }

    /// <summary>Returns the schema field that each field of the object matches, or -1. A schema field with several inexact matches has none.</summary>
    private int[] MatchFields(int at, ValueSchema schema)
    {
        var chosen = new int[schema.Fields.Count];
        var variantCounts = new int[chosen.Length];
        Array.Fill(chosen, -1);
        at = JsonScanner.SkipSpace(json, at + 1);
        for (var number = 0; IsQuote(at); number++)
        {
            var end = TextEnd(at);
            if (end < 0) break;
            var name = JsonText.Unescape(StringRepair.Repair(json[at..end]) ?? json[at..end]);
            var match = schema.Names.Find(name, out var field);
            if (match == NameMatch.Exact)
            {
                chosen[field] = number;
                variantCounts[field] = int.MinValue;
            }
            else if (match == NameMatch.Variant && variantCounts[field]++ == 0)
            {
                chosen[field] = number;
            }
            end = Skip(JsonScanner.SkipSpace(json, end), isStrict: false);
            if (JsonScanner.At(json, end) != ',') break;
            at = JsonScanner.SkipSpace(json, end + 1);
        }

        var fields = new int[chosen.Max() + 1];
        Array.Fill(fields, -1);
        for (var field = 0; field < chosen.Length; field++)
            if (chosen[field] >= 0 && variantCounts[field] <= 1) fields[chosen[field]] = field;
        return fields;
    }

    // Python prints strings in single quotes.
    private readonly bool IsQuote(int at) => JsonScanner.At(json, at) is (byte)'"' or (byte)'\'';

    /// <summary>
    /// Returns the position after the string that starts here, even if its content is invalid. Returns -1 if it is not closed.
    /// </summary>
    private readonly int TextEnd(int at)
    {
        var quote = json[at];
        if (quote == '"' && JsonScanner.SkipString(json, at) is var end and >= 0) return end;
        for (at++; at < json.Length; at++)
        {
            if (json[at] == quote) return at + 1;
            if (json[at] == '\\') at++;
        }

        return Failed;
    }

    /// <summary>
    /// Skips a value by matching brackets only. Returns the position of the next comma, the enclosing bracket or the end of the input.
    /// </summary>
    /// <param name="isStrict">True to return the position directly after the value's own closing bracket, if it has one.</param>
    private int Skip(int at, bool isStrict)
    {
        var end = SkipBrackets(at, isStrict);
        lookahead += (end < 0 ? json.Length : end) - at;
        return end;
    }

    private readonly int SkipBrackets(int at, bool isStrict)
    {
        for (var depth = 0; at < json.Length; at++)
        {
            switch (json[at])
            {
                case (byte)'"' or (byte)'\'':
                    at = TextEnd(at) - 1;
                    if (at < 0) return Failed;
                    break;
                case (byte)'{' or (byte)'[':
                    depth++;
                    break;
                case (byte)'}' or (byte)']' when depth == 0:
                    return at;
                case (byte)'}' or (byte)']':
                    if (--depth == 0 && isStrict) return at + 1;
                    break;
                case (byte)',' when depth == 0:
                    return at;
            }
        }

        return isStrict ? Failed : json.Length;
    }

    private void UndoEdits(int editCount) => edits.RemoveRange(editCount, edits.Count - editCount);

    private void Keep(LenientItems items)
    {
        if (found is null || items.Rank <= found.Rank) found = items;
    }

    private int Fail(int at, string expected)
    {
        if (fault.Length == 0)
        {
            fault = expected;
            faultAt = at;
        }

        return Failed;
    }
}
