namespace Analytics.Actors.Core.Times;

/// <summary>
/// The time axis of a grid, on which all periods have the same length. If daylight saving time shifts the clock by whole periods (usually hours), the
/// axis has a fixed UTC offset, so days of 23 and 25 hours keep every hour. Longer periods follow the calendar, so their axis is local time.
/// </summary>
internal sealed record PeriodAxis(LocalClock Clock, long PeriodMs)
{
    private readonly long? offsetMs = Clock.ShiftMs % PeriodMs == 0 ? Clock.BaseOffsetMs : null;

    /// <summary>Creates an axis that equals local time, even across daylight saving transitions.</summary>
    public static PeriodAxis InLocalTime(LocalClock clock, long periodMs) => new(clock, periodMs, null);

    private PeriodAxis(LocalClock clock, long periodMs, long? offsetMs) : this(clock, periodMs) => this.offsetMs = offsetMs;

    /// <summary>Converts Unix milliseconds to an axis position in milliseconds.</summary>
    public long Of(long utcMs) => utcMs + (offsetMs ?? Clock.OffsetAt(utcMs));

    /// <summary>Converts an axis position to Unix milliseconds. On a local-time axis, an ambiguous time maps to its first occurrence.</summary>
    public long UtcMs(long axisMs) => offsetMs is { } offset ? axisMs - offset : Clock.ToUtcMs(axisMs);

    /// <summary>Converts an axis position to local time, in milliseconds since 1970-01-01 00:00 local time.</summary>
    public long LocalMs(long axisMs) => offsetMs is { } offset && !Clock.IsFixed ? Clock.ToLocalMs(axisMs - offset) : axisMs;
}
