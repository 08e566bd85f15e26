using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Windows.Validation;
using Analytics.Actors.Core.Windows.Values;

namespace Analytics.Actors.Core.Windows.Shaping;

/// <summary>
/// Builds the shapes that select payload fields: <c>fields</c> (one list per field if the window holds several entries), <c>tariff</c> with
/// its numbered fields, and <c>flat</c>. The values of a single entry are slices of its bytes.
/// </summary>
internal static class FieldsShape
{
    // Enough for a tariff with 48 positions and its other fields.
    private const int SlotsOnStack = 80;

    /// <summary>Returns the selected fields of all entries.</summary>
    public static InputFragment? Shape(WindowPlan plan, ReadOnlySpan<Entry> entries)
    {
        var topic = plan.Topic;
        // An event-time window has lists too, because it can hold many entries.
        if (topic.Window == 1 && entries.Length == 1) return ShapeOne(plan, entries[0].Item);
        var columns = new ListColumns(plan);
        foreach (ref readonly var entry in entries) columns.Add(entry.TimeMs, entry.Item);
        return columns.ToFragment();
    }

    /// <summary>Returns the selected fields of one entry, which are not lists.</summary>
    public static JsonFragment? ShapeOne(WindowPlan plan, ReadOnlyMemory<byte> item)
    {
        if (plan.Fields.Length == 0) return ShapeFlat(plan, item);
        var builder = new FragmentBuilder(plan, plan.Fields.Length);
        AddFields(plan, item, Locate(plan, item, stackalloc JsonSlice[SlotsOnStack]), ref builder);
        return builder.ToFragment();
    }

    /// <summary>Returns all fields of one entry.</summary>
    public static JsonFragment? ShapeFlat(WindowPlan plan, ReadOnlyMemory<byte> item)
    {
        if (JsonFragment.TryParseKnown(item, plan.LastNames) is { } known) return known;
        if (!JsonFragment.TryParse(item, out var fragment)) throw new ShapeException("The entry is not valid JSON.");
        plan.LastNames = fragment.NameArray;
        return fragment.Names.Count == 0 ? null : fragment;
    }

    /// <summary>Returns the selected fields of the newest entry, with its numbered fields as one list.</summary>
    public static InputFragment? ShapeTariff(WindowPlan plan, ReadOnlyMemory<byte> item)
    {
        var tariff = plan.Topic.Tariff!;
        var found = Locate(plan, item, stackalloc JsonSlice[SlotsOnStack]);
        var builder = new FragmentBuilder(plan, plan.Fields.Length + 1);
        AddFields(plan, item, found, ref builder);
        var hasPositions = false;
        foreach (var slot in plan.TariffSlots) hasPositions |= found[slot].IsPresent;
        // A payload without any tariff field contributes nothing. If only some positions are present, the others become null.
        if (!hasPositions && builder.Count == 0) return null;
        if (tariff.Count == 0) return builder.ToFragment();
        if (TariffPositions.Of(plan, item.Span) is { IsWholeDay: true, Highest: var count } && count != tariff.Count)
        {
            builder.Add(tariff.Name, TariffPositions.List(plan, item.Span, count));
            return builder.ToFragment();
        }

        var positions = new JsonBuilder(plan.TariffSlots.Length * 8).StartList();
        foreach (var slot in plan.TariffSlots) positions.Value(found[slot].IsPresent ? found[slot].Of(item.Span) : JsonText.Null);
        builder.Add(tariff.Name, positions.EndList().ToArray());
        return builder.ToFragment();
    }

    /// <summary>Writes the selected fields of a payload as one object.</summary>
    public static void WriteObject(WindowPlan plan, ReadOnlyMemory<byte> item, JsonBuilder json)
    {
        var found = Locate(plan, item, stackalloc JsonSlice[SlotsOnStack]);
        json.StartObject();
        foreach (var field in plan.Fields)
        {
            var value = Value(plan.Topic, field, item, found);
            if (!value.IsEmpty) json.Name(field.QuotedName).Value(value.Span);
        }

        json.EndObject();
    }

    private static void AddFields(WindowPlan plan, ReadOnlyMemory<byte> item, Span<JsonSlice> found, ref FragmentBuilder builder)
    {
        foreach (var field in plan.Fields)
        {
            var value = Value(plan.Topic, field, item, found);
            if (!value.IsEmpty) builder.Add(field.Name, value);
        }
    }

    /// <summary>Returns the JSON of a selected field, or empty memory if the item lacks it.</summary>
    public static ReadOnlyMemory<byte> Value(TopicConfiguration topic, FieldPlan field, ReadOnlyMemory<byte> item, Span<JsonSlice> found)
    {
        var slice = found[field.Slot];
        if (slice.IsPresent && !field.IsIndex) return field.Numbers is null ? slice.Of(item) : ApplyRules(field.Numbers, slice.Of(item));
        if (slice.Kind == System.Text.Json.JsonTokenType.StartArray) return Index(JsonList.Count(slice.Of(item.Span)));
        if (field.Default is not null) return field.Default;
        return topic.Absent == AbsentFields.Null ? JsonText.Null : default(ReadOnlyMemory<byte>);
    }

    // Applies the field's number rules to a number, or to each number of a list.
    private static ReadOnlyMemory<byte> ApplyRules(NumberRules rules, ReadOnlyMemory<byte> value)
    {
        if (ItemValidator.Kind(value.Span) == System.Text.Json.JsonTokenType.StartArray)
        {
            var list = new JsonBuilder(value.Length).StartList();
            foreach (var element in JsonList.Elements(value.Span)) list.Value(ApplyRules(rules, element.Of(value)).Span);
            return list.EndList().ToArray();
        }

        if (ItemValidator.Kind(value.Span) != System.Text.Json.JsonTokenType.Number) return value;
        var number = JsonText.ReadNumber(value.Span, out _);
        var adjusted = 0.0;
        adjusted = rules.Apply(number, out _);
        if (adjusted == number) return value;
        if (!double.IsFinite(adjusted)) return JsonText.Null;
        Span<byte> text = stackalloc byte[32];
        return text[..JsonText.FormatNumber(adjusted, text)].ToArray();
    }

    private static byte[] Index(int count)
    {
        var json = new JsonBuilder(count * 4 + 2).StartList();
        for (var i = 0; i < count; i++) json.Number(i);
        return json.EndList().ToArray();
    }

    /// <summary>Returns the positions of the plan's fields. They are stored in the buffer if it is large enough.</summary>
    public static Span<JsonSlice> Locate(WindowPlan plan, ReadOnlyMemory<byte> item, Span<JsonSlice> buffer)
    {
        var found = JsonSlice.Buffer(buffer, plan.Locator.SlotCount);
        return plan.Locator.TryLocate(item.Span, found) ? found : throw new ShapeException("The entry is not valid JSON.");
    }
}
