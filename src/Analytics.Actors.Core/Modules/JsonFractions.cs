using System.Globalization;
using System.Numerics;
using System.Text.Json;
using Analytics.Actors.Core.Records.Json;

namespace Analytics.Actors.Core.Modules;

/// <summary>Writes floating-point numbers so that they never look like integers. A sink infers the type of a column from its first value.</summary>
public static class JsonFractions
{
    private const int BytesMax = 40;

    /// <summary>Writes a number as a value, such as 11.0. NaN and infinity become null.</summary>
    public static void WriteFractionValue(this Utf8JsonWriter json, double number) => json.WriteFraction(number);

    /// <summary>Writes a number as a field, such as 11.0. NaN and infinity become null.</summary>
    public static void WriteFraction(this Utf8JsonWriter json, string name, double number)
    {
        json.WritePropertyName(name);
        json.WriteFractionValue(number);
    }

    internal static void WriteFraction<T>(this Utf8JsonWriter json, T number) where T : INumberBase<T>
    {
        if (!T.IsFinite(number))
        {
            json.WriteNullValue();
            return;
        }

        Span<byte> text = stackalloc byte[BytesMax];
        number.TryFormat(text, out var length, default, CultureInfo.InvariantCulture);
        if (JsonText.IsInteger(text[..length]))
        {
            ".0"u8.CopyTo(text[length..]);
            length += ".0"u8.Length;
        }

        json.WriteRawValue(text[..length], skipInputValidation: true);
    }
}
