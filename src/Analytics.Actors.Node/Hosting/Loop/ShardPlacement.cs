using Analytics.Actors.Core;

namespace Analytics.Actors.Node.Hosting.Loop;

/// <summary>
/// Decides which executor runs each shard of a node. A newly assigned shard goes to the executor with the fewest shards. The shard stays
/// there until that executor has given it up and has no assignment of it in its mailbox, so two executors never hold the same shard.
/// </summary>
/// <remarks><see cref="ExecutorOf"/> and <see cref="Runs"/> are thread-safe. The caller serializes all other calls.</remarks>
internal sealed class ShardPlacement(int shardCount, int executors)
{
    private readonly Entry[] entries = [.. Enumerable.Range(0, shardCount).Select(_ => new Entry())];

    /// <summary>Whether every shard that the cluster has assigned to the node is running.</summary>
    public bool AreAllRunning => entries.All(entry => entry.IsRunning || !entry.IsAssigned);

    /// <summary>Whether one executor has no shard while another has several.</summary>
    public bool IsUneven => NeedsMove(Loads());

    /// <summary>
    /// Returns the executor that holds the shard or held it last. An executor ignores messages for a shard that it does not hold, so
    /// executor 0 receives the messages for all other shards.
    /// </summary>
    public int ExecutorOf(ShardId shard) => Find(shard)?.Executor ?? 0;

    public bool Runs(ShardId shard) => Find(shard) is { IsRunning: true };

    public void SetRunning(ShardId shard, bool isRunning) => entries[shard.Value].IsRunning = isRunning;

    /// <summary>Returns the number of assigned shards of each executor, without the shards that are moving away from it.</summary>
    public int[] Loads()
    {
        var loads = new int[executors];
        foreach (var entry in entries)
            if (entry is { IsAssigned: true, IsMoving: false }) loads[entry.Executor]++;
        return loads;
    }

    /// <summary>
    /// Returns the executor that must receive the assignment. That executor confirms it with <see cref="AssignmentHandled"/>.
    /// </summary>
    public int Assign(ShardId shard)
    {
        var entry = entries[shard.Value];
        if (!entry.IsHeld) entry.Executor = IndexOfMin(Loads());
        entry.IsHeld = true;
        entry.IsAssigned = true;
        entry.IsMoving = false;
        entry.QueuedAssignments++;
        return entry.Executor;
    }

    public void AssignmentHandled(ShardId shard) => entries[shard.Value].QueuedAssignments--;

    /// <summary>
    /// Records that the cluster has revoked the shard or that the node has lost it. Returns the executor that must be notified.
    /// </summary>
    public int Unassign(ShardId shard)
    {
        var entry = entries[shard.Value];
        entry.IsAssigned = false;
        entry.IsMoving = false;
        return entry.Executor;
    }

    /// <summary>
    /// Records that an executor no longer has the shard. Returns true if the shard was moving and must now be assigned again.
    /// </summary>
    public bool Vacate(ShardId shard, int executor)
    {
        var entry = entries[shard.Value];
        if (entry.Executor != executor || entry.QueuedAssignments > 0) return false;
        entry.IsHeld = false;
        return entry.IsMoving;
    }

    /// <summary>Selects one running shard for each idle executor, and marks them as moving. Their executors must release them.</summary>
    public IReadOnlyList<ShardId> PlanMoves()
    {
        List<ShardId> moves = [];
        if (entries.Any(entry => entry.IsMoving)) return moves;
        var loads = Loads();
        while (NeedsMove(loads))
        {
            var fullest = Array.IndexOf(loads, loads.Max());
            var shard = Array.FindLastIndex(
                entries, entry => entry is { IsAssigned: true, IsRunning: true, IsMoving: false } && entry.Executor == fullest);
            if (shard < 0) break;
            entries[shard].IsMoving = true;
            loads[fullest]--;
            loads[IndexOfMin(loads)]++;
            moves.Add(new ShardId(shard));
        }

        return moves;
    }

    // A move pauses the shard, which is only worth it for a processor that would otherwise stay unused.
    private static bool NeedsMove(int[] loads) => loads.Min() == 0 && loads.Max() > 1;

    private static int IndexOfMin(int[] loads) => Array.IndexOf(loads, loads.Min());

    // A message or a dead letter from before a resharding can name a shard that no longer exists.
    private Entry? Find(ShardId shard) => (uint)shard.Value < (uint)entries.Length ? entries[shard.Value] : null;

    private sealed class Entry
    {
        public volatile int Executor;
        public volatile bool IsRunning;

        /// <summary>Whether the cluster wants this node to run the shard.</summary>
        public bool IsAssigned { get; set; }

        /// <summary>Whether the executor may still have the shard in any phase.</summary>
        public bool IsHeld { get; set; }

        /// <summary>Whether the executor is releasing the shard so that another executor can take it over.</summary>
        public bool IsMoving { get; set; }

        public int QueuedAssignments { get; set; }
    }
}
