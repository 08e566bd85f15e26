using System.Diagnostics.CodeAnalysis;
using Analytics.Actors.Core;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Node.Hosting.Diagnostics;

namespace Analytics.Actors.Node.Hosting.Loop;

/// <summary>
/// Tracks shard takeovers and releases and measures their duration. Assignments and revocations are recorded on the cluster's threads, and everything
/// else on the executors' threads.
/// </summary>
internal sealed class ShardMoveTracker(NodeObserver observer, TimeProvider time)
{
    private readonly Lock gate = new();
    private readonly Dictionary<ShardId, long> assignedAt = [];
    private readonly Dictionary<ShardId, long> revokedAt = [];
    private readonly HashSet<ShardId> running = [];
    private readonly HashSet<ShardId> fenced = [];
    private readonly List<string> unfinished = [];

    /// <summary>The unfinished work of released shards, one line per release.</summary>
    public IReadOnlyList<string> Unfinished
    {
        get
        {
            lock (gate) return [.. unfinished];
        }
    }

    /// <summary>Returns whether another node has taken over the shard since its assignment.</summary>
    public bool WasFenced(ShardId shard)
    {
        lock (gate) return fenced.Contains(shard);
    }

    public void Assigned(IEnumerable<ShardId> shards)
    {
        lock (gate)
        {
            fenced.ExceptWith(shards);
            foreach (var shard in shards)
                if (!running.Contains(shard) || revokedAt.ContainsKey(shard)) assignedAt[shard] = time.GetTimestamp();
        }
    }

    public void Revoked(IEnumerable<ShardId> shards)
    {
        lock (gate)
        {
            foreach (var shard in shards) revokedAt[shard] = time.GetTimestamp();
        }
    }

    /// <summary>Records the start of a takeover that no assignment triggered, such as after fencing or a position check.</summary>
    public void TakingOver(ShardId shard)
    {
        lock (gate)
        {
            running.Remove(shard);
            assignedAt.TryAdd(shard, time.GetTimestamp());
        }
    }

    /// <summary>Records that the takeover has completed.</summary>
    public void Begins(ShardId shard)
    {
        TimeSpan took;
        lock (gate)
        {
            if (!running.Add(shard)) return;
            fenced.Remove(shard);
            if (!Elapsed(assignedAt, shard, out var elapsed)) return;
            took = elapsed.Value;
        }

        observer.ShardTakenOver(shard, took);
    }

    public void Fenced(ShardFenced lost)
    {
        lock (gate)
        {
            running.Remove(lost.Shard);
            fenced.Add(lost.Shard);
        }

        observer.ShardFenced(lost.Shard, lost.Epoch);
    }

    public void Released(ReleaseShard release)
    {
        TimeSpan? took;
        bool wasRunning;
        lock (gate)
        {
            wasRunning = running.Remove(release.Shard);
            took = Elapsed(revokedAt, release.Shard, out var elapsed) ? elapsed : null;
            if (release.CallsUnfinished + release.OutputsUnsent > 0) unfinished.Add(Explain(release));
        }

        observer.ShardReleased(release, wasRunning, took);
    }

    public static string Explain(ReleaseShard release) =>
        $"Shard {release.Shard} was released with {Count(release.CallsUnfinished, "running call")} and "
        + $"{Count(release.OutputsUnsent, "unacknowledged output")}. The next owner completes this work.";

    private static string Count(int count, string what) => $"{count} {what}{(count == 1 ? "" : "s")}";

    private bool Elapsed(Dictionary<ShardId, long> since, ShardId shard, [NotNullWhen(true)] out TimeSpan? elapsed)
    {
        elapsed = since.Remove(shard, out var begun) ? time.GetElapsedTime(begun) : null;
        return elapsed is not null;
    }
}
