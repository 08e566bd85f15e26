using System.Buffers.Text;
using System.Text;
using System.Text.Json;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Charging.Ocpp;

/// <summary>
/// Reads the scalar values of OCPP messages. Chargers write numbers as strings and the reverse, so both forms are accepted.
/// </summary>
internal static class OcppValues
{
    public const int TextBytesMax = 512;
    private const int LocalTimeBytes = 19;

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

    public static ReadOnlySpan<byte> ShortScalar(this scoped ref Utf8JsonReader reader) =>
        reader.Scalar() is { Length: <= TextBytesMax } text
            ? text : throw new OcppFormatException($"A string is longer than {TextBytesMax} bytes.");

    public static string Text(this ref Utf8JsonReader reader) => Encoding.UTF8.GetString(reader.ShortScalar());

    /// <summary>Returns NaN if the value is not a finite number.</summary>
    public static double Number(ReadOnlySpan<byte> text)
    {
        // Most values are integers, whose parser is several times as fast.
        if (Utf8Parser.TryParse(text, out int integer, out var length) && length == text.Length) return integer;
        text = text.Trim((byte)' ');
        return Utf8Parser.TryParse(text, out double number, out var read) && read == text.Length && double.IsFinite(number)
            ? number : double.NaN;
    }

    public static int? GunNumber(this ref Utf8JsonReader reader)
    {
        if (reader.TokenType == JsonTokenType.Null) return null;
        var text = reader.Scalar();
        return Number(text) is >= 0 and <= 10_000 and var number && double.IsInteger(number) ? (int)number
            : throw new OcppFormatException($"The connector or EVSE \"{JsonText.Display(text)}\" is not an integer from 0 to 10000.");
    }

    /// <summary>Returns null if the charger has no time. OCPP times are in UTC unless they have an offset.</summary>
    public static long? Time(this ref Utf8JsonReader reader, ReadOnlySpan<byte> json) =>
        reader.TryTime(json, out var timeMs) is { } problem ? throw new OcppFormatException(problem) : timeMs;

    /// <summary>True if the reader is at a date and a time of day without a zone or an offset.</summary>
    public static bool IsLocalTime(this ref Utf8JsonReader reader) =>
        reader is { TokenType: JsonTokenType.String, ValueSpan: { Length: >= LocalTimeBytes } text }
        && !text[LocalTimeBytes..].ContainsAnyExceptInRange((byte)'.', (byte)'9');

    /// <summary>Returns null, or why the value is not a time.</summary>
    public static string? TryTime(this ref Utf8JsonReader reader, ReadOnlySpan<byte> json, out long? timeMs)
    {
        // The form that the specification requires has a parser that is faster than the general one.
        if (reader is { TokenType: JsonTokenType.String, ValueSpan: [.., (byte)'Z'] or [.., (byte)'+' or (byte)'-', _, _, (byte)':', _, _] }
            && reader.TryGetDateTimeOffset(out var exact) && exact.Year >= 2000)
        {
            timeMs = exact.ToUnixTimeMilliseconds();
            return null;
        }

        var start = (int)reader.TokenStartIndex;
        reader.Skip();
        var written = json[start..(int)reader.BytesConsumed];
        timeMs = EventTime.TryRead(written, LocalClock.Utc, out var readMs) ? readMs : null;
        // A clock that was never set counts from 1970, which the general parser does not accept. An offset does not matter for such a
        // clock.
        if (timeMs is null && reader.TokenType == JsonTokenType.String && reader.ValueSpan.Length >= LocalTimeBytes
            && Utf8Parser.TryParse([.. reader.ValueSpan[..LocalTimeBytes], .. ".0000000"u8], out DateTime early, out _, 'O')
            && early.Year < 2000)
        {
            timeMs = early > DateTime.UnixEpoch ? (long)(early - DateTime.UnixEpoch).TotalMilliseconds : null;
            return null;
        }

        return timeMs is not null || EventTime.IsNone(written) ? null : $"The time {JsonText.Display(written)} is not valid.";
    }

    /// <summary>Multiplies by a power of ten. Division keeps a decimal such as 1234 Wh = 1.234 kWh as short as it was written.</summary>
    public static double Scale(double value, int exponent) => exponent switch
    {
        0 => value,
        -3 when double.IsInteger(value) => value / 1000,
        _ => Math.Round(value * Math.Pow(10, exponent), 9),
    };
}
