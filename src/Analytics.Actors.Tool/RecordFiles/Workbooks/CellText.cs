using System.Globalization;
using System.Text.RegularExpressions;

namespace Analytics.Actors.Tool.RecordFiles.Workbooks;

/// <summary>What the number in a cell means. A time and a duration are numbers of days.</summary>
internal enum NumberKind { Plain, Time, Duration }

/// <summary>Converts the numbers of a workbook to the text that a CSV file would have.</summary>
internal static partial class CellText
{
    // In days since 1899-12-30: 1904-01-01, 1905-01-01 and 10000-01-01.
    private const double Start1904 = 1_462, Start1905 = 1_828, DaysMax = 2_958_466;

    /// <summary>Classifies a built-in number format. The formats 27 to 36 and 50 to 58 are East Asian, and 71 to 81 are Thai.</summary>
    public static NumberKind KindOf(int format) => format switch
    {
        46 or 79 => NumberKind.Duration,
        (>= 14 and <= 22) or (>= 27 and <= 36) or 45 or 47 or (>= 50 and <= 58) or (>= 71 and <= 81) => NumberKind.Time,
        _ => NumberKind.Plain,
    };

    /// <summary>Classifies a format code such as <c>yyyy-mm-dd</c> by its first section.</summary>
    public static NumberKind KindOf(string code)
    {
        var symbols = Decoration().Replace(code, "").Split(';')[0];
        return symbols.AsSpan().ContainsAny("0#?") || !symbols.AsSpan().ContainsAny("ymdhsYMDHS") ? NumberKind.Plain
            : symbols.Contains('[', StringComparison.Ordinal) ? NumberKind.Duration
            : NumberKind.Time;
    }

    /// <param name="countsFrom1904">True if the workbook's calendar begins in 1904 instead of 1900.</param>
    public static string Of(double number, NumberKind kind, bool countsFrom1904)
    {
        var days = countsFrom1904 ? number + Start1904 : number;
        if (kind == NumberKind.Plain || !(Math.Abs(days) < DaysMax - 1)) return Of(number);
        // A time of day is a time on the first day of the workbook's calendar.
        return kind == NumberKind.Duration || days < Start1905 ? Of(TimeSpan.FromDays(number)) : Of(DateTime.FromOADate(days));
    }

    /// <summary>Rounds an ISO 8601 time to milliseconds. Otherwise 08:59:59.99999999999680 would belong to the hour before 09:00.</summary>
    public static string OfIsoTime(string text)
    {
        if (LongFraction().Match(text) is not { Success: true } match) return text;
        var ms = Math.Round(double.Parse(match.Groups["fraction"].ValueSpan, CultureInfo.InvariantCulture) * 1000);
        var whole = match.Groups["whole"].Value;
        return TimeSpan.TryParse(whole, CultureInfo.InvariantCulture, out var span) ? Of(span + TimeSpan.FromMilliseconds(ms))
            : DateTime.TryParseExact(whole, "s", CultureInfo.InvariantCulture, DateTimeStyles.None, out var time) && time.Year < 9999
                ? Of(time.AddMilliseconds(ms))
                : text;
    }

    public static string Of(DateTime time) => time.ToString("yyyy-MM-dd HH:mm:ss.FFF", CultureInfo.InvariantCulture);

    public static string Of(TimeSpan span)
    {
        var seconds = (long)Math.Round(span.TotalSeconds);
        var length = Math.Abs(seconds);
        return string.Create(CultureInfo.InvariantCulture, $"{(seconds < 0 ? "-" : "")}{length / 3600:00}:{length / 60 % 60:00}:{length % 60:00}");
    }

    // With a fourth decimal place, no reader can take the point for a thousands separator.
    private static string Of(double number) => number.ToString(CultureInfo.InvariantCulture) is var text && text is [.., '.', _, _, _] ? $"{text}0" : text;

    [GeneratedRegex(@"^(?<whole>(?:[0-9-]{10}T)?[0-9:]{8})(?<fraction>\.[0-9]{4,})$")]
    private static partial Regex LongFraction();

    // Literal text, padding, colors, locales and fractions of a second. Brackets remain only around elapsed time, as in [h]:mm.
    [GeneratedRegex("""
        "[^"]*" | [\\_*]. | \[(?!h+\]|m+\]|s+\])[^\[\]]*\] | (?<=s\]?)[.,]0+ | Standard
        """, RegexOptions.IgnorePatternWhitespace | RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Decoration();
}
