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
        // A module that is called for an event-time window always receives lists, even for a single entry.
        var isList = (topic.Pad && topic.Window > 1) || topic.IsSpanContent;
        if (plan.Fields.Length == 0)
        {
            if (entries.Length == 1 && !isList) return ShapeFlat(plan, entries[0].Item);
            return ShapeAllFields(plan, entries);
        }

        return entries.Length == 1 && !isList ? ShapeOne(plan, entries[0].Item) : ShapeLists(plan, entries);
    }

    /// <summary>Returns all fields of one entry.</summary>
    public static InputFragment? ShapeFlat(WindowPlan plan, ReadOnlyMemory<byte> item)
    {
        if (JsonFragment.TryParseKnown(item, plan.LastNames) is { } known) return known;
        if (!JsonFragment.TryParse(item, out var fragment)) throw new ShapeException("The entry is not valid JSON.");
        plan.LastNames = [.. fragment.Names];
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

    private static InputFragment? ShapeOne(WindowPlan plan, ReadOnlyMemory<byte> item)
    {
        var builder = new FragmentBuilder(plan, plan.Fields.Length);
        AddFields(plan, item, Locate(plan, item, stackalloc JsonSlice[SlotsOnStack]), ref builder);
        return builder.ToFragment();
    }

    private static void AddFields(WindowPlan plan, ReadOnlyMemory<byte> item, Span<JsonSlice> found, ref FragmentBuilder builder)
    {
        foreach (var field in plan.Fields)
        {
            var value = Value(plan.Topic, field, item, found);
            if (!value.IsEmpty) builder.Add(field.Name, value);
        }
    }

    private static InputFragment? ShapeLists(WindowPlan plan, ReadOnlySpan<Entry> entries)
    {
        var columns = new ReadOnlyMemory<byte>[plan.Fields.Length][];
        for (var field = 0; field < columns.Length; field++) columns[field] = new ReadOnlyMemory<byte>[entries.Length];
        var found = new JsonSlice[plan.Locator.SlotCount];
        for (var i = 0; i < entries.Length; i++)
        {
            Locate(plan, entries[i].Item, found);
            for (var field = 0; field < columns.Length; field++)
                columns[field][i] = Value(plan.Topic, plan.Fields[field], entries[i].Item, found);
        }

        var times = Times(entries);
        var builder = new FragmentBuilder(plan, columns.Length);
        for (var field = 0; field < columns.Length; field++)
        {
            if (Array.TrueForAll(columns[field], value => value.IsEmpty)) continue;
            builder.Add(plan.Fields[field].Name, List(plan.Topic, columns[field], times));
        }

        return WithPadding(plan.Topic, builder.ToFragment(), entries.Length);
    }

    private static InputFragment? ShapeAllFields(WindowPlan plan, ReadOnlySpan<Entry> entries)
    {
        var columns = new Dictionary<string, ReadOnlyMemory<byte>[]>(StringComparer.Ordinal);
        var names = new List<string>();
        for (var i = 0; i < entries.Length; i++)
        {
            if (ShapeFlat(plan, entries[i].Item) is not { } fragment) continue;
            foreach (var name in fragment.Names)
            {
                if (!columns.TryGetValue(name, out var column))
                {
                    columns[name] = column = new ReadOnlyMemory<byte>[entries.Length];
                    names.Add(name);
                }

                column[i] = fragment.GetJson(name);
            }
        }

        var times = Times(entries);
        var builder = new FragmentBuilder(plan, names.Count);
        foreach (var name in names) builder.Add(name, List(plan.Topic, columns[name], times));
        return WithPadding(plan.Topic, builder.ToFragment(), entries.Length);
    }

    private static InputFragment? WithPadding(TopicConfiguration topic, JsonFragment? lists, int entries) =>
        lists is not null && topic.Pad ? new FilledFragment(lists, Math.Max(0, topic.Window - entries)) : lists;

    /// <summary>Returns the entry times, or an empty array if they are not ascending. The entries then count as evenly spaced.</summary>
    private static long[] Times(ReadOnlySpan<Entry> entries)
    {
        var times = new long[entries.Length];
        for (var i = 0; i < times.Length; i++)
        {
            times[i] = entries[i].TimeMs;
            if (i > 0 && times[i] <= times[i - 1]) return [];
        }

        return times;
    }

    private static byte[] List(TopicConfiguration topic, ReadOnlyMemory<byte>[] values, long[] times)
    {
        if (topic.Pad) values = Fill.Pad(values, times, topic.Window, topic.Fill);
        else Fill.Values(values, times, topic.Fill);
        var json = new JsonBuilder().StartList();
        foreach (var value in values) json.Value(value.Span);
        return json.EndList().ToArray();
    }

    private static ReadOnlyMemory<byte> Value(TopicConfiguration topic, FieldPlan field, ReadOnlyMemory<byte> item, Span<JsonSlice> found)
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

    // Returns the positions of the plan's fields. They are stored in the buffer if it is large enough.
    private static Span<JsonSlice> Locate(WindowPlan plan, ReadOnlyMemory<byte> item, Span<JsonSlice> buffer)
    {
        var found = JsonSlice.Buffer(buffer, plan.Locator.SlotCount);
        return plan.Locator.TryLocate(item.Span, found) ? found : throw new ShapeException("The entry is not valid JSON.");
    }
}
