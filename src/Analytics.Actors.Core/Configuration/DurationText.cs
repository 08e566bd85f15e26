using System.Globalization;

namespace Analytics.Actors.Core.Configuration;

/// <summary>Parses and formats durations as a number and a unit, with millisecond precision: "500ms", "2s", "10min", "1h", "35d".</summary>
internal static class DurationText
{
    /// <summary>A description of the duration format, for messages.</summary>
    public const string Form = "a string with a number and a unit (ms, s, min, h, d), such as \"500ms\", \"2s\", \"10min\", \"1h\" or \"35d\"";

    /// <summary>The longest duration. A longer value is probably a typo, and sums of times must not overflow.</summary>
    private const long MsMax = 36_500L * 86_400_000;

    private static readonly (string Unit, long Ms)[] Units = [("ms", 1), ("min", 60_000), ("s", 1_000), ("h", 3_600_000), ("d", 86_400_000)];

    /// <summary>Formats a duration in the largest unit that divides it evenly.</summary>
    public static string Of(long ms)
    {
        var (unit, unitMs) = Units.Where(unit => ms % unit.Ms == 0).MaxBy(unit => unit.Ms);
        return string.Create(CultureInfo.InvariantCulture, $"{ms / unitMs}{unit}");
    }

    /// <summary>Parses a non-negative duration. Returns false if the text is invalid or is not a whole number of milliseconds.</summary>
    public static bool TryParse(string text, out long ms)
    {
        ms = 0;
        foreach (var (unit, unitMs) in Units)
        {
            if (!text.EndsWith(unit, StringComparison.Ordinal)) continue;
            var digits = text.AsSpan(0, text.Length - unit.Length).TrimEnd(' ');
            if (digits.Length is 0 or > 15 || !char.IsAsciiDigit(digits[0]) || !char.IsAsciiDigit(digits[^1])) return false;
            if (!decimal.TryParse(digits, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var number)) return false;
            var exact = number * unitMs;
            if (exact != decimal.Truncate(exact) || exact > MsMax) return false;
            ms = (long)exact;
            return true;
        }

        return false;
    }
}
