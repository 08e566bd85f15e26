using System.Text.Json;
using Analytics.Actors.Core.Configuration;

namespace Analytics.Actors.Core.Pipeline;

/// <summary>The parsed value of a topic's key <c>shape</c>. Properties that do not apply to <see cref="Kind"/> are null.</summary>
internal sealed record Shape(ShapeKind Kind)
{
    public string? Field { get; init; }
    public GridConfiguration? Grid { get; init; }
    public AlignedConfiguration? Aligned { get; init; }
    public TariffConfiguration? Tariff { get; init; }
    public string? ColumnsField { get; init; }
}

/// <summary>
/// Reads a topic's key <c>shape</c>, which is either a kind ("fields", "flat") or an object with a kind and its options. Also checks that the kind is
/// compatible with the topic's mode.
/// </summary>
internal static class ShapeReader
{
    private const int TariffCountMax = 10_000;

    private const string NoColumnsMerge =
        "shape \"columns\" requires mode \"append\". It uses the whole list of the latest record, because list elements have no key to merge by. "
        + "If each record contains one element, set \"envelope\" to the name of the list and use shape \"fields\" with a \"window\"";

    private static readonly (string Name, ShapeKind Value)[] Kinds =
    [
        ("fields", ShapeKind.Fields), ("columns", ShapeKind.Columns), ("grid", ShapeKind.Grid), ("aligned", ShapeKind.Aligned),
        ("devices", ShapeKind.Devices), ("tariff", ShapeKind.Tariff), ("orders", ShapeKind.Orders), ("flat", ShapeKind.Flat),
    ];

    public static Shape Read(ConfigurationObject topic, UpdateMode mode, ShapeKind fallback)
    {
        var value = topic.Find("shape");
        var shape = value?.Kind switch
        {
            null => Fallback(mode, fallback),
            JsonValueKind.Object => ReadObject(value.Section()!, mode, fallback),
            _ => ReadName(value, mode, fallback),
        };
        if (value is null && !Fits(mode, fallback))
        {
            topic.ReportMissing("shape", $"mode \"{NameOf(mode)}\" requires {Example(KindOf(mode))}");
        }
        else if (value is not null && !Fits(mode, shape.Kind))
        {
            value.Reject(mode == UpdateMode.Merge && shape.Kind == ShapeKind.Columns ? NoColumnsMerge
                : Fits(mode, ShapeKind.Fields)
                ? $"shape \"{NameOf(shape.Kind)}\" requires mode \"{NameOf(ModesOf(shape.Kind)[0])}\""
                : $"mode \"{NameOf(mode)}\" requires {Example(KindOf(mode))}");
        }

        return shape;
    }

    private static Shape ReadName(ConfigurationValue value, UpdateMode mode, ShapeKind fallback)
    {
        if (value.Choice(Kinds) is not { } kind) return Fallback(mode, fallback);
        // If the mode does not fit, the caller reports that problem together with the correct declaration.
        if (kind is not (ShapeKind.Fields or ShapeKind.Flat) && Fits(mode, kind)) value.Reject($"this shape must be declared as an object: {Example(kind)}");
        return new Shape(kind);
    }

    private static Shape ReadObject(ConfigurationObject section, UpdateMode mode, ShapeKind fallback)
    {
        ShapeKind kind;
        if (section.Find("kind") is not { } kindValue)
        {
            section.ReportMissing("kind", $"must be {ConfigurationValue.Alternatives([.. Kinds.Select(k => k.Name)])}");
            return Fallback(mode, fallback);
        }

        if (kindValue.Choice(Kinds) is { } known) kind = known;
        // The kind is unknown, so the other keys cannot be validated.
        else return Fallback(mode, fallback);

        var field = section.Find("member")?.Text("the name of the module input field that contains the shape");
        section.Forbid("member", kind == ShapeKind.Flat, "does not apply to shape \"flat\"");
        if (kind is ShapeKind.Devices or ShapeKind.Orders && !section.Has("member"))
        {
            section.ReportMissing("member", $"is required for shape \"{NameOf(kind)}\". Name the module input field that contains the list");
        }

        var shape = new Shape(kind) { Field = field };
        shape = kind switch
        {
            ShapeKind.Grid => shape with { Grid = ReadGrid(section) },
            ShapeKind.Aligned => shape with { Aligned = ReadAligned(section) },
            ShapeKind.Tariff => shape with { Tariff = ReadTariff(section) },
            ShapeKind.Columns => shape with { ColumnsField = ReadRequired(section, "list", "the name of the field that contains the list of objects") },
            _ => shape,
        };
        section.Close();
        return shape;
    }

    private static GridConfiguration? ReadGrid(ConfigurationObject section)
    {
        var value = section.Find("keys");
        var paths = value?.Kind == JsonValueKind.Array ? [.. (value.List("a list of paths") ?? []).Select(FieldReader.Path)]
            : value is null ? [] : new[] { FieldReader.Path(value) };
        if (value is not null && paths.Length == 0) value.Reject("must contain at least one field");
        var keys = paths.LastOrDefault();
        var keysName = section.Find("keysName")?.Text("the name of the key list in the module input") ?? (keys is null ? null : FieldReader.LastSegment(keys));
        section.Forbid("keysName", !section.Has("keys"), "applies only to a grid with \"keys\"");
        var times = ReadRequired(section, "times", "the name of the list of period timestamps in the module input");
        var series = section.Find("series") is { } keyed ? FieldReader.ReadList(keyed, FieldFeatures.Numbers) : [];
        section.Forbid("series", !section.Has("keys"),
            "requires \"keys\", the path of the key list. For series with one value per row, use \"rowSeries\"");
        var rowSeries = section.Find("rowSeries") is { } single ? FieldReader.ReadList(single, FieldFeatures.Numbers) : [];
        if (!section.Has("series") && !section.Has("rowSeries"))
            section.ReportMissing("series", "a grid requires \"series\" (one value per key) or \"rowSeries\" (one value per row)");
        if (section.Has("keys") && !section.Has("series"))
            section.ReportMissing("series", "a grid with \"keys\" requires \"series\", the lists with one value per key");
        if (times is null) return null;
        RejectDuplicates(section, [times, .. keysName is null ? [] : new[] { keysName }, .. series.Select(s => s.Name), .. rowSeries.Select(s => s.Name)]);
        return new GridConfiguration(keys, keysName, times, series, rowSeries) { KeyParts = [.. paths.SkipLast(1).OfType<string>()] };
    }

    private static AlignedConfiguration? ReadAligned(ConfigurationObject section)
    {
        var keys = section.Find("keys") is { } value ? FieldReader.Path(value) : null;
        if (!section.Has("keys")) section.ReportMissing("keys", "must be the path of the key list");
        var keysName = section.Find("keysName")?.Text("the name of the key list in the module input") ?? (keys is null ? null : FieldReader.LastSegment(keys));
        var times = ReadRequired(section, "times", "the name of the list of timestamps in the module input");
        var series = section.Find("series") is { } list ? FieldReader.ReadList(list, FieldFeatures.Default) : [];
        if (!section.Has("series")) section.ReportMissing("series", "must list the fields that have one value per key in \"keys\"");
        if (keys is null || keysName is null || times is null) return null;
        RejectDuplicates(section, [times, keysName, .. series.Select(s => s.Name)]);
        return new AlignedConfiguration(keys, keysName, times, series);
    }

    private static TariffConfiguration? ReadTariff(ConfigurationObject section)
    {
        // Some tariffs have no numbered fields, only a validity period.
        var isNumbered = section.Has("prefix") || section.Has("count") || !(section.Has("from") || section.Has("until"));
        var prefix = isNumbered ? ReadRequired(section, "prefix", "the name prefix of the numbered fields") : "";
        var name = section.Find("name")?.Text("the name of the list in the module input") ?? prefix;
        var count = isNumbered ? section.Find("count")?.Integer(1, TariffCountMax) : 0;
        if (isNumbered && !section.Has("count")) section.ReportMissing("count", "must be the count of numbered fields");
        var from = section.Find("from") is { } start ? FieldReader.Path(start) : null;
        var until = section.Find("until") is { } end ? FieldReader.Path(end) : null;
        if (prefix is null || name is null || count is null) return null;
        var tariff = new TariffConfiguration(prefix, name, (int)count);
        return tariff with { From = from ?? tariff.From, Until = until ?? tariff.Until };
    }

    private static string? ReadRequired(ConfigurationObject section, string key, string what)
    {
        if (section.Find(key) is { } value) return value.Text(what);
        section.ReportMissing(key, $"must be {what}");
        return null;
    }

    private static void RejectDuplicates(ConfigurationObject section, IReadOnlyList<string> names)
    {
        foreach (var name in names.GroupBy(name => name).Where(group => group.Count() > 1).Select(group => group.Key))
        {
            section.ReportMissing("series", $"the field name \"{name}\" is used twice in the module input. Rename one field");
        }
    }

    /// <summary>Returns the mode of a topic that does not declare one.</summary>
    public static UpdateMode DefaultMode(ConfigurationObject topic, UpdateMode fallback) =>
        topic.Find("shape") is { Kind: JsonValueKind.Object } shape && shape.Element.TryGetProperty("kind", out var kind)
        && kind.ValueKind == JsonValueKind.String && kind.ValueEquals("grid") ? UpdateMode.Merge : fallback;

    private static bool Fits(UpdateMode mode, ShapeKind kind) => ModesOf(kind).Contains(mode);

    // The usual mode comes first.
    private static UpdateMode[] ModesOf(ShapeKind kind) => kind switch
    {
        ShapeKind.Grid => [UpdateMode.Merge, UpdateMode.Replace],
        ShapeKind.Devices => [UpdateMode.Device, UpdateMode.Merge],
        ShapeKind.Orders => [UpdateMode.Second],
        ShapeKind.Columns => [UpdateMode.Append, UpdateMode.Replace],
        _ => [UpdateMode.Append, UpdateMode.Replace, UpdateMode.Merge],
    };

    // The shape that is assumed if the topic's shape is missing or invalid.
    private static Shape Fallback(UpdateMode mode, ShapeKind fallback) => new(Fits(mode, fallback) ? fallback : KindOf(mode));

    private static ShapeKind KindOf(UpdateMode mode) => mode switch
    {
        UpdateMode.Device => ShapeKind.Devices,
        UpdateMode.Second => ShapeKind.Orders,
        _ => ShapeKind.Fields,
    };

    private static string NameOf(ShapeKind kind) => Kinds.First(known => known.Value == kind).Name;

    private static string NameOf(UpdateMode mode) => mode.ToString().ToLowerInvariant();

    private static string Example(ShapeKind kind) => kind switch
    {
        ShapeKind.Grid => "\"shape\": { \"kind\": \"grid\", \"keys\": PATH, \"times\": NAME, \"series\": [...], \"rowSeries\": [...] }",
        ShapeKind.Devices => "\"shape\": { \"kind\": \"devices\", \"member\": NAME }",
        ShapeKind.Orders => "\"shape\": { \"kind\": \"orders\", \"member\": NAME }",
        ShapeKind.Aligned => "\"shape\": { \"kind\": \"aligned\", \"keys\": PATH, \"times\": NAME, \"series\": [...] }",
        ShapeKind.Columns => "\"shape\": { \"kind\": \"columns\", \"list\": FIELD }",
        ShapeKind.Tariff => "\"shape\": { \"kind\": \"tariff\", \"prefix\": PREFIX, \"count\": NUMBER }",
        _ => "\"shape\": \"fields\"",
    };
}
