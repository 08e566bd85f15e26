using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Outputs;

namespace Analytics.Actors.Simulation;

/// <summary>
/// The brokers' side of transactions. A request counts only if it has the current epoch of its transactional id. An open transaction is
/// aborted when its id is initialized again or when it times out, and an idle id expires.
/// </summary>
internal sealed class TransactionCoordinator(Cluster cluster)
{
    public const int TimeoutMs = 3_000, ExpiryMs = 6_000;

    private readonly Dictionary<string, Producer> producers = [];
    private long epochs;

    /// <summary>The records of open and aborted transactions, which only a read_uncommitted consumer sees.</summary>
    public List<(TopicPartition Partition, string Origin)> Uncommitted { get; } = [];

    private World World => cluster.World;

    /// <summary>Fences the earlier producers of an id, and returns the new epoch.</summary>
    public long Initialize(string id)
    {
        if (producers.TryGetValue(id, out var earlier)) End(id, earlier, commits: false);
        producers[id] = new Producer(++epochs) { UsedMs = World.NowMs };
        return epochs;
    }

    /// <summary>Returns false if the producer is fenced.</summary>
    public bool Produce(string id, long epoch, OutboxEntry entry, long timestampMs)
    {
        if (Find(id, epoch) is not { } producer) return false;
        if (producer.Open.Count == 0)
        {
            var number = producer.Transactions;
            World.After(TimeoutMs, () =>
            {
                if (producers[id] == producer && producer.Transactions == number) Initialize(id);
            });
        }

        producer.Open.Add((entry, cluster.Log.AppendUncommitted(entry.Destination, timestampMs)));
        Uncommitted.Add((entry.Destination, Header.OriginOf(entry)!));
        return true;
    }

    /// <summary>Commits whichever transaction is open. A delayed request can therefore end the next one early (KAFKA-17754).</summary>
    /// <returns>False if the producer is fenced.</returns>
    public bool Commit(string id, long epoch)
    {
        if (Find(id, epoch) is not { } producer) return false;
        End(id, producer, commits: true);
        return true;
    }

    /// <summary>Lets a producer outside the cluster keep a transaction open on an output partition.</summary>
    public void OpenForeignTransaction()
    {
        var partitions = cluster.Log.Partitions.Where(partition => Simulator.PartitionCounts.ContainsKey(partition.Topic)).ToList();
        if (partitions.Count == 0) return;
        var partition = partitions[World.Random.Next(partitions.Count)];
        var offset = cluster.Log.AppendUncommitted(partition, World.NowMs);
        World.Note($"another producer opens a transaction at offset {offset} of {partition}");
        World.After(World.Between(100, TimeoutMs), () => cluster.Log.Decide(partition, offset, null));
    }

    private Producer? Find(string id, long epoch)
    {
        if (!producers.TryGetValue(id, out var producer) || producer.Epoch != epoch || World.NowMs - producer.UsedMs > ExpiryMs)
            return null;
        producer.UsedMs = World.NowMs;
        return producer;
    }

    private void End(string id, Producer producer, bool commits)
    {
        if (producer.Open.Count == 0) return;
        World.Log(() =>
            $"{id} {(commits ? "commits" : "aborts")} {string.Join(", ", producer.Open.Select(open => Header.OriginOf(open.Entry)))}");
        foreach (var (entry, offset) in producer.Open)
        {
            if (commits) cluster.Checkers.Repeats!.Commits(id, entry);
            cluster.Log.Decide(entry.Destination, offset, commits ? entry : null);
        }

        producer.Open.Clear();
        producer.Transactions++;
    }

    private sealed class Producer(long epoch)
    {
        public long Epoch => epoch;
        public long UsedMs { get; set; }
        public int Transactions { get; set; }
        public List<(OutboxEntry Entry, long Offset)> Open { get; } = [];
    }
}
