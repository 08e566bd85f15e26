using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Routing;

namespace Analytics.Actors.Node.Upgrade;

/// <summary>Migrates the outbox entries that an earlier release had not yet written to its two internal topics.</summary>
internal static class UnsentMessages
{
    /// <summary>
    /// Moves each entry to the queue of its receiver. Call it after the internal topics are migrated, because their records precede the entries.
    /// </summary>
    /// <param name="shards">All shards, in order of their ids. The senders remove the entries with their next checkpoint.</param>
    /// <returns>False if another node has taken over one of the receivers.</returns>
    public static async Task<bool> MoveAsync(ICheckpointStore store, string group, IReadOnlyList<LegacyShard> shards, CancellationToken cancellation)
    {
        var eventsTopic = ShardSettings.EventsTopicOf(group);
        var batchTopic = ShardSettings.BatchTopicOf(group);
        var unsent = shards.SelectMany(sender => sender.Outbox.Select(entry => (Sender: sender, Entry: entry)))
            .Where(message => message.Entry.Destination.Topic == eventsTopic || message.Entry.Destination.Topic == batchTopic).ToList();
        foreach (var messages in unsent.GroupBy(message => message.Entry.Destination.Partition, message => message.Entry))
        {
            var receiver = shards[messages.Key];
            foreach (var entry in messages) receiver.Enqueue(entry.Destination.Topic == eventsTopic, entry.Value, entry.TimestampMs);
            var outcomes = await store.CommitAsync([receiver.TakeCheckpoint(isLast: false)], cancellation).ConfigureAwait(false);
            if (outcomes is not [CheckpointOutcome.Committed]) return false;
        }

        // A sender keeps its entries until the receivers have committed them. After a crash they are queued again, and the receivers drop the copies.
        foreach (var (sender, entry) in unsent) sender.Acknowledge(entry.Destination, entry.Sequence);
        return true;
    }
}
