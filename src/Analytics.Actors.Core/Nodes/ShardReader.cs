using Analytics.Actors.Core.Shards;
using Analytics.Actors.Core.Sources;

namespace Analytics.Actors.Core.Nodes;

/// <summary>
/// Reads the source partitions for one shard, and divides the shard's capacity among them. A partition whose run does not fit waits for a turn, and its
/// fetch keeps the run. Topics take turns, and so do the partitions of a topic.
/// </summary>
/// <remarks>Invariants: A turn ends after a small share of the capacity, even within a run. A topic with a backlog leaves half of the capacity to the
/// other topics. Backlogs are measured in work and not in offsets, because one record can trigger thousands of calls.</remarks>
internal sealed class ShardReader(Shard shard, FetchLimits limits) : RunReader(new ReaderPace(limits))
{
    // A topic has a backlog if it has added this share of the capacity since it was last up to date.
    private const double BacklogWork = 0.25;

    // A topic with a backlog gets turns only below this fullness.
    private const double BacklogFullness = 0.5;

    private readonly Dictionary<string, TopicQueue> topics = new(StringComparer.Ordinal);
    private readonly HashSet<TopicPartition> waiting = [];

    // The topics with waiting partitions, in the order of their next turns.
    private readonly List<TopicQueue> order = [];
    private (TopicPartition Partition, double FullnessMax)? turn;

    public Shard Shard => shard;

    public override long? PositionIn(SourceOpening opening) => shard.FetchOffset(opening);

    // A full shard is ready too. Only a partition with a fetched run can wait for a turn.
    public override bool IsReady(SourceOpening opening) => (waiting.Count == 0 || !waiting.Contains(opening.Partition)) && shard.MayRead(opening);

    public override bool Accepts(RoutedRun run) => run.Covers(shard.Id);

    public override bool Receive(RoutedRun run, long nowMs, List<NodeEffect> effects)
    {
        var topic = QueueOf(run.Partition.Topic);
        var fullness = shard.Fullness;
        var fullnessMax = turn?.Partition == run.Partition ? turn.Value.FullnessMax
            : topic.Partitions.Count == 0 ? FullnessMaxOf(topic, fullness)
            : 0;
        var isComplete = shard.Receive(run, fullnessMax, nowMs);
        topic.Work += Math.Max(0, shard.Fullness - fullness);
        if (!isComplete) Enqueue(topic, run.Partition);
        else if (run.Behind == 0 && topic.Partitions.Count == 0) topic.Work = 0;
        return fullness < fullnessMax;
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
            var topic = order[index];
            var fullnessMax = FullnessMaxOf(topic, shard.Fullness);
            if (fullnessMax == 0) continue;
            var partition = topic.Partitions.Dequeue();
            waiting.Remove(partition);
            order.RemoveAt(index);
            if (topic.Partitions.Count > 0) order.Add(topic);
            turn = (partition, fullnessMax);
            return partition;
        }

        return null;
    }

    // Returns the fullness at which a turn of the topic would end, or 0 if the topic must wait.
    private double FullnessMaxOf(TopicQueue topic, double fullness)
    {
        var limit = Math.Clamp(fullness + BacklogWork - topic.Work, BacklogFullness, 1);
        return fullness < limit ? limit + limits.TurnShare : 0;
    }

    private TopicQueue QueueOf(string topic)
    {
        if (!topics.TryGetValue(topic, out var queue)) topics.Add(topic, queue = new TopicQueue());
        return queue;
    }

    private void Enqueue(TopicQueue topic, TopicPartition partition)
    {
        if (topic.Partitions.Count == 0) order.Add(topic);
        topic.Partitions.Enqueue(partition);
        waiting.Add(partition);
    }

    private sealed class TopicQueue
    {
        /// <summary>The partitions that wait for a turn.</summary>
        public Queue<TopicPartition> Partitions { get; } = new();

        /// <summary>The share of the shard's capacity that the topic's records have taken since the topic was last up to date.</summary>
        public double Work { get; set; }
    }
}
