using Analytics.Actors.Core.Times;

namespace Analytics.Actors.Core.Records.Timestamps;

/// <summary>
/// Estimates when a record reached its partition, for the merge by time. That is its timestamp, unless the following records show that the clock of
/// its producer is ahead. Such a record would otherwise hold up its partition and fire the timers of all stations early.
/// </summary>
internal static class ArrivalEstimate
{
    /// <summary>The number of following records that decide.</summary>
    public const int Witnesses = 8;

    /// <summary>Earlier times come from clocks that were never set.</summary>
    public const long Year2000Ms = 946_684_800_000;

    /// <summary>True if the time needs no witnesses.</summary>
    /// <param name="previousMs">The estimate for an earlier record of the partition, or 0.</param>
    public static bool Continues(long timeMs, long previousMs) => timeMs >= Year2000Ms && timeMs <= previousMs + RecordAge.LiveMs;

    /// <summary>Returns the estimate, or null if neither the record nor its neighbors have a time.</summary>
    /// <param name="followingMs">The times of up to <see cref="Witnesses"/> following records.</param>
    public static long? Of(long timeMs, long previousMs, ReadOnlySpan<long> followingMs)
    {
        var hasTime = timeMs >= Year2000Ms;
        var count = 0;
        var earliestMs = long.MaxValue;
        foreach (var laterMs in followingMs)
        {
            if (laterMs < Math.Max(Year2000Ms, previousMs - RecordAge.LiveMs) || (hasTime && laterMs >= timeMs - RecordAge.LiveMs)) continue;
            count++;
            earliestMs = Math.Min(earliestMs, laterMs);
        }

        if (!hasTime) return count > 0 ? earliestMs : null;
        // A few older records are as likely to be the wrong ones.
        return count > 1 && 2 * count >= followingMs.Length ? earliestMs : timeMs;
    }
}
