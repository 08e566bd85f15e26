using System.Globalization;
using System.Text.Json;

namespace Analytics.Actors.Core.Records.Json;

/// <summary>Writes floating-point numbers so that they never look like integers. A sink infers the type of a column from its first value.</summary>
internal static class JsonFractions
{
    private const int BytesMax = 40;

    /// <summary>Writes a finite number, such as 11.0.</summary>
    public static void WriteFraction<T>(this Utf8JsonWriter json, T number) where T : IUtf8SpanFormattable
    {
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
