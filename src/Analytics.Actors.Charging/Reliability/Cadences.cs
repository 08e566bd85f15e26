using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Charging.Reliability;

/// <summary>
/// Learns the interval of recurring messages. Only several similar distances in a row change it, because an outage is a long distance too.
/// </summary>
internal static class Cadences
{
    private const long DistanceMinMs = 1_000, RepeatMaxMs = 30_000, BurstMaxMs = 120_000;

    /// <param name="expectedMs">The interval that is likely while none is known, or 0.</param>
    /// <param name="burstLength">How many short distances in a row are needed to tell an interval from a burst.</param>
    public static void Observe(this Cadence cadence, long timeMs, long expectedMs = 0, int burstLength = 0)
    {
        var distanceMs = timeMs - cadence.LastMs;
        if (distanceMs < Math.Clamp(Math.Max(cadence.IntervalMs, cadence.DistanceMs) / 10, DistanceMinMs, RepeatMaxMs)) return;
        var isFirst = cadence.LastMs == 0;
        cadence.LastMs = timeMs;
        if (isFirst) return;

        cadence.Count = IsSimilar(distanceMs, cadence.DistanceMs) ? Math.Min(cadence.Count + 1, Math.Max(4, burstLength)) : 1;
        cadence.DistanceMs = distanceMs;
        // An interval that is too short causes false outages, so it needs the most evidence.
        // An announcement only guards the first interval against a burst.
        if (cadence.IntervalMs > 0 || distanceMs > BurstMaxMs) expectedMs = cadence.IntervalMs;
        var neededForChange = distanceMs > expectedMs ? 3 : 4;
        var needed = expectedMs == 0 ? 2 : neededForChange;
        if (distanceMs < RepeatMaxMs) needed = Math.Max(needed, burstLength);
        if (cadence.Count >= needed && !IsSimilar(distanceMs, cadence.IntervalMs)) cadence.IntervalMs = distanceMs;
    }

    public static bool IsSimilar(long ms, long knownMs) => knownMs > 0 && Math.Abs(ms - knownMs) <= Math.Max(knownMs / 10, DistanceMinMs);
}
