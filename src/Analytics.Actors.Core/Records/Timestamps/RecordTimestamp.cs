using System.Globalization;

namespace Analytics.Actors.Core.Records.Timestamps;

/// <summary>
/// Interprets the Kafka timestamp of a source record. The producer should write Unix milliseconds, but its clock may be wrong or use another unit.
/// Readers therefore infer the unit from the magnitude, and the shard compares the time with its own clock. An impossible timestamp is replaced by
/// the next best time.
/// </summary>
internal static class RecordTimestamp
{
    /// <summary>The end of the year 9999, ms since 1970 UTC: a larger number is not in milliseconds.</summary>
    public const long MaxMs = 253_402_300_799_999;

    /// <summary>The record has no time.</summary>
    public const long None = -1;

    /// <summary>The reason code of a part that would open a span of event time, but has no time.</summary>
    public const string NoneCode = "no-time";

    /// <summary>The reason code of a part that would open a span of event time too far ahead of the clock.</summary>
    public const string AheadCode = "timestamp-ahead";

    private const long SecondsFrom = 1_000_000_000, SecondsBelow = 10_000_000_000;

    /// <summary>True if the timestamp is in milliseconds, as Kafka specifies.</summary>
    public static bool IsMilliseconds(long timestamp) => timestamp is >= SecondsBelow and <= MaxMs or >= 0 and < SecondsFrom;

    /// <summary>
    /// Milliseconds since 1970 UTC, by the number alone: of seconds, microseconds and nanoseconds too; <see cref="None"/> where it is no time in any
    /// unit.
    /// </summary>
    public static long Read(long timestamp) => timestamp switch
    {
        < 0 => None,
        // As milliseconds these are days of early 1970.
        >= SecondsFrom and < SecondsBelow => timestamp * 1_000,
        <= MaxMs => timestamp,
        <= MaxMs * 1_000 => timestamp / 1_000,
        _ => timestamp / 1_000_000,
    };

    /// <summary>Converts a time to the unit that <see cref="Read"/> infers for a valid timestamp.</summary>
    public static long InUnitOf(long timestamp, long timeMs) => timestamp switch
    {
        >= SecondsFrom and < SecondsBelow => timeMs / 1_000,
        <= MaxMs => timeMs,
        <= MaxMs * 1_000 => timeMs * 1_000,
        _ => Math.Min(timeMs, long.MaxValue / 1_000_000) * 1_000_000,
    };

    /// <summary>Why nobody can say into which span of event time a part falls.</summary>
    public static readonly Rejection NoTime =
        new(NoneCode, "The record has neither a valid Kafka timestamp nor an event time, so it cannot be assigned to an event-time window.");

    /// <summary>Why a part is refused by a shard whose clock shows <paramref name="clockMs"/>.</summary>
    public static Rejection Ahead(long timestampMs, long clockMs) =>
        new(AheadCode,
            $"The record has the Kafka timestamp {Format(timestampMs)} but arrived at {Format(clockMs)}. "
            + "Its event-time window is further in the future than maxTimestampAheadSeconds allows.");

    /// <summary>Formats a time in UTC for messages. A number outside the valid range is printed unchanged.</summary>
    public static string Format(long timeMs) => timeMs is >= 0 and <= MaxMs
        ? DateTimeOffset.FromUnixTimeMilliseconds(timeMs).ToString("yyyy-MM-dd HH:mm:ss'Z'", CultureInfo.InvariantCulture)
        : timeMs.ToString(CultureInfo.InvariantCulture);
}
