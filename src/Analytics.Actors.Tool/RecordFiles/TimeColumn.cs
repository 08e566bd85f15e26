using System.Text;
using System.Text.RegularExpressions;
using Analytics.Actors.Core.Literals;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Tool.RecordFiles;

/// <summary>Reads the times of a column. The column's other values decide whether <c>01/02/2024</c> begins with the day.</summary>
/// <param name="givenDayFirst">The order that the user has specified. A year with two digits is accepted only with it.</param>
internal sealed partial class TimeColumn(bool? givenDayFirst)
{
    private const int CharsMax = TimeText.LengthMax;

    private (long Line, string Value)? dayFirst;
    private (long Line, string Value)? monthFirst;
    private (long Line, string Value)? undecided;

    // A date with points begins with the day, unless the user or the other dates of the column say otherwise.
    private (long Line, string Value)? pointedDayFirst, pointedMonthFirst;

    /// <summary>True if a cell is a time with a plausible year, or a placeholder for a time.</summary>
    public bool HasTimes { get; private set; }

    /// <summary>The first time whose year is too early, but is not that of a placeholder.</summary>
    public (long Line, string Value)? TooEarly { get; private set; }

    private bool? IsDayFirst => givenDayFirst ?? (dayFirst is null == monthFirst is null ? null : dayFirst is not null);

    /// <summary>The reason why the order of day and month is unknown, or null if the order is known or not needed.</summary>
    public (long Line, string Text)? Problem =>
        dayFirst is { } day && monthFirst is { } month
            ? (day.Line, $"\"{day.Value}\" begins with the day, but \"{month.Value}\" in line {month.Line} begins with the month. "
                + "Write all dates as yyyy-MM-dd.")
        : IsDayFirst is null && pointedDayFirst is null && pointedMonthFirst is { } pointed
            ? (pointed.Line, $"\"{pointed.Value}\" begins with the month, but dates with points usually begin with the day. "
                + "Pass --date-order month-first, or --date-order day-first if this date is wrong.")
        : IsDayFirst is null && undecided is { } first
            ? (first.Line, $"the date \"{first.Value}\" is ambiguous, and no other row shows whether the day or the month comes first. "
                + "Pass --date-order day-first or --date-order month-first.")
        : null;

    public static bool LooksLikeTime(string cell) => ParseLocal(cell, true, out _) || ParseLocal(cell, false, out _) || ShortYear().IsMatch(cell);

    public static bool IsSerialDay(string cell) => SerialDay().IsMatch(cell);

    /// <summary>Returns true for a date such as <c>04.11.2025</c>, which nodes always read with the day first.</summary>
    public static bool HasPoints(string cell) => cell is [_, '.', ..] or [_, _, '.', ..] && PointedDate().IsMatch(cell);

    /// <summary>Returns a time of day such as <c>08.15</c> or <c>8h15</c> with colons, also if it follows a date. Other text stays unchanged.</summary>
    public static string WithColons(string cell) => LocalTimeOfDay().Replace(
        cell, found => $"{found.Groups["h"]}:{found.Groups["m"]}{(found.Groups["s"].Success ? $":{found.Groups["s"]}" : "")}");

    /// <summary>Returns the time of day in a cell, with colons, or null.</summary>
    public static string? TimeOfDayOf(string cell) => WithColons(cell) is var clock && TimeParts.IsTimeOfDay(clock) ? clock : null;

    /// <summary>Returns the year of a time before 1970, unless calendars and clocks begin in that year. Returns null for any other cell.</summary>
    public static int? ImplausibleYear(string cell) => Parse(cell, true, out var time) || Parse(cell, false, out time) ? ImplausibleYear(time) : null;

    /// <summary>Returns what the user can do about a cell that is not a time.</summary>
    public static string Advice(string cell) =>
        ImplausibleYear(cell) is { } year
            ? $"Its year {year:0000} is implausible. Correct the years in the file{(year < 100 ? $", such as {year:0000} to {2000 + year}" : "")}."
        : ParseLocal(cell, true, out _) is var isDayFirst && isDayFirst != ParseLocal(cell, false, out _)
            ? $"It begins with the {(isDayFirst ? "day" : "month")}, but the column is read in the other order. Check --date-order, or write yyyy-MM-dd."
        : isDayFirst
            ? "The rows do not show whether the day or the month comes first. Pass --date-order day-first or month-first, or write yyyy-MM-dd."
        : ShortYear().IsMatch(cell) ? "Its year has two digits. Pass --date-order day-first or --date-order month-first, or write the year with four digits."
        : IsSerialDay(cell) ? "It looks like the day number of a spreadsheet. Format the column as yyyy-mm-dd hh:mm:ss and save the file again."
        : $"Use {EventTime.Form}.";

    /// <summary>Takes the evidence of a cell. Returns false if the cell is not a time.</summary>
    public bool Observe(string cell, long line)
    {
        if (givenDayFirst is not null) return TryRead(cell, out var given) && Note(given, cell, line);
        var hasPoints = HasPoints(cell);
        if (!hasPoints && Parse(cell, null, out var time)) return Note(time, cell, line);
        var (asDayFirst, asMonthFirst) = (ParseLocal(cell, true, out var one), ParseLocal(cell, false, out var other));
        if (!asDayFirst && !asMonthFirst) return false;
        if (!asMonthFirst) (hasPoints ? ref pointedDayFirst : ref dayFirst) ??= (line, cell);
        else if (!asDayFirst) (hasPoints ? ref pointedMonthFirst : ref monthFirst) ??= (line, cell);
        else if (one != other && !hasPoints) undecided ??= (line, cell);
        if (hasPoints && !asDayFirst && pointedDayFirst is not null) return false;
        return Note(asDayFirst ? one : other, cell, line);
    }

    public bool TryRead(string cell, out ParsedTime time) => TryRead(cell, out time, out _);

    /// <summary>Returns the cell in a notation that nodes read without knowing the column. A cell that is not a time stays unchanged.</summary>
    public string Normalize(string cell) =>
        !TryRead(cell, out var time, out var isLocalNotation) || !isLocalNotation
            ? cell
            : TimeParts.Format(time) ?? cell;

    private static int? ImplausibleYear(ParsedTime time) =>
        time.Ms < 0 && DateTime.UnixEpoch.AddMilliseconds(Math.Max(time.Ms, DateTimeOffset.MinValue.ToUnixTimeMilliseconds())).Year
            is not (1 or 1753 or 1899 or 1900 or 1969) and var year ? year : null;

    private bool Note(ParsedTime time, string cell, long line)
    {
        if (ImplausibleYear(time) is null) HasTimes = true;
        else TooEarly ??= (line, cell);
        return true;
    }

    private bool TryRead(string cell, out ParsedTime time, out bool isLocalNotation)
    {
        var hasPoints = HasPoints(cell);
        var isDayFirst = (hasPoints && pointedDayFirst is not null) || (IsDayFirst ?? true);
        isLocalNotation = false;
        if ((isDayFirst || !hasPoints) && Parse(cell, null, out time)) return true;
        isLocalNotation = true;
        return ParseLocal(givenDayFirst is null ? cell : ShortYear().Replace(cell, "${date}20${year}"), isDayFirst, out time);
    }

    // Also reads the notations that only tables have.
    private static bool ParseLocal(string cell, bool isDayFirst, out ParsedTime time) =>
        Parse(cell.Length > CharsMax ? cell : WithColons(HasPoints(cell) ? PointedDate().Replace(cell, "$1/$2/") : cell), isDayFirst, out time);

    /// <summary>Reads a time without the evidence of a column. If <paramref name="isDayFirst"/> is null, an ambiguous date is not a time.</summary>
    public static bool Parse(ReadOnlySpan<char> cell, bool? isDayFirst, out ParsedTime time)
    {
        time = default;
        if (cell.Length is 0 or > CharsMax || cell.ContainsAny('"', '\\')) return false;
        return ParseUsual(cell, out time) || ParseAny(cell, isDayFirst, out time);
    }

    // EventTime has a fast path only for whole seconds without an offset. This method extends that path to milliseconds and Z.
    private static bool ParseUsual(ReadOnlySpan<char> cell, out ParsedTime time)
    {
        time = default;
        if (cell is not [_, _, _, _, '-', _, _, '-', _, _, ' ' or 'T', _, _, ':', _, _, ':', >= '0' and <= '5', >= '0' and <= '9', .. var rest]) return false;
        var isUtc = rest is [.., 'Z'];
        var ms = (isUtc ? rest[..^1] : rest) switch
        {
            [] => 0,
            ['.' or ',', >= '0' and <= '9', >= '0' and <= '9', >= '0' and <= '9'] => (rest[1] - '0') * 100 + (rest[2] - '0') * 10 + rest[3] - '0',
            _ => -1,
        };
        if (ms < 0 || cell[11..13] is "24" || !ParseAny(cell[..^rest.Length], null, out time)) return false;
        time = time with { Ms = time.Ms + ms, IsUtc = isUtc };
        return true;
    }

    private static bool ParseAny(ReadOnlySpan<char> cell, bool? isDayFirst, out ParsedTime time)
    {
        Span<byte> json = stackalloc byte[3 * CharsMax + 2];
        var length = Encoding.UTF8.GetBytes(cell, json[1..]);
        json[0] = json[length + 1] = (byte)'"';
        return EventTime.TryRead(json[..(length + 2)], isDayFirst, out time);
    }

    [GeneratedRegex(@"^(?<date>\d{1,2}[-/.](\d{1,2}|[A-Za-z]{3})[-/.])(?<year>\d\d)(?!\d)")]
    private static partial Regex ShortYear();

    [GeneratedRegex(@"^([0-9]{1,2})\.([0-9]{1,2})\.(?=[0-9]{2})")]
    private static partial Regex PointedDate();

    [GeneratedRegex(@"(?<=^| )(?:(?:klo|kl\.?) )?(?<h>[0-9]{1,2})[.h:](?<m>[0-9]{2})(?:[.:](?<s>[0-9]{2}))?(?: Uhr)?(?=$| ?[AaPp][Mm]$| ?[+Z])")]
    private static partial Regex LocalTimeOfDay();

    [GeneratedRegex(@"^[3-6]\d{4}([.,]\d+)?$")]
    private static partial Regex SerialDay();
}
