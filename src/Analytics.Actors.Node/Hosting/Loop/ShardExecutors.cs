using Analytics.Actors.Core;
using Analytics.Actors.Core.Protocol;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Node.Hosting.Diagnostics;
using Analytics.Actors.Node.Membership;
using Analytics.Actors.Node.Metrics;

namespace Analytics.Actors.Node.Hosting.Loop;

/// <summary>
/// The shard executors of a node. An executor is a <see cref="NodeLoop"/> with its own thread, mailbox and core. This class starts and
/// stops them together, and represents them to the cluster as one owner of shards.
/// </summary>
internal sealed class ShardExecutors : IShardOwner, IDisposable
{
    private readonly ShardRouter router;
    private readonly EffectTargets targets;
    private readonly ShardMoveTracker moves;
    private readonly NodeLoop[] loops;
    private readonly TimeSpan rebalanceDelay;
    private readonly ITimer rebalance;

    /// <param name="rebalanceDelay">How long no shard must have left the node before shards move between executors.</param>
    public ShardExecutors(
        NodeSettings settings, ShardRouter router, EffectTargets targets, NodeObserver observer, string owner, TimeSpan rebalanceDelay,
        TimeProvider time)
    {
        this.router = router;
        this.targets = targets;
        this.rebalanceDelay = rebalanceDelay;
        moves = new ShardMoveTracker(observer, time);
        loops =
        [
            .. Enumerable.Range(0, router.ExecutorCount).Select(number =>
                new NodeLoop(number, settings with { Seed = settings.Seed ^ number }, router, targets, moves, observer, owner, time)),
        ];
        rebalance = time.CreateTimer(_ => Rebalance(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        Completion = AwaitAllAsync();
    }

    public IReadOnlyList<NodeLoop> Loops => loops;

    /// <summary>Completes when all executors have ended. It faults as soon as one executor fails.</summary>
    public Task Completion { get; }

    /// <summary>Returns the load of each executor. It does not wait for the executors.</summary>
    public IReadOnlyList<ExecutorLoad> ReadLoads() =>
        [.. router.ShardCounts().Zip(loops, (shards, loop) => new ExecutorLoad(shards, loop.BusyTime))];

    public void Start()
    {
        foreach (var loop in loops) loop.Start();
    }

    /// <summary>
    /// Releases all shards gracefully, and waits for that until the timeout. Returns one line for each shard with unfinished work.
    /// </summary>
    public async Task<IReadOnlyList<string>> ReleaseAllAsync(TimeSpan limit)
    {
        router.RequestStop();
        var held = await Task.WhenAll(loops.Select(loop => loop.AwaitReleasesAsync(limit))).ConfigureAwait(false);
        return [.. moves.Unfinished, .. held.SelectMany(lines => lines)];
    }

    /// <summary>
    /// Abandons all shards immediately. Other nodes control them, so the store would reject any further checkpoint from this node.
    /// </summary>
    public void LoseAll(int shardCount)
    {
        router.RequestStop();
        router.Post(new ShardsLost([.. Enumerable.Range(0, shardCount).Select(shard => new ShardId(shard))]));
    }

    /// <summary>Ends all executors without waiting for them.</summary>
    public void Dispose()
    {
        rebalance.Dispose();
        foreach (var loop in loops) loop.End();
        targets.Outputs.Dispose();
        router.Close();
    }

    void IShardOwner.Assigned(ShardId shard)
    {
        moves.Assigned([shard]);
        router.Assign(shard);
    }

    Task IShardOwner.ReleaseAsync(ShardId shard)
    {
        moves.Revoked([shard]);
        var released = loops[router.Unassign(shard)].ReleaseAsync(shard);
        ScheduleRebalance();
        return released;
    }

    void IShardOwner.Deliver(ShardMessage message) => router.Post(new MessageArrived(message));

    void IShardOwner.Lost(ShardId shard)
    {
        router.MailboxOf(router.Unassign(shard)).Post(new ShardsLost([shard]));
        ScheduleRebalance();
    }

    // The cluster revokes shards one by one, so the delay starts again with each of them.
    private void ScheduleRebalance() =>
        rebalance.Change(router.IsUneven ? rebalanceDelay : Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);

    private void Rebalance()
    {
        router.Rebalance();
        ScheduleRebalance();
    }

    private async Task AwaitAllAsync()
    {
        await foreach (var ended in Task.WhenEach(loops.Select(loop => loop.Completion)).ConfigureAwait(false))
            await ended.ConfigureAwait(false);
    }
}
