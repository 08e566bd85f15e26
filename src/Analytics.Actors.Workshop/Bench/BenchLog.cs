using System.Runtime.InteropServices;
using Analytics.Actors.Core;
using Analytics.Actors.Tool.Demo.Verification;
using Analytics.Actors.Workshop.Bench.Workloads;

namespace Analytics.Actors.Workshop.Bench;

/// <summary>
/// Tracks the records written for a benchmark: their count, and the checksums that the shards must report after they have consumed all of them.
/// </summary>
/// <param name="placeOf">Returns the partition of a record.</param>
internal sealed class BenchLog(IReadOnlyList<TopicPartition> partitions, Func<WorkloadRecord, TopicPartition> placeOf)
{
    private readonly Dictionary<TopicPartition, EventChecksum> checksums = [];
    private readonly Dictionary<TopicPartition, long> ends = [];

    public IReadOnlyList<TopicPartition> Partitions => partitions;

    public long Records { get; private set; }

    /// <summary>The number of records that contain a station event.</summary>
    public long Events { get; private set; }

    /// <summary>Adds the next record and returns its partition.</summary>
    /// <param name="hasEvent">True if the record contains a station event.</param>
    public TopicPartition Add(WorkloadRecord record, bool hasEvent = true)
    {
        var partition = placeOf(record);
        ref var end = ref CollectionsMarshal.GetValueRefOrAddDefault(ends, partition, out _);
        var place = new EventOffset(end++, 0, 0);
        Records++;
        if (!hasEvent) return partition;
        ref var checksum = ref CollectionsMarshal.GetValueRefOrAddDefault(checksums, partition, out _);
        checksum = checksum.With(place);
        Events++;
        return partition;
    }

    /// <summary>Compares the shards' applied checksums with the log. Returns a description of the difference, or an empty string if they match.</summary>
    public string Difference(IEnumerable<AppliedChecksum> reported)
    {
        var applied = new Dictionary<TopicPartition, EventChecksum>();
        foreach (var entry in reported)
        {
            ref var checksum = ref CollectionsMarshal.GetValueRefOrAddDefault(applied, new TopicPartition(entry.Topic, entry.Partition), out _);
            checksum = new EventChecksum(checksum.Count + entry.Count, checksum.Hash ^ entry.Hash);
        }

        var wrong = checksums.Where(expected => applied.GetValueOrDefault(expected.Key) != expected.Value).ToList();
        return wrong.Count == 0
            ? ""
            : $"{wrong.Count} partitions were not applied exactly once. For {wrong[0].Key}, {applied.GetValueOrDefault(wrong[0].Key).Count} records "
            + $"were applied and {wrong[0].Value.Count} were expected.";
    }
}
