using System.Text.Json;
using Analytics.Actors.Core.Configuration;

namespace Analytics.Actors.Core.Pipeline;

/// <summary>The options that a field list supports in addition to names. They depend on the shape.</summary>
[Flags]
internal enum FieldFeatures
{
    None = 0,
    Default = 1,
    Computed = 2,
    Type = 4,

    /// <summary>The fields hold only numbers, and a default must be a number.</summary>
    Numbers = 8,
}

/// <summary>
/// Reads the list of payload fields that a shape selects. Each entry is a path, or an object that selects a field and can rename it or give
/// it a default.
/// </summary>
internal static class FieldReader
{
    private const string Form =
        "a field path, or { \"from\": PATH, \"as\": NAME, \"type\": KIND, \"default\": VALUE, \"min\": NUMBER, \"max\": NUMBER, "
            + "\"none\": NUMBER, \"scale\": NUMBER } or { \"indexOf\": PATH, \"as\": NAME }";

    /// <summary>
    /// Returns true if a topic of this shape has a <c>fields</c> list. Other shapes declare their series or keep all fields.
    /// </summary>
    public static bool Selects(ShapeKind shape) =>
        shape is ShapeKind.Fields or ShapeKind.Columns or ShapeKind.Devices or ShapeKind.Tariff or ShapeKind.Orders;

    /// <summary>Reads the topic's key <c>fields</c>.</summary>
    public static IReadOnlyList<FieldSelection> ReadSelected(ConfigurationObject topic, ShapeKind shape)
    {
        topic.Forbid("fields", !Selects(shape), shape is ShapeKind.Grid or ShapeKind.Aligned
            ? "is not allowed with this shape. Declare the series inside \"shape\""
            : "is not allowed with this shape, which keeps all fields. Use shape \"fields\" to select fields");
        if (!topic.Has("fields") && shape == ShapeKind.Columns)
            topic.ReportMissing("fields", "is required for shape \"columns\". List the fields that become columns");
        return Selects(shape) && topic.Find("fields") is { } value
            ? ReadList(value,
                FieldFeatures.Default | FieldFeatures.Type | (shape == ShapeKind.Columns ? FieldFeatures.None : FieldFeatures.Computed))
            : [];
    }

    /// <summary>Reads a list of fields, whose names must be distinct.</summary>
    public static List<FieldSelection> ReadList(ConfigurationValue value, FieldFeatures features)
    {
        var fields = new List<FieldSelection>();
        HashSet<string> names = [];
        // A window stores the converted time in place of the original, so it cannot provide both forms.
        Dictionary<string, bool> isLocalTimeBySource = new(StringComparer.OrdinalIgnoreCase);
        var entries = value.List("a list of fields");
        if (entries is { Count: 0 }) value.Reject("must contain at least one field");
        foreach (var entry in entries ?? [])
        {
            if (Read(entry, features) is not { } field) continue;
            var isLocalTime = field.Type == FieldType.LocalTime;
            isLocalTimeBySource.TryAdd(field.Source, isLocalTime);
            if (!names.Add(field.Name))
                entry.Reject($"the field name \"{field.Name}\" is used twice. Rename one field with \"as\"");
            else if (isLocalTimeBySource[field.Source] != isLocalTime)
                entry.Reject(
                    $"the field \"{field.Source}\" is selected both with and without \"type\": \"localTime\". Use the same type for both");
            else fields.Add(field);
        }

        return fields;
    }

    private static FieldSelection? Read(ConfigurationValue entry, FieldFeatures features)
    {
        switch (entry.Kind)
        {
            case JsonValueKind.String:
                return Path(entry) is { } path ? new FieldSelection(path, LastSegment(path)) : null;
            case JsonValueKind.Object:
                return Read(entry.Section()!, features);
            default:
                entry.Reject($"must be {Form}");
                return null;
        }
    }

    private static FieldSelection? Read(ConfigurationObject section, FieldFeatures features)
    {
        var from = section.Find("from") is { } source ? Path(source) : null;
        var name = section.Find("as")?.Text("the field name in the module input");
        var indexOf = section.Find("indexOf") is { } list ? Path(list) : null;
        var given = section.Find("default");
        var type = section.Find("type")?.Choice(
            ("any", FieldType.Any), ("text", FieldType.Text), ("number", FieldType.Number),
            ("boolean", FieldType.Boolean), ("list", FieldType.List), ("object", FieldType.Object),
            ("time", FieldType.Time), ("localTime", FieldType.LocalTime)) ?? FieldType.Any;
        var numbers = ReadNumbers(section);
        var sampling = SeriesSampling.Read(section, features.HasFlag(FieldFeatures.Numbers));
        var counter = sampling?.Kind == SeriesKind.Counter ? numbers : null;
        section.Forbid("scale", counter?.Scale < 0, "must be positive for a counter, because a counter only grows");
        section.Forbid("max", counter?.Max <= 0, "must be positive for a counter, because it is the highest plausible increase per hour");
        if (sampling?.Kind == SeriesKind.State)
            section.Forbid("default", given?.Kind is JsonValueKind.Object or JsonValueKind.Array, "must be a string, a number, true or false");
        else if (given is not null && features.HasFlag(FieldFeatures.Numbers) && given.Kind != JsonValueKind.Number)
            given.Reject("must be a number");
        section.Forbid("indexOf", !features.HasFlag(FieldFeatures.Computed), "this shape does not support computed fields");
        section.Forbid(
            "type", !features.HasFlag(FieldFeatures.Type), "is not allowed here, because the shape determines the type of its series");
        section.Forbid("type", features.HasFlag(FieldFeatures.Type) && section.Has("indexOf"),
            "is not allowed with \"indexOf\", because a computed field is always a list of numbers");
        section.Close();
        if (section.Has("from") == section.Has("indexOf"))
            section.ReportMissing("from", "exactly one of \"from\" and \"indexOf\" is required");
        if (section.Has("indexOf") && !section.Has("as"))
            section.ReportMissing("as", "is required with \"indexOf\" to name the computed field");
        if ((from ?? indexOf) is not { } path) return null;
        return new FieldSelection(path, name ?? LastSegment(path))
        {
            IndexOf = indexOf, Default = given is null ? null : Plain(given.Element), Type = type, Numbers = numbers, Sampling = sampling,
        };
    }

    private static NumberRules? ReadNumbers(ConfigurationObject section)
    {
        var min = Number("min");
        var max = Number("max");
        var scale = Number("scale");
        List<double> none = [];
        if (section.Find("none") is { } value)
            foreach (var entry in value.Kind == JsonValueKind.Array ? value.List("a list of numbers") ?? [] : [value])
            {
                if (entry.Kind == JsonValueKind.Number) none.Add(entry.Element.GetDouble());
                else entry.Reject("must be a number that represents a missing value, or a list of such numbers");
            }

        if (min > max) section.Find("max")!.Reject("must not be less than \"min\"");
        if (scale == 0) section.Find("scale")!.Reject("must not be 0");
        return min is null && max is null && scale is null && none.Count == 0 ? null : new NumberRules(min, max, none, scale ?? 1);

        double? Number(string key)
        {
            if (section.Find(key) is not { } number) return null;
            if (number.Kind == JsonValueKind.Number) return number.Element.GetDouble();
            number.Reject("must be a number");
            return null;
        }
    }

    // The raw text may contain comments, which are valid only in a configuration file.
    private static string Plain(JsonElement element) => JsonSerializer.Serialize(element, ReadableJson.Compact);

    /// <summary>Reads the value as a field path. If it is not a path, reports a problem and returns null.</summary>
    public static string? Path(ConfigurationValue value)
    {
        if (value.Text("a field path") is not { } path) return null;
        if (TopicReader.IsPath(path)) return path;
        value.Reject("must be a dot-separated field path without empty segments");
        return null;
    }

    /// <summary>Returns the last segment of a path, which is the field's default name in the input.</summary>
    public static string LastSegment(string path) => path[(path.LastIndexOf('.') + 1)..];
}
