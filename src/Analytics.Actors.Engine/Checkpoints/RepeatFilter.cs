using Analytics.Actors.Core;

namespace Analytics.Actors.Engine.Checkpoints;

/// <summary>Recognizes the outputs that a node has sent again, among records that are read in the order of their partitions.</summary>
internal sealed class RepeatFilter
{
    // Each writer's first copies are in the order of their sequence numbers.
    private readonly Dictionary<(string Topic, string Store, ShardId Shard, int Partition), long> highest = [];

    /// <summary>Notes a record. Returns false if it is a repeat.</summary>
    /// <param name="originHeader">The header <c>aa-origin</c>, or null.</param>
    public bool TryAdd(string topic, string? originHeader)
    {
        if (!Origin.TryParse(originHeader, out var origin)) return true;
        var writer = (topic, origin.Store, origin.Shard, origin.Partition);
        if (highest.TryGetValue(writer, out var seen) && origin.Sequence <= seen) return false;
        highest[writer] = origin.Sequence;
        return true;
    }
}
