using System.Buffers.Text;
using System.Globalization;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Literals;

/// <summary>Reads times that are written as numbers.</summary>
internal static class TimeNumber
{
    /// <summary>
    /// Interprets an integer by its magnitude: Unix seconds (9 or 10 digits), milliseconds (12, 13), microseconds (15, 16), nanoseconds
    /// (19), or a date as yyyyMMdd, yyyyMMddHHmm, yyyyMMddHHmmss or yyyyMMddHHmmssfff. No accepted number has a second plausible
    /// interpretation.
    /// </summary>
    private static bool TryReadInteger(long number, out ParsedTime time)
    {
        var isDate = TryReadDate(number, out time);
        if (isDate) return true;
        time = new ParsedTime(number switch
        {
            < 100_000_000 => 0,
            < 10_000_000_000 => number * 1000,
            < 100_000_000_000 => 0,
            < 10_000_000_000_000 => number,
            < 100_000_000_000_000 => 0,
            < 10_000_000_000_000_000 => number / 1_000,
            < 1_000_000_000_000_000_000 => 0,
            _ => number / 1_000_000,
        }, true, false);
        return time.Ms > 0;
    }

    private static bool TryReadDate(long number, out ParsedTime time)
    {
        time = default;
        var (date, timeOfDay) = number switch
        {
            >= 19_000_101 and <= 21_991_231 => (number, 0),
            >= 190_001_010_000 and <= 219_912_312_359 => (number / 10_000, number % 10_000 * 100_000),
            >= 19_000_101_000_000 and <= 21_991_231_235_959 => (number / 1_000_000, number % 1_000_000 * 1000),
            >= 19_000_101_000_000_000 and <= 21_991_231_235_959_999 => (number / 1_000_000_000, number % 1_000_000_000),
            _ => (0L, 0L),
        };
        if (date == 0 || !TryReadDay((int)(date / 10_000), (int)(date / 100 % 100), (int)(date % 100), out var dayMs)) return false;
        var hour = timeOfDay / 10_000_000;
        var minute = timeOfDay / 100_000 % 100;
        var second = timeOfDay / 1000 % 100;
        time = new ParsedTime(dayMs + ((hour * 60 + minute) * 60 + second) * 1000 + timeOfDay % 1000, false, false);
        return hour < 24 && minute < 60 && second < 60;
    }

    /// <summary>Converts a calendar date to its midnight, in milliseconds since 1970-01-01 00:00.</summary>
    public static bool TryReadDay(int year, int month, int day, out long dayMs)
    {
        dayMs = 0;
        if (year is < 1 or > 9999 || month is < 1 or > 12 || day < 1 || day > DateTime.DaysInMonth(year, month)) return false;
        dayMs = (new DateTime(year, month, day, 0, 0, 0, DateTimeKind.Utc) - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMillisecond;
        return true;
    }

    /// <summary>Reads a time from a JSON number.</summary>
    public static bool TryReadNumber(ReadOnlySpan<byte> json, out ParsedTime time)
    {
        if (Utf8Parser.TryParse(json, out long whole, out var length) && length == json.Length) return TryReadInteger(whole, out time);
        time = default;
        return decimal.TryParse(json, NumberStyles.Float, CultureInfo.InvariantCulture, out var number) && TryReadNumber(number, out time);
    }

    /// <summary>Reads a time from a number in a string. The number must have no sign or exponent.</summary>
    public static bool TryReadNumber(ReadOnlySpan<char> text, out ParsedTime time)
    {
        time = default;
        return decimal.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var number)
            && TryReadNumber(number, out time);
    }

    // Python and JavaScript write fractional seconds, and spreadsheets write numbers with an exponent.
    private static bool TryReadNumber(decimal number, out ParsedTime time)
    {
        time = default;
        if (number <= 0 || number > long.MaxValue || !TryReadInteger((long)number, out time)) return false;
        if (number == decimal.Truncate(number)) return true;
        if (number < 10_000_000_000) time = time with { Ms = (long)(number * 1000) };
        return time.IsUtc;
    }
}
