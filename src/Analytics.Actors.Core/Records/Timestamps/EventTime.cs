using System.Text.Json;
using Analytics.Actors.Core.Literals;
using Analytics.Actors.Core.Records.Json;
using Analytics.Actors.Core.Times;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Core.Records.Timestamps;

/// <summary>
/// Parses payload timestamps in every unambiguous format: text (see <see cref="TimeText"/>), Unix time in seconds, milliseconds,
/// microseconds or nanoseconds, dates as integers (yyyyMMdd, yyyyMMddHHmmss), and Java-style lists of year, month, day, hour, minute and
/// second. Ambiguous values are rejected. The methods never throw.
/// </summary>
internal static class EventTime
{
    /// <summary>A description of the accepted formats for messages.</summary>
    public const string Form =
        "yyyy-MM-dd HH:mm:ss, ISO 8601, yyyyMMddHHmmss, or Unix time in seconds, milliseconds, microseconds or nanoseconds";

    private static readonly long CalendarFromMs = (DateTime.MinValue - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMillisecond;
    private static readonly long CalendarToMs = (DateTime.MaxValue - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMillisecond;

    // By this time, 1970 had begun in every time zone. An earlier time comes from a clock that was never set.
    private const long ValidFromMs = DayMs;

    // The length of "yyyy-MM-dd HH:mm:ss", including the quotes.
    private const int PlainLength = 21;

    /// <summary>Reads a JSON value as a time.</summary>
    /// <param name="json">The raw value: a quoted string, a number or a list.</param>
    /// <param name="clock">The time zone of times that have no UTC offset.</param>
    /// <param name="timeMs">The time in Unix milliseconds.</param>
    public static bool TryRead(ReadOnlySpan<byte> json, LocalClock clock, out long timeMs)
    {
        var isTime = TryRead(json, out var time);
        timeMs = isTime ? time.ToUtcMs(clock) : 0;
        return isTime;
    }

    /// <summary>
    /// Reads a JSON value as a time without applying a time zone. Also returns false for a placeholder that means no time.
    /// </summary>
    public static bool TryRead(ReadOnlySpan<byte> json, out ParsedTime time)
    {
        if (TryReadAny(json, out time) && time.Ms >= ValidFromMs) return true;
        time = default;
        return false;
    }

    /// <summary>
    /// Reads a time from a list whose other dates resolve ambiguous forms such as <c>04/11/2025</c>. See <see cref="IsDayFirst"/>.
    /// </summary>
    public static bool TryRead(ReadOnlySpan<byte> json, bool? isDayFirst, out ParsedTime time) =>
        TryRead(json, out time) || (isDayFirst is not null && !json.IsEmpty && json[0] == '"' && TryReadText(json, isDayFirst, out time));

    /// <summary>
    /// Determines whether the day precedes the month in the dates that <see cref="TryRead(ReadOnlySpan{byte}, out ParsedTime)"/> cannot
    /// read. Dates with a day above 12 decide. Returns null if there is no such date, or if the dates contradict each other.
    /// </summary>
    public static bool? IsDayFirst(IEnumerable<byte[]> values)
    {
        bool? known = null;
        foreach (var value in values)
        {
            var isDayFirst = TryRead(value, true, out _);
            if (isDayFirst == TryRead(value, false, out _)) continue;
            if (known is not null && known != isDayFirst) return null;
            known = isDayFirst;
        }

        return known;
    }

    /// <summary>
    /// Returns true if the value is a placeholder for a missing time: null, an empty string, 0 or less, MySQL's zero date, or the start of
    /// a clock or calendar (the years 1, 1900 and 1970).
    /// </summary>
    public static bool IsNone(ReadOnlySpan<byte> json)
    {
        json = TypedValue.Of(json);
        if (json.IsEmpty || JsonText.IsNull(json) || json.SequenceEqual("0"u8) || json[0] == '-'
            || (TryReadAny(json, out var time) && time.Ms < ValidFromMs))
            return true;
        if (json[0] != '"' || json.Length > TimeText.LengthMax) return false;
        var text = LenientText.Trim(json[1..^1]);
        return LenientText.IsPlaceholder(text) || text.IndexOfAnyExcept("0-/:. TZ"u8) < 0;
    }

    private static bool TryReadAny(ReadOnlySpan<byte> json, out ParsedTime time)
    {
        time = default;
        if (json.IsEmpty) return false;
        if (json.Length == PlainLength && json[0] == '"' && TryReadPlain(json, out time)) return true;
        return json[0] switch
        {
            (byte)'"' => TryReadText(json, null, out time),
            (byte)'[' => TryReadList(json, out time),
            (byte)'{' when TypedValue.Of(json) is var value && value[0] != '{' => TryReadAny(value, out time),
            _ => TimeNumber.TryReadNumber(json, out time),
        };
    }

    /// <summary>Writes a local time as <c>yyyy-MM-dd HH:mm:ss</c>, which takes 19 bytes.</summary>
    internal static void FormatLocal(long localMs, bool withT, Span<byte> destination)
    {
        var day = -1L;
        FormatLocal(localMs, withT, destination, ref day);
    }

    /// <summary>Overwrites a previously formatted time, and keeps its date if the day is the same.</summary>
    /// <param name="day">The day that the destination already contains, or -1 if there is none.</param>
    internal static void FormatLocal(long localMs, bool withT, Span<byte> destination, ref long day)
    {
        // Only the start of an extremely long window can fall outside the range of DateTime.
        var (days, ms) = Math.DivRem(Math.Clamp(localMs, CalendarFromMs, CalendarToMs) - CalendarFromMs, DayMs);
        if (days != day)
        {
            day = days;
            var (year, month, dayOfMonth) = DateTime.MinValue.AddDays(days);
            WriteTwoDigits(year / 100, destination);
            WriteTwoDigits(year % 100, destination[2..]);
            WriteTwoDigits(month, destination[5..]);
            WriteTwoDigits(dayOfMonth, destination[8..]);
            destination[4] = destination[7] = (byte)'-';
            destination[10] = withT ? (byte)'T' : (byte)' ';
            destination[13] = destination[16] = (byte)':';
        }

        var seconds = (int)ms / 1000;
        WriteTwoDigits(seconds / 3600, destination[11..]);
        WriteTwoDigits(seconds / 60 % 60, destination[14..]);
        WriteTwoDigits(seconds % 60, destination[17..]);
    }

    private static void WriteTwoDigits(int value, Span<byte> destination)
    {
        destination[1] = (byte)('0' + value % 10);
        destination[0] = (byte)('0' + value / 10);
    }

    /// <summary>Reads exactly the quoted format yyyy-MM-dd HH:mm:ss, with a space or a T as the separator.</summary>
    private static bool TryReadPlain(ReadOnlySpan<byte> json, out ParsedTime time)
    {
        time = default;
        var withT = json[11] == 'T';
        if (json[5] != '-' || json[8] != '-' || (json[11] != ' ' && !withT) || json[14] != ':' || json[17] != ':') return false;
        var century = TwoDigits(json, 1);
        var year = TwoDigits(json, 3);
        var month = TwoDigits(json, 6);
        var day = TwoDigits(json, 9);
        var hour = TwoDigits(json, 12);
        var minute = TwoDigits(json, 15);
        var second = TwoDigits(json, 18);
        if ((century | year | month | day | hour | minute | second) < 0) return false;
        year += century * 100;
        if (year == 0 || month is < 1 or > 12 || day < 1 || day > DateTime.DaysInMonth(year, month) || hour > 23 || minute > 59
            || second > 59) return false;
        var ms = (new DateTime(
            year, month, day, hour, minute, second, DateTimeKind.Utc) - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMillisecond;
        time = new ParsedTime(ms, false, withT);
        return true;
    }

    private static int TwoDigits(ReadOnlySpan<byte> text, int at)
    {
        var tens = (uint)(text[at] - '0');
        var ones = (uint)(text[at + 1] - '0');
        return tens <= 9 && ones <= 9 ? (int)(tens * 10 + ones) : -1;
    }

    private static bool TryReadText(ReadOnlySpan<byte> json, bool? isDayFirst, out ParsedTime time)
    {
        time = default;
        if (json.Length is < 2 or > TimeText.LengthMax) return false;
        try
        {
            var reader = new Utf8JsonReader(json);
            if (!reader.Read() || reader.TokenType != JsonTokenType.String
                || (reader.ValueIsEscaped && JsonText.HasLoneSurrogate(reader.ValueSpan)))
                return false;
            Span<char> text = stackalloc char[TimeText.LengthMax];
            return TimeText.TryRead(text[..reader.CopyString(text)], isDayFirst, out time);
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException)
        {
            return false;
        }
    }

    // Jackson writes a Java LocalDateTime as [2025,11,4,10,30] by default, optionally with seconds and nanoseconds.
    private static bool TryReadList(ReadOnlySpan<byte> json, out ParsedTime time)
    {
        time = default;
        Span<int> parts = stackalloc int[7];
        parts.Clear();
        var count = 0;
        try
        {
            var reader = new Utf8JsonReader(json);
            reader.Read();
            while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
            {
                if (count == parts.Length || reader.TokenType != JsonTokenType.Number || !reader.TryGetInt32(out parts[count++]))
                    return false;
            }
        }
        catch (JsonException)
        {
            return false;
        }

        if (count < 3 || parts[0] < 1900 || !TimeNumber.TryReadDay(parts[0], parts[1], parts[2], out var dayMs)) return false;
        if (parts[3] is < 0 or > 23 || parts[4] is < 0 or > 59 || parts[5] is < 0 or > 59 || parts[6] is < 0 or > 999_999_999) return false;
        time = new ParsedTime(dayMs + ((parts[3] * 60 + parts[4]) * 60 + parts[5]) * 1000L + parts[6] / 1_000_000, false, false);
        return true;
    }
}
