using System.Globalization;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Pipeline;

/// <summary>Parses log positions that users write, such as <c>earliest</c>, <c>latest</c> or a timestamp.</summary>
internal static class PositionText
{
    public const string Form = "earliest, latest, or a timestamp such as 2025-11-04T00:00:00+08:00";

    /// <summary>Parses a position in the format <see cref="Form"/>. A time without a zone is in the pipeline's time zone, as in payloads.</summary>
    public static bool TryRead(string text, LocalClock timeZone, out StartPosition position)
    {
        position = text switch
        {
            "earliest" => new StartPosition(StartKind.Earliest),
            "latest" => new StartPosition(StartKind.Latest),
            _ when TryReadTime(text, timeZone, out var ms) => new StartPosition(StartKind.Timestamp, ms),
            _ => new StartPosition(StartKind.Group),
        };
        return position.Kind != StartKind.Group;
    }

    /// <summary>
    /// Parses a position from the pipeline file, where timestamps and groups have the prefixes <c>timestamp:</c> and <c>group:</c>. Returns null if the
    /// text is invalid.
    /// </summary>
    internal static StartPosition? ReadConfigured(string? text, LocalClock timeZone)
    {
        const string timestamp = "timestamp:", group = "group:";
        return text switch
        {
            "latest" => new StartPosition(StartKind.Latest),
            "earliest" => new StartPosition(StartKind.Earliest),
            "stop" => new StartPosition(StartKind.Stop),
            not null when text.StartsWith(timestamp, StringComparison.Ordinal) && TryReadTime(text[timestamp.Length..], timeZone, out var ms) =>
                new StartPosition(StartKind.Timestamp, ms),
            not null when text.StartsWith(group, StringComparison.Ordinal) && text.Length <= ConfigurationValue.TextLengthMax
                && !string.IsNullOrWhiteSpace(text[group.Length..]) => new StartPosition(StartKind.Group, Group: text[group.Length..]),
            _ => null,
        };
    }

    private static bool TryReadTime(string time, LocalClock timeZone, out long ms)
    {
        string[] zoned = ["yyyy-MM-dd'T'HH:mm:sszzz", "yyyy-MM-dd HH:mm:sszzz", "yyyy-MM-dd'T'HH:mm:ss.FFFFFFFzzz"];
        string[] local = ["yyyy-MM-dd'T'HH:mm:ss", "yyyy-MM-dd HH:mm:ss", "yyyy-MM-dd"];
        ms = 0;
        if (time.EndsWith('Z')) time = $"{time[..^1]}+00:00";
        if (DateTimeOffset.TryParseExact(time, zoned, CultureInfo.InvariantCulture, DateTimeStyles.None, out var instant))
            ms = instant.ToUnixTimeMilliseconds();
        else if (DateTime.TryParseExact(time, local, CultureInfo.InvariantCulture, DateTimeStyles.None, out var clock))
        {
            ms = timeZone.ToUtcMs((clock.Ticks - DateTime.UnixEpoch.Ticks) / TimeSpan.TicksPerMillisecond);
        }
        else return false;
        return ms >= 0;
    }
}
