namespace Analytics.Actors.Core.Sources;

/// <summary>An immutable set of shards, such as those that one node runs.</summary>
internal sealed class ShardSet
{
    private readonly int[] ids;

    public ShardSet(IEnumerable<int> shards) => ids = [.. shards.Distinct().Order()];

    public static ShardSet Empty { get; } = new([]);

    /// <summary>The shard numbers in ascending order.</summary>
    public ReadOnlySpan<int> Ids => ids;

    public bool Contains(int shard) => Ids.BinarySearch(shard) >= 0;

    public bool Includes(ShardSet other)
    {
        foreach (var shard in other.ids)
        {
            if (!Contains(shard)) return false;
        }

        return true;
    }

    public override string ToString() => string.Join(',', ids);
}
