using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Kafka;

namespace Analytics.Actors.Tool.Offline;

/// <summary>
/// Merges the partitions of a <see cref="RangeReader"/> by time, and keeps each partition in offset order. Kafka does not record when a
/// node received a record, so the merge estimates that time from the timestamps. An impossible timestamp neither holds up its partition nor
/// moves the clock.
/// </summary>
internal static class KafkaMerge
{
    // The default limit of nodes and brokers for timestamps that are ahead of the clock.
    private const long AheadMaxMs = 3_600_000;

    private const long Year2000Ms = ArrivalEstimate.Year2000Ms;

    /// <summary>
    /// Returns the records with the estimated time of their arrival, which never decreases and never exceeds <paramref name="nowMs"/>.
    /// </summary>
    public static IEnumerable<(FetchedRecord Fetched, int Range, long ClockMs)> Read(RangeReader reader, int ranges, long nowMs)
    {
        var heads = new PriorityQueue<int, (long ClockMs, int Range)>();
        for (var range = 0; range < ranges; range++) Enqueue(range, null);
        while (heads.TryDequeue(out var range, out var head))
        {
            yield return (reader.Take(range)!, range, head.ClockMs);
            Enqueue(range, head.ClockMs);
        }

        void Enqueue(int range, long? previousMs)
        {
            if (reader.Peek(range) is not null)
                heads.Enqueue(range, (ArrivalMs(ahead => reader.Peek(range, ahead)?.Record.TimestampMs, previousMs, nowMs), range));
        }
    }

    /// <summary>Estimates when the next record of a partition arrived.</summary>
    /// <param name="timestampAt">Returns the timestamp of that record (0) or of a later one, or null behind the last record.</param>
    /// <param name="previousMs">The estimate for the previous record, or null if there is none.</param>
    internal static long ArrivalMs(Func<int, long?> timestampAt, long? previousMs, long nowMs)
    {
        var ownMs = OwnMs(timestampAt, previousMs ?? 0);
        var isPossible = ownMs != RecordTimestamp.None && ownMs <= nowMs + AheadMaxMs;
        if (isPossible && previousMs is { } previous && ownMs <= previous + AheadMaxMs) return Math.Min(Math.Max(ownMs, previous), nowMs);

        // The following records contradict a jump if they all continue from the time before it.
        var floorMs = previousMs is { } before and >= Year2000Ms ? before - AheadMaxMs : Year2000Ms;
        long? nextMs = null;
        var witnesses = 0;
        var newestMs = long.MinValue;
        for (var ahead = 1; ahead <= RangeReader.LookAhead && timestampAt(ahead) is { } timestamp; ahead++)
        {
            var laterMs = RecordTimestamp.Read(timestamp);
            if (laterMs < floorMs || laterMs > nowMs + AheadMaxMs) continue;
            nextMs ??= laterMs;
            witnesses++;
            newestMs = Math.Max(newestMs, laterMs);
        }

        // A single older record is as likely to be the wrong one.
        var isContradicted = witnesses > 1 && ownMs > newestMs + AheadMaxMs;
        var estimateMs = isPossible && ownMs >= Year2000Ms && !isContradicted
            ? ownMs : previousMs ?? nextMs ?? (isPossible ? ownMs : nowMs);
        return Math.Min(Math.Max(estimateMs, previousMs ?? 0), nowMs);
    }

    // Corrects a producer's clock that is ahead in the same way as a node.
    private static long OwnMs(Func<int, long?> timestampAt, long previousMs)
    {
        var timeMs = RecordTimestamp.Read(timestampAt(0)!.Value);
        if (timeMs < Year2000Ms || ArrivalEstimate.Continues(timeMs, previousMs)) return timeMs;
        Span<long> following = stackalloc long[ArrivalEstimate.Witnesses];
        var count = 0;
        while (count < following.Length && timestampAt(count + 1) is { } timestamp) following[count++] = RecordTimestamp.Read(timestamp);
        // The caller judges a timestamp that is further ahead.
        return ArrivalEstimate.Of(timeMs, previousMs, following[..count]) is { } estimateMs && timeMs - estimateMs <= AheadMaxMs ? estimateMs : timeMs;
    }
}
