using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Core.Times;
using Analytics.Actors.Kafka;

namespace Analytics.Actors.Tool.Offline;

/// <summary>Gives an offline run the warnings that a node logs as <c>TableAfterHistory</c> and <c>RecordsOutOfOrder</c>.</summary>
internal sealed class KafkaOrderWarnings(PipelineConfiguration pipeline, IReadOnlyList<OffsetRange> ranges, RangeReader reader, Action<string> warn)
{
    private readonly HashSet<string> outOfOrder = new(StringComparer.Ordinal);

    /// <summary>Warns of the tables that begin after the first call that the run needs. Call it before the first record is taken.</summary>
    /// <param name="shortened">The topics that are not read from their first record.</param>
    public void CheckTables(IReadOnlySet<string> shortened, long sinceMs)
    {
        var begins = ranges.Select((range, index) => (range.Partition.Topic, Timestamp: reader.Peek(index)?.Record.TimestampMs))
            .Where(head => head.Timestamp is not null).ToLookup(head => head.Topic, head => (long?)RecordTimestamp.Read(head.Timestamp!.Value));
        foreach (var topic in begins.Where(topic => topic.Min() > 0))
        {
            foreach (var table in RelatedTables.BeginningAfter(pipeline, topic.Key, Math.Max(topic.Min()!.Value, sinceMs), BeginOf, CountOf))
                warn($"The records of {table} begin at {RecordTimestamp.Format(BeginOf(table)!.Value)}. Inputs before that time lack their data.");
        }

        long? BeginOf(string topic) => shortened.Contains(topic) ? null : begins[topic].Min();

        long CountOf(string topic) => ranges.Where(range => range.Partition.Topic == topic).Sum(range => range.End);
    }

    /// <summary>Warns once for each topic if a record is applied long after its timestamp.</summary>
    public void Check(in LogRecord record, long clockMs)
    {
        var timeMs = RecordTimestamp.Read(record.TimestampMs);
        if (RecordAge.IsLive(timeMs, clockMs) || !ArrivalTimes.IsSet(timeMs) || !outOfOrder.Add(record.Partition.Topic)) return;
        warn($"Records of {record.Partition} follow records with later timestamps, first at offset {record.Offset}. This is normal for a late producer. "
            + "If a producer's clock is ahead, set \"order\": \"estimated\" for the topic.");
    }

    /// <summary>Checks the next records of all partitions, because a timestamp after the end of the run hides the records behind it.</summary>
    public void CheckRest(long untilMs)
    {
        for (var range = 0; range < ranges.Count; range++)
            for (var ahead = 0; ahead <= RangeReader.LookAhead && reader.Peek(range, ahead) is { } next; ahead++) Check(next.Record, untilMs);
    }
}
