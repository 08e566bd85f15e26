using Analytics.Actors.Core.Records.Binary;
using Analytics.Actors.Core.Sources;

namespace Analytics.Actors.Core.Relay;

/// <summary>Assigns each partition that all shards read to the node that fetches it for the others. Nodes with the same list agree.</summary>
/// <param name="Self">The name of this node.</param>
/// <param name="Names">The nodes that can relay for each other.</param>
internal sealed record RelayPeers(string Self, IReadOnlyList<string> Names)
{
    public static RelayPeers None { get; } = new("", []);

    /// <summary>Returns the node that fetches the partition for this node. Null if this node fetches it.</summary>
    public string? RelayOf(SourceOpening opening)
    {
        if (opening.Reader is not null || !Names.Contains(Self)) return null;
        var name = Names[(Murmur2.Partition(opening.Partition.Topic, Names.Count) + opening.Partition.Partition) % Names.Count];
        return name == Self ? null : name;
    }
}
