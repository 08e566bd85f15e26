using System.Globalization;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Core.Records.Binary;

namespace Analytics.Actors.Engine.Positions;

/// <summary>Consecutive offsets of the brokers, and the consecutive stored offsets that stand for them.</summary>
/// <param name="IsRenamed">True if the stored offsets only keep the order. They may have belonged to other records, so no batch id may contain them.</param>
internal readonly record struct OffsetSpan(long Stored, long Broker, long Count, bool IsRenamed = false);

/// <summary>
/// Translates between the offsets of the brokers and the stored offsets, which are the only ones that shards see. They differ after a switch of brokers.
/// The records that some shards had read at the switch keep their stored offsets, and all later records have their offset plus the shift. To a shard,
/// the partition is therefore one log with gaps.
/// </summary>
/// <param name="Shift">A multiple of <see cref="ShiftStep"/> above all offsets that the earlier brokers can have reached.</param>
internal sealed record OffsetNumbering(long Shift)
{
    /// <summary>A power of ten, so that the last digits of a stored offset are the offset of the brokers.</summary>
    public const long ShiftStep = 1_000_000_000_000;

    /// <summary>The numbering of a store that has never been switched.</summary>
    public static readonly OffsetNumbering Unchanged = new(0);

    /// <summary>The records before <see cref="ShiftedFrom"/>, in order. The others were read by all shards, or are repeats.</summary>
    public IReadOnlyList<OffsetSpan> Spans { get; init; } = [];

    /// <summary>The broker offset from which all records have their offset plus the shift.</summary>
    public long ShiftedFrom { get; init; }

    /// <summary>The shard that reads all spans. It owns the batches of renamed records, because any other shard may have passed them.</summary>
    public int SlowestShard { get; init; }

    /// <summary>Returns the shift of the offset in a batch id, or 0 if the id ends in something else.</summary>
    public static long ShiftIn(string batchId)
    {
        var offset = batchId[(batchId.LastIndexOf(':') + 1)..].Split('.')[0];
        return long.TryParse(offset, NumberStyles.None, CultureInfo.InvariantCulture, out var stored) ? stored - (stored % ShiftStep) : 0;
    }

    /// <summary>Returns the stored offset of the first record at or after a broker offset.</summary>
    public long StoredPosition(long broker) => SpanAtBroker(broker) is { } span
        ? span.Stored + Math.Max(0, broker - span.Broker)
        : Shift + Math.Max(broker, ShiftedFrom);

    /// <summary>Returns the broker offset of the first record at or after a stored offset.</summary>
    public long BrokerPosition(long stored) => SpanAtStored(stored) is { } span
        ? span.Broker + Math.Max(0, stored - span.Stored)
        : Math.Max(stored - Shift, ShiftedFrom);

    /// <summary>Returns the number of broker offsets between two stored offsets, or 0 if the second is not higher.</summary>
    public long CountBetween(long from, long to) => Math.Max(0, BrokerPosition(to) - BrokerPosition(from));

    /// <summary>Returns the broker offset of a record, or null if the stored offset lies in a gap or may have belonged to another record.</summary>
    public long? BrokerOffsetOf(long stored)
    {
        var broker = BrokerPosition(stored);
        var isInGap = StoredPosition(broker) != stored;
        return isInGap || IsRenamed(stored) ? null : broker;
    }

    /// <summary>Translates the range of a log. The result starts after the last record that retention has removed.</summary>
    public LogRange StoredRange(LogRange log)
    {
        var low = log.Low > ShiftedFrom ? Shift + log.Low
            : Spans.Where(span => span.Broker < log.Low).Select(span => span.Stored + Math.Min(span.Count, log.Low - span.Broker)).LastOrDefault();
        return new LogRange(low, Shift + log.High);
    }

    /// <summary>Returns the broker offset at which a new incarnation begins, given the stored offset that was chosen from <see cref="StoredRange"/>.</summary>
    public long RestartOffset(long stored, LogRange log) => stored <= StoredRange(log).Low ? log.Low : Math.Clamp(BrokerPosition(stored), log.Low, log.High);

    public bool IsRenamed(long stored) => SpanAtStored(stored) is { IsRenamed: true } span && span.Stored <= stored;

    /// <summary>Returns a fetched record with its stored offset, or null if no shard may read the record.</summary>
    public LogRecord? Renumber(in LogRecord record, int shardCount)
    {
        if (record.Offset >= ShiftedFrom) return record with { Offset = Shift + record.Offset };
        if (SpanAtBroker(record.Offset) is not { } span || record.Offset < span.Broker) return null;
        return record with { Offset = span.Stored + record.Offset - span.Broker, BatchId = span.IsRenamed ? NewBatchId(record, shardCount) : null };
    }

    // The hash of its id places a batch, so a suffix selects the shard.
    private string NewBatchId(in LogRecord record, int shardCount)
    {
        for (var suffix = 1; ; suffix++)
        {
            var id = string.Create(CultureInfo.InvariantCulture, $"{record.Partition.Topic}:{record.Partition.Partition}:{Shift + record.Offset}.{suffix}");
            if (Murmur2.Partition(id, shardCount) == SlowestShard % shardCount) return id;
        }
    }

    private OffsetSpan? SpanAtBroker(long broker) => FirstSpanEndingAfter(broker, static span => span.Broker);

    private OffsetSpan? SpanAtStored(long stored) => FirstSpanEndingAfter(stored, static span => span.Stored);

    private OffsetSpan? FirstSpanEndingAfter(long offset, Func<OffsetSpan, long> startOf)
    {
        var low = 0;
        var high = Spans.Count;
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (startOf(Spans[middle]) + Spans[middle].Count > offset) high = middle;
            else low = middle + 1;
        }

        return low < Spans.Count ? Spans[low] : null;
    }
}
