namespace Analytics.Actors.Core.Times;

/// <summary>The lengths of time units in milliseconds. A day is 24 hours, regardless of daylight saving time.</summary>
internal static class Milliseconds
{
    public const long MinuteMs = 60_000;
    public const long HourMs = 60 * MinuteMs;
    public const long DayMs = 24 * HourMs;
}
