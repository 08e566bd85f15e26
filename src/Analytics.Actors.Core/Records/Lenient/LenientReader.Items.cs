using Analytics.Actors.Core.Literals;
using Analytics.Actors.Core.Records.Json;

namespace Analytics.Actors.Core.Records.Lenient;

/// <summary>
/// Recovers the items of a list in which one item is malformed. Only that item is rejected if its end is certain. The end is the start of
/// the next item, or the item's closing bracket, provided that the rest of the record then parses. Otherwise the rest of the list is
/// rejected with the item.
/// </summary>
internal ref partial struct LenientReader
{
    // Replaces an unreadable item. It is a valid JSON value but not a valid item.
    private static readonly byte[] Placeholder = JsonText.Zero;

    private int Items(int at, ValueSchema schema, int levels)
    {
        var items = new LenientItems(schema.Rank ?? 0, source);
        at = JsonScanner.SkipSpace(json, at + 1);
        while (JsonScanner.At(json, at) != ']')
        {
            if (at == json.Length)
            {
                End(items, at, JsonFaults.NotJson("record", json, at, "another item or ']'"));
                break;
            }

            // Drop a stray comma. It does not count as an item.
            if (json[at] == ',')
            {
                edits.Add((at, at + 1, []));
                at = JsonScanner.SkipSpace(json, at + 1);
                continue;
            }

            var start = at;
            var editCount = edits.Count;
            var outside = flaw;
            fault = "";
            faultAt = at;
            flaw = null;
            var end = Value(at, schema.Element, levels);
            var next = end < 0 ? 0 : JsonScanner.SkipSpace(json, end);
            // If the list is truncated, an unclosed item may contain the following items.
            if (end >= 0 && (next == json.Length ? NextItem(start, UsualBeginning(start)) < 0 : json[next] is (byte)',' or (byte)']'))
            {
                Add(items, start, end, editCount, flaw);
                if (usualBeginning.IsEmpty) usualBeginning = Beginning(start);
            }
            else
            {
                if (end >= 0) Fail(next, "',' or ']'");
                UndoEdits(editCount);
                flaw = outside;
                end = FindItemEnd(start);
                if (lookahead > LookaheadMax) return Failed;
                var reason = ItemFault(start);
                if (end < 0)
                {
                    End(items, start, reason);
                    at = json.Length;
                    break;
                }

                Add(items, start, end, editCount, reason);
                next = JsonScanner.SkipSpace(json, end);
            }

            at = next;
            flaw = outside;
            if (JsonScanner.At(json, at) != ',') continue;
            var comma = at;
            var after = at = JsonScanner.SkipSpace(json, at + 1);
            while (JsonScanner.At(json, after) == ',') after = JsonScanner.SkipSpace(json, after + 1);
            if (after == json.Length || json[after] == ']') edits.Add((comma, after, []));
            else if (after > at) edits.Add((at, after, []));
            at = after;
        }

        Keep(items);
        return isTruncated ? json.Length : at + 1;
    }

    /// <summary>
    /// Reads consecutive values as items, as sent by producers that buffer JSON Lines. A malformed value ends at the end of its line.
    /// </summary>
    private int Values(int at, ValueSchema list)
    {
        var items = new LenientItems(list.Rank ?? 0, source);
        edits.Add((at, at, "["u8.ToArray()));
        while (true)
        {
            var start = at;
            var editCount = edits.Count;
            fault = "";
            faultAt = at;
            flaw = null;
            var end = JsonScanner.At(json, at) == '{' ? Value(at, list.Element, RecordSplitter.DepthMax - 1) : Failed;
            if (end < 0)
            {
                var line = json[at..].IndexOf((byte)'\n');
                end = line < 0 ? json.Length : at + line;
                flaw = ItemFault(start);
            }

            Add(items, start, end, editCount, flaw);
            at = JsonScanner.SkipSpace(json, end);
            if (at == json.Length || LenientText.Trim(json[at..]).IsEmpty)
            {
                edits.Add((end, end, "]"u8.ToArray()));
                flaw = null;
                Keep(items);
                return end;
            }

            edits.Add((end, at, ","u8.ToArray()));
        }
    }

    private readonly Rejection ItemFault(int start) =>
        JsonFaults.NotJson("item", json[start..], faultAt - start, fault.Length > 0 ? fault : "an object");

    /// <summary>Records an item. An unusable item is replaced by a placeholder, so that the other items can still be separated.</summary>
    private void Add(LenientItems items, int start, int end, int editCount, Rejection? rejection)
    {
        if (items.Count == itemsMax) throw new RecordLimitException(RecordLimits.TooManyItems);
        items.Add(start, end, rejection);
        if (rejection is null) return;
        UndoEdits(editCount);
        edits.Add((start, end, Placeholder));
    }

    /// <summary>Rejects the rest of the input as one item and closes the list.</summary>
    private void End(LenientItems items, int start, Rejection reason)
    {
        var isFirst = items.Count == 0;
        items.Add(start, json.Length, reason);
        edits.Add((start, json.Length, [.. start == json.Length && !isFirst ? ","u8 : [], .. Placeholder, (byte)']']));
        isTruncated = true;
    }

    /// <summary>Returns the end of a malformed item, or -1 if the end is uncertain.</summary>
    private int FindItemEnd(int start)
    {
        hasTriedRecovery = true;
        if (recovery != Recovery.Brackets)
        {
            var next = NextItem(start, UsualBeginning(start));
            if (next >= 0 || recovery == Recovery.End) return next;
            next = NextItem(start, "\""u8);
            return next >= 0 ? next : ListEnd(start);
        }

        var afterItem = Skip(start, isStrict: false);
        return afterItem > start && JsonScanner.At(json, afterItem) is (byte)',' or (byte)']' ? afterItem : ListEnd(start);
    }

    /// <summary>Finds the closing bracket of the list, which is the bracket that a valid rest of the record follows.</summary>
    private int ListEnd(int start)
    {
        for (var from = start; from < json.Length && lookahead <= LookaheadMax;)
        {
            var end = json[from..].IndexOf((byte)']');
            if (end < 0) return Failed;
            end += from;
            lookahead += end + 1 - from;
            from = end + 1;
            var rest = JsonScanner.SkipSpace(json, from);
            if (rest == json.Length) return end;
            if (json[rest] is not ((byte)',' or (byte)'}')) continue;
            // Parse the rest of the enclosing object as a separate object: {"":0, ...}.
            var whole = new LenientReader((byte[])[.. "{\"\":0"u8, .. json[rest..]]);
            lookahead += json.Length - rest;
            if (whole.ReadAll(ValueSchema.Any) is not null) return end;
        }

        return Failed;
    }

    /// <summary>Finds the comma before the next object that starts with the given field name and parses as an item of the list.</summary>
    private int NextItem(int start, scoped ReadOnlySpan<byte> beginning)
    {
        if (beginning.IsEmpty) return Failed;
        for (var from = start + 1; from < json.Length && lookahead <= LookaheadMax;)
        {
            var name = json[from..].IndexOf(beginning);
            lookahead += name < 0 ? json.Length - from : name + 1;
            if (name < 0) return Failed;
            name += from;
            from = name + 1;
            var brace = json[..name].TrimEnd(" \t\r\n"u8).Length - 1;
            if (brace <= start || json[brace] != '{') continue;
            var comma = json[..brace].TrimEnd(" \t\r\n"u8).Length - 1;
            if (comma <= start || json[comma] != ',') continue;
            var editCount = edits.Count;
            var first = fault;
            var firstAt = faultAt;
            var firstFlaw = flaw;
            fault = "";
            faultAt = brace;
            var end = Value(brace, ValueSchema.Any, RecordSplitter.DepthMax);
            lookahead += (end < 0 ? faultAt : end) - brace;
            fault = first;
            faultAt = firstAt;
            flaw = firstFlaw;
            UndoEdits(editCount);
            if (end >= 0 && JsonScanner.At(json, JsonScanner.SkipSpace(json, end)) is (byte)',' or (byte)']') return comma;
        }

        return Failed;
    }

    private readonly ReadOnlySpan<byte> UsualBeginning(int start) => usualBeginning.IsEmpty ? Beginning(start) : usualBeginning;

    /// <summary>Returns the quoted first field name of the object at this position, or an empty span if there is none.</summary>
    private readonly ReadOnlySpan<byte> Beginning(int at)
    {
        if (JsonScanner.At(json, at) != '{') return default;
        at = JsonScanner.SkipSpace(json, at + 1);
        var end = JsonScanner.At(json, at) == '"' ? JsonScanner.SkipString(json, at) : Failed;
        return end < 0 ? default : json[at..end];
    }
}
