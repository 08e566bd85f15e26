using Analytics.Actors.Core;
using Analytics.Actors.Core.Records.Timestamps;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Engine.Sources;

namespace Analytics.Actors.Simulation;

/// <summary>
/// Checks the invariant <c>bounded-resources</c>. Fetching from a source stops when all shards that read it are full. A shard stays within
/// its limit of stations in memory, and is checkpointed after it changes. No call kills processes indefinitely.
/// </summary>
internal sealed class BoundsChecker(Cluster cluster)
{
    // The pause request may arrive shortly after the shards are full, and runs may be in flight or delayed.
    private const int ReadsWhileFullMax = 8;
    private const int DeathsMax = 8;

    // This time covers a commit that was in flight when the faults ended, and the backoff after its failure.
    private const int CheckpointWithinMs = 8_000;

    private readonly Dictionary<(object Receiver, TopicPartition Source), (int Count, long LastMs, long Progress)> readWhileFull = [];
    private readonly Dictionary<(SimulatedProcess Process, TopicPartition Source), long> discardsUntilMs = [];
    private readonly Dictionary<(string Station, long Trigger), int> deaths = [];
    private readonly Dictionary<(string Process, ShardId Shard, Epoch Epoch), long> dirtySince = [];

    /// <summary>An executor receives a run from the hub.</summary>
    public void Read(SimulatedProcess process, SimulatedExecutor executor, RoutedRun run, Action<Finding> report) =>
        CountWhileFull(process, executor, executor.Core.Running, run, report);

    /// <summary>The hub receives a run from Kafka after <paramref name="delayMs"/>.</summary>
    public void Fetched(SimulatedProcess process, RoutedRun run, long delayMs, Action<Finding> report)
    {
        // The hub discards the runs that overtake a delayed run, and fetches them again after its wait. Until then, no shard has a run to be busy with.
        var key = (process, run.Partition);
        var nowMs = cluster.World.NowMs;
        if (delayMs > 0) discardsUntilMs[key] = Math.Max(discardsUntilMs.GetValueOrDefault(key), nowMs + delayMs + cluster.Scenario.Fetching.WaitMs);
        if (nowMs > discardsUntilMs.GetValueOrDefault(key)) CountWhileFull(process, process.Hub, process.Executors.Running, run, report);
    }

    private void CountWhileFull(SimulatedProcess process, object receiver, IEnumerable<Shard> shards, RoutedRun run, Action<Finding> report)
    {
        // A stalled executor cannot ask for a pause.
        if (process.HaltedMs >= cluster.World.NowMs) return;
        var readers = shards.Where(shard => run.Opening.IsReadBy(shard.Id)).ToList();
        var key = (receiver, run.Partition);
        if (readers.Count == 0 || !readers.All(shard => shard.IsFull))
        {
            readWhileFull.Remove(key);
            return;
        }

        // A full shard gets one run to wait with, and the fetch may read through the positions of the other shards to reach that run.
        // It may also need the following records to place its next one in the merge. Each of them can have a transaction marker.
        var lookAhead = cluster.Bug.Workload == WorkloadKind.Standard ? 0 : ArrivalTimes.Witnesses * (cluster.Scenario.IsTransactional ? 2 : 1);
        if (readers.Exists(shard => shard.PositionOf(run.Partition) + lookAhead >= run.From)) return;
        // A shard that refills its freed capacity at once is always full, so the count restarts when a shard advances.
        var progress = readers.Sum(shard => shard.PositionOf(run.Partition) ?? 0);
        var (count, lastMs, earlierProgress) = readWhileFull.GetValueOrDefault(key);
        if (progress != earlierProgress) count = 0;
        // The hub passes on its whole buffer at once, so the runs of one moment count as one.
        if (lastMs == cluster.World.NowMs) return;
        readWhileFull[key] = (++count, cluster.World.NowMs, progress);
        if (count == ReadsWhileFullMax + 1)
            report(new Finding($"{process.Name}: all readers of {run.Partition} are full, and {count} runs of it were fetched", $"{run.Partition}"));
    }

    public void Settled(SimulatedProcess process, SimulatedExecutor executor, Action<Finding> report)
    {
        if (!cluster.IsHealing) return;
        foreach (var shard in executor.Core.Running)
        {
            var key = (process.Name, shard.Id, shard.Epoch);
            // A shard whose calls wait for a commit stays dirty until it learns of that commit.
            if (!shard.IsDirty && !shard.HasAcknowledged) dirtySince.Remove(key);
            else if (!dirtySince.TryGetValue(key, out var since)) dirtySince.Add(key, cluster.World.NowMs);
            else if (cluster.World.NowMs - since > CheckpointWithinMs)
            {
                report(new Finding(
                    $"{process.Name}: shard {shard.Id} changed {cluster.World.NowMs - since} ms ago and nothing is wrong with the store, but no "
                        + $"checkpoint came", $"shard {shard.Id}"));
                dirtySince[key] = long.MaxValue / 2;
            }
        }
    }

    /// <summary>Checks after a commit that the number of idle stations in memory is within the limit.</summary>
    public void OnCommitFinished(SimulatedProcess process, IReadOnlyList<ShardId> shards, Action<Finding> report)
    {
        foreach (var shard in process.Executors.Running.Where(shard => shards.Contains(shard.Id)))
        {
            if (shard.IsOutdated || shard.IsDirty || shard.IsCommitting || !shard.IsScanned || shard.ArrivalCount > 0
                || shard.Stations.Count <= cluster.Scenario.Entities)
                continue;
            var idle = shard.Stations.Values.Count(station => station.CanPassivate);
            if (idle > cluster.Scenario.Entities)
                report(new Finding($"{process.Name}: shard {shard.Id} keeps {idle} stations that owe nothing in memory", $"shard {shard.Id}"));
        }
    }

    public void Committed(Committed committed) => dirtySince.Remove((committed.Process, committed.Shard, committed.Epoch));

    /// <summary>The restored store does not know the attempts since the backup, so every call may crash processes again.</summary>
    public void BackupRestored() => deaths.Clear();

    public void Killed(string station, long trigger, Action<Finding> report)
    {
        var count = deaths[(station, trigger)] = deaths.GetValueOrDefault((station, trigger)) + 1;
        if (count == DeathsMax + 1) report(new Finding($"the call for trigger {trigger} of station {station} killed a process {count} times", station));
    }
}
