using Analytics.Actors.Core;

namespace Analytics.Actors.Engine.Checkpoints;

/// <summary>A store whose shard count can be changed while no node is running.</summary>
internal interface IReshardStore
{
    /// <summary>
    /// Runs the work in one transaction, during which no shard can be taken over and no previous owner can commit. If the work throws, the transaction is
    /// rolled back.
    /// </summary>
    /// <exception cref="StoreRefusedException">Nodes are connected, the store does not exist, or the store belongs to a newer release.</exception>
    ValueTask<T> ReshardAsync<T>(Func<IShardRows, T> work, CancellationToken cancellation);
}

/// <summary>Synchronous access to the rows of all shards inside a resharding transaction.</summary>
internal interface IShardRows
{
    /// <summary>Reads all rows except the entities.</summary>
    StoredShards Read();

    /// <summary>
    /// Reads a page like <see cref="ICheckpointStore.ReadPageAsync"/>. Windows are large, so they are returned with their keys and an empty state.
    /// </summary>
    IReadOnlyList<EntityState> ReadPage(ShardId shard, EntityKind kind, string? after, int limit);

    /// <summary>Moves entities from one shard to other shards.</summary>
    void Move(ShardId from, IReadOnlyList<MovedEntity> moved);

    /// <summary>Replaces the rows that <see cref="Read"/> returned. Rows that are not in <paramref name="shards"/> are deleted.</summary>
    /// <param name="globals">The global windows that replace all stored ones. Every shard receives them.</param>
    void Write(StoredShards shards, IReadOnlyList<EntityState> globals);
}

/// <summary>An entity that resharding moves to another shard.</summary>
/// <param name="State">The new state; null keeps the stored state.</param>
internal readonly record struct MovedEntity(EntityKind Kind, string Key, ShardId To, byte[]? State);

/// <summary>Everything that a store holds about its shards except their entities.</summary>
/// <param name="Count">The number of active shards. They are numbered from 0.</param>
/// <param name="Shards">Every shard that has ever existed, by number. Outputs and dead letters still refer to removed shards.</param>
/// <param name="Waiting">The number of entries in all outboxes.</param>
/// <param name="Rules">The pinned routing rules.</param>
internal sealed record StoredShards(
    string Group, int Count, IReadOnlyList<StoredShard> Shards, IReadOnlyList<ShardPosition> Positions, IReadOnlyList<ShardDedup> Dedup, long Waiting,
    IReadOnlyList<RoutingRule> Rules);

/// <summary>The row of one shard during resharding. It has no owner, because no node is running.</summary>
/// <param name="Rules">The minimum configuration version that a commit must have.</param>
internal sealed record StoredShard(ShardId Shard, Epoch Epoch, long CheckpointNumber, bool ReleasedGracefully, long Rules, byte[] State);

/// <summary>A deduplication offset and the shard that it belongs to.</summary>
internal readonly record struct ShardDedup(ShardId Shard, DedupState State);
