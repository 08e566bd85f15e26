using Analytics.Actors.Core;

namespace Analytics.Actors.Engine.Checkpoints;

/// <summary>
/// The end of a sequence of outputs that was written under an earlier store id. <paramref name="NextSequence"/> is exclusive: outputs from that
/// sequence number on were written after the backup.
/// </summary>
internal readonly record struct EarlierStream(OriginStream Stream, long NextSequence);

/// <summary>
/// Distinguishes the outputs that a restored store knows from those that the restore rolled back. Kafka still holds both kinds. Known outputs are
/// valid, and shards that have not read them yet must apply them. Rolled-back outputs are ignored, because their shards read the same input again and
/// rewrite them under the new store id.
/// </summary>
internal sealed class EarlierStores
{
    public static readonly EarlierStores None = new([]);

    private readonly Dictionary<OriginStream, long> ends = [];
    private readonly HashSet<string> stores = new(StringComparer.Ordinal);

    public EarlierStores(IEnumerable<EarlierStream> streams)
    {
        foreach (var earlier in streams)
        {
            stores.Add(earlier.Stream.Store);
            ends[earlier.Stream] = earlier.NextSequence;
        }
    }

    /// <summary>Returns true if the store had this id before a restore.</summary>
    public bool Contains(string storeId) => stores.Contains(storeId);

    /// <summary>Returns true if the output was written under an earlier store id, after the backup was taken.</summary>
    /// <param name="topic">The topic that the output was written to.</param>
    public bool IsRolledBack(in Origin origin, string topic) =>
        stores.Contains(origin.Store)
        && origin.Sequence >= ends.GetValueOrDefault(new OriginStream(origin.Store, origin.Shard, topic, origin.Partition));
}
