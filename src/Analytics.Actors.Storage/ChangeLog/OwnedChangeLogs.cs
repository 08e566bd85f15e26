using System.Collections.Concurrent;
using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Storage.ChangeLog;

/// <summary>
/// The change logs of the shards that this process owns. It decides for each checkpoint whether the commit appends it to the log, or compacts the log
/// and writes the checkpoint to the tables. Groups of different shards may commit concurrently.
/// </summary>
internal sealed class OwnedChangeLogs(ChangeLogLimits limits) : IDisposable
{
    // A busy shard has large checkpoints, mostly of pending calls that the next checkpoints delete. Its log must have space for several of them.
    private const int ChangedPerCheckpoint = 4;

    private readonly ConcurrentDictionary<ShardId, OwnedChangeLog> logs = [];
    private readonly Lock gate = new();

    public OwnedChangeLog? Find(ShardId shard) => logs.GetValueOrDefault(shard);

    /// <summary>Registers a shard after its takeover, unless a later takeover has finished first.</summary>
    public void TakenOver(RecoveredShard recovered, string owner, ShardChanges stored)
    {
        lock (gate)
        {
            var previous = Find(recovered.Shard);
            if (previous?.Epoch.Value > recovered.Epoch.Value) return;
            logs[recovered.Shard] = new OwnedChangeLog(recovered, owner, stored);
            previous?.Dispose();
        }
    }

    /// <summary>Claims the logs of a group, and plans its writes. The caller must end the claims with <see cref="Finish"/> or <see cref="Fail"/>.</summary>
    /// <param name="blocking">If the result is null, the log whose compaction must end first.</param>
    public PlannedWrite[]? TryPlan(IReadOnlyList<ShardCheckpoint> checkpoints, out OwnedChangeLog? blocking)
    {
        lock (gate)
        {
            blocking = checkpoints.Select(checkpoint => Find(checkpoint.Shard)).FirstOrDefault(log => log is { BlocksCommit: true });
            return blocking is null ? Plan(checkpoints) : null;
        }
    }

    /// <summary>Claims a log for a compaction, never between the check and the claims of <see cref="TryPlan"/>.</summary>
    public bool TryClaimCompaction(OwnedChangeLog log)
    {
        lock (gate) return log.TryClaimCompaction();
    }

    /// <summary>Returns the logs that must be compacted even if their shards take no checkpoint.</summary>
    public List<OwnedChangeLog> Overdue() => [.. logs.Values.Where(log => log.IsOlderThan(limits.Age))];

    /// <summary>Ends the claims of a group whose transaction has ended with these outcomes.</summary>
    public void Finish(PlannedWrite[] writes, IReadOnlyList<CheckpointOutcome> outcomes)
    {
        for (var index = 0; index < writes.Length; index++)
        {
            if (writes[index] is not (var checkpoint, { } log, var isAppended)) continue;
            var isCommitted = outcomes[index] == CheckpointOutcome.Committed;
            if (isCommitted) log.Committed(checkpoint, isAppended);
            else log.RolledBack();
            if (outcomes[index] == CheckpointOutcome.Fenced || (isCommitted && checkpoint.Release)) Forget(log);
        }
    }

    /// <summary>Ends the claims of a group whose commit has thrown an exception.</summary>
    /// <param name="isRolledBack">False if the transaction may have committed. Only the database then knows the content of the logs.</param>
    public void Fail(PlannedWrite[] writes, bool isRolledBack)
    {
        foreach (var (_, log, _) in writes)
        {
            if (log is null) continue;
            if (!isRolledBack) Forget(log);
            log.RolledBack();
        }
    }

    /// <summary>Drops the copy of a log that this process no longer owns or knows.</summary>
    public void Forget(OwnedChangeLog log)
    {
        logs.TryRemove(KeyValuePair.Create(log.Shard, log));
        log.Dispose();
    }

    public void Dispose()
    {
        foreach (var log in logs.Values) Forget(log);
    }

    private bool MayAppend(OwnedChangeLog log, ShardCheckpoint checkpoint, int factor)
    {
        if (checkpoint.Release) return false;
        var bytes = ShardChanges.BytesOf(checkpoint);
        var isLarge = checkpoint.Entities.Count > limits.LargeEntities || bytes > limits.LargeBytes;
        if (bytes > limits.CheckpointBytes || (isLarge && !log.Recent.AreRewrittenBy(checkpoint))) return false;
        var changedBytesMax = Math.Max(limits.ChangedBytes, Math.Min(limits.CheckpointBytes, ChangedPerCheckpoint * log.Changes.LargestBytes));
        var hasCapacity = log.Encoder is { } encoder
            ? log.Changes.Count < factor * limits.Checkpoints && log.Changes.Bytes < factor * changedBytesMax
                && encoder.InputBytes < factor * limits.InputBytes
            : log.Changes.Count == 0 && (logs.Count <= limits.OpenLogs || logs.Count(other => other.Value.Encoder is not null) < limits.OpenLogs);
        if (!hasCapacity || !OwnedChangeLog.FitsTables(checkpoint)) return false;
        return log.AdvanceSequences(checkpoint.OutboxAdded);
    }

    private PlannedWrite[] Plan(IReadOnlyList<ShardCheckpoint> checkpoints)
    {
        var writes = new PlannedWrite[checkpoints.Count];
        var isCompacting = false;
        for (var index = 0; index < writes.Length; index++)
        {
            var checkpoint = checkpoints[index];
            var log = Find(checkpoint.Shard) is { } found && found.TryClaim(checkpoint) ? found : null;
            // Results wait for the whole group. Only one of its logs is therefore compacted, and the others may grow to twice their limit.
            var isAppended = log is not null && MayAppend(log, checkpoint, isCompacting ? 2 : 1);
            if (!isAppended) log?.BeginTableWrite();
            else if (log!.Encoder is null) log.Start();
            isCompacting |= !isAppended && log?.Changes.Count > 0;
            writes[index] = new PlannedWrite(checkpoint, log, isAppended);
        }

        return writes;
    }
}

/// <summary>Describes how a commit writes one checkpoint.</summary>
/// <param name="Log">The claimed log of the shard, or null if only the database knows the log's content.</param>
/// <param name="IsAppended">True to append the checkpoint to the log. False to compact the log and write the checkpoint to the tables.</param>
internal readonly record struct PlannedWrite(ShardCheckpoint Checkpoint, OwnedChangeLog? Log, bool IsAppended);

/// <summary>The limits at which the change log of a shard is compacted.</summary>
internal sealed record ChangeLogLimits
{
    /// <summary>The time for which deleted data may stay in the log and in the tables. Each heartbeat of the node checks it.</summary>
    public TimeSpan Age { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>The number of rows that a takeover reads.</summary>
    public int Checkpoints { get; init; } = 2_000;

    /// <summary>The uncompressed size of the rows that a takeover reads.</summary>
    public long InputBytes { get; init; } = 8 * 1024 * 1024;

    /// <summary>The size of the net changes. The owner keeps them in memory, and results wait while a compaction writes them.</summary>
    public long ChangedBytes { get; init; } = 512 * 1024;

    /// <summary>A checkpoint with more entities or bytes is appended only if it rewrites <see cref="RecentRows"/>.</summary>
    public int LargeEntities { get; init; } = 500;

    public long LargeBytes { get; init; } = 1024 * 1024;

    /// <summary>A larger checkpoint goes to the tables directly.</summary>
    public long CheckpointBytes { get; init; } = 4 * 1024 * 1024;

    /// <summary>The number of shards per process that use their log at one time. Each needs an encoder of about 1 MB.</summary>
    public int OpenLogs { get; init; } = 64;
}
