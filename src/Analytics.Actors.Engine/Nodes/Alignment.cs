using Analytics.Actors.Core;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Engine.Sources;

namespace Analytics.Actors.Engine.Nodes;

/// <summary>
/// The work that remains before a node can change the shard count. Every shard must run on this node, reach the resharding barrier, and
/// have nothing left to send. Pending calls, open batches and timers may remain.
/// </summary>
/// <param name="ShardsNotReady">Shards that do not run on this node or are still scanning for pending calls.</param>
/// <param name="Offsets">The offsets left to read, summed over all shards.</param>
/// <param name="Partition">The partition with the most offsets left; null if none are left.</param>
/// <param name="Calls">Running calls.</param>
/// <param name="Outputs">Unacknowledged outputs for topics.</param>
/// <param name="Messages">Unacknowledged messages for other shards.</param>
internal readonly record struct Alignment(int ShardsNotReady, long Offsets, TopicPartition? Partition, int Calls, int Outputs, int Messages)
{
    /// <summary>True if all shards have reached the resharding barrier.</summary>
    public bool IsAtBarrier => ShardsNotReady == 0 && Offsets == 0;

    public bool IsDone => IsAtBarrier && Calls == 0 && Outputs == 0 && Messages == 0;

    internal static Alignment Of(IReadOnlyCollection<Shard> running, IEnumerable<SourceOpening> openings, int shards)
    {
        var offsets = 0L;
        var most = 0L;
        TopicPartition? partition = null;
        foreach (var opening in openings)
        {
            var left = running.Where(shard => opening.IsReadBy(shard.Id))
                .Sum(shard => Math.Max(0, (opening.Barrier ?? 0) - (shard.PositionOf(opening.Partition) ?? 0)));
            offsets += left;
            if (left > most)
            {
                most = left;
                partition = opening.Partition;
            }
        }

        return new Alignment(
            shards - running.Count(shard => shard.IsScanned && shard.ArrivalCount == 0), offsets, partition,
            running.Sum(shard => shard.Calls.RunningCount),
            running.Sum(shard => shard.Outputs.Outbox.OutputCount),
            running.Sum(shard => shard.Outputs.Outbox.Count - shard.Outputs.Outbox.OutputCount + (shard.Outputs.IsWaiting ? 1 : 0)));
    }
}
