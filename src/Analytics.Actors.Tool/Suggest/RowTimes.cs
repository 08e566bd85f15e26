using System.Text.Json;
using Analytics.Actors.Core.Times;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Tool.Suggest;

/// <summary>Infers the time zone and the sampling period of a topic from the event times of its items.</summary>
internal static class RowTimes
{
    private const long QuarterMs = 15 * MinuteMs;

    // Fewer records are not enough to infer the time zone.
    private const int RecordsMin = 10;

    // Rows may be stamped a second or two before or after the hour.
    private const long ToleranceMs = 5_000;
    private static readonly long[] Periods =
        [.. new[] { 1440L, 720, 480, 360, 240, 180, 120, 60, 30, 20, 15, 10, 5, 2, 1 }.Select(minutes => minutes * MinuteMs)];

    /// <summary>Returns the period to which the times of each station are aligned, or null if there is none.</summary>
    public static long? Period(IEnumerable<IEnumerable<long>> timesOfStations)
    {
        List<long> gaps = [], all = [];
        foreach (var times in timesOfStations)
        {
            var sorted = times.Distinct().Order().ToList();
            all.AddRange(sorted);
            for (var at = 1; at < sorted.Count; at++) if (sorted[at] - sorted[at - 1] > ToleranceMs) gaps.Add(sorted[at] - sorted[at - 1]);
        }

        // One row per station shows no interval. If all rows are stamped on the hour, they are hourly rows.
        if (gaps.Count < 2) return all.Count > 0 && all.TrueForAll(time => IsNear(time, 4 * QuarterMs)) ? 4 * QuarterMs : null;
        foreach (var period in Periods)
        {
            // Rows must be aligned to the period in any time zone. Records that arrive once a minute at arbitrary seconds are not rows.
            if (all.Count(time => IsNear(time, Math.Min(period, QuarterMs))) < all.Count * 0.8) continue;
            var multiples = gaps.Count(gap => IsNear(gap, period));
            var single = gaps.Count(gap => Math.Abs(gap - period) <= ToleranceMs);
            if (multiples >= gaps.Count * 0.9 && single * 2 >= gaps.Count) return period;
        }

        return null;
    }

    /// <summary>
    /// Infers the UTC offset of times without a zone from the record timestamps, given that no record is older than its newest time.
    /// Returns null if the timestamps are inconclusive.
    /// </summary>
    /// <param name="aheads">For each record, how far its newest time, read as UTC, is ahead of its timestamp.</param>
    /// <param name="periodMs">The maximum age of a row when it is sent.</param>
    /// <param name="usual">The pipeline's time zone, which is preferred if it fits. UTC is the second choice.</param>
    public static LocalClock? Zone(IReadOnlyCollection<long> aheads, long periodMs, LocalClock usual, long atMs)
    {
        if (aheads.Count < RecordsMin) return aheads.Count > 2 && aheads.All(ahead => Math.Abs(ahead) < MinuteMs) ? LocalClock.Utc : usual;
        // The 95th percentile ignores a few senders with a wrong clock.
        var newest = aheads.Order().ElementAt(aheads.Count * 95 / 100);
        foreach (var likely in new[] { usual, LocalClock.Utc })
        {
            var known = likely.OffsetAt(atMs);
            if (newest <= known + 2 * MinuteMs && newest > known - Math.Max(periodMs, 10 * MinuteMs) - MinuteMs) return likely;
        }

        var offset = (long)Math.Ceiling((newest - 2 * MinuteMs) / (double)QuarterMs) * QuarterMs;
        var isCertain = aheads.Count(ahead => Math.Abs(ahead - newest) < 10 * MinuteMs) * 2 > aheads.Count;
        return isCertain && Math.Abs(offset) <= 14 * 60 * MinuteMs ? LocalClock.Of(TimeSpan.FromMilliseconds(offset)) : null;
    }

    /// <summary>
    /// Returns the value as milliseconds since 1970 in a time zone that is not known yet, or null if the value is not a time.
    /// </summary>
    public static long? WallClockMs(JsonElement? value) => value is { } json && FieldProfile.TimeOf(json) is { } time ? time.Ms : null;

    private static bool IsNear(long gap, long period) => gap % period is var rest && Math.Min(rest, period - rest) <= ToleranceMs;

    public static int RowsOfAWeek(long periodMs) => (int)Math.Clamp(7 * DayMs / periodMs, 7, 1_000);
}
