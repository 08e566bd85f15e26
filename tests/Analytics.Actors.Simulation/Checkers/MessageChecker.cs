using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Checks the invariant <c>exactly-once-output</c> in the store. Messages between shards have increasing sequence numbers, and leave the
/// outbox only after the receiver has committed them. <see cref="ShardModel"/> checks how the receivers process their contents.
/// </summary>
internal sealed class MessageChecker(Cluster cluster)
{
    private readonly Dictionary<ShardId, long> last = [];
    private long lastBefore;

    // Keyed by the receiver and the key of its deduplication offset.
    private readonly Dictionary<(ShardId Receiver, string Source), long> received = [];
    private int generation;

    public void Committed(ShardCheckpoint checkpoint, Action<Finding> report)
    {
        if (cluster.Store.Generation != generation) Restore();
        foreach (var entry in checkpoint.OutboxAdded.Where(entry => MessageChannel.Is(entry.Destination)))
        {
            if (entry.Sequence != last.GetValueOrDefault(checkpoint.Shard, lastBefore) + 1)
                report(new Finding(
                    $"shard {checkpoint.Shard} gave {entry.Destination} the sequence {entry.Sequence} "
                        + $"after {last.GetValueOrDefault(checkpoint.Shard, lastBefore)}", $"shard {checkpoint.Shard}"));
            last[checkpoint.Shard] = entry.Sequence;
        }

        foreach (var dedup in checkpoint.DedupOffsets) received[(checkpoint.Shard, dedup.Source)] = dedup.Highest.Offset;
        foreach (var removed in checkpoint.OutboxRemoved.Where(removed => MessageChannel.Is(removed.Destination)))
        {
            var upTo = ReceivedUpTo(checkpoint.Shard, removed.Destination);
            if (removed.UpToSequence > upTo)
                report(new Finding(
                    $"shard {checkpoint.Shard} removed what it tells {removed.Destination} up to {removed.UpToSequence}, which has committed it up to {upTo}",
                    $"shard {checkpoint.Shard}"));
        }
    }

    /// <summary>Handles resharding. All shards continue above the highest sequence number that any shard has sent.</summary>
    public void Resharded()
    {
        lastBefore = last.Values.Append(lastBefore).Max();
        last.Clear();
    }

    /// <summary>Checks, once the cluster is idle, that every message was received or is still in the outbox.</summary>
    public void Verify(Action<Finding> report)
    {
        foreach (var shard in Enumerable.Range(0, cluster.Settings.ShardCount).Select(number => new ShardId(number)))
        {
            var kept = cluster.Store.Peek(shard).Outbox.Select(entry => (entry.Destination, entry.Sequence)).ToHashSet();
            foreach (var entry in cluster.Store.Timeline.OfType<Committed>().Where(entry => entry.Shard == shard)
                .SelectMany(entry => entry.Checkpoint.OutboxAdded).Where(entry => MessageChannel.Is(entry.Destination)))
            {
                if (ReceivedUpTo(shard, entry.Destination) >= entry.Sequence || kept.Contains((entry.Destination, entry.Sequence))) continue;
                report(new Finding($"shard {shard}: {entry.Destination} was never told entry {entry.Sequence}", $"shard {shard}"));
            }
        }
    }

    private long ReceivedUpTo(ShardId sender, TopicPartition channel) =>
        received.GetValueOrDefault((new ShardId(channel.Partition), $"o|{channel.Topic}||{sender.Value}|{channel.Partition}"), -1);

    // Rebuilds the state after a backup was restored, without the work that was rolled back.
    private void Restore()
    {
        generation = cluster.Store.Generation;
        last.Clear();
        received.Clear();
        foreach (var committed in cluster.Store.Timeline.OfType<Committed>().SkipLast(1))
        {
            foreach (var entry in committed.Checkpoint.OutboxAdded.Where(entry => MessageChannel.Is(entry.Destination))) last[committed.Shard] = entry.Sequence;
            foreach (var dedup in committed.Checkpoint.DedupOffsets) received[(committed.Shard, dedup.Source)] = dedup.Highest.Offset;
        }
    }
}
