using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Node.Hosting.Diagnostics;

/// <summary>Consecutive records that have reached this node from Kafka or from a relay.</summary>
/// <param name="Fingerprint">See <see cref="Core.Sources.SourceOpening.Fingerprint"/>.</param>
/// <param name="To">The offset after the last record.</param>
internal readonly record struct FetchedRange(TopicPartition Partition, ulong Fingerprint, long To, int Count, long LastTimestampMs);

/// <summary>Recognizes records that arrive again because a fetch went back for a lagging shard, or changed between Kafka and a relay.</summary>
internal sealed class FetchedOffsets
{
    private readonly Dictionary<TopicPartition, FetchedRange> highest = [];

    /// <summary>Returns how many records of the range have not arrived before.</summary>
    public int CountNew(FetchedRange range)
    {
        lock (highest)
        {
            var isKnown = highest.TryGetValue(range.Partition, out var last) && last.Fingerprint == range.Fingerprint;
            var count = isKnown ? (int)Math.Clamp(range.To - last.To, 0, range.Count) : range.Count;
            if (count > 0) highest[range.Partition] = range;
            return count;
        }
    }
}
