using System.Globalization;
using System.Text.Json;

namespace Analytics.Actors.Samples;

/// <summary>Writes the numbers of the sample modules with six decimals, and unknown values as null.</summary>
internal static class ResultWriting
{
    public static void WriteNumber(Utf8JsonWriter writer, string name, double? value)
    {
        writer.WritePropertyName(name);
        if (value is { } number && double.IsFinite(number)) WriteFraction(writer, number);
        else writer.WriteNullValue();
    }

    public static void WriteCount(Utf8JsonWriter writer, string name, long? value)
    {
        if (value is { } count) writer.WriteNumber(name, count);
        else writer.WriteNull(name);
    }

    /// <summary>Writes 11 as 11.0, because a sink infers the type of a column from its first value.</summary>
    public static void WriteFraction(Utf8JsonWriter writer, double value)
    {
        var rounded = Math.Round(value, 6);
        if (double.IsInteger(rounded)) writer.WriteRawValue(rounded.ToString("F1", CultureInfo.InvariantCulture), skipInputValidation: true);
        else writer.WriteNumberValue(rounded);
    }

    public static void WriteMinutes(Utf8JsonWriter writer, string name, long durationMs) => WriteNumber(writer, name, Math.Round(durationMs / 60_000.0, 2));
}
