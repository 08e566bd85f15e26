using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Literals;

/// <summary>
/// Parses a timestamp string: <c>2025-11-04 10:30:00</c>, <c>2025/11/4 9:05</c>, <c>2025年11月4日 10时30分</c>, ISO 8601 with or without a zone,
/// <c>Nov 4, 2025 10:30:00 PM</c>, <c>Tue, 04 Nov 2025 10:30:00 GMT</c>, <c>Tue Nov 04 2025 10:30:00 GMT+0100 (CET)</c>, or a number that
/// <see cref="TimeNumber"/> accepts. A numeric date that ends with the year is unambiguous only with dots (<c>4.11.2025</c>), where the day
/// comes first. With other separators, the caller must supply the order of day and month. Zone abbreviations other than Z, UTC and GMT are
/// ambiguous and are rejected.
/// </summary>
internal ref struct TimeText
{
    /// <summary>The length limit of a time as text. JavaScript appends the full name of the zone.</summary>
    public const int LengthMax = 128;

    private static readonly string[] Months = ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"];
    private static readonly string[] MonthsInFull =
        ["january", "february", "march", "april", "may", "june", "july", "august", "september", "october", "november", "december"];
    private static readonly string[] Days =
        ["mon", "tue", "wed", "thu", "fri", "sat", "sun", "monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"];

    private readonly ReadOnlySpan<char> text;
    private readonly bool? isDayFirst;
    private int at;

    private TimeText(ReadOnlySpan<char> text, bool? isDayFirst)
    {
        this.text = text;
        this.isDayFirst = isDayFirst;
    }

    private readonly char Next => at < text.Length ? text[at] : '\0';

    private readonly bool IsAtEnd => at == text.Length;

    /// <param name="text">Modified in place: full-width characters and all kinds of whitespace are converted to ASCII.</param>
    /// <param name="isDayFirst">Whether the day comes first in a date such as <c>04/11/2025</c>. Null if unknown.</param>
    public static bool TryRead(Span<char> text, bool? isDayFirst, out ParsedTime time) => TryRead(text, isDayFirst, out time, out _);

    /// <summary>Also returns the UTC offset in the text, or 0 if the text has none.</summary>
    public static bool TryRead(Span<char> text, bool? isDayFirst, out ParsedTime time, out long zoneMs)
    {
        zoneMs = 0;
        foreach (ref var character in text)
        {
            if (character is >= '\uFF01' and <= '\uFF5E') character -= '\uFEE0';
            else if (char.IsWhiteSpace(character) || character == '\uFEFF') character = ' ';
        }

        ReadOnlySpan<char> trimmed = text.Trim(' ');
        return trimmed.ContainsAnyExcept("0123456789.") || trimmed.Count('.') > 1
            ? new TimeText(trimmed, isDayFirst).TryRead(out time, out zoneMs)
            : TimeNumber.TryReadNumber(trimmed, out time);
    }

    private bool TryRead(out ParsedTime time, out long zoneMs)
    {
        time = default;
        zoneMs = 0;
        if (!TryReadDate(out var year, out var month, out var day)) return false;
        // A date without a time means midnight.
        var timeOfDayMs = 0L;
        long? offsetMs = null;
        var withT = false;
        if (!IsAtEnd)
        {
            withT = Next == 'T';
            if (!SkipToTimeOfDay() || !TryReadTimeOfDay(out timeOfDayMs) || !TryReadZone(out offsetMs)) return false;
            // Java puts the year last: Tue Nov 04 10:30:00 UTC 2025.
            if (year == 0 && !(TakeBlanks() && TryReadNumber(4, 4, out year))) return false;
        }

        if (!IsAtEnd || !TimeNumber.TryReadDay(year, month, day, out var dayMs)) return false;
        zoneMs = offsetMs ?? 0;
        time = new ParsedTime(dayMs + timeOfDayMs - zoneMs, offsetMs is not null, withT) { IsEndOfDay = timeOfDayMs == 24 * 3_600_000 };
        return true;
    }

    private bool TryReadDate(out int year, out int month, out int day)
    {
        year = 0;
        month = 0;
        day = 0;
        if (!char.IsAsciiDigit(Next)) return TryReadNamedMonth(out year, out month, out day);
        var start = at;
        if (TryReadNumber(1, 2, out day) && Take('.') && TryReadNumber(1, 2, out month) && Take('.')) return TryReadNumber(4, 4, out year);
        at = start;
        if (isDayFirst is { } dayFirst && TryReadNumber(1, 2, out day) && Next is '/' or '-' && Take(Next) && TryReadNumber(1, 2, out month)
            && Next is '/' or '-' && Take(Next) && TryReadNumber(4, 4, out year))
        {
            if (!dayFirst) (day, month) = (month, day);
            return true;
        }

        at = start;
        if (TryReadNumber(1, 2, out day) && TakeDateSeparator() && TryReadMonth(out month) && TakeDateSeparator())
            return TryReadNumber(4, 4, out year);
        at = start;
        if (!TryReadNumber(4, 4, out year)) return false;
        var separator = Next;
        if (char.IsAsciiDigit(separator))
            return TryReadNumber(2, 2, out month) && TryReadNumber(2, 2, out day) && Next is 'T' or 't' or ' ';
        if (separator is not ('-' or '/' or '.' or '年')) return false;
        at++;
        if (!TryReadNumber(1, 2, out month) || !Take(separator == '年' ? '月' : separator) || !TryReadNumber(1, 2, out day)) return false;
        return separator != '年' || Take('日') || Take('号');
    }

    // Reads "Nov 4, 2025". After a weekday, the day may precede the month. If the year is missing here, it follows the time.
    private bool TryReadNamedMonth(out int year, out int month, out int day)
    {
        year = 0;
        day = 0;
        if (!TryReadMonth(out month))
        {
            if (!Days.Contains(TakeWord(), StringComparer.OrdinalIgnoreCase)) return false;
            Take(',');
            if (!TakeBlanks()) return false;
            if (char.IsAsciiDigit(Next))
                return TryReadNumber(1, 2, out day) && TakeDateSeparator() && TryReadMonth(out month) && TakeDateSeparator()
                    && TryReadNumber(4, 4, out year);
            if (!TryReadMonth(out month)) return false;
        }

        if (!TakeBlanks() || !TryReadNumber(1, 2, out day)) return false;
        var isWithYear = Take(',');
        var start = at;
        if (TakeBlanks() && TryReadNumber(4, 4, out year)) return true;
        at = start;
        year = 0;
        return !isWithYear;
    }

    private bool TryReadMonth(out int month)
    {
        var start = at;
        var word = TakeWord();
        month = 1 + Math.Max(IndexOf(Months, word), IndexOf(MonthsInFull, word));
        if (month == 0) at = start;
        return month > 0;

        static int IndexOf(string[] names, string word) =>
            Array.FindIndex(names, name => name.Equals(word, StringComparison.OrdinalIgnoreCase));
    }

    private bool TryReadTimeOfDay(out long timeMs)
    {
        timeMs = 0;
        var minute = 0;
        var second = 0;
        var ms = 0;
        if (!TryReadNumber(1, 2, out var hour)) return false;
        if (Take(':') || Take('时') || Take('時') || Take('点'))
        {
            if (!TryReadNumber(2, 2, out minute)) return false;
            if (Take('分') && !IsAtEnd)
            {
                if (!TryReadNumber(1, 2, out second) || !Take('秒')) return false;
            }
            else if (Take(':') && !(TryReadNumber(2, 2, out second) && TryReadFraction(out ms)))
            {
                return false;
            }
        }
        else if (char.IsAsciiDigit(Next))
        {
            // ISO 8601 basic format: T103000.
            if (!TryReadNumber(2, 2, out minute)
                || (char.IsAsciiDigit(Next) && !(TryReadNumber(2, 2, out second) && TryReadFraction(out ms)))) return false;
        }
        else
        {
            return false;
        }

        if (!TryReadHalfOfDay(ref hour)) return false;
        timeMs = ((hour * 60 + minute) * 60 + second) * 1000L + ms;
        // 24:00:00 is valid and means the end of the day.
        return minute < 60 && second < 60 && (hour < 24 || timeMs == 24 * 3_600_000);
    }

    private bool TryReadHalfOfDay(ref int hour)
    {
        var start = at;
        TakeBlanks();
        var word = TakeWord();
        var isAfternoon = word.Equals("pm", StringComparison.OrdinalIgnoreCase);
        if (!isAfternoon && !word.Equals("am", StringComparison.OrdinalIgnoreCase))
        {
            at = start;
            return true;
        }

        if (hour is < 1 or > 12) return false;
        hour = hour % 12 + (isAfternoon ? 12 : 0);
        return true;
    }

    private bool TryReadFraction(out int ms)
    {
        ms = 0;
        if (!Take('.') && !Take(',')) return true;
        var start = at;
        for (var weight = 100; char.IsAsciiDigit(Next); at++, weight /= 10) ms += (Next - '0') * weight;
        return at > start;
    }

    /// <summary>Reads the UTC offset. The offset is null if the text has none.</summary>
    private bool TryReadZone(out long? offsetMs)
    {
        offsetMs = null;
        var start = at;
        TakeBlanks();
        if (IsAtEnd || (char.IsAsciiDigit(Next) && at > start))
        {
            at = start;
            return true;
        }

        var word = TakeWord();
        if (word.Length > 0)
        {
            if (!word.Equals("z", StringComparison.OrdinalIgnoreCase) && !word.Equals("utc", StringComparison.OrdinalIgnoreCase)
                && !word.Equals("gmt", StringComparison.OrdinalIgnoreCase))
                return false;
            offsetMs = 0;
            if (Next is not ('+' or '-')) return SkipZoneName();
        }

        var isNegative = Take('-');
        if ((!isNegative && !Take('+')) || !TryReadNumber(1, 2, out var hours)) return false;
        var minutes = 0;
        if ((Take(':') || char.IsAsciiDigit(Next)) && !TryReadNumber(2, 2, out minutes)) return false;
        offsetMs = (hours * 60 + minutes) * 60_000L * (isNegative ? -1 : 1);
        return hours <= 18 && minutes < 60 && SkipZoneName();
    }

    // Java appends the zone name to the offset: +08:00[Asia/Shanghai]. JavaScript appends it in parentheses: GMT+0100 (CET).
    private bool SkipZoneName()
    {
        if (text[at..] is [' ', '(', .., ')']) at = text.Length;
        if (Next != '[') return true;
        var end = text[at..].IndexOf(']');
        at += end + 1;
        return end > 0;
    }

    private bool SkipToTimeOfDay()
    {
        if (Next is 'T' or 't')
        {
            at++;
            return true;
        }

        Take(',');
        return TakeBlanks();
    }

    private bool TakeDateSeparator() => Take('-') || TakeBlanks();

    private bool TakeBlanks()
    {
        var start = at;
        while (Next == ' ') at++;
        return at > start;
    }

    private bool Take(char expected)
    {
        if (Next != expected) return false;
        at++;
        return true;
    }

    private string TakeWord()
    {
        var start = at;
        while (char.IsAsciiLetter(Next)) at++;
        Take('.');
        return text[start..at].TrimEnd('.').ToString();
    }

    private bool TryReadNumber(int digitsMin, int digitsMax, out int number)
    {
        number = 0;
        var start = at;
        while (at < start + digitsMax && char.IsAsciiDigit(Next)) number = number * 10 + (text[at++] - '0');
        return at - start >= digitsMin;
    }
}
