using System.CommandLine;
using Analytics.Actors.Core.Configuration;
using Analytics.Actors.Core.Literals;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Node.Configuration;

namespace Analytics.Actors.Tool.Cli.Topics;

/// <summary>A range of time in Unix milliseconds. The start is inclusive and the end is exclusive. Null means no limit.</summary>
internal readonly record struct TimeRange(long? SinceMs, long? UntilMs)
{
    public bool IsLimited => SinceMs is not null || UntilMs is not null;

    public bool Contains(long timeMs) => !(timeMs < SinceMs) && !(timeMs >= UntilMs);
}

/// <summary>The options <c>--since</c> and <c>--until</c>. Each takes a timestamp, or a duration before now.</summary>
/// <param name="what">What the options select, as the start of their descriptions, such as "Print the results uploaded".</param>
internal sealed class TimeRangeOptions(string what)
{
    // 2001-01-01. A smaller number is more likely a duration without its unit than a Unix time.
    private const long PlausibleFromMs = 978_307_200_000;

    public Option<string?> Since { get; } = new("--since")
    {
        Description = $"{what} at or after this time: a timestamp such as 2025-11-04T10:00:00+08:00 or 2025-11-04, or a duration before now, such as 3d.",
        HelpName = "TIME",
    };

    public Option<string?> Until { get; } = new("--until") { Description = $"{what} before this time. The format is that of --since.", HelpName = "TIME" };

    /// <param name="zone">The time zone of timestamps that have none.</param>
    /// <exception cref="BadArgumentsException">A value is invalid, or the range is empty.</exception>
    public TimeRange Read(ParseResult parse, LocalClock zone, long nowMs)
    {
        var range = new TimeRange(Time(Since.Name, parse.GetValue(Since), zone, nowMs), Time(Until.Name, parse.GetValue(Until), zone, nowMs));
        return range is { SinceMs: { } since, UntilMs: { } until } && since >= until
            ? throw new BadArgumentsException($"--since ({RecordTimestamp.Format(since)}) must be earlier than --until ({RecordTimestamp.Format(until)}).")
            : range;
    }

    /// <summary>Converts the value of a time option to Unix milliseconds. Returns null if the option is absent.</summary>
    public static long? Time(string option, string? text, LocalClock zone, long nowMs) =>
        text is null ? null
        : DurationText.TryParse(text, out var agoMs) ? Math.Max(0, nowMs - agoMs)
        : PositionText.TryRead(text, zone, out var place) && place.Kind == StartKind.Timestamp ? place.TimestampMs
        : TimeText.TryRead(text.ToCharArray(), isDayFirst: null, out var time) && time.Ms >= PlausibleFromMs ? time.ToUtcMs(zone)
        : throw new BadArgumentsException($"{option} {text}: The value must be a timestamp such as 2025-11-04T10:00:00+08:00 or a duration such as 2h.");
}
