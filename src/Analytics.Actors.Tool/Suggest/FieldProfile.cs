using System.Globalization;
using System.Runtime.InteropServices;
using System.Text.Json;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Lenient;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Tool.Suggest;

/// <summary>Statistics of one JSON field over all sample items that have it.</summary>
internal sealed class FieldProfile(string path)
{
    // Repeated ids show up long before this limit.
    private const int DistinctMax = 10_000;

    private readonly HashSet<string> distinct = new(StringComparer.Ordinal);

    /// <summary>The field's dot-separated path in an item.</summary>
    public string Path => path;

    /// <summary>The number of items in which the field is present and not null.</summary>
    public int Count { get; private set; }
    public int Texts { get; private set; }
    public int Numbers { get; private set; }

    /// <summary>The number of strings that contain a number. Codes with leading zeros do not count.</summary>
    public int NumericTexts { get; private set; }
    public int Booleans { get; private set; }
    public int Lists { get; private set; }

    /// <summary>The number of lists that contain an object.</summary>
    public int ObjectLists { get; private set; }
    public int Times { get; private set; }
    public double Min { get; private set; } = double.MaxValue;
    public double Max { get; private set; } = double.MinValue;

    /// <summary>The number of distinct strings and numbers, up to the counting limit.</summary>
    public int Distinct => distinct.Count;

    /// <summary>True if the field holds strings, numbers or booleans, and never a list.</summary>
    public bool IsScalar => Lists == 0 && Texts + Numbers + Booleans > 0;

    /// <summary>True if the field or its lists contained a number.</summary>
    public bool HasRange => Min <= Max;
    public bool IsNumber => Lists == 0 && Numbers + NumericTexts == Count && Numbers > 0;

    /// <summary>Profiles all fields of the items and of their nested objects, but not the fields inside lists.</summary>
    public static IReadOnlyList<FieldProfile> Of(IEnumerable<JsonElement> items)
    {
        OrderedDictionary<string, FieldProfile> profiles = new(StringComparer.Ordinal);
        foreach (var item in items) Add(profiles, item, "");
        return [.. profiles.Values.Where(profile => profile.Count > 0)];
    }

    /// <summary>Returns the value at a path, or null if there is none.</summary>
    public static JsonElement? At(JsonElement item, string path)
    {
        foreach (var name in path.Split('.'))
        {
            if (item.ValueKind != JsonValueKind.Object || !item.TryGetProperty(name, out item)) return null;
            item = Plain(item);
        }

        return item.ValueKind == JsonValueKind.Null ? null : item;
    }

    /// <summary>Parses a value as a time. Returns null if it is not a time or is a placeholder for "no time".</summary>
    public static ParsedTime? TimeOf(JsonElement value)
    {
        var json = JsonMarshal.GetRawUtf8Value(value);
        return !EventTime.IsNone(json) && EventTime.TryRead(json, out var time) ? time : null;
    }

    /// <summary>
    /// True if the value is a time. Digits alone may also be an id or a meter reading, so they need a name that suggests a time.
    /// </summary>
    public static bool IsTime(string name, JsonElement value) =>
        value.ValueKind is JsonValueKind.String or JsonValueKind.Number && TimeOf(value) is not null
        && ((value.ValueKind == JsonValueKind.String && !value.GetString()!.All(char.IsAsciiDigit)) || FieldNameHints.IsTime(name)
            || ((ChargingHints.IsStart(name) || ChargingHints.IsStop(name)) && !ChargingHints.IsEnergy(name)));

    // Removes the type wrapper that database connectors add. Transposes a list of objects, one per gun, into the parallel lists that a grid
    // reads.
    private static JsonElement Plain(JsonElement value)
    {
        if (value.ValueKind == JsonValueKind.Array && value.GetArrayLength() > 0 && value[0].ValueKind == JsonValueKind.Object)
        {
            var names = value[0].EnumerateObject().Select(property => property.Name).ToList();
            // A list whose objects also identify stations is a record's list of items.
            var namesStations = names.Exists(name => FieldNameHints.StationRank(name) > FieldNameHints.Unlikely);
            var namesDevices = !namesStations && names.Exists(name => FieldNameHints.DeviceRank(name) >= 0);
            return namesDevices && LenientReader.Transposed(value) is { } lists ? JsonElement.Parse(lists) : value;
        }

        if (value.ValueKind != JsonValueKind.Object) return value;
        var json = JsonMarshal.GetRawUtf8Value(value);
        var inside = TypedValue.Of(json);
        if (inside.Length == json.Length) return value;
        var reader = new Utf8JsonReader(inside);
        return JsonElement.ParseValue(ref reader);
    }

    private static void Add(OrderedDictionary<string, FieldProfile> profiles, JsonElement item, string before)
    {
        if (item.ValueKind != JsonValueKind.Object) return;
        foreach (var property in item.EnumerateObject())
        {
            // A path cannot address such a name.
            if (property.Name.Length == 0 || property.Name.Contains('.', StringComparison.Ordinal)) continue;
            var path = before + property.Name;
            var value = Plain(property.Value);
            if (value.ValueKind == JsonValueKind.Object)
            {
                Add(profiles, value, path + ".");
                continue;
            }

            if (!profiles.TryGetValue(path, out var profile)) profiles.Add(path, profile = new FieldProfile(path));
            profile.Add(value);
        }
    }

    private void Add(JsonElement value)
    {
        if (value.ValueKind == JsonValueKind.Null) return;
        Count++;
        switch (value.ValueKind)
        {
            case JsonValueKind.String:
                Texts++;
                var text = value.GetString()!;
                if (distinct.Count < DistinctMax) distinct.Add(text);
                var isCode = text.Length > 1 && text[0] == '0' && !text.Contains('.', StringComparison.Ordinal);
                if (!isCode && double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var meant))
                {
                    NumericTexts++;
                    AddToRange(meant);
                }

                if (IsTime(path, value)) Times++;
                break;
            case JsonValueKind.Number:
                Numbers++;
                if (distinct.Count < DistinctMax) distinct.Add(value.GetRawText());
                AddToRange(value.GetDouble());
                if (IsTime(path, value)) Times++;
                break;
            case JsonValueKind.Array:
                Lists++;
                if (value.EnumerateArray().Any(entry => entry.ValueKind == JsonValueKind.Object)) ObjectLists++;
                foreach (var entry in value.EnumerateArray()) if (entry.ValueKind == JsonValueKind.Number) AddToRange(entry.GetDouble());
                break;
            default:
                Booleans++;
                break;
        }
    }

    private void AddToRange(double number) => (Min, Max) = (Math.Min(Min, number), Math.Max(Max, number));
}
