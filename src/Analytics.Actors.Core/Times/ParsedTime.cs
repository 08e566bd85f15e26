namespace Analytics.Actors.Core.Times;

/// <summary>A timestamp parsed from a payload: either an instant or a local time without a zone.</summary>
/// <param name="Ms">Milliseconds since 1970-01-01 00:00, in UTC or in local time.</param>
/// <param name="IsUtc">True if the value has a UTC offset or is Unix time. Otherwise the caller must supply the time zone.</param>
/// <param name="WithT">True if a T separates the date from the time of day.</param>
internal readonly record struct ParsedTime(long Ms, bool IsUtc, bool WithT)
{
    /// <summary>True if the time is written as 24:00, which shows that the producer labels each hour by its end.</summary>
    public bool IsEndOfDay { get; init; }

    /// <summary>Converts the time to Unix milliseconds. An ambiguous local time maps to its first occurrence.</summary>
    public long ToUtcMs(LocalClock clock) => IsUtc ? Ms : clock.ToUtcMs(Ms);
}
