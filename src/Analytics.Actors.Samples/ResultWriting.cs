using System.Text.Json;
using Analytics.Actors.Core.Modules;

namespace Analytics.Actors.Samples;

/// <summary>Writes the numbers of the sample modules with six decimals, and unknown values as null.</summary>
internal static class ResultWriting
{
    public static void WriteNumber(Utf8JsonWriter writer, string name, double? value)
    {
        writer.WritePropertyName(name);
        if (value is { } number) WriteFraction(writer, number);
        else writer.WriteNullValue();
    }

    public static void WriteCount(Utf8JsonWriter writer, string name, long? value)
    {
        if (value is { } count) writer.WriteNumber(name, count);
        else writer.WriteNull(name);
    }

    public static void WriteFraction(Utf8JsonWriter writer, double value) => writer.WriteFractionValue(Math.Round(value, 6));

    public static void WriteMinutes(Utf8JsonWriter writer, string name, long durationMs) => WriteNumber(writer, name, Math.Round(durationMs / 60_000.0, 2));
}
