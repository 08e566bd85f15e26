using System.Globalization;
using System.Text.RegularExpressions;

namespace Analytics.Actors.Tool.RecordFiles.Logs;

/// <summary>Finds the time in the text of a log entry.</summary>
internal static partial class LogTimes
{
    private const string Month = "(?i:(?<month>jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]{0,6})";

    /// <summary>
    /// Returns the time in a notation that <see cref="LogClock"/> reads, or null. A date without a year is <c>--MM-dd</c> if the text
    /// shows which number is the month.
    /// </summary>
    public static string? Find(string text) => FindUsual(text) ?? FindAny(text);

    /// <summary>Replaces all times with a separator.</summary>
    public static string Remove(string text) => DateAndTime().Replace(Digits().Replace(text, "|"), "|");

    // A container runtime puts its own time in front of the program's time. A time with an offset needs no assumption, so it is preferred.
    internal static string? FindAny(string text)
    {
        var found = DateAndTime().Matches(text).MaxBy(time => time.Groups["date"].Success ? time.Groups["offset"].Success ? 2 : 1 : 0);
        if (found?.Groups["date"].Success != true && Digits().Match(text) is { Success: true } digits) return FromDigits(digits.Value);
        if (found is null) return null;

        var time = found.Groups["time"].Value + (found.Groups["fraction"] is { Success: true } fraction ? $".{fraction}" : "")
            + (found.Groups["half"] is { Success: true } half ? $" {half}" : "") + found.Groups["offset"];
        return DateOf(found.Groups) is { Length: > 0 } date ? $"{date} {time}" : time;
    }

    private static string DateOf(GroupCollection parts)
    {
        if (!parts["day"].Success) return parts["date"].Value.Replace('/', '-');
        var month = char.IsAsciiDigit(parts["month"].ValueSpan[0]) ? parts["month"].Value
            : $"{DateTime.ParseExact(parts["month"].ValueSpan, "MMM", CultureInfo.InvariantCulture).Month:00}";
        var year = parts["year"].Value switch { "" => "-", { Length: 2 } digits => $"20{digits}", var full => full };
        return $"{year}-{month}-{parts["day"].Value.PadLeft(2, '0')}";
    }

    private static string FromDigits(string digits) =>
        digits[0] == '2' ? $"{digits[..8]}T{digits[8..].TrimStart('T', '_', ' ', '-')}" : digits;

    // A fast path for the default layouts, which have one time with milliseconds and without an offset.
    private static string? FindUsual(ReadOnlySpan<char> text)
    {
        var start = text.IndexOf(':') - "yyyy-MM-dd HH".Length;
        if (start < 0 || text[..start].ContainsAnyInRange('0', '9') || !UsualTime().IsMatch(text[start..])) return null;
        var time = text.Slice(start, "yyyy-MM-dd HH:mm:ss.fff".Length);
        return text[(start + time.Length)..].Count(':') > 2 || OtherTime().IsMatch(text[(start + time.Length)..])
            ? null : string.Concat(time[..^4], ".", time[^3..]);
    }

    [GeneratedRegex("^[0-9]{4}-[0-9]{2}-[0-9]{2} [0-9]{2}:[0-9]{2}:[0-9]{2}[.,][0-9]{3}(?= [^APUGZap+-]| - )")]
    private static partial Regex UsualTime();

    [GeneratedRegex("[0-9]:[0-9]")]
    private static partial Regex OtherTime();

    // The conditions around the time of day exclude a MAC address, and the line number after a file name.
    [GeneratedRegex($$"""
        (?:(?<date>
            (?<![0-9])(?:[0-9]{4}[-/.年][0-9]{1,2}[-/.月][0-9]{1,2}日? | 20[0-9]{6} | [0-9]{1,2}[-/.][0-9]{1,2}[-/.](?:[0-9]{4}|[0-9]{2})
              | (?<year>[0-9]{4})[-/ ]{{Month}}[-/ ]{1,2}(?<day>[0-9]{1,2})
              | (?<day>[0-9]{1,2})[-/. ]{1,2}{{Month}}(?:[-/., ]{1,2}(?<year>[0-9]{4}|[0-9]{2}))?
              | [0-9]{2}[-/.][0-9]{2}\.?)
            | \b(?:(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun)[ ])?{{Month}}[ ]{1,2}(?<day>[0-9]{1,2})(?:,?[ ](?<year>[0-9]{4}))?
            | \b[DIWEF](?<month>[0-9]{2})(?<day>[0-9]{2}))
          [T_:,@\s-]{1,3}
          | (?<![0-9]|\b[0-9A-Fa-f]{2}:)(?=[0-9]{1,2}:[0-9]{2}:[0-9]{2}))
        (?<time>[0-9]{1,2}:[0-9]{2}(?::[0-9]{2})?)(?:\.(?<fraction>[0-9]{1,9}) | ,(?<fraction>[0-9]{3,9}) | :(?<fraction>[0-9]{3}))?
        (?![0-9]|:[0-9A-Fa-f]{2}\b)(?:[ \u00A0\u202F]?(?<half>(?i:[AP]M))\b)?
        (?:[ ]?(?<offset>(?:UTC|GMT)?[+-](?:0[0-9]|1[0-4])(?::?(?:00|30|45))?(?![0-9]) | (?:Z|UTC|GMT)\b))?
        (?(year)|(?(day)(?:(?:[ ][A-Z]{3,4})?[ ](?<year>20[0-9]{2})(?![0-9:]))?))
        """, RegexOptions.IgnorePatternWhitespace | RegexOptions.ExplicitCapture | RegexOptions.CultureInvariant)]
    private static partial Regex DateAndTime();

    // Unix time and yyyyMMddHHmmss look like ids, so they count only at the beginning or under the name of a time.
    [GeneratedRegex("""
        (?<=^\W?|\b(?i:ts|time|timestamp)"?[=:][ ]?"?)
        (?:20[0-9]{2}[01][0-9][0-3][0-9][T_ -]?[0-9]{6}(?:\.[0-9]{1,9})?Z? | 1[4-9][0-9]{8}(?:[0-9]{3}){0,3}(?:\.[0-9]{1,9})?)
        (?!\w|:[ ](?:send|receive))
        """, RegexOptions.IgnorePatternWhitespace | RegexOptions.CultureInvariant)]
    private static partial Regex Digits();
}
