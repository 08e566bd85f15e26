using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Records.Lenient;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Windows.Grids;
using Analytics.Actors.Core.Windows.Validation;

namespace Analytics.Actors.Core.Windows;

/// <summary>A selected field, compiled for shaping. Slots refer to the locator of the window plan.</summary>
/// <param name="QuotedName">The field's name in the module input, as a quoted JSON string.</param>
/// <param name="Slot">The slot of the source field, or of the list that a computed field indexes.</param>
/// <param name="Default">The JSON value for an absent field, or null if there is no default.</param>
internal sealed record FieldPlan(
    string Name, byte[] QuotedName, string Source, int Slot, bool IsIndex, byte[]? Default, FieldType Type, NumberRules? Numbers);

/// <summary>
/// The fields that a topic's windows read from an item, and the checks on them. The plan is compiled once per configuration and shared by
/// the windows of all stations.
/// </summary>
internal sealed class WindowPlan
{
    private static readonly ConditionalWeakTable<TopicConfiguration, WindowPlan> Plans = new();

    private readonly (string Path, int Slot)[] parents;
    private ValueSchema? schema;

    private WindowPlan(TopicConfiguration topic)
    {
        Topic = topic;
        var paths = new List<string>();
        var time = Add(paths, topic.TimeField);
        var device = Add(paths, topic.DeviceField);
        var isColumns = topic.Shape == ShapeKind.Columns;
        var columns = isColumns ? Add(paths, topic.ColumnsField) : -1;
        var fieldPaths = isColumns ? [] : paths;
        var fields = topic.Fields.Select(field => (Field: field, Path: Add(fieldPaths, field.IndexOf ?? field.Source))).ToList();
        var positions = Enumerable.Range(1, topic.Tariff?.Count ?? 0)
            .Select(number => Add(paths, topic.Tariff!.Prefix + number.ToString(System.Globalization.CultureInfo.InvariantCulture)))
            .ToList();
        var (from, until) = (Add(paths, topic.Tariff?.From), Add(paths, topic.Tariff?.Until));
        var keysPath = topic.Shape switch { ShapeKind.Grid => topic.Grid?.Keys, ShapeKind.Aligned => topic.Aligned?.Keys, _ => null };
        var keys = Add(paths, keysPath);
        var keyParts = (topic.Shape == ShapeKind.Grid ? topic.Grid?.KeyParts ?? [] : []).Select(path => Add(paths, path)).ToList();
        var series =
            (topic.Shape switch { ShapeKind.Grid => topic.Grid?.KeyedSeries, ShapeKind.Aligned => topic.Aligned?.Series, _ => null } ?? [])
            .Select(field => (Field: field, Path: Add(paths, field.Source))).ToList();
        var rowSeries = (topic.Shape == ShapeKind.Grid ? topic.Grid?.RowSeries ?? [] : [])
            .Select(field => (Field: field, Path: Add(paths, field.Source))).ToList();

        // The parent objects of keys and series. A parent of another type is an error and must not be treated as absent fields.
        var parentPaths = series.Concat(rowSeries).Select(pair => pair.Field.Source).Append(keysPath ?? "").SelectMany(ParentsOf)
            .Distinct().ToList();
        var parentsFrom = paths.Count;
        paths.AddRange(parentPaths);

        Locator = new FieldLocator(paths);
        Elements = isColumns ? new FieldLocator(fieldPaths) : Locator;
        TimeSlot = SlotOf(Locator, time);
        DeviceSlot = SlotOf(Locator, device);
        (FromSlot, UntilSlot) = (SlotOf(Locator, from), SlotOf(Locator, until));
        ColumnsSlot = SlotOf(Locator, columns);
        KeysSlot = SlotOf(Locator, keys);
        KeyPartSlots = [.. keyParts.Select(path => SlotOf(Locator, path))];
        Fields = fields.Select(pair => Plan(Elements, pair.Field, pair.Path)).ToArray();
        TariffSlots = positions.Select(path => Locator.Slots[path]).ToArray();
        var prefix = topic.Tariff?.Prefix ?? "";
        TariffPrefix = Encoding.UTF8.GetBytes(prefix[(prefix.LastIndexOf('.') + 1)..]);
        TariffParent = prefix.LastIndexOf('.') is > 0 and var dot ? new FieldLocator([prefix[..dot]]) : null;
        Series = series.Select(pair => Plan(Locator, pair.Field, pair.Path)).ToArray();
        RowSeries = rowSeries.Select(pair => Plan(Locator, pair.Field, pair.Path)).ToArray();
        Hints = new SeriesHints([.. Series, .. RowSeries]);
        HasNumberRules = Series.Concat(RowSeries).Any(series => series.Numbers is not null);
        HasCapacity = topic.ShapeField is null && Fields.Any(field => field.Name == Capacity);
        ListsToCompare = Fields.Any(field => field.IsIndex);
        ProjectedFields = topic.Shape == ShapeKind.Fields && !Fields.Any(field => field.Source.Contains('.', StringComparison.Ordinal))
            ? [.. Fields.DistinctBy(field => field.Slot).Select(field => (JsonBuilder.Quote(field.Source), field.Slot))] : [];
        ChecksFields = Fields.Any(field => field.Type != FieldType.Any || field.IsIndex || field.Numbers is not null);
        LocalTimeSlots = [.. Fields.Where(field => field.Type == FieldType.LocalTime).Select(field => field.Slot).Distinct()];
        parents = [.. parentPaths.Select((path, place) => (path, Locator.Slots[parentsFrom + place]))];
        HasNestedFields = !isColumns && topic.Fields.Any(field => (field.IndexOf ?? field.Source).Contains('.'));
    }

    /// <summary>True if each item replaces the previous item, and the configuration gives absent fields no meaning.</summary>
    public bool ReplacesWholeItems => Topic is
    {
        Mode: UpdateMode.Append or UpdateMode.Device, Shape: ShapeKind.Fields or ShapeKind.Flat or ShapeKind.Devices,
        Window: 1, IsSpanContent: false, OutputOf: null, Absent: AbsentFields.Omit,
    };

    /// <summary>
    /// The most keys (guns) of a grid. Each key takes a cell per period and series, so one small record could otherwise allocate gigabytes.
    /// </summary>
    public int KeysMax => (int)Math.Max(1_000, 10_000_000 / ((long)Topic.Window * Math.Max(1, Series.Length)));

    /// <summary>The name of the field that holds a station's grid capacity, in kW.</summary>
    public const string Capacity = "gridCapacity";

    /// <summary>True if the topic's inputs have the field <see cref="Capacity"/>.</summary>
    public bool HasCapacity { get; }

    public TopicConfiguration Topic { get; }

    /// <summary>
    /// The field names of the last fragment. Concurrent writes are safe, because the arrays are immutable and any of them is a valid cache
    /// entry.
    /// </summary>
    public string[] LastNames { get; set; } = [];

    /// <summary>Like <see cref="LastNames"/>, for the fragments that have one list per field.</summary>
    public string[] LastListNames { get; set; } = [];

    /// <summary>Locates the fields of an item.</summary>
    public FieldLocator Locator { get; }

    /// <summary>Locates <see cref="Fields"/> in an item, or in an element of a columns list.</summary>
    public FieldLocator Elements { get; }
    public int TimeSlot { get; }
    public int DeviceSlot { get; }

    /// <summary>The slot of the start of a tariff's validity period.</summary>
    public int FromSlot { get; }
    public int UntilSlot { get; }
    public int ColumnsSlot { get; }
    public int KeysSlot { get; }

    /// <summary>The slots of the fields that are prefixed to each key.</summary>
    public int[] KeyPartSlots { get; }
    public FieldPlan[] Fields { get; }

    /// <summary>The slots of the numbered tariff fields (feeNo1, feeNo2, ...).</summary>
    public int[] TariffSlots { get; }

    /// <summary>
    /// The name of the numbered fields without the number. The next property locates the object that holds them, and is null for the item
    /// itself.
    /// </summary>
    public byte[] TariffPrefix { get; }
    public FieldLocator? TariffParent { get; }

    /// <summary>The keyed series, which are lists with one value per key.</summary>
    public FieldPlan[] Series { get; }
    public FieldPlan[] RowSeries { get; }

    public SeriesHints Hints { get; }

    /// <summary>True if any series has rules that adjust or discard numbers.</summary>
    public bool HasNumberRules { get; }

    /// <summary>True if a field is a computed index. All lists of a payload must then have the same length.</summary>
    public bool ListsToCompare { get; }
    public bool ChecksFields { get; }

    /// <summary>The slots in <see cref="Elements"/> of the fields with the type <c>localTime</c>.</summary>
    public int[] LocalTimeSlots { get; }

    /// <summary>
    /// The name and slot of each selected field, if an item can be reduced to these fields. Empty if the whole item is needed.
    /// </summary>
    public (byte[] QuotedName, int Slot)[] ProjectedFields { get; }

    /// <summary>True if a field is inside a nested object, which may have been sent as a JSON string.</summary>
    public bool HasNestedFields { get; }

    /// <summary>The schema of an item, for lenient parsing.</summary>
    public ValueSchema Schema => schema ??= SchemaOf(Topic);

    public static WindowPlan For(TopicConfiguration topic) => Plans.GetValue(topic, static topic => new WindowPlan(topic));

    /// <summary>Returns true if the topic reads this field from the elements of its columns list.</summary>
    public bool ReadsElementField(string name) =>
        Fields.Length == 0
            || Fields.Select(field => ReadFields.FirstName(field.Source)).Contains(name.Trim(), StringComparer.OrdinalIgnoreCase);

    /// <summary>For the shape <c>columns</c>, returns the part of the item that holds the list of objects.</summary>
    public ReadOnlyMemory<byte> ColumnsOf(ReadOnlyMemory<byte> item)
    {
        if (ColumnsSlot < 0) return item;
        var found = new JsonSlice[Locator.SlotCount];
        if (!Locator.TryLocate(item.Span, found) || found[ColumnsSlot].Kind != JsonTokenType.StartArray)
            throw new ShapeException($"The field {Topic.ColumnsField} is not a list.");
        return found[ColumnsSlot].Of(item);
    }

    /// <summary>Checks the field types and the lengths of related lists. Returns null if the item is valid.</summary>
    /// <param name="isDayFirst">The date order that neighbouring dates imply. See <see cref="EventTime.IsDayFirst"/>.</param>
    public Rejection? CheckFields(ReadOnlySpan<byte> json, ReadOnlySpan<JsonSlice> found, bool? isDayFirst = null)
    {
        foreach (var field in Fields)
        {
            var slice = found[field.Slot];
            if (!slice.HasValue) continue;
            var expected = field.IsIndex ? FieldType.List : field.Type;
            if (!IsOfType(slice.Kind, expected)) return WrongType(field.Source, slice.Kind, expected, slice.Of(json));
            if (expected is not (FieldType.Time or FieldType.LocalTime) || ItemValidator.ReadTime(json, slice, out _) is not { } bad)
                continue;
            if (!EventTime.TryRead(slice.Of(json), isDayFirst, out _)) return bad with { Detail = $"{field.Source}: {bad.Detail}" };
        }

        return ListsToCompare ? CompareLists(json, found) : null;
    }

    /// <summary>
    /// Rejects an item that has none of its keys and series, because it would replace existing data with nothing. A single series may be
    /// absent. If the item has keys, nulls count as missing values.
    /// </summary>
    public Rejection? CheckHasValues(ReadOnlySpan<JsonSlice> found, int keyCount)
    {
        foreach (var (path, slot) in parents)
            if (found[slot].HasValue && found[slot].Kind != JsonTokenType.StartObject)
                return WrongType(path, found[slot].Kind, FieldType.Object);
        var isPresent = false;
        var hasValue = false;
        foreach (var series in Series.Concat(RowSeries))
        {
            Note(found[series.Slot]);
            // An absent field with a default counts as a value.
            if (Topic.Shape == ShapeKind.Grid && series.Default is not null && !found[series.Slot].IsPresent) return null;
        }

        var hasKeys = KeysSlot >= 0 && found[KeysSlot].HasValue;
        if (hasKeys ? isPresent || keyCount == 0 || Series.Length + RowSeries.Length == 0 : KeysSlot < 0 ? isPresent : hasValue)
            return null;
        return NoValues(hasKeys, Series.Concat(RowSeries).Select(series => series.Source));

        void Note(JsonSlice slice)
        {
            isPresent = isPresent || slice.IsPresent;
            hasValue = hasValue || slice.HasValue;
        }
    }

    /// <summary>Rejects a tariff item that has no position and no field other than the station id.</summary>
    public Rejection? CheckTariff(ReadOnlySpan<JsonSlice> found)
    {
        foreach (var slot in TariffSlots)
            if (found[slot].IsPresent) return null;
        foreach (var field in Fields)
            if (found[field.Slot].IsPresent && !Topic.StationPaths.Contains(field.Source)) return null;
        var positions = Topic.Tariff!.Count > 0 ? [Topic.Tariff.Prefix + "1"] : Array.Empty<string>();
        return NoValues(true, [.. positions, .. Fields.Select(field => field.Source).Except(Topic.StationPaths)]);
    }

    private Rejection NoValues(bool hasKeys, IEnumerable<string> fields) =>
        new("no-values", "The item has none of the expected fields: "
            + $"{string.Join(", ", (hasKeys || KeysSlot < 0 ? [] : new[] { Topic.Grid?.Keys ?? Topic.Aligned!.Keys }).Concat(fields))}.");

    /// <param name="value">The JSON value to show in the message, or empty to omit it.</param>
    public static Rejection WrongType(string field, JsonTokenType found, FieldType expected, ReadOnlySpan<byte> value = default) =>
        new("wrong-type",
            $"{field} is {JsonText.KindName(found)}, but {Name(expected)} is expected.{(value.IsEmpty ? "" : " Value: ")}{JsonText.Display(value)}");

    /// <summary>
    /// Like <see cref="WrongType"/>, for a series of a grid. A word, such as a status, gets the advice to declare a state.
    /// </summary>
    public static Rejection WrongSeriesType(string field, JsonTokenType found, FieldType expected, ReadOnlySpan<byte> value)
    {
        var rejection = WrongType(field, found, expected, value);
        var isWord = found == JsonTokenType.String && value.Length > 2 && char.IsAsciiLetter((char)value[1]);
        return isWord
            ? rejection with { Detail = $"{rejection.Detail}. If the series holds states, set \"kind\": \"state\" and \"in\" on it." }
            : rejection;
    }

    private Rejection? CompareLists(ReadOnlySpan<byte> json, ReadOnlySpan<JsonSlice> found)
    {
        var length = -1;
        var counted = -1;
        foreach (var field in Fields)
        {
            if (!field.IsIndex || !found[field.Slot].HasValue) continue;
            length = JsonList.Count(found[field.Slot].Of(json));
            counted = field.Slot;
            break;
        }

        if (length < 0) return null;
        foreach (var field in Fields)
        {
            var slice = found[field.Slot];
            if (slice.Kind != JsonTokenType.StartArray || field.Slot == counted
                || JsonList.Count(slice.Of(json)) is var count && count == length) continue;
            return new Rejection("wrong-type", $"The list {field.Source} has length {count}, but length {length} is expected.");
        }

        return null;
    }

    private static bool IsOfType(JsonTokenType kind, FieldType expected) => expected switch
    {
        FieldType.Text => kind == JsonTokenType.String,
        FieldType.Number => kind == JsonTokenType.Number,
        FieldType.Boolean => kind is JsonTokenType.True or JsonTokenType.False,
        FieldType.List => kind == JsonTokenType.StartArray,
        FieldType.Object => kind == JsonTokenType.StartObject,
        _ => true,
    };

    private static string Name(FieldType expected) => expected switch
    {
        FieldType.Text => "a string",
        FieldType.Number => "a number",
        FieldType.Boolean => "a boolean",
        FieldType.List => "a list",
        FieldType.Object => "an object",
        _ => "any value",
    };

    private static IEnumerable<string> ParentsOf(string path) =>
        path.Split('.') is var names ? Enumerable.Range(1, names.Length - 1).Select(count => string.Join('.', names.Take(count))) : [];

    private static ValueSchema SchemaOf(TopicConfiguration topic)
    {
        var item = new ValueSchema(FieldType.Object);
        foreach (var path in topic.StationPaths.Append(topic.TimeField).Append(topic.DeviceField)) item.Add(path, FieldType.Any);
        for (var number = 1; number <= topic.Tariff?.Count; number++)
            item.Add(topic.Tariff.Prefix + number.ToString(System.Globalization.CultureInfo.InvariantCulture), FieldType.Any);
        var fields = item;
        if (topic.Shape == ShapeKind.Columns)
        {
            var list = topic.ColumnsField is null ? item = new ValueSchema(FieldType.List) : item.Add(topic.ColumnsField, FieldType.List);
            list.Element = fields = new ValueSchema(FieldType.Object);
        }

        foreach (var field in topic.Fields) fields.Add(field.IndexOf ?? field.Source, field.IndexOf is null ? field.Type : FieldType.List);
        if (topic.Shape == ShapeKind.Grid && topic.Grid is { } grid)
        {
            item.Add(grid.Keys, FieldType.List, FieldType.Text);
            foreach (var part in grid.KeyParts) item.Add(part, FieldType.Any);
            foreach (var series in grid.KeyedSeries) item.Add(series.Source, FieldType.List, FieldType.Number);
            foreach (var series in grid.RowSeries) item.Add(series.Source, FieldType.Number);
        }

        if (topic.Shape == ShapeKind.Aligned && topic.Aligned is { } aligned)
        {
            item.Add(aligned.Keys, FieldType.List, FieldType.Text);
            foreach (var series in aligned.Series) item.Add(series.Source, FieldType.List);
        }

        return item;
    }

    private static FieldPlan Plan(FieldLocator locator, FieldSelection field, int path) => new(
        field.Name, JsonBuilder.Quote(field.Name), field.IndexOf ?? field.Source, locator.Slots[path], field.IndexOf is not null,
        field.Default is null ? null : Encoding.UTF8.GetBytes(field.Default), field.Type,
        field.Numbers);

    private static int Add(List<string> paths, string? path)
    {
        if (path is null) return -1;
        paths.Add(path);
        return paths.Count - 1;
    }

    private static int SlotOf(FieldLocator locator, int path) => path < 0 ? -1 : locator.Slots[path];
}
