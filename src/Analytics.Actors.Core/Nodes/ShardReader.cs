using Analytics.Actors.Core.Shards;
using Analytics.Actors.Core.Sources;

namespace Analytics.Actors.Core.Nodes;

/// <summary>
/// Reads the source partitions for one shard, and divides the shard's capacity among them. A partition whose run does not fit waits for a turn, and its
/// fetch keeps the run. Topics take turns, and so do the partitions of a topic.
/// </summary>
/// <remarks>Invariants: A turn can end within a run, because one run can trigger more calls than the shard may hold. The pending calls of one topic
/// never fill the shard, so a slow or blocked module does not delay the other topics.</remarks>
internal sealed class ShardReader(Shard shard, FetchLimits limits) : RunReader(new ReaderPace(limits))
{
    // A topic may occupy this many times the free capacity. One topic thus gets 80% of the shard, and several busy topics get equal shares.
    private const double ShareFactor = 4;

    private readonly HashSet<TopicPartition> waiting = [];

    // The topics with waiting partitions, in the order of their next turns.
    private readonly List<TopicQueue> order = [];
    private (TopicPartition Partition, double FullnessMax)? turn;

    public Shard Shard => shard;

    public override long? PositionIn(SourceOpening opening) => shard.FetchOffset(opening);

    // A full shard is ready too. Only a partition with a fetched run can wait for a turn.
    public override bool IsReady(SourceOpening opening) => (waiting.Count == 0 || !waiting.Contains(opening.Partition)) && shard.MayRead(opening);

    public override bool Receive(RoutedRun run, long nowMs, List<NodeEffect> effects)
    {
        var queue = Find(run.Partition.Topic);
        var hasBacklog = run.Behind > limits.BacklogOffsets;
        var fullnessMax = turn?.Partition == run.Partition ? turn.Value.FullnessMax
            : queue is null ? FullnessMaxOf(run.Partition.Topic, hasBacklog)
            : 0;
        var hasCapacity = shard.Fullness < fullnessMax;
        if (shard.Receive(run, fullnessMax, nowMs)) return true;

        if (queue is null) order.Add(queue = new TopicQueue(run.Partition.Topic));
        queue.HasBacklog = hasBacklog;
        queue.Partitions.Enqueue(run.Partition);
        waiting.Add(run.Partition);
        shard.HasWaitingRuns = true;
        return hasCapacity;
    }

    /// <summary>
    /// Ends the current turn and begins the next one. Returns its partition, whose buffered runs the caller must offer again. Returns null if the shard
    /// has no capacity for any waiting partition.
    /// </summary>
    public TopicPartition? NextTurn()
    {
        turn = null;
        for (var index = 0; index < order.Count; index++)
        {
            var queue = order[index];
            var fullnessMax = FullnessMaxOf(queue.Topic, queue.HasBacklog);
            if (fullnessMax == 0) continue;
            var partition = queue.Partitions.Dequeue();
            waiting.Remove(partition);
            order.RemoveAt(index);
            if (queue.Partitions.Count > 0) order.Add(queue);
            shard.HasWaitingRuns = order.Count > 0;
            turn = (partition, fullnessMax);
            return partition;
        }

        return null;
    }

    // Returns the fullness at which a turn of the topic would end, or 0 if the topic must wait.
    private double FullnessMaxOf(string topic, bool hasBacklog)
    {
        var fullness = shard.Fullness;
        var free = 1 - fullness;
        // What the topic adds also reduces the free capacity.
        var room = ((ShareFactor * free) - shard.FullnessOf(topic, hasBacklog)) / (ShareFactor + 1);
        return room > 0 ? fullness + room + (limits.TurnShare * free) : 0;
    }

    private TopicQueue? Find(string topic)
    {
        foreach (var queue in order)
            if (queue.Topic == topic) return queue;
        return null;
    }

    private sealed record TopicQueue(string Topic)
    {
        /// <summary>The partitions that wait for a turn.</summary>
        public Queue<TopicPartition> Partitions { get; } = new();

        /// <summary>True if many records follow the run that was refused last.</summary>
        public bool HasBacklog { get; set; }
    }
}
