using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Storage.ChangeLog;

namespace Analytics.Actors.Storage;

/// <summary>Compacts change logs in transactions of their own, which do not change the state of a shard.</summary>
internal abstract partial class CheckpointStore
{
    private readonly Lock backgroundGate = new();

    /// <summary>The compactions that the last heartbeat started.</summary>
    internal Task BackgroundCompaction { get; private set; } = Task.CompletedTask;

    // A log that cannot be continued is compacted before the commit. Otherwise, the retry of a commit that a slow database has failed would have to
    // write all logs of its group at once, and might never succeed.
    private async ValueTask<PlannedWrite[]> PlanAsync(OwnedChangeLogs logs, IReadOnlyList<ShardCheckpoint> checkpoints)
    {
        while (true)
        {
            if (logs.TryPlan(checkpoints, out var blocking) is { } writes) return writes;
            await (blocking!.Compaction ?? CompactAsync(logs, blocking)).ConfigureAwait(false);
        }
    }

    // An idle shard takes no checkpoints, so its log would keep deleted data and an encoder indefinitely.
    private void StartBackgroundCompaction(OwnedChangeLogs logs)
    {
        lock (backgroundGate)
            if (BackgroundCompaction.IsCompleted && logs.Overdue() is { Count: > 0 } overdue) BackgroundCompaction = Task.Run(() => CompactAllAsync(overdue));

        async Task CompactAllAsync(List<OwnedChangeLog> all)
        {
            try
            {
                foreach (var log in all) await CompactAsync(logs, log).ConfigureAwait(false);
            }
            catch (Exception failure) when (failure is StoreUnavailableException or ObjectDisposedException)
            {
                // The next heartbeat or the shard's next commit tries again, and that commit reports a lasting failure.
            }
        }
    }

    private async Task CompactAsync(OwnedChangeLogs logs, OwnedChangeLog log)
    {
        if (!logs.TryClaimCompaction(log)) return;
        var isCompacted = false;
        try
        {
            isCompacted = await IdempotentAsync(
                WriteKind.Other, session => ChangeLogRows.CompactAsync(session, log), CancellationToken.None).ConfigureAwait(false);
            if (!isCompacted) logs.Forget(log);
        }
        finally
        {
            log.EndCompaction(isCompacted);
        }
    }
}
