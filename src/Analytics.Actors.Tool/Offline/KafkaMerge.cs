using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Kafka;

namespace Analytics.Actors.Tool.Offline;

/// <summary>Merges the partitions of a <see cref="RangeReader"/> by time, as a node does in a backlog. Each partition keeps its offset order.</summary>
internal static class KafkaMerge
{
    private const int UntimedMax = 100_000;

    /// <summary>Returns the records with the time of their arrival, which never decreases and never exceeds <paramref name="nowMs"/>.</summary>
    /// <param name="times">One instance for each range of the reader.</param>
    public static IEnumerable<(FetchedRecord Fetched, int Range, long ClockMs)> Read(RangeReader reader, IReadOnlyList<ArrivalTimes> times, long nowMs)
    {
        var heads = new PriorityQueue<ArrivalTime, (long TimeMs, int Range)>();
        for (var range = 0; range < times.Count; range++) Enqueue(range);
        var clockMs = EarliestMs();
        // The first records wait here while no record has shown when the history begins.
        List<(FetchedRecord Fetched, int Range)> taken = [];
        while (heads.TryDequeue(out var time, out var head))
        {
            if (!time.IsUntimed) times[head.Range].PreviousMs = time.Ms;
            taken.Add((reader.Take(head.Range)!, head.Range));
            Enqueue(head.Range);
            clockMs ??= heads.Count > 0 && taken.Count < UntimedMax ? EarliestMs() : nowMs;
            if (clockMs is null) continue;
            clockMs = Math.Min(Math.Max(head.TimeMs, clockMs.Value), nowMs);
            foreach (var (fetched, range) in taken) yield return (fetched, range, clockMs.Value);
            taken.Clear();
        }

        long? EarliestMs() => heads.UnorderedItems.Min(head => head.Element.Ms > 0 ? head.Element.Ms : (long?)null);

        void Enqueue(int range)
        {
            if (reader.Peek(range) is not { Record: var record }) return;
            var time = times[range].FindAlone(record, nowMs)
                ?? times[range].Find(record, nowMs, Following(range), reader.Peek(range, ArrivalTimes.Witnesses) is not null)!.Value;
            heads.Enqueue(time, (time.IsUntimed ? 0 : time.Ms, range));
        }

        IEnumerable<LogRecord> Following(int range)
        {
            for (var ahead = 1; ahead <= ArrivalTimes.Witnesses && reader.Peek(range, ahead) is { } later; ahead++) yield return later.Record;
        }
    }
}
