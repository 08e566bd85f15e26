using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Simulation;

/// <summary>One record in the simulated log.</summary>
internal sealed record StoredRecord(long Offset, long TimestampMs, byte[]? Key, byte[] Value, string? Origin)
{
    /// <summary>True for a transaction marker or an uncommitted record, which consumers never receive.</summary>
    public bool IsMarker { get; init; }

    /// <summary>True if the record has a null value.</summary>
    public bool IsEmpty { get; init; }

    /// <summary>The record has the header <c>aa-warm</c>.</summary>
    public bool IsWarm { get; init; }
}

/// <summary>A minimal model of Kafka. Partitions can be appended to, trimmed at the start, and deleted and re-created.</summary>
internal sealed class SimulatedLog
{
    private readonly Dictionary<TopicPartition, Partition> partitions = [];

    // The contents of deleted partitions by incarnation, for the checkers.
    private readonly Dictionary<(TopicPartition Partition, int Incarnation), Partition> gone = [];

    /// <summary>Occurs when a record is appended. Waiting readers and the checkers subscribe to it.</summary>
    public event Action<TopicPartition, StoredRecord>? Landed;

    /// <summary>Occurs when a transaction has ended, so that readers may get the records behind it.</summary>
    public event Action<TopicPartition>? Stabilized;

    /// <summary>True if no broker responds. The producers of readings buffer their records meanwhile.</summary>
    public bool IsDown { get; set; }

    public IEnumerable<TopicPartition> Partitions => partitions.Keys.Order();

    /// <summary>Returns the first offset that can still be read.</summary>
    public long Start(TopicPartition partition) => partitions.TryGetValue(partition, out var found) ? found.Start : 0;

    /// <summary>Returns the end for a read_committed consumer, which is the start of the first open transaction if there is one.</summary>
    public long End(TopicPartition partition) =>
        partitions.TryGetValue(partition, out var found) && found.Open.Count > 0 ? found.Open.Min : HighWatermark(partition);

    /// <summary>Returns the offset that the next record will get.</summary>
    public long HighWatermark(TopicPartition partition) => partitions.TryGetValue(partition, out var found) ? found.Records.Count : 0;

    /// <summary>Returns the incarnation of the partition, which increases when its topic is deleted and re-created.</summary>
    public int Incarnation(TopicPartition partition) => partitions.TryGetValue(partition, out var found) ? found.Incarnation : 0;

    public string TopicId(TopicPartition partition) => $"life {Incarnation(partition)}";

    /// <summary>Returns a record of the partition's current incarnation, even a trimmed one. Readers must check <see cref="Start"/> first.</summary>
    public StoredRecord At(TopicPartition partition, long offset) => partitions[partition].Records[(int)offset];

    /// <summary>Returns the digest of the record at an offset, or null if the log has no record there.</summary>
    public RecordDigest? Digest(TopicPartition partition, long offset) =>
        offset < Start(partition) || offset >= End(partition) || At(partition, offset) is { IsMarker: true }
        ? null
        : RecordDigest.Of(At(partition, offset).TimestampMs, At(partition, offset).Value);

    /// <summary>Returns the records of one incarnation of a partition, which may have been deleted.</summary>
    public IReadOnlyList<StoredRecord> In(TopicPartition partition, int incarnation) =>
        gone.TryGetValue((partition, incarnation), out var over) ? over.Records : incarnation == Incarnation(partition) ? AllRecords(partition) : [];

    /// <summary>Returns all records of the partition's current incarnation for the checkers, including trimmed records.</summary>
    public IReadOnlyList<StoredRecord> AllRecords(TopicPartition partition) =>
        partitions.TryGetValue(partition, out var found) ? found.Records : [];

    /// <param name="isTransaction">True if the record is a transaction of its own, so a commit marker follows it.</param>
    public long Append(
        TopicPartition partition, long timestampMs, byte[]? key, byte[] value, string? origin, bool isTransaction = false, bool isEmpty = false,
        bool isWarm = false)
    {
        var into = Of(partition);
        var record = new StoredRecord(into.Records.Count, timestampMs, key, value, origin) { IsEmpty = isEmpty, IsWarm = isWarm };
        into.Records.Add(record);
        if (isTransaction) into.Records.Add(new StoredRecord(record.Offset + 1, timestampMs, null, [], null) { IsMarker = true });
        Landed?.Invoke(partition, record);
        return record.Offset;
    }

    /// <summary>Gives an offset to a record of an open transaction.</summary>
    public long AppendUncommitted(TopicPartition partition, long timestampMs)
    {
        var into = Of(partition);
        into.Open.Add(into.Records.Count);
        into.Records.Add(new StoredRecord(into.Records.Count, timestampMs, null, [], null) { IsMarker = true });
        return into.Records.Count - 1;
    }

    /// <summary>Ends the transaction of a record, and appends a marker.</summary>
    /// <param name="committed">The content of the record, or null if it was aborted.</param>
    public void Decide(TopicPartition partition, long offset, OutboxEntry? committed)
    {
        var into = Of(partition);
        var timestampMs = into.Records[(int)offset].TimestampMs;
        into.Open.Remove(offset);
        into.Records.Add(new StoredRecord(into.Records.Count, timestampMs, null, [], null) { IsMarker = true });
        if (committed is not null)
        {
            into.Records[(int)offset] = new StoredRecord(offset, timestampMs, committed.Key, committed.Value, Header.OriginOf(committed));
            Landed?.Invoke(partition, into.Records[(int)offset]);
        }

        Stabilized?.Invoke(partition);
    }

    /// <summary>Simulates retention, which makes all records below <paramref name="start"/> unreadable.</summary>
    public void Trim(TopicPartition partition, long start) => Of(partition).Start = Math.Clamp(start, Start(partition), End(partition));

    /// <summary>Deletes and re-creates the partition, so its offsets restart at 0.</summary>
    public void Recreate(TopicPartition partition)
    {
        if (partitions.TryGetValue(partition, out var over)) gone[(partition, over.Incarnation)] = over;
        partitions[partition] = new Partition { Incarnation = Incarnation(partition) + 1 };
    }

    private Partition Of(TopicPartition partition)
    {
        if (!partitions.TryGetValue(partition, out var found)) partitions.Add(partition, found = new Partition());
        return found;
    }

    private sealed class Partition
    {
        public List<StoredRecord> Records { get; } = [];
        public SortedSet<long> Open { get; } = [];
        public long Start { get; set; }
        public int Incarnation { get; init; }
    }
}
