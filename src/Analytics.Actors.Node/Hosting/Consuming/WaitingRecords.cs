using Analytics.Actors.Core;
using TopicPartition = Analytics.Actors.Core.TopicPartition;

namespace Analytics.Actors.Node.Hosting.Consuming;

/// <summary>
/// Distinguishes stuck records from records in transit. A busy shard almost always has some lag, so this type remembers each log end offset that it
/// observes until the shard has reached that offset. This type is thread-safe.
/// </summary>
internal sealed class WaitingRecords(TimeProvider time)
{
    private readonly Lock gate = new();
    private Dictionary<(ShardId Shard, TopicPartition Partition), (long Next, long End, long Since)> waiting = [];

    /// <param name="positions">The position of every shard of this node in every partition that it reads, with the log end offset.</param>
    public void Observe(IEnumerable<(ShardId Shard, TopicPartition Partition, long? Next, long? End)> positions)
    {
        lock (gate)
        {
            var before = waiting;
            waiting = [];
            foreach (var position in positions)
            {
                if (position is not { Next: { } next, End: { } end } || next >= end) continue;
                var key = (position.Shard, position.Partition);
                // Offsets decrease after a position reset or a topic re-creation. The earlier observation is then void.
                var isSame = before.TryGetValue(key, out var seen) && seen.Next <= next && next < seen.End && seen.End <= end;
                waiting[key] = isSame ? seen with { Next = next } : (next, end, time.GetTimestamp());
            }
        }
    }

    /// <summary>Returns a lower bound for the time that the shard's oldest unread record has been waiting.</summary>
    /// <param name="topic">Null for all topics.</param>
    public TimeSpan AgeOf(ShardId shard, string? topic = null)
    {
        lock (gate)
        {
            return waiting.Where(entry => entry.Key.Shard == shard && entry.Key.Partition.Topic == (topic ?? entry.Key.Partition.Topic))
                .Select(entry => time.GetElapsedTime(entry.Value.Since)).DefaultIfEmpty().Max();
        }
    }
}
