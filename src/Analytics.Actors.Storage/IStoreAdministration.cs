using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Core.Records;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Routing;
using Analytics.Actors.Storage.Brokers;

namespace Analytics.Actors.Storage;

/// <summary>The operator commands that work on a store without a running node. The store must exist, but need not be opened first.</summary>
internal interface IStoreAdministration : IAsyncDisposable
{
    /// <summary>Describes the store without changing it.</summary>
    /// <exception cref="StoreRefusedException">There is no store, or it belongs to a newer binary.</exception>
    ValueTask<StoreDescription> DescribeAsync(CancellationToken cancellation);

    /// <summary>Writes a consistent snapshot of the store. Nodes may be running.</summary>
    /// <exception cref="StoreRefusedException">There is no store, or a prerequisite of the backup is missing.</exception>
    ValueTask BackUpAsync(Stream to, CancellationToken cancellation);

    /// <summary>Atomically replaces the whole store with a backup. The store must be renewed before a node opens it.</summary>
    /// <exception cref="StoreRefusedException">Nodes are connected, or the stream is not a backup for this kind of database.</exception>
    /// <returns>A warning for the operator, or null.</returns>
    ValueTask<string?> RestoreAsync(Stream from, CancellationToken cancellation);

    /// <summary>
    /// Renews the store after a restore, in one transaction. The store gets a new id, so that consumers do not mistake its new outputs for duplicates of
    /// outputs that the restore rolled back. The renewal records where the outputs of the old id end. It also raises every shard's epoch above all epochs
    /// ever issued, so that no node from before the restore can commit.
    /// </summary>
    /// <param name="force">True to renew even while nodes are connected. Those nodes are fenced and must be restarted.</param>
    /// <exception cref="StoreRefusedException">Nodes are connected, there is no store, or it belongs to a newer binary.</exception>
    ValueTask<StoreRenewal> RenewAsync(bool force, CancellationToken cancellation);

    /// <summary>Marks a source record, so that the nodes turn it into a dead letter without decoding it.</summary>
    /// <exception cref="StoreRefusedException">Nodes are connected, the partition is unknown, or all shards have processed the record.</exception>
    ValueTask<SkippedRecord> SkipAsync(RecordAddress record, string by, CancellationToken cancellation);

    /// <summary>Reads what a switch of brokers needs, and changes nothing.</summary>
    /// <exception cref="StoreRefusedException">Nodes are connected, there is no store, or it belongs to a newer binary.</exception>
    ValueTask<StoredSources> ReadSourcesAsync(CancellationToken cancellation);

    /// <summary>Ties the store to other brokers and renews it, in one transaction.</summary>
    /// <exception cref="StoreRefusedException">Nodes are connected, or have used the store since its sources were read.</exception>
    ValueTask<StoreRenewal> SwitchBrokersAsync(BrokerSwitch change, CancellationToken cancellation);
}

/// <summary>A summary of a store's identity and shards.</summary>
/// <param name="Kind">sqlite or postgresql.</param>
/// <param name="Place">The file path, or the database and host. It contains no secret.</param>
internal sealed record StoreDescription(string Kind, string Place, string StoreId, string Group, int SchemaVersion, IReadOnlyList<ShardDescription> Shards)
{
    /// <summary>The ids that the store had before its renewals.</summary>
    public IReadOnlyList<string> EarlierIds { get; init; } = [];

    /// <summary>The id of the store's Kafka cluster, or null if it has recorded none.</summary>
    public string? KafkaCluster { get; init; }
}

/// <summary>
/// The stored row of one shard. The epoch is 0 until the shard gets its first owner. The owner is the most recent one, even if that node is dead.
/// </summary>
internal sealed record ShardDescription(ShardId Shard, Epoch Epoch, long CheckpointNumber, string Owner, bool ReleasedGracefully);

/// <summary>The result of a store renewal: the old store id, the new store id, the shard count, and the damage that was found.</summary>
internal sealed record StoreRenewal(string Before, string After, int Shards, IReadOnlyList<string> Warnings);

/// <summary>The database-independent calculations of a store renewal.</summary>
internal static class Renewals
{
    /// <summary>
    /// Returns an epoch above every epoch that was issued after the backup, which the restored database does not know. Takeovers increment the epoch by
    /// one, starting from the time of the last renewal, and take at least a millisecond on average.
    /// </summary>
    public static long EpochAbove(long stored, DateTimeOffset now) => Math.Max(stored, now.ToUnixTimeMilliseconds()) + 1;

    /// <summary>Returns the end of each output stream of a store, from the next sequence numbers in the shard states.</summary>
    /// <param name="shards">All shards, with their state as of the last checkpoint.</param>
    public static List<EarlierStream> EndsOf(string storeId, IEnumerable<(int Shard, byte[] State)> shards)
    {
        List<EarlierStream> ends = [new(new OriginStream(storeId, new ShardId(0), "", 0), 0)];
        foreach (var (shard, bytes) in shards)
        {
            foreach (var destination in ShardState.Parser.ParseFrom(bytes).Destinations)
                ends.Add(new EarlierStream(new OriginStream(storeId, new ShardId(shard), destination.Topic, destination.Partition), destination.NextSequence));
        }

        return ends;
    }
}
