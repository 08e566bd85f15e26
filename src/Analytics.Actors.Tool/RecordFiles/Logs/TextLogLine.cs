using System.Text.RegularExpressions;

namespace Analytics.Actors.Tool.RecordFiles.Logs;

/// <summary>The programs whose log lines are recognized.</summary>
internal enum LogWriter { Steve, PythonOcpp }

/// <summary>
/// A log line in which an OCPP-J frame begins. Only the message of the line is matched, because operators configure the layout around the
/// message.
/// </summary>
/// <param name="Text">The line without color codes.</param>
/// <param name="Time">The date and time in front of the message. Empty if there is none.</param>
/// <param name="FrameStart">The index of the frame's opening bracket in <paramref name="Text"/>.</param>
internal readonly partial record struct TextLogLine(LogWriter Writer, string Text, string Time, string Charger, int FrameStart)
{
    // The charger id and the time are searched only this far from the message.
    private const int PrefixCharsMax = 512;

    /// <summary>
    /// False if the frame's quotes are escaped, as in a log line inside a JSON string or a CSV cell. Such a line does not identify a log.
    /// </summary>
    public bool HasPlainFrame => PlainFrame().IsMatch(Text.AsSpan(FrameStart));

    public ReadOnlyMemory<char> Prefix => Text.AsMemory(0, FrameStart);

    /// <summary>Returns null if no frame begins in the line.</summary>
    public static TextLogLine? Parse(string line)
    {
        var text = WithoutColors(line);
        // Capture groups would cost more than the search.
        var messages = Message().EnumerateMatches(text);
        if (!messages.MoveNext()) return null;

        var message = messages.Current;
        var prefix = text.AsSpan()[Math.Max(0, message.Index - PrefixCharsMax)..message.Index];
        var isSteve = text[message.Index] == '[';
        var charger = isSteve
            ? text[(message.Index + "[chargeBoxId=".Length)..text.IndexOf(',', message.Index)]
            : FirstMatch(PythonCharger(), prefix.TrimEnd()).ToString();
        if (charger.Length == 0) return null;
        var time = UsualTimeIn(prefix) ?? TimeIn(prefix.ToString());
        return new TextLogLine(isSteve ? LogWriter.Steve : LogWriter.PythonOcpp, text, time, charger, message.Index + message.Length);
    }

    public static string WithoutColors(string line) =>
        line.Contains('\u001b', StringComparison.Ordinal) ? ColorCode().Replace(line, "") : line;

    // A container runtime puts its own time in front of the program's time. A time with an offset needs no assumption, so it is preferred.
    internal static string TimeIn(string prefix)
    {
        var times = DateAndTime().Matches(prefix);
        if ((times.FirstOrDefault(time => time.Groups["offset"].Success) ?? times.FirstOrDefault()) is not { } found) return "";
        // A date with the name of its month is read only with hyphens.
        var date = found.Groups["date"].Value.Replace('/', '-');
        return $"{date} {found.Groups["time"].Value}{found.Groups["offset"].Value}";
    }

    // A fast path of TimeIn for the default layouts, which have one time without an offset. Returns null for other layouts.
    private static string? UsualTimeIn(ReadOnlySpan<char> prefix)
    {
        var start = prefix.IndexOf(':') - "yyyy-MM-dd HH".Length;
        if (start < 0 || (start > 0 && char.IsAsciiDigit(prefix[start - 1]))) return null;
        var time = FirstMatch(UsualTime(), prefix[start..]);
        return time.IsEmpty || prefix[(start + time.Length)..].Count(':') > 1 ? null : time.ToString();
    }

    private static ReadOnlySpan<char> FirstMatch(Regex pattern, ReadOnlySpan<char> text)
    {
        var matches = pattern.EnumerateMatches(text);
        return matches.MoveNext() ? text.Slice(matches.Current.Index, matches.Current.Length) : [];
    }

    [GeneratedRegex("^[0-9]{4}-[0-9]{2}-[0-9]{2} [0-9]{2}:[0-9]{2}:[0-9]{2}(?:[.,][0-9]{1,9})?(?= [^APUGZ+-]| - )")]
    private static partial Regex UsualTime();

    // The library logs a binary WebSocket message as b'...'.
    [GeneratedRegex("""
        \[chargeBoxId=[^,=]{1,256},[ \t]{1,8}sessionId=[^\]]{0,128}\][ \t]{1,8}(?:Received|Sending)(?:[ \t]message)?:[ \t]*(?=\[)
        | :[ \t]{1,8}(?:receive[ \t]message|send)[ \t]+(?:b')?(?=\[\s*(?:[0-9]|$))
        """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Message();

    // An id may contain spaces only in the layouts that show where it begins. Layouts use colons too, so only a MAC address may contain
    // them.
    [GeneratedRegex("""
        (?<=\)[ ]\[ocpp\][ ]).+$
        | (?<=INFO:ocpp:|ocpp[ ]-[ ]INFO[ ]-[ ])(?![0-9]+[ ])[^\s:|\])](?:(?![ ]-[ ])[^:|\])])*$
        | [^\s:|\])]*[0-9A-Fa-f]{2}(?::[0-9A-Fa-f]{2}){5}$
        | [^\s:|\])]+$
        """, RegexOptions.RightToLeft | RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex PythonCharger();

    [GeneratedRegex("""^\[\s*(?:$|[0-9]\s*,\s*(?:$|"[^"]+"\s*(?:,|$)|[0-9]+\s*,\s*"\w))""")]
    private static partial Regex PlainFrame();

    [GeneratedRegex("""
        (?<![0-9])(?<date>[0-9]{4}[-/.][0-9]{2}[-/.][0-9]{2} | [0-9]{1,2}[-/.](?:[0-9]{1,2}|[A-Za-z]{3})[-/.][0-9]{4})[T_:,\s]{1,3}
        (?<time>[0-9]{1,2}:[0-9]{2}:[0-9]{2}(?:[.,][0-9]{1,9})?(?:[ ][AP]M\b)?)
        (?:[ ]?(?<offset>(?:UTC|GMT)?[+-](?:0[0-9]|1[0-4])(?::?(?:00|30|45))?(?![0-9]) | (?:Z|UTC|GMT)\b))?
        """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex DateAndTime();

    [GeneratedRegex(@"\e\[[0-9;]{0,32}[mK]")]
    private static partial Regex ColorCode();
}
