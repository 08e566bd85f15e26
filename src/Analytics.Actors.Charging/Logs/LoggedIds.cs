using System.Text.RegularExpressions;

namespace Analytics.Actors.Charging.Logs;

/// <summary>Finds the charger id in the two places where a single log entry shows that a text is an id.</summary>
internal static partial class LoggedIds
{
    /// <summary>A MAC address. It is the only word that may contain colons.</summary>
    public const string Mac = "[0-9A-Fa-f]{2}(?::[0-9A-Fa-f]{2}){5}";

    private const string Direction = "(?i:re?cvd?|receiv(?:e|ed|ing)|sen(?:d|t|ding)|[rt]x)";

    /// <summary>Returns the value of a field such as <c>chargeBoxId=CP1</c>, or null.</summary>
    public static string? InField(in LogEntry entry) =>
        ValueOf(ChargerField(), entry.Prefix) ?? ValueOf(ChargerField(), entry.Suffix)
        ?? ValueOf(StationField(), entry.Prefix) ?? ValueOf(StationField(), entry.Suffix);

    /// <summary>Returns the id in a prefix that ends such as <c>CP1: send</c>, <c>received from CP1:</c> or <c>CP1 -> SERVER</c>, or null.</summary>
    public static string? BesideDirection(in LogEntry entry)
    {
        var prefix = entry.Prefix.AsSpan();
        var direction = FirstMatch(FinalDirection(), prefix);
        var id = direction.IsEmpty ? [] : FirstMatch(FinalId(), prefix[..^direction.Length].TrimEnd());
        if (!IsLogWord(id)) return id.ToString();
        if (prefix.Contains("->", StringComparison.Ordinal) && Arrow().Match(entry.Prefix) is { Success: true } arrow
            && arrow.Groups["id"].Value is var peer && !IsLogWord(peer) && !ChargerNoun().IsMatch(peer))
        {
            return peer;
        }

        id = FirstMatch(IdAfterDirection(), prefix.TrimEnd(" \t:'\"-<>=")).Trim("'\"");
        // Any noun may follow a direction, as in "send string".
        return IsLogWord(id) || !(prefix.TrimEnd().EndsWith(':') || id.ContainsAnyInRange('0', '9')) ? null : id.ToString();
    }

    /// <summary>Returns true for punctuation, and for the words with which logs describe a level, a direction or a message.</summary>
    public static bool IsLogWord(ReadOnlySpan<char> word) => LogWord().IsMatch(word) || Action().IsMatch(word);

    private static string? ValueOf(Regex field, ReadOnlySpan<char> text)
    {
        foreach (var name in field.EnumerateMatches(text))
        {
            var value = FirstMatch(FieldValue(), text[(name.Index + name.Length)..]);
            if (!value.IsEmpty) return value.Trim("\"' ").ToString() is { Length: > 0 } id ? id : null;
        }

        return null;
    }

    // Capture groups would cost more than the search.
    private static ReadOnlySpan<char> FirstMatch(Regex pattern, ReadOnlySpan<char> text)
    {
        var matches = pattern.EnumerateMatches(text);
        return matches.MoveNext() ? text.Slice(matches.Current.Index, matches.Current.Length) : [];
    }

    // A bare name in front of a colon may be the name of a logger, or the id itself.
    [GeneratedRegex("""
        (?<![a-z])(?:charg(?:e|ing)[ _-]?(?:box|point|station)|charger|wallbox|cp|ocpp(?=[_-]?id))
        (?:[ _.-]?(?:id|identity|identifier)"?[ ]?[=:] | = | "[ ]?:)[ ]?
        """, RegexOptions.IgnorePatternWhitespace | RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex ChargerField();

    // A station may be a site with several chargers, so the fields above take precedence.
    [GeneratedRegex("""(?<![a-z])station(?:[ _.-]?(?:id|identity|identifier)"? ?[=:]|=|" ?:) ?""",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex StationField();

    // An id may contain any character only if quotes or the next field show where it ends.
    [GeneratedRegex($$"""^(?:"[^"]{0,256}"|'[^']{0,256}'|[^,=\[\]{}]{1,256}(?=,\s{0,8}\w+=)|{{Mac}}|[^\s,;:|\[\](){}<>"']{1,256})""")]
    private static partial Regex FieldValue();

    // Python logs a binary WebSocket message as b'...'.
    [GeneratedRegex($@":[ \t]{{1,8}}{Direction}(?:[ \t](?i:message|msg))?:?\s*(?:b?')?\z", RegexOptions.RightToLeft)]
    private static partial Regex FinalDirection();

    // An id may contain spaces only directly after the logger "ocpp", which shows where the id begins.
    [GeneratedRegex($$"""
        (?<=\)[ ]\[ocpp\][ ]).+\z
        | (?<=INFO:ocpp:|ocpp[ ]-[ ]INFO[ ]-[ ])(?![0-9]+[ ])[^\s:|\])](?:(?![ ]-[ ])[^:|\])])*\z
        | [^\s:|\])]*{{Mac}}\z
        | [^\s:|\])]+\z
        """, RegexOptions.RightToLeft | RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex FinalId();

    [GeneratedRegex(@"(?<!\S)(?:(?<id>[\w.-]{1,64}) -> (?i:server|csms|backend)|(?i:server|csms|backend) -> (?<id>[\w.-]{1,64}))[ \t:]{0,8}\z",
        RegexOptions.RightToLeft | RegexOptions.CultureInvariant)]
    private static partial Regex Arrow();

    [GeneratedRegex("^(?:cp|cs|evse|client|station|wallbox|charg(?:er|(?:e|ing)_?(?:point|station|box)))$",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex ChargerNoun();

    [GeneratedRegex($@"(?<=\b(?:{Direction}|from|to)[ \t]{{1,8}})(?:{Mac}|[^\s:|=\[\]()]+)\z", RegexOptions.RightToLeft)]
    private static partial Regex IdAfterDirection();

    [GeneratedRegex($$"""
        ^(?:[^\p{L}\p{N}]* | (?:cp|charg(?:e|ing)?(?:r|point|station)?)[-_]*(?:to|2)?[-_]*(?:cs?ms|cs|server)
        | (?:cs?ms|cs|server)[-_]*(?:to|2)?[-_]*(?:cp|charg(?:e|ing)?(?:r|point|station)?)
        | (?:(?:{{Direction}}|trace|trc|debug|dbg|info|inf|notice|warn|warning|wrn|error|err|verbose|fine|in|out|incoming|outgoing|inbound
          |outbound|from|to|with|for|message|msg|frame|payload|data|bytes|packet|text|raw|json|call|result|request|req|response|res|resp|responding
          |reply|conf|csms|cms|server|backend|central|system|ws|web|socket|logger|log|main|thread|ocppj?(?:[-_]?v?[12][.0-9]{0,4}j?)?)
          [-_./]{0,2}){1,5})\z
        """, RegexOptions.IgnorePatternWhitespace | RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex LogWord();

    [GeneratedRegex("""
        ^(?:Authorize|Heartbeat|Reset|MeterValues|DataTransfer|TransactionEvent|[A-Z][A-Za-z]+(?:Notification|Transaction)
        | (?:Get|Set|Clear|Change|Notify|Report|Trigger|Unlock|Update|Reserve|Cancel|Send|Install|Delete|Sign|Publish)[A-Z][A-Za-z]+)
        (?:Request|Response|\.req|\.conf)?\z
        """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Action();
}
