using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Node.Membership;

/// <summary>
/// Runs the shards that the cluster allocates to this node. Methods may be called from any thread. The calls for one shard arrive in event order.
/// </summary>
internal interface IShardOwner
{
    /// <summary>Takes over a shard that was allocated to this node.</summary>
    void Assigned(ShardId shard);

    /// <summary>Finishes the work in progress and releases the shard. The shard moves to another node when the task completes.</summary>
    Task ReleaseAsync(ShardId shard);

    /// <summary>Delivers a message from a shard on another node to a local shard.</summary>
    void Deliver(ShardMessage message);

    /// <summary>Drops the shard without releasing it, because another node may already own it.</summary>
    void Lost(ShardId shard);
}
