using System.Text;
using Analytics.Actors.Core.Pipeline;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Tests.Engine.Routing;

/// <summary>Compares two nodes that received the same records, one node with keys and the other without.</summary>
internal static class KeyedComparison
{
    /// <summary>Describes the state that the next owners of the shards would recover.</summary>
    public static string State(CoreNode node) => string.Join('\n', node.TakeOverAll().SelectMany(shard => (IEnumerable<string>)
    [
        Convert.ToHexString(shard.ShardState),
        .. shard.Entities.Select(entity => $"{entity.Kind} {entity.Key} {Convert.ToHexString(entity.State!)}").Order(StringComparer.Ordinal),
        .. shard.Positions.Select(position => position.ToString()).Order(StringComparer.Ordinal),
        .. shard.DedupOffsets.Select(dedup => dedup.ToString()).Order(StringComparer.Ordinal),
    ]));

    /// <summary>Returns the key for the node without keys. A value that names no station still needs a key, and takes the general path anyway.</summary>
    public static byte[]? KeyFor(TopicConfiguration topic, byte[] value, string key)
    {
        var split = new SplitRecord();
        RecordSplitter.Split(topic, value, split);
        return split.Rejected.Count > 0 ? Encoding.UTF8.GetBytes(key) : null;
    }

    /// <summary>Returns the shard events except misplaced records, because only a record with a key can be reported as wrongly keyed.</summary>
    public static IEnumerable<string> Events(CoreNode node) =>
        node.Events.Where(happened => happened is not RecordMisplaced).Select(happened => happened.ToString()!);
}
