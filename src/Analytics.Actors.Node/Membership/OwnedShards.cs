using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;

namespace Analytics.Actors.Node.Membership;

/// <summary>
/// Forwards shard events to the shard owner and tracks which shards the current incarnation of the node owns. It signals when none are left.
/// </summary>
internal sealed class OwnedShards(IShardOwner owner) : IShardOwner
{
    private readonly Lock gate = new();
    private readonly HashSet<ShardId> owned = [];
    private TaskCompletionSource? emptied;

    public int Count
    {
        get
        {
            lock (gate) return owned.Count;
        }
    }

    public void Assigned(ShardId shard)
    {
        lock (gate) owned.Add(shard);
        owner.Assigned(shard);
    }

    public void Deliver(ShardMessage message) => owner.Deliver(message);

    public async Task ReleaseAsync(ShardId shard)
    {
        await owner.ReleaseAsync(shard).ConfigureAwait(false);
        Remove(shard);
    }

    public void Lost(ShardId shard)
    {
        owner.Lost(shard);
        Remove(shard);
    }

    /// <summary>Returns a task that completes when this node owns no shards.</summary>
    public Task WaitEmptyAsync()
    {
        lock (gate)
        {
            emptied = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            if (owned.Count == 0) emptied.SetResult();
            return emptied.Task;
        }
    }

    private void Remove(ShardId shard)
    {
        lock (gate)
        {
            owned.Remove(shard);
            if (owned.Count == 0) emptied?.TrySetResult();
        }
    }
}
