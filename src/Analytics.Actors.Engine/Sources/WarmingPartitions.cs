using Analytics.Actors.Core;

namespace Analytics.Actors.Engine.Sources;

/// <summary>The source partitions in which a shard has warm history left to read.</summary>
internal sealed class WarmingPartitions
{
    private readonly Dictionary<TopicPartition, long> untilOffsets = [];

    /// <summary>Registers an opened partition with the shard's position in it.</summary>
    public void Open(SourceOpening opening, long position)
    {
        if (position >= opening.WarmUntil || position < opening.First) Remove(opening.Partition);
        else untilOffsets[opening.Partition] = opening.WarmUntil;
    }

    /// <summary>Notes the shard's new position. Returns true if the shard has just finished its last warm history.</summary>
    public bool Advance(TopicPartition partition, long position)
    {
        if (untilOffsets.Count == 0 || !untilOffsets.TryGetValue(partition, out var until) || position < until) return false;
        Remove(partition);
        return untilOffsets.Count == 0;
    }

    public void Remove(TopicPartition partition) => untilOffsets.Remove(partition);
}
