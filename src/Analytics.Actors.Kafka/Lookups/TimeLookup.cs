using System.Diagnostics;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Engine.Positions;
using Confluent.Kafka;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Kafka.Lookups;

/// <summary>The first offset whose record is not older than a time, or the end offset if all records are older.</summary>
/// <param name="IsExact">False if timestamps are missing or have mixed units. The offset may then be too low, and older records may follow it.</param>
internal readonly record struct TimeOffset(long Offset, bool IsExact);

/// <summary>
/// Finds the offset for a time in one partition. The brokers' time index compares raw timestamps, but producers may use other units than milliseconds
/// or omit the timestamp. This class therefore queries the index in the unit of the latest records, and verifies the result against the records around
/// it. Failures throw <see cref="KafkaException"/>.
/// </summary>
/// <param name="reader">A consumer without an assignment that reports the end of a partition.</param>
internal sealed class TimeLookup(IConsumer<byte[]?, byte[]?> reader, TopicPartition partition, LogRange log, TimeSpan timeout)
{
    // The numbers of offsets that are read on each side of the index's result: always, and if that was not enough.
    private const int Nearby = 100, ReachMax = 10_000;

    public TimeOffset Find(long timeMs)
    {
        var end = new TimeOffset(log.High, IsExact: true);
        if (log.Low == log.High) return end;
        // The embedded broker has no time index, and its logs are short.
        if (MockCluster.IsMock(reader.Handle, timeout) ?? throw TimedOut()) return Scan(log.Low, log.High, timeMs) ?? end;

        var indexed = QueryIndex(timeMs);
        TimeOffset? found = null;
        foreach (var reach in (int[])[Nearby, ReachMax])
        {
            var from = Math.Max(log.Low, indexed - reach);
            var to = Math.Min(log.High, indexed + reach);
            found = Scan(from, to, timeMs);
            if (found is null && to == log.High) return end;
            // A result counts only after a run of older records, because the index does not see newer records with a smaller unit.
            if (found is { } first && (from == log.Low || first.Offset - from >= reach / 2)) return first;
        }

        return new TimeOffset(found is null ? indexed : log.Low, IsExact: false);
    }

    private long QueryIndex(long timeMs)
    {
        var latest = Read(Math.Max(log.Low, log.High - Nearby), log.High).Select(record => record.Timestamp).Where(timestamp => timestamp >= 0).ToList();
        var timestamp = latest.Count == 0 || latest.Exists(RecordTimestamp.IsMilliseconds) ? timeMs : RecordTimestamp.InUnitOf(latest[^1], timeMs);
        // Brokers take a negative timestamp for a request of the start or end offset.
        var request = new TopicPartitionTimestamp(partition.ToClient(), new Timestamp(Math.Max(0, timestamp), TimestampType.CreateTime));
        var offset = reader.OffsetsForTimes([request], timeout)[0].Offset;
        return offset.IsSpecial ? log.High : Math.Clamp(offset.Value, log.Low, log.High);
    }

    // A record without a timestamp counts as older only if an older record follows it.
    private TimeOffset? Scan(long from, long to, long timeMs)
    {
        TimeOffset? untimed = null;
        foreach (var (offset, timestamp) in Read(from, to))
        {
            var recordMs = RecordTimestamp.Read(timestamp);
            if (recordMs == RecordTimestamp.None) untimed ??= new TimeOffset(offset, IsExact: false);
            else if (recordMs < timeMs) untimed = null;
            else return untimed ?? new TimeOffset(offset, IsExact: true);
        }

        return untimed;
    }

    private IEnumerable<(long Offset, long Timestamp)> Read(long from, long to)
    {
        reader.Assign(new PartitionOffset(partition, from).ToClient());
        try
        {
            while (true)
            {
                var record = Next();
                if (record.IsPartitionEOF || record.Offset.Value >= to) yield break;
                var timestamp = record.Message.Timestamp;
                yield return (record.Offset.Value, timestamp.Type == TimestampType.NotAvailable ? RecordTimestamp.None : timestamp.UnixTimestampMs);
                if (record.Offset.Value == to - 1) yield break;
            }
        }
        finally
        {
            reader.Unassign();
        }
    }

    private ConsumeResult<byte[]?, byte[]?> Next()
    {
        var started = Stopwatch.GetTimestamp();
        while (Stopwatch.GetElapsedTime(started) < timeout)
        {
            if (reader.Poll(timeout) is { } record) return record;
        }

        throw TimedOut();
    }

    private KafkaException TimedOut() => new(new Error(ErrorCode.Local_TimedOut, $"Timed out while reading {partition} to find an offset by timestamp."));
}
