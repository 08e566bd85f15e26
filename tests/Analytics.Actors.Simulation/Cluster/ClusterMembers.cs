using Analytics.Actors.Core;

namespace Analytics.Actors.Simulation;

/// <summary>Adds and removes nodes. Shards move only as needed to restore balance.</summary>
internal sealed partial class Cluster
{
    /// <summary>The nodes that should run. If null, all nodes run and shards move at random.</summary>
    public HashSet<int>? Wanted { get; init; }

    public SimulatedProcess? OwnerOf(ShardId shard) => shardOwners.GetValueOrDefault(shard);

    /// <summary>Adds a node and starts it.</summary>
    public void Join(int node)
    {
        World.Note($"node {node} joins");
        Wanted!.Add(node);
        StartProcess(node);
    }

    /// <summary>Makes a node hand over its shards and stop.</summary>
    public void Leave(int node)
    {
        World.Note($"node {node} leaves");
        Wanted!.Remove(node);
        Rebalance();
        WaitUntilGone(node);
    }

    /// <summary>Kills a node permanently.</summary>
    public void Kill(int node)
    {
        Wanted!.Remove(node);
        processes[node]?.Crash();
    }

    private bool IsWanted(int node) => Wanted?.Contains(node) != false;

    private void WaitUntilGone(int node) => World.After(20, () =>
    {
        if (IsWanted(node) || processes[node] is not { } process) return;
        if (process.IsStopped && !moving.ContainsValue(process) && !shardOwners.ContainsValue(process))
        {
            process.Crash();
            return;
        }

        Rebalance();
        WaitUntilGone(node);
    });

    private void BalanceStickily(List<SimulatedProcess> members)
    {
        var owners = Enumerable.Range(0, Settings.ShardCount).Select(number => new ShardId(number))
            .ToDictionary(shard => shard, shard => moving.GetValueOrDefault(shard) ?? shardOwners.GetValueOrDefault(shard));
        foreach (var (shard, target) in Balanced(owners, members, moving.Keys.ToHashSet()))
        {
            if (shardOwners.TryGetValue(shard, out var owner)) Move(shard, owner, target);
            else Give(shard, target);
        }
    }

    // Gives each item without an owner among the members to the least loaded member. Then moves items one by one until the counts differ by at most one.
    private static List<(T What, SimulatedProcess To)> Balanced<T>(
        Dictionary<T, SimulatedProcess?> owners, List<SimulatedProcess> members, HashSet<T> fixedOnes) where T : notnull
    {
        var counts = members.ToDictionary(member => member, member => owners.Values.Count(owner => owner == member));
        List<(T, SimulatedProcess)> moves = [];
        void To(T what, SimulatedProcess target)
        {
            if (owners[what] is { } before && counts.ContainsKey(before)) counts[before]--;
            owners[what] = target;
            counts[target]++;
            moves.RemoveAll(move => EqualityComparer<T>.Default.Equals(move.Item1, what));
            moves.Add((what, target));
        }

        foreach (var what in owners.Keys.ToList())
        {
            if (!fixedOnes.Contains(what) && (owners[what] is not { } owner || !counts.ContainsKey(owner))) To(what, members.MinBy(member => counts[member])!);
        }

        while (members.MaxBy(member => counts[member]) is { } most && members.MinBy(member => counts[member]) is { } least && counts[most] - counts[least] > 1)
        {
            var movable = owners.Where(pair => pair.Value == most && !fixedOnes.Contains(pair.Key)).Select(pair => pair.Key).ToList();
            if (movable.Count == 0) break;
            To(movable[0], least);
        }

        return moves;
    }
}
