using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Analytics.Actors.Core.Times;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Core.Literals;

/// <summary>Builds times from the parts in which tables store them: a date, a time of day and a duration. A method returns null for invalid text.</summary>
internal static partial class TimeParts
{
    private const double SecondsMax = 1e10;
    private const string Number = "[0-9]{1,9}(?:[.,][0-9]{1,9})?";

    /// <summary>The units of durations, with their lengths in seconds.</summary>
    public static readonly IReadOnlyDictionary<string, double> Units =
        new Dictionary<string, double>(StringComparer.Ordinal) { ["ms"] = 0.001, ["s"] = 1, ["min"] = 60, ["h"] = 3_600, ["d"] = 86_400 };

    /// <summary>Reads a time in a notation of <see cref="TimeText"/>, including a time before 1970.</summary>
    /// <param name="offsetMs">The UTC offset in the text, or 0 if the text has none.</param>
    public static ParsedTime? Read(ReadOnlySpan<char> text, out long offsetMs)
    {
        offsetMs = 0;
        if (text.Length > TimeText.LengthMax) return null;
        Span<char> copy = stackalloc char[text.Length];
        text.CopyTo(copy);
        return TimeText.TryRead(copy, null, out var time, out offsetMs) ? time : null;
    }

    /// <summary>Returns true for a text that stands for a missing value, including those of pandas and MySQL.</summary>
    public static bool IsMissing(string text) => text is "NaT" or "\\N" || LenientText.IsPlaceholder(Encoding.UTF8.GetBytes(text.Trim()));

    /// <summary>Returns true for a time that stands for a missing one: zeros, or the start of a clock or calendar.</summary>
    public static bool IsUnset(string text) => !text.AsSpan().ContainsAnyExcept("0-/:. TZ") || Read(text, out _) is { Ms: < DayMs };

    /// <summary>Returns true for a text such as <c>08:30</c> or <c>8:30:15 PM</c>.</summary>
    public static bool IsTimeOfDay(string text) => text.AsSpan().ContainsAny(":：时時点") && TimeOfDay(text) is not null;

    /// <summary>Joins the date of a time with a time of day. Only the time of day gives the result a zone, because exports add zones to mere dates.</summary>
    public static ParsedTime? OnDate(string date, string timeOfDay) => Read(date, out var offsetMs) is { } day && TimeOfDay(timeOfDay) is { } clock
        ? clock with { Ms = LocalClock.Floor(day.Ms + offsetMs, DayMs) + clock.Ms }
        : null;

    /// <summary>Returns the first time with a time of day that is not before the minute of another time. It has the zone of that other time.</summary>
    public static ParsedTime? Next(string time, string timeOfDay)
    {
        if (Read(time, out var offsetMs) is not { } start || TimeOfDay(timeOfDay) is not { } clock) return null;
        var aheadMs = clock.Ms - (clock.IsUtc ? 0 : offsetMs) - LocalClock.Floor(start.Ms, MinuteMs);
        return start with { Ms = Math.Max(start.Ms, LocalClock.Floor(start.Ms, MinuteMs) + aheadMs - LocalClock.Floor(aheadMs, DayMs)) };
    }

    public static ParsedTime? Add(ParsedTime time, double seconds) =>
        Math.Abs(seconds) <= SecondsMax ? time with { Ms = time.Ms + (long)Math.Round(seconds * 1000) } : null;

    /// <summary>Reads a duration such as <c>90</c>, <c>1:30</c>, <c>1:30:00</c>, <c>2 days 01:30:00</c>, <c>1h 30min</c> or <c>PT1H30M</c>.</summary>
    /// <param name="unit">The unit of a plain number. With <c>min</c>, <c>1:30</c> has minutes and seconds. Otherwise it has hours and minutes.</param>
    public static double? Seconds(string text, string unit)
    {
        if (text.Length > TimeText.LengthMax) return null;
        if (ReadNumber(text) is { } number) return number * Units[unit];
        text = text.Trim();
        var clock = ClockDuration().Match(text);
        var found = clock.Success ? clock : NamedDuration().Match(text);
        if (!found.Success || !text.Any(char.IsAsciiDigit)) return null;
        var seconds = Part("h") * 3_600 + Part("m") * 60 + Part("s");
        return Part("d") * 86_400 + (clock.Success && unit == "min" && !found.Groups["s"].Success ? seconds / 60 : seconds);

        double Part(string name) =>
            found.Groups[name] is { Success: true } part ? double.Parse(part.Value.Replace(',', '.'), CultureInfo.InvariantCulture) : 0;
    }

    /// <summary>Reads a number with a decimal point, or in another notation that has only one meaning.</summary>
    public static double? ReadNumber(string text) =>
        (double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number)
            || (LenientNumber.Read(Encoding.UTF8.GetBytes(text)) is { } json && double.TryParse(json, CultureInfo.InvariantCulture, out number)))
        && double.IsFinite(number) ? number : null;

    /// <summary>Formats a time without the letter T, because a grid would repeat that notation in the module input. Null outside the years 1 to 9999.</summary>
    public static string? Format(ParsedTime time) =>
        time.Ms >= DateTimeOffset.MinValue.ToUnixTimeMilliseconds() && time.Ms <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()
        ? DateTimeOffset.FromUnixTimeMilliseconds(time.Ms)
            .ToString(time.IsUtc ? "yyyy-MM-dd HH:mm:ss.FFF'Z'" : "yyyy-MM-dd HH:mm:ss.FFF", CultureInfo.InvariantCulture)
        : null;

    // The result counts from midnight.
    private static ParsedTime? TimeOfDay(string text) =>
        text.Length <= TimeText.LengthMax && !string.IsNullOrWhiteSpace(text) ? Read($"1970-01-01 {text}", out _) : null;

    [GeneratedRegex(@"^(?:(?<d>[0-9]{1,5})(?:\.| ?(?:d|days?),? ))?(?<h>[0-9]{1,6}):(?<m>[0-5]?[0-9])(?::(?<s>[0-5]?[0-9](?:[.,][0-9]{1,9})?))?$")]
    private static partial Regex ClockDuration();

    [GeneratedRegex($"^(?:P(?=[0-9]+D|T))?(?:(?<d>{Number}) ?d(?:ays?)?)?[T, ]*(?:(?<h>{Number}) ?h(?:(?:ou)?rs?)?)?[, ]*"
        + $"(?:(?<m>{Number}) ?m(?:in(?:ute)?s?)?)?[, ]*(?:(?<s>{Number}) ?s(?:ec(?:ond)?s?)?)?$", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex NamedDuration();
}
