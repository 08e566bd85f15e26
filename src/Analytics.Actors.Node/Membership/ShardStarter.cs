using Akka.Actor;
using Akka.Cluster;

namespace Analytics.Actors.Node.Membership;

/// <summary>Runs the shard region of one incarnation, and makes sure that every shard of the cluster gets an owner.</summary>
/// <param name="joined">Is completed when the node is a member and every shard is running.</param>
/// <param name="maintain">Is called periodically after that.</param>
internal sealed class ShardStarter(
    ClusterSystem system, ClusterSystemSettings settings, ClusterRegistrar registrar, TaskCompletionSource joined, Action<ActorSystem> maintain)
{
    // Retry starting an unallocated shard after this delay.
    private static readonly TimeSpan StartAgainAfter = TimeSpan.FromSeconds(1);

    // The polling interval during startup, and while the coordinator learns that a member is gone.
    private static readonly TimeSpan FastPoll = TimeSpan.FromMilliseconds(100);

    private const int FastRequestsAfterRemoval = 10;

    // The time allowed for shard allocation, in addition to the handoff timeout. Akka may lose the shard coordinator while every node looks
    // healthy.
    private static readonly TimeSpan PlacedWithin = TimeSpan.FromSeconds(10);

    private static readonly IReadOnlySet<string> NoShards = new HashSet<string>();

    private readonly TimeProvider time = settings.Time;

    /// <summary>Runs until the actor system terminates. It fails if this node cannot run or allocate shards.</summary>
    public async Task RunAsync(Task<IShardOwner> owner)
    {
        await Task.WhenAny(owner, system.Terminated).ConfigureAwait(false);
        if (system.Terminated.IsCompleted) return;
        await system.RunShardsAsync(await owner.ConfigureAwait(false)).ConfigureAwait(false);
        // The two loops are separate, because a query waits for a member that has just crashed.
        await Task.WhenAny(RequestStartsAsync(), WatchPlacementAsync()).Unwrap().ConfigureAwait(false);
    }

    private async Task RequestStartsAsync()
    {
        var fastRequests = 0;
        while (!system.Terminated.IsCompleted)
        {
            var downed = system.DownedMemberRemoved.Next;
            var isRequested = system.StartShards();
            var awaitsFirstRequest = !isRequested && !joined.Task.IsCompleted;
            var pause = awaitsFirstRequest || fastRequests > 0 ? FastPoll : TimerAlignment.Until(StartAgainAfter, time);
            await Task.WhenAny(system.Terminated, downed, Task.Delay(pause, time)).ConfigureAwait(false);
            fastRequests = downed.IsCompleted ? FastRequestsAfterRemoval : Math.Max(0, fastRequests - 1);
        }
    }

    private async Task WatchPlacementAsync()
    {
        (IReadOnlySet<string> Running, long At) changed = (NoShards, time.GetTimestamp());
        while (!system.Terminated.IsCompleted)
        {
            var places = system.PlacesShards;
            var isUp = system.Cluster.SelfMember.Status == MemberStatus.Up;
            var running = isUp && (places || !joined.Task.IsCompleted) ? await RunningAsync().ConfigureAwait(false) : NoShards;
            var runsAll = running.Count == settings.Shards || !settings.Roles.Contains(ClusterSystem.ShardRole);
            if (runsAll && isUp) joined.TrySetResult();
            if (runsAll || !places || !running.SetEquals(changed.Running)) changed = (running, time.GetTimestamp());
            else if (time.GetElapsedTime(changed.At) > settings.HandOffLimit + PlacedWithin && !RowsHaveAll())
                throw new InvalidOperationException(
                    $"{settings.Shards - running.Count} shards have no owner. This node is the shard coordinator but has not allocated them.");
            if (joined.Task.IsCompleted) system.IdleIfAlone();
            if (joined.Task.IsCompleted && isUp) maintain(system.Actors);
            var pause = joined.Task.IsCompleted ? TimerAlignment.Until(StartAgainAfter, time) : FastPoll;
            await Task.WhenAny(system.Terminated, Task.Delay(pause, time)).ConfigureAwait(false);
        }
    }

    // A node that is too busy to respond still runs its shards, and its heartbeat row reports them.
    private bool RowsHaveAll() => registrar.Rows.Where(row => row.IsAlive).Sum(row => row.Entry.Shards) >= settings.Shards;

    private async Task<IReadOnlySet<string>> RunningAsync()
    {
        try
        {
            return await system.RunningAsync(ClusterSystem.AskTimeout).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is AskTimeoutException or TaskCanceledException)
        {
            // The cluster temporarily has no shard coordinator.
            return NoShards;
        }
    }
}
