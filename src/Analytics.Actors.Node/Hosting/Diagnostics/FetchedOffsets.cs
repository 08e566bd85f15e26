using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Node.Hosting.Diagnostics;

/// <summary>Consecutive records that this node has fetched.</summary>
/// <param name="To">The offset after the last record.</param>
internal readonly record struct FetchedRange(TopicPartition Partition, int Incarnation, long To, int Count, long LastTimestampMs);

/// <summary>Recognizes records that arrive again because a fetch went back for a lagging shard.</summary>
internal sealed class FetchedOffsets
{
    private readonly Dictionary<TopicPartition, FetchedRange> highest = [];

    /// <summary>Returns how many records of the range have not arrived before.</summary>
    public int CountNew(FetchedRange range)
    {
        lock (highest)
        {
            var isKnown = highest.TryGetValue(range.Partition, out var last) && last.Incarnation == range.Incarnation;
            var count = isKnown ? (int)Math.Clamp(range.To - last.To, 0, range.Count) : range.Count;
            if (count > 0) highest[range.Partition] = range;
            return count;
        }
    }
}
