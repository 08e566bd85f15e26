using System.Collections.Immutable;
using Akka.Actor;
using Akka.Cluster.Sharding;

namespace Analytics.Actors.Node.Membership;

/// <summary>
/// Allocates shards evenly with Akka's default strategy, and starts each shard's entity on allocation. Akka normally starts an entity on its first
/// message or through remember-entities. Neither is needed here, because every shard always has exactly one entity.
/// </summary>
internal sealed class ShardAllocation(int shards) : IActorSystemDependentAllocationStrategy
{
    // Both rebalance limits allow all shards to move, so a joining node gets its share in one round.
    private readonly IShardAllocationStrategy even = ShardAllocationStrategy.LeastShardAllocationStrategy(shards, 1);

    public void Start(ActorSystem system) => (even as IActorSystemDependentAllocationStrategy)?.Start(system);

    public async Task<IActorRef> AllocateShard(
        IActorRef requester, string shardId, IImmutableDictionary<IActorRef, IImmutableList<string>> currentShardAllocations)
    {
        var region = await even.AllocateShard(requester, shardId, currentShardAllocations).ConfigureAwait(false);
        region.Tell(new ShardRegion.StartEntity(shardId), ActorRefs.NoSender);
        return region;
    }

    /// <summary>Selects the shards to move. The coordinator calls this method periodically.</summary>
    public Task<IImmutableSet<string>> Rebalance(
        IImmutableDictionary<IActorRef, IImmutableList<string>> currentShardAllocations, IImmutableSet<string> rebalanceInProgress)
    {
        // Released shards are briefly unallocated. Rebalancing without them would make every node appear to have too many shards.
        return currentShardAllocations.Count < 2
            || currentShardAllocations.Values.SelectMany(ids => ids).Concat(rebalanceInProgress).Distinct(StringComparer.Ordinal).Count() < shards
            ? Task.FromResult<IImmutableSet<string>>(ImmutableHashSet<string>.Empty)
            : even.Rebalance(currentShardAllocations, rebalanceInProgress);
    }
}
