using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Kafka;

namespace Analytics.Actors.Tool.Offline;

/// <summary>Merges the partitions of a <see cref="RangeReader"/> by time, as a node does in a backlog. Each partition keeps its offset order.</summary>
internal static class KafkaMerge
{
    /// <summary>Returns the records with the time of their arrival, which never decreases and never exceeds <paramref name="nowMs"/>.</summary>
    /// <param name="times">One instance for each range of the reader.</param>
    public static IEnumerable<(FetchedRecord Fetched, int Range, long ClockMs)> Read(RangeReader reader, IReadOnlyList<ArrivalTimes> times, long nowMs)
    {
        var heads = new PriorityQueue<ArrivalTime, (long TimeMs, int Range)>();
        for (var range = 0; range < times.Count; range++) Enqueue(range);
        var clockMs = heads.UnorderedItems.Select(head => head.Element.Ms).Where(timeMs => timeMs > 0).Append(nowMs).Min();
        while (heads.TryDequeue(out var time, out var head))
        {
            if (!time.IsUntimed) times[head.Range].PreviousMs = time.Ms;
            clockMs = Math.Clamp(head.TimeMs, clockMs, nowMs);
            yield return (reader.Take(head.Range)!, head.Range, clockMs);
            Enqueue(head.Range);
        }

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
