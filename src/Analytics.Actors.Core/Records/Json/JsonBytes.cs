using System.Buffers;
using System.Buffers.Text;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Analytics.Actors.Core.Records.Binary;

namespace Analytics.Actors.Core.Records.Json;

/// <summary>
/// Writes JSON strings and numbers exactly as <see cref="Utf8JsonWriter"/> does. Module inputs and uploads have a fixed structure, and writing them
/// with that class costs several times as much.
/// </summary>
internal static class JsonBytes
{
    private const int NumberBytesMax = 32;

    // Below this value, a double distinguishes all multiples of 0.001.
    private const double ExactBelow = 1e12;

    private static readonly SearchValues<char> Unescaped = SearchValues.Create("-./0123456789:ABCDEFGHIJKLMNOPQRSTUVWXYZ_abcdefghijklmnopqrstuvwxyz");

    /// <summary>Appends a quoted JSON string.</summary>
    public static PooledBuffer AddString(this PooledBuffer to, string text, JavaScriptEncoder? encoder = null)
    {
        if (text.AsSpan().ContainsAnyExcept(Unescaped))
        {
            using var writer = new Utf8JsonWriter(to, new JsonWriterOptions { Encoder = encoder });
            writer.WriteStringValue(text);
            return to;
        }

        var span = to.GetSpan(text.Length + 2);
        span[0] = span[text.Length + 1] = (byte)'"';
        Ascii.FromUtf16(text, span[1..], out _);
        to.Advance(text.Length + 2);
        return to;
    }

    /// <summary>Appends a JSON array of strings.</summary>
    public static PooledBuffer AddStrings<TList>(this PooledBuffer to, TList texts) where TList : IReadOnlyList<string>
    {
        to.Add("["u8);
        for (int index = 0, count = texts.Count; index < count; index++) to.Separate(index).AddString(texts[index]);
        return to.Add("]"u8);
    }

    /// <summary>Appends a comma before every item except the first.</summary>
    public static PooledBuffer Separate(this PooledBuffer to, int index) => index == 0 ? to : to.Add(","u8);

    public static PooledBuffer AddNumber(this PooledBuffer to, long number)
    {
        Utf8Formatter.TryFormat(number, to.GetSpan(NumberBytesMax), out var length);
        to.Advance(length);
        return to;
    }

    /// <summary>Appends a time in Unix seconds. It always has a fraction, so that its JSON type does not depend on its value.</summary>
    public static PooledBuffer AddSeconds(this PooledBuffer to, long timeMs) => to.AddNumber(timeMs / 1000.0).Add(timeMs % 1000 == 0 ? ".0"u8 : []);

    /// <summary>Appends a finite number. Most values are seconds with millisecond precision, so they skip the search for the shortest digits.</summary>
    public static PooledBuffer AddNumber(this PooledBuffer to, double number)
    {
        var thousandths = (long)Math.Round(number * 1_000);
        if (double.IsPositive(number) && number < ExactBelow && thousandths / 1_000.0 == number)
        {
            var (whole, part) = Math.DivRem(thousandths, 1_000);
            ReadOnlySpan<byte> fraction = [(byte)'.', (byte)('0' + part / 100), (byte)('0' + part / 10 % 10), (byte)('0' + part % 10)];
            return to.AddNumber(whole).Add(part == 0 ? [] : fraction.TrimEnd((byte)'0'));
        }

        if (!double.IsFinite(number)) throw new ArgumentException($"JSON cannot represent the number {number}.", nameof(number));
        Utf8Formatter.TryFormat(number, to.GetSpan(NumberBytesMax), out var length);
        to.Advance(length);
        return to;
    }
}
