using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Pipeline.History;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Positions;
using Analytics.Actors.Engine.Sources;
using Analytics.Actors.Kafka;
using Analytics.Actors.Kafka.Lookups;
using Analytics.Actors.Node.Hosting.Diagnostics;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Node.Hosting.Consuming;

/// <summary>Finds the warm history of a source partition that is read for the first time, and reports it in the log.</summary>
internal sealed class WarmStart(PositionLookup lookup, NodeObserver observer, TimeProvider time)
{
    private readonly HashSet<string> checkedForCompaction = [];

    /// <summary>
    /// Moves the start of a new row back by the topic's history. The original start becomes the end of the history.
    /// </summary>
    /// <param name="beganMs">When the cluster began to consume the topic, or null for now.</param>
    public async Task<PartitionRow> AddWarmRecordsAsync(PartitionRow row, StartPosition start, long? beganMs, WarmHistory history, LogRange log)
    {
        if (history.LengthMs == 0 || start.Kind == StartKind.Earliest || row.Next <= log.Low) return row;
        var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        var startMs = beganMs ?? nowMs;
        if (start.Kind == StartKind.Timestamp) startMs = Math.Min(startMs, start.TimestampMs);
        if (start.Kind == StartKind.Group)
        {
            // The offset of a group may be at a transaction marker or at a compacted record. The record before it then gives the time.
            var first = await ReadAsync(row.Partition, row.Next).ConfigureAwait(false);
            var previous = default(PartitionLogInfo);
            if (row.Next > first.Log.High) return row;
            if (first.Found is null && row.Next < first.Log.High)
                previous = await ReadAsync(row.Partition, row.Next - 1).ConfigureAwait(false);
            if ((first.Found ?? previous?.Found) is { TimestampMs: > 0 } found)
                startMs = Math.Min(startMs, RecordTimestamp.Read(found.TimestampMs));
        }

        var fromMs = Math.Max(0, startMs - history.LengthMs);
        var (from, isExact) = fromMs == 0 ? new TimeOffset(log.Low, IsExact: true) : await lookup.FindTimeAsync(row.Partition, fromMs).ConfigureAwait(false);
        if (!history.IsDeclared) return row.WithWarmRecords(await LimitAsync(row, from, history).ConfigureAwait(false));
        if (!isExact && from < row.Next)
        {
            observer.Warn($"The timestamps of {row.Partition} are missing or have mixed units. Its warm history starts at offset {from}, "
                + "and may include records that are older than \"warm\".");
        }

        if (checkedForCompaction.Add(row.Partition.Topic)
            && await lookup.CompactionWarningAsync(row.Partition.Topic, nowMs - fromMs).ConfigureAwait(false) is { } warning)
            observer.Warn($"The warm history may be incomplete. {warning}");
        return row.WithWarmRecords(from);
    }

    /// <summary>Logs the history that remains in an opened partition, and warns if retention has shortened it.</summary>
    public void Report(PartitionRow row, IncarnationFacts facts, WarmHistory history, bool isFirst)
    {
        var next = SourceIncarnation.LowestOffset(facts, row);
        if (next >= row.WarmUntil) return;
        var partition = row.Partition;
        var low = facts.Log.Low;
        if (next < low)
            observer.Warn(
                $"Retention removed offsets {next} to {low - 1} of {partition} before they were read as warm history. Windows lack that data.");
        else if (isFirst && history.IsDeclared && next == low && low > 0)
            observer.Warn(
                $"The warm history of {partition} may be shorter than \"warm\", because retention has removed the records before offset {low}.");
        if (low < row.WarmUntil) observer.Warming(partition, Math.Max(next, low), row.WarmUntil);
    }

    // The offsets of a compacted topic do not count its records, and its oldest records are as current as its newest.
    private async Task<long> LimitAsync(PartitionRow row, long from, WarmHistory history)
    {
        var limited = row.Next - history.RecordsMaxOf(row.PartitionCount)!.Value;
        if (from >= limited || await lookup.IsCompactedAsync(row.Partition.Topic).ConfigureAwait(false)) return from;
        observer.Warn($"The windows are filled from offset {limited} of {row.Partition}, because its history from offset {from} would delay the first "
            + "calls for too long. To read more at a first start, set the topic's \"warm\".");
        return limited;
    }

    private async Task<PartitionLogInfo> ReadAsync(TopicPartition partition, long offset) =>
        (await lookup.ReadAsync(new Dictionary<TopicPartition, long?> { [partition] = offset })
            .ConfigureAwait(false)).GetValueOrDefault(partition)
        ?? throw new BrokerUnavailableException($"Cannot read offset {offset} of {partition} to find the start of its warm history.");
}
