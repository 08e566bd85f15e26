using Analytics.Actors.Core;
using Analytics.Actors.Engine.Nodes;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Polls the owner of each shard every few milliseconds. It measures how long a moving shard is unavailable, and checks that shards that do not move
/// keep processing.
/// </summary>
internal sealed class PauseWatch(Cluster cluster)
{
    private const int EveryMs = 5;

    /// <summary>An upper bound for fetching a record, loading its stations and applying it.</summary>
    private const int StillMs = 300;

    private readonly Dictionary<ShardId, Seen> shards = [];

    /// <summary>For each move, how long the shard had no running owner, in milliseconds.</summary>
    public List<long> Pauses { get; } = [];

    public void Start(long untilMs) => cluster.World.After(EveryMs, () =>
    {
        Poll();
        if (cluster.World.NowMs < untilMs) Start(untilMs);
    });

    private void Poll()
    {
        var now = cluster.World.NowMs;
        foreach (var process in cluster.Alive)
        {
            foreach (var (shard, phase) in process.Executors.Phases)
            {
                if (phase != ShardPhase.Running || cluster.OwnerOf(shard) != process) continue;
                var running = process.Executors.Find(shard)!;
                var sources = cluster.Sources.Where(source => !cluster.Settings.IsKeyed(source.Topic) || source.Partition == shard.Value).ToList();
                var next = sources.Sum(source => running.PositionOf(source) ?? 0);
                var isBehind = next < sources.Sum(cluster.Log.End);
                if (!shards.TryGetValue(shard, out var seen)) shards.Add(shard, seen = new Seen(running.Epoch, now, next, now));
                if (seen.Epoch != running.Epoch) Pauses.Add(now - seen.SeenMs);
                else if (now - seen.SeenMs > EveryMs) Report(shard, $"was not run for {now - seen.SeenMs} ms, although it stayed with {process.Name}");
                else if (isBehind && next == seen.Next && now - seen.MovedMs > StillMs)
                    Report(shard, $"stood still for {now - seen.MovedMs} ms, although it stayed with {process.Name}");
                shards[shard] = new Seen(running.Epoch, now, next, isBehind && seen.Epoch == running.Epoch && next == seen.Next ? seen.MovedMs : now);
            }
        }
    }

    private void Report(ShardId shard, string what) => cluster.Checkers.Report(new Finding($"shard {shard} {what}", [$"shard {shard}"]));

    private sealed record Seen(Epoch Epoch, long SeenMs, long Next, long MovedMs);
}
