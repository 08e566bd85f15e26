using Analytics.Actors.Core;
using Analytics.Actors.Engine.Progress;
using Analytics.Actors.Engine.Shards;

namespace Analytics.Actors.Simulation;

/// <summary>Checks that a shard with free capacity on a healthy node does not wait long for records, and that a calm node fetches each record once.</summary>
internal sealed class FetchChecker(Cluster cluster)
{
    // By this time all nodes of a calm run have their shards.
    private const long SettledMs = World.StartMs + 5_000;

    private const int PollMs = 1_000;
    private const long WaitMsMax = 12_000;
    private const double FetchesPerRecordMax = 1.1;

    private readonly HashSet<(SimulatedProcess Process, TopicPartition Partition, long Offset)> records = [];
    private Dictionary<(SimulatedProcess Process, ShardId Shard, Epoch Epoch, TopicPartition Partition, long Offset), long> waitingSince = [];
    private long fetches;

    private World World => cluster.World;

    public void Start() => World.After(PollMs, () =>
    {
        VerifyProgress();
        Start();
    });

    /// <summary>A consumer has fetched a record of a partition that all shards read.</summary>
    public void Fetched(SimulatedProcess process, TopicPartition partition, StoredRecord record)
    {
        if (!cluster.Scenario.IsCalm || World.NowMs < SettledMs) return;
        records.Add((process, partition, record.Offset));
        fetches++;
    }

    /// <summary>Checks at the end of a calm run that the shards of each node have shared their fetches.</summary>
    public void VerifySharing()
    {
        if (fetches > FetchesPerRecordMax * records.Count) Report($"the nodes of a calm run fetched {records.Count} records {fetches} times", "reads");
    }

    private void VerifyProgress()
    {
        var earlier = waitingSince;
        waitingSince = [];
        foreach (var process in cluster.Alive.Where(IsHealthy))
        {
            foreach (var shard in process.Executors.Running.Where(HasCapacity))
            {
                foreach (var partition in cluster.Sources)
                {
                    if (!(shard.PositionOf(partition) < cluster.StoredEnd(partition)) || !process.Sources.IsCurrent(partition)
                        || process.Hub.OpeningOf(partition) is not { } opening || !opening.IsReadBy(shard.Id)
                        || shard.FetchOffset(opening) is not { } offset || offset >= cluster.StoredEnd(partition)) continue;
                    // A merge that waits for something else has no use for this partition's next run.
                    if (process.Executors.WaitsOf(shard.Id).Any(wait => wait.Reason is not (WaitReason.None or WaitReason.Capacity)
                        && wait.Topics.Contains(partition.Topic) && !wait.Awaited.Contains(partition.ToString()))) continue;
                    var key = (process, shard.Id, shard.Epoch, partition, offset);
                    var waitedMs = World.NowMs - (waitingSince[key] = earlier.GetValueOrDefault(key, World.NowMs));
                    if (waitedMs == WaitMsMax)
                        Report($"{process.Name} is healthy, but shard {shard.Id} has waited {waitedMs} ms for offset {offset} of {partition}", $"{partition}");
                }
            }
        }
    }

    // A shard whose calls keep a module busy may leave a backlog in Kafka.
    private bool HasCapacity(Shard shard) => shard.Fullness < 0.5 && shard.Calls.RunningCount < cluster.Scenario.BusyCalls;

    private bool IsHealthy(SimulatedProcess process) =>
        !process.IsFrozen && process.HaltedMs < World.NowMs - PollMs && cluster.Network.CanFetch(process.Node) && cluster.Network.ToStore(process.Node).IsUp
        && !cluster.Store.IsDown;

    private void Report(string text, string concern) => cluster.Checkers.Report(new Finding(text, concern));
}
