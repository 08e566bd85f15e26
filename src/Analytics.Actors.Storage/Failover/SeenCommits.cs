using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Storage.Failover;

/// <summary>
/// The newest commits that this process has seen. A database that returns anything older has lost commits, as after the promotion of an
/// asynchronous standby. A caller reads a value before its query, because a concurrent operation may see a newer commit during the query.
/// </summary>
internal sealed class SeenCommits
{
    private readonly Lock gate = new();
    private readonly Dictionary<ShardId, (Epoch Epoch, long Number)> shards = [];
    private long configuration;
    private string? refusal;

    public long Configuration => Interlocked.Read(ref configuration);

    public bool HasStoredLoss { get; set; }

    /// <summary>The source partitions as they were last read.</summary>
    public IReadOnlyList<PartitionRow> Sources { get; set; } = [];

    /// <summary>Returns the seen partitions that the store lacks, or has in an earlier incarnation.</summary>
    public static List<PartitionRow> Lost(IReadOnlyList<PartitionRow> seen, IReadOnlyList<PartitionRow> stored)
    {
        var incarnations = stored.ToDictionary(row => row.Partition, row => row.Incarnation);
        return [.. seen.Where(row => row.Incarnation > incarnations.GetValueOrDefault(row.Partition, -1))];
    }

    /// <summary>Returns the highest epoch of the shard, and the number of its last checkpoint in that epoch.</summary>
    public (Epoch Epoch, long Number) Of(ShardId shard)
    {
        lock (gate) return shards.GetValueOrDefault(shard);
    }

    public void Add(ShardId shard, Epoch epoch, long number)
    {
        lock (gate)
            if (epoch.Value >= shards.GetValueOrDefault(shard).Epoch.Value) shards[shard] = (epoch, number);
    }

    public void AddConfiguration(long number)
    {
        lock (gate) configuration = Math.Max(configuration, number);
    }

    /// <summary>
    /// Throws if the store has lost a configuration version, now or earlier. The node still runs that version, and the next version that is
    /// applied gets the same number.
    /// </summary>
    /// <param name="seen">The value of <see cref="Configuration"/> before <paramref name="stored"/> was read.</param>
    public void RequireConfiguration(string database, long seen, long stored)
    {
        lock (gate)
        {
            if (stored < seen) refusal ??= LostCommits.Configuration(database, seen, stored);
            if (refusal is not null) throw new StoreRefusedException(refusal) { HasLostCommits = true };
        }
    }
}
