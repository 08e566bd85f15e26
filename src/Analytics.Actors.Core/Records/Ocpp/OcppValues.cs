using System.Buffers.Text;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Records.Ocpp;

/// <summary>Reads the scalar values of OCPP messages. Chargers write numbers as strings and the reverse, so both forms are accepted.</summary>
internal static class OcppValues
{
    private const int TextBytesMax = 512;

    /// <summary>Moves to the value of the next field of an object. Returns false at the end of the object.</summary>
    public static bool NextField(this scoped ref Utf8JsonReader reader, out ReadOnlySpan<byte> name)
    {
        reader.Read();
        name = reader.ValueSpan;
        return reader.TokenType == JsonTokenType.PropertyName && reader.Read();
    }

    /// <summary>Moves to the next element of a list that is an object. Returns false at the end of the list.</summary>
    public static bool NextObject(this ref Utf8JsonReader reader)
    {
        while (reader.Read() && reader.TokenType is not (JsonTokenType.StartObject or JsonTokenType.EndArray)) reader.Skip();
        return reader.TokenType == JsonTokenType.StartObject;
    }

    /// <summary>The bytes of a string or number. Any other value is skipped and gives an empty result.</summary>
    public static ReadOnlySpan<byte> Scalar(this scoped ref Utf8JsonReader reader)
    {
        if (reader.TokenType is JsonTokenType.String or JsonTokenType.Number)
            return reader.ValueIsEscaped ? Encoding.UTF8.GetBytes(reader.GetString()!) : reader.ValueSpan;
        reader.Skip();
        return [];
    }

    public static string Text(this ref Utf8JsonReader reader) => reader.Scalar() is { Length: <= TextBytesMax } text
        ? Encoding.UTF8.GetString(text)
        : throw new OcppFormatException($"A string is longer than {TextBytesMax} bytes.");

    /// <summary>Returns NaN if the value is not a finite number.</summary>
    public static double Number(ReadOnlySpan<byte> text)
    {
        text = text.Trim((byte)' ');
        return Utf8Parser.TryParse(text, out double number, out var read) && read == text.Length && double.IsFinite(number) ? number : double.NaN;
    }

    public static int? GunNumber(this ref Utf8JsonReader reader)
    {
        if (reader.TokenType == JsonTokenType.Null) return null;
        var text = reader.Scalar();
        return Number(text) is >= 0 and <= 10_000 and var number && double.IsInteger(number) ? (int)number
            : throw new OcppFormatException($"The connector or EVSE \"{JsonText.Display(text)}\" is not an integer from 0 to 10000.");
    }

    /// <summary>OCPP times are in UTC unless they have an offset.</summary>
    public static long? Time(this ref Utf8JsonReader reader, ReadOnlySpan<byte> json)
    {
        var start = (int)reader.TokenStartIndex;
        reader.Skip();
        var written = json[start..(int)reader.BytesConsumed];
        if (EventTime.TryRead(written, LocalClock.Utc, out var timeMs)) return timeMs;
        // A clock that was never set starts in 1970, which the general parser does not accept.
        if (reader.TokenType == JsonTokenType.String && reader.TryGetDateTime(out var early) && early.Year < 2000) return 0;
        return EventTime.IsNone(written) ? null : throw new OcppFormatException($"The time {JsonText.Display(written)} is not valid.");
    }

    /// <summary>Multiplies by a power of ten. Division keeps a decimal such as 1234 Wh = 1.234 kWh as short as it was written.</summary>
    public static double Scale(double value, int exponent) => exponent switch
    {
        0 => value,
        -3 when double.IsInteger(value) => value / 1000,
        _ => Math.Round(value * Math.Pow(10, exponent), 9),
    };
}
