using System.Runtime.CompilerServices;
using System.Text.Json;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Records.Lenient;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Core.Windows.Values;

namespace Analytics.Actors.Core.Windows.Validation;

/// <summary>
/// Validates an item before a window of entries accepts it. The item must be an object, its fields must have their declared types, and it
/// must have lists where the shape needs them. Checks that a topic does not configure cost nothing.
/// </summary>
internal static class ItemValidator
{
    /// <summary>
    /// Checks an item of a record. Stored items are only checked by <see cref="CheckStored"/>, so that an upgrade drops none of them.
    /// </summary>
    public static Rejection? CheckNew(
        WindowContext context, ref ReadOnlyMemory<byte> item, int index, ref List<RejectedItem>? rejected, out JsonSlice device,
        out ParsedTime? time)
    {
        var reason = Check(context, ref item, index, ref rejected, out device, out time);
        if (reason is null && time is { IsUtc: false } && context.Topic.LacksTimeZone) return WithoutZone;
        if (reason is null && context.Plan.LocalTimeSlots.Length > 0) ConvertTimes(context.Plan, context.Times.Clock, ref item, ref device);
        if (reason is null) return context.Topic.Tariff is null ? null : TariffPositions.Check(context, item.Span);
        if (NullKeys.Remove(context.Plan, item.Span) is not { } withoutNullKeys) return reason;
        item = withoutNullKeys;
        reason = Check(context, ref item, index, ref rejected, out device, out time);
        if (reason is null) context.Times.Warn().NullKey++;
        return reason;
    }

    /// <summary>
    /// Checks an item of a checkpoint, and returns true if the topic still accepts it. A time that was stored before its field had the type
    /// <c>localTime</c> is converted to the topic's time zone, because the station's zone is not known while its windows are restored.
    /// </summary>
    public static bool CheckStored(WindowContext context, ref ReadOnlyMemory<byte> item, out JsonSlice device)
    {
        List<RejectedItem>? rejected = null;
        if (Check(context, ref item, 0, ref rejected, out device, out _) is not null) return false;
        if (context.Plan.LocalTimeSlots.Length > 0) ConvertTimes(context.Plan, context.Clock, ref item, ref device);
        return true;
    }

    private static void ConvertTimes(WindowPlan plan, LocalClock clock, ref ReadOnlyMemory<byte> item, ref JsonSlice device)
    {
        item = LocalTimes.Convert(plan, clock, item);
        if (!device.IsPresent) return;
        var found = JsonSlice.Buffer(stackalloc JsonSlice[64], plan.Locator.SlotCount);
        plan.Locator.TryLocate(item.Span, found);
        device = found[plan.DeviceSlot];
    }

    /// <summary>Checks one item, and falls back to lenient parsing.</summary>
    /// <param name="item">Replaced if invalid list elements are removed, or if lenient parsing normalizes the item.</param>
    /// <param name="rejected">Receives the removed elements.</param>
    /// <param name="device">The position of the device code, if the topic has devices.</param>
    /// <param name="time">The item's event time, or null if it has none.</param>
    public static Rejection? Check(
        WindowContext context, ref ReadOnlyMemory<byte> item, int index, ref List<RejectedItem>? rejected, out JsonSlice device,
        out ParsedTime? time)
    {
        var written = item;
        var before = rejected?.Count ?? 0;
        var reason = CheckStrict(context, ref item, index, ref rejected, out device, out time);
        if (reason is null && (rejected?.Count ?? 0) == before && !MayHoldText(context.Plan, written.Span)) return null;
        if (LenientReader.Read(written, context.Plan.Schema) is not { } normalized || normalized.Equals(written)) return reason;
        rejected?.RemoveRange(before, rejected.Count - before);
        item = normalized;
        return CheckStrict(context, ref item, index, ref rejected, out device, out time);
    }

    /// <summary>
    /// Returns true if a nested object may have been sent as a JSON string. The strict check would accept such an item with the nested
    /// fields absent.
    /// </summary>
    private static bool MayHoldText(WindowPlan plan, ReadOnlySpan<byte> item) => plan.HasNestedFields && item.IndexOf("\"{"u8) >= 0;

    /// <summary>Checks one item as written, without lenient parsing.</summary>
    [SkipLocalsInit]
    public static Rejection? CheckStrict(
        WindowContext context, ref ReadOnlyMemory<byte> item, int index, ref List<RejectedItem>? rejected, out JsonSlice device,
        out ParsedTime? time)
    {
        device = default;
        time = null;
        var plan = context.Plan;
        var shape = plan.Topic.Shape;
        var kind = Kind(item.Span);
        if (shape == ShapeKind.Columns && plan.ColumnsSlot < 0)
        {
            // The item itself is the list.
            if (kind != JsonTokenType.StartArray) return WindowPlan.WrongType("The item", kind, FieldType.List);
            return CheckElements(plan, ref item, new JsonSlice(0, item.Length, kind), index, ref rejected);
        }

        if (kind != JsonTokenType.StartObject) return JsonFaults.ItemNotObject(kind);
        if (plan.TimeSlot < 0 && !plan.ChecksFields
            && shape is not (ShapeKind.Columns or ShapeKind.Aligned or ShapeKind.Tariff or ShapeKind.Devices))
            return null;

        var found = JsonSlice.Buffer(stackalloc JsonSlice[64], plan.Locator.SlotCount);
        var json = item.Span;
        if (!context.TryLocate(json, found)) return NotJson;
        if (shape == ShapeKind.Devices && CheckDevice(plan, json, device = found[plan.DeviceSlot]) is { } badDevice) return badDevice;
        if (plan.TimeSlot >= 0 && ReadTime(json, found[plan.TimeSlot], out time) is { } badTime) return badTime;
        if (shape == ShapeKind.Aligned && CheckAligned(plan, json, found) is { } notAligned) return notAligned;
        if (shape == ShapeKind.Tariff && plan.CheckTariff(found) is { } empty) return empty;
        if (shape == ShapeKind.Columns)
        {
            var list = found[plan.ColumnsSlot];
            if (list.Kind != JsonTokenType.StartArray)
                return WindowPlan.WrongType(plan.Topic.ColumnsField!, list.Kind, FieldType.List, list.Of(json));
            return CheckElements(plan, ref item, list, index, ref rejected);
        }

        return context.CheckFields(json, found);
    }

    private static Rejection? CheckDevice(WindowPlan plan, ReadOnlySpan<byte> json, JsonSlice device) =>
        !device.IsPresent ? new Rejection("no-device", $"The item has no device field {plan.Topic.DeviceField}.")
        : StationIds.Read(device.Of(json), device.Kind, out _) is { } problem
        ? new Rejection("invalid-device", $"{plan.Topic.DeviceField}: {problem}")
        : null;

    public static readonly Rejection NotJson = new("not-json", "The item is not valid JSON.");

    private static readonly Rejection WithoutZone = new(
        "bad-time", $"The item's time has no offset, and the pipeline has no time zone. {TimeZoneNeeds.Remedy}, and replay the dead letter.");

    /// <summary>Reads an item's event time. A placeholder for "no time" yields null. Any other value must be a valid timestamp.</summary>
    public static Rejection? ReadTime(ReadOnlySpan<byte> json, JsonSlice slice, out ParsedTime? time)
    {
        time = null;
        if (!slice.HasValue) return null;
        var written = slice.Of(json);
        if (EventTime.TryRead(written, out var read)) time = read;
        else if (!EventTime.IsNone(written)) return BadTime(written);
        return null;
    }

    public static Rejection BadTime(ReadOnlySpan<byte> written) =>
        new("bad-time", $"{JsonText.Display(written)} is not a valid timestamp or is ambiguous. Use {EventTime.Form}.");

    public static JsonTokenType Kind(ReadOnlySpan<byte> json)
    {
        json = json.TrimStart(" \t\r\n"u8);
        return json.IsEmpty ? JsonTokenType.None : JsonScanner.Kind(json[0]);
    }

    private static Rejection? CheckAligned(WindowPlan plan, ReadOnlySpan<byte> json, ReadOnlySpan<JsonSlice> found)
    {
        var aligned = plan.Topic.Aligned!;
        var keys = found[plan.KeysSlot];
        if (keys.HasValue && keys.Kind != JsonTokenType.StartArray)
            return WindowPlan.WrongType(aligned.Keys, keys.Kind, FieldType.List, keys.Of(json));
        var keyCount = 0;
        if (keys.HasValue)
        {
            var table = new KeyTable();
            foreach (var key in JsonList.Elements(keys.Of(json)))
            {
                keyCount++;
                if (table.IdOf(key.Of(keys.Of(json)), key.Kind) < 0)
                    return new Rejection("wrong-type",
                        $"The list {aligned.Keys} contains {JsonText.KindName(key.Kind)}, but keys must be strings or integers of at most 256 bytes.");
            }
        }

        foreach (var series in plan.Series)
        {
            var list = found[series.Slot];
            if (!list.HasValue) continue;
            if (list.Kind != JsonTokenType.StartArray) return WindowPlan.WrongType(series.Source, list.Kind, FieldType.List, list.Of(json));
            var length = JsonList.Count(list.Of(json));
            if (length != keyCount) return WrongLength(series.Source, length, keyCount);
        }

        return plan.CheckHasValues(found, keyCount);
    }

    public static Rejection WrongLength(string field, int found, int expected) =>
        new("wrong-type", $"The list {field} has length {found}, but length {expected} is expected (one value per key).");

    /// <summary>Rejects invalid list elements individually and removes them from the item.</summary>
    private static Rejection? CheckElements(
        WindowPlan plan, ref ReadOnlyMemory<byte> item, JsonSlice list, int index, ref List<RejectedItem>? rejected)
    {
        List<JsonSlice> elements;
        try
        {
            elements = JsonList.Elements(list.Of(item.Span));
        }
        catch (JsonException)
        {
            return NotJson;
        }

        var found = new JsonSlice[plan.Elements.SlotCount];
        List<JsonSlice>? kept = null;
        var rejectedBefore = rejected?.Count ?? 0;
        bool? isDayFirst = null;
        var hasLooked = false;
        for (var i = 0; i < elements.Count; i++)
        {
            var element = elements[i].Of(list.Of(item));
            var wrong = CheckElement(plan, element.Span, elements[i].Kind, found, isDayFirst);
            if (wrong?.Code == "bad-time" && !hasLooked)
            {
                isDayFirst = EventTime.IsDayFirst(TimesOf(plan, list.Of(item), elements));
                hasLooked = true;
                wrong = CheckElement(plan, element.Span, elements[i].Kind, found, isDayFirst);
            }

            if (wrong is not { } reason)
            {
                kept?.Add(elements[i]);
                continue;
            }

            if (rejected?.Count - rejectedBefore == RecordLimits.ItemsMax)
            {
                rejected!.RemoveRange(rejectedBefore, RecordLimits.ItemsMax);
                return RecordLimits.TooManyItems;
            }
            kept ??= elements[..i];
            (rejected ??= []).Add(new RejectedItem(index, reason, element, RejectedForm.Element));
        }

        if (kept is null) return null;
        if (kept.Count == 0)
        {
            // If all elements are invalid, one dead letter for the whole item is enough.
            var reason = rejected![^1].Reason;
            rejected.RemoveRange(rejectedBefore, rejected.Count - rejectedBefore);
            return reason with { Detail = "No element of the list is valid. Last error: " + reason.Detail };
        }

        var json = new JsonBuilder(item.Length).StartList();
        foreach (var element in kept) json.Value(element.Of(list.Of(item.Span)));
        item = (byte[])[.. item.Span[..list.Start], .. json.EndList().ToArray(), .. item.Span[(list.Start + list.Length)..]];
        return null;
    }

    /// <summary>Returns the values of all time fields in the elements of a columns list.</summary>
    public static IEnumerable<byte[]> TimesOf(WindowPlan plan, ReadOnlyMemory<byte> list, List<JsonSlice> elements)
    {
        var found = new JsonSlice[plan.Elements.SlotCount];
        foreach (var slice in elements)
        {
            var element = slice.Of(list);
            if (!plan.Elements.TryLocate(element.Span, found)) continue;
            foreach (var field in plan.Fields)
                if (field.Type is FieldType.Time or FieldType.LocalTime && found[field.Slot].HasValue)
                    yield return found[field.Slot].Of(element.Span).ToArray();
        }
    }

    private static Rejection? CheckElement(
        WindowPlan plan, ReadOnlySpan<byte> element, JsonTokenType kind, Span<JsonSlice> found, bool? isDayFirst)
    {
        if (kind != JsonTokenType.StartObject)
            return new Rejection("item-not-object", $"The element is {JsonText.KindName(kind)}, but an object is expected.");
        if (!plan.Elements.TryLocate(element, found, out var repeat)) return NotJson;
        if (repeat is not null && RepeatedFields.FindConflict(element.ToArray(), plan.ReadsElementField) is { } conflict) return conflict;
        return plan.ChecksFields ? plan.CheckFields(element, found, isDayFirst) : null;
    }
}
