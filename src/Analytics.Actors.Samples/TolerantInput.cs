using System.Globalization;
using System.Text.Json;
using Analytics.Actors.Core.Modules;
using Analytics.Actors.Core.Windows;

namespace Analytics.Actors.Samples;

/// <summary>
/// Reads fields of a module input without throwing. A field that is absent, null or of another type reads as null. The sample modules use
/// it because station data is untrusted and an exception in a module causes retries.
/// </summary>
internal static class TolerantInput
{
    /// <summary>
    /// Returns a field of the input, or an undefined element if the field is absent or nested too deeply for the JSON reader.
    /// </summary>
    public static JsonElement Element(ModuleInput input, string name)
    {
        try
        {
            return input.GetElement(name);
        }
        catch (JsonException)
        {
            return default;
        }
    }

    /// <summary>Returns a field of an object, or an undefined element if the element is not an object or lacks the field.</summary>
    public static JsonElement Field(JsonElement element, string name) =>
        element.ValueKind == JsonValueKind.Object && element.TryGetProperty(name, out var value) ? value : default;

    /// <summary>Returns the items of an array, or no items if the element is not an array.</summary>
    public static IEnumerable<JsonElement> Items(JsonElement element) =>
        element.ValueKind == JsonValueKind.Array ? element.EnumerateArray() : [];

    /// <summary>Returns the length of an array, or 0 if the element is not an array.</summary>
    public static int Count(JsonElement element) => element.ValueKind == JsonValueKind.Array ? element.GetArrayLength() : 0;

    /// <summary>Returns an item of an array, or an undefined element if the array is too short.</summary>
    public static JsonElement Item(JsonElement element, int index) => index < Count(element) ? element[index] : default;

    /// <summary>Reads a finite number that is written as a number or as a string.</summary>
    public static double? Number(JsonElement element)
    {
        double value;
        switch (element.ValueKind)
        {
            case JsonValueKind.Number:
                if (!element.TryGetDouble(out value)) return null;
                break;
            case JsonValueKind.String:
                if (!double.TryParse(Text(element), NumberStyles.Float, CultureInfo.InvariantCulture, out value)) return null;
                break;
            default:
                return null;
        }

        return double.IsFinite(value) ? value : null;
    }

    public static double? Number(ModuleInput input, string name) =>
        double.TryParse(input.GetJson(name).Span, NumberStyles.Float, CultureInfo.InvariantCulture, out var value) && double.IsFinite(value)
            ? value : Number(Element(input, name));

    /// <summary>Returns a string's value or a number's digits, and null for any other element.</summary>
    public static string? Text(JsonElement element)
    {
        switch (element.ValueKind)
        {
            case JsonValueKind.Number:
                return element.GetRawText();
            case JsonValueKind.String:
                try
                {
                    return element.GetString();
                }
                catch (InvalidOperationException)
                {
                    // An escaped lone surrogate is well-formed JSON but not valid text.
                    return null;
                }

            default:
                return null;
        }
    }

    /// <summary>Reads a two-digit code such as "01", which may also be written as 1 or "1". Returns null if there is no code.</summary>
    public static string? Code(JsonElement element) => Text(element) is { Length: > 0 } text
        ? text.Length == 1 && char.IsAsciiDigit(text[0]) ? "0" + text : text
        : null;

    /// <summary>Reads a flag that is written as true, 1 or "1", or as their opposites.</summary>
    public static bool? Flag(JsonElement element) => element.ValueKind switch
    {
        JsonValueKind.True => true,
        JsonValueKind.False => false,
        JsonValueKind.String when Text(element) is { } text && (Is(text, "yes", "y", "true", "是") || Is(text, "no", "n", "false", "否")) =>
            Is(text, "yes", "y", "true", "是"),
        _ => Number(element) is { } number ? number != 0 : null,
    };

    private static bool Is(string text, params ReadOnlySpan<string> words)
    {
        foreach (var word in words)
            if (text.Trim().Equals(word, StringComparison.OrdinalIgnoreCase)) return true;
        return false;
    }

    /// <summary>Reads a wall-clock time as written. A time zone in the text is ignored.</summary>
    public static DateTime? Time(JsonElement element) =>
        element.ValueKind == JsonValueKind.String
        && DateTimeOffset.TryParse(Text(element), CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time)
            ? time.DateTime
            : null;

    /// <summary>
    /// Gets a field as rows of numbers, if it has at least one row. A non-finite value counts as missing (NaN). The series refers to the
    /// window's own column, so nothing is parsed.
    /// </summary>
    public static bool TrySeries(ModuleInput input, string name, out NumericSeries series) =>
        input.TryGetSeries(name, out series)
        && series is { Rows: > 0, Columns: > 0 }
        && series.Values.Length >= (long)series.Rows * series.Columns;
}
