using System.Runtime.InteropServices;
using Analytics.Actors.Core;
using Analytics.Actors.Core.Records.Binary;

namespace Analytics.Actors.Tool.Demo.Verification;

/// <summary>
/// A demo record that Kafka has acknowledged: its expected effects, the acknowledgement time, and the modules whose uploads for it are complete.
/// </summary>
internal struct AcknowledgedRecord
{
    public Expectation Expectation;
    public long AckMs;

    /// <summary>One bit per module. A bit is set if the module's batch for this record has been uploaded with every station accounted for.</summary>
    public ulong CompleteModules;
}

/// <summary>
/// The acknowledged records of one source partition, by offset. Old records are evicted, so memory use does not grow with the demo's duration.
/// </summary>
internal sealed class AcknowledgedRecords
{
    private readonly Dictionary<long, AcknowledgedRecord> records = [];
    private long droppedBelow;
    private long sweptAtMs;

    public bool HasDropped => droppedBelow > 0;

    /// <summary>Adds a record. Returns false if the offset was already acknowledged.</summary>
    public bool Add(long offset, Expectation expectation, long ackMs, long keepMs)
    {
        if (ackMs > sweptAtMs + keepMs / 4)
        {
            sweptAtMs = ackMs;
            foreach (var (old, record) in records)
            {
                if (record.AckMs < ackMs - keepMs && records.Remove(old)) droppedBelow = Math.Max(droppedBelow, old + 1);
            }
        }

        return records.TryAdd(offset, new AcknowledgedRecord { Expectation = expectation, AckMs = ackMs });
    }

    /// <summary>Returns the record at an offset, or a null reference if it is unknown.</summary>
    public ref AcknowledgedRecord Find(long offset) => ref CollectionsMarshal.GetValueRefOrNullRef(records, offset);

    /// <summary>Returns true if the offset may have been evicted.</summary>
    public bool IsDropped(long offset) => offset < droppedBelow;

    /// <summary>Returns the offsets of the known station events of one shard.</summary>
    public IEnumerable<EventOffset> PlacesOf(int shard, int shardCount)
    {
        foreach (var (offset, record) in records)
        {
            if (record.Expectation.IsGlobal) yield return new EventOffset(offset, 0, 0);
            foreach (var expected in record.Expectation.Events)
                if (Murmur2.Partition(expected.Station, shardCount) == shard) yield return new EventOffset(offset, expected.Index, 0);
        }
    }
}
