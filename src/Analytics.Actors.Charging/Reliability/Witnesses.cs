using Analytics.Actors.Core.Protocol;
using static Analytics.Actors.Core.Times.Milliseconds;

namespace Analytics.Actors.Charging.Reliability;

/// <summary>
/// Keeps a sample of the chargers of one partition, with their heartbeat intervals. It prefers chargers that send often. The sample depends
/// only on the records of the partition, so all shards have the same one.
/// </summary>
internal static class Witnesses
{
    /// <summary>This many chargers must fall silent together for the source to be the probable cause.</summary>
    public const int Needed = 3;

    private const int PerPartition = 8;

    /// <summary>Takes a message. Call it before the partition's newest time is updated.</summary>
    public static void Observe(PartitionActivity partition, uint charger, ReadOnlySpan<byte> frame, long timeMs)
    {
        var witnesses = partition.Witnesses;
        Witness? found = null;
        for (var index = 0; index < witnesses.Count && found is null; index++)
            if (witnesses[index].Charger == charger) found = witnesses[index];
        if (found is null)
        {
            if (witnesses.Count == PerPartition && !(timeMs / 1_000 > partition.NewestMs / 1_000 && TryEvict(partition, timeMs))) return;
            witnesses.Add(found = new Witness { Charger = charger, Cadence = new Cadence() });
        }

        found.LastMs = Math.Max(found.LastMs, timeMs);
        var isHeartbeat = frame.IndexOf("\"Heartbeat"u8) >= 0;
        if (isHeartbeat && !found.HasHeartbeats)
        {
            found.HasHeartbeats = true;
            found.Cadence = new Cadence();
        }

        if (isHeartbeat == found.HasHeartbeats) found.Cadence.Observe(timeMs);
    }

    /// <summary>The longest usual time between two messages of the witness, or <see cref="long.MaxValue"/> if it is unknown.</summary>
    public static long LimitMs(this Witness witness)
    {
        var intervalMs = witness is { HasHeartbeats: true, Cadence.IntervalMs: 0 }
            ? witness.Cadence.DistanceMs : witness.Cadence.IntervalMs;
        return intervalMs == 0 ? long.MaxValue : intervalMs + Math.Max(intervalMs / 10, SourceActivity.GapMinMs);
    }

    /// <summary>True if the witness sent its last message before a time, and had not fallen silent by then.</summary>
    public static bool WasOnlineAt(this Witness witness, long timeMs) =>
        witness.LastMs <= timeMs && (timeMs - witness.LastMs) / 2 < witness.LimitMs();

    /// <summary>
    /// The time after which <see cref="Needed"/> of these chargers have missed a message, or <see cref="long.MaxValue"/>.
    /// </summary>
    public static long CommonLimitMs(IEnumerable<Witness> witnesses) =>
        witnesses.OrderBy(LimitMs).DistinctBy(witness => witness.Charger).ElementAtOrDefault(Needed - 1)?.LimitMs() ?? long.MaxValue;

    private static bool TryEvict(PartitionActivity partition, long timeMs)
    {
        Span<long> limits = stackalloc long[PerPartition];
        var idlest = 0;
        for (var index = 0; index < PerPartition; index++)
        {
            limits[index] = partition.Witnesses[index].LimitMs();
            if (IdleSinceMs(partition.Witnesses[index]) < IdleSinceMs(partition.Witnesses[idlest])) idlest = index;
        }

        var slowest = 0;
        for (var index = 1; index < PerPartition; index++)
            if (limits[index] >= limits[slowest]) slowest = index;
        limits.Sort();
        var isIdle = timeMs - IdleSinceMs(partition.Witnesses[idlest]) > 2 * Math.Min(limits[Needed - 1], DayMs);
        // Once all intervals are known, the slowest witness makes way for a charger that may be faster.
        if (!isIdle && limits[^1] == long.MaxValue) return false;
        partition.Witnesses.RemoveAt(isIdle ? idlest : slowest);
        return true;
    }

    private static long IdleSinceMs(Witness witness) => Math.Max(witness.LastMs, witness.ExcusedMs);
}
