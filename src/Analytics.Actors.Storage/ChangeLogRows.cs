using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Storage.ChangeLog;
using Analytics.Actors.Storage.Failover;

namespace Analytics.Actors.Storage;

/// <summary>
/// Reads and writes the table <c>change_log</c>. Most rows of a checkpoint are replaced or deleted within seconds, and PostgreSQL writes every version
/// to its WAL. A checkpoint is therefore appended to its shard's log as one compressed row. A later commit compacts the log: it writes the net
/// changes to the tables <c>entity</c>, <c>mark</c> and <c>outbox</c>, and deletes the log.
/// </summary>
/// <remarks>A shard's state is the content of those tables and of <c>shard.state</c>, with the log applied. <c>shard.log_epoch</c> is null exactly if
/// the log is empty.</remarks>
internal static class ChangeLogRows
{
    /// <summary>Returns the assignments that raise a shard's epoch by a SQL expression. A constraint requires both.</summary>
    public static string RaiseEpoch(string step) => $"epoch = epoch + {step}, log_epoch = log_epoch + {step}";

    /// <summary>
    /// Queues the queries for a shard's log, which need a snapshot or the lock on the shard's row. After they have been sent, the returned function
    /// checks that the log is complete, and decodes it.
    /// </summary>
    public static Func<ShardChanges> Query(StoreSession session, ShardId shard)
    {
        var ends = session.Query(
            "SELECT log_epoch IS NOT NULL, checkpoint FROM shard WHERE shard = $1", row => (HasLog: row.Boolean(0), Number: row.Integer(1)), shard.Value);
        var rows = session.Query(
            "SELECT checkpoint, changes FROM change_log WHERE shard = $1 ORDER BY checkpoint",
            row => new ChangeLogRow(row.Integer(0), row.Blob(1)), shard.Value);
        return () =>
        {
            ChangeLogFormat.RequireComplete(shard, rows, ends[0].HasLog, ends[0].Number);
            return ChangeLogFormat.Read(shard, rows);
        };
    }

    public static async ValueTask<ShardChanges> ReadAsync(StoreSession session, ShardId shard)
    {
        var decode = Query(session, shard);
        await session.SendAsync().ConfigureAwait(false);
        return decode();
    }

    /// <summary>Compacts a claimed log without a checkpoint. Returns false if somebody else has taken over or written the shard.</summary>
    public static async ValueTask<bool> CompactAsync(StoreSession session, OwnedChangeLog log)
    {
        var changes = log.Changes.ToCheckpoint();
        var found = await session.ReadAsync(
            "SELECT log_epoch IS NOT NULL FROM shard WHERE shard = $1 AND epoch = $2 AND checkpoint = $3 AND owner = $4 FOR NO KEY UPDATE",
            row => row.Boolean(0), log.Shard.Value, log.Epoch.Value, changes.Number, log.Owner).ConfigureAwait(false);
        // The log is already gone if an earlier attempt with an unknown outcome has committed.
        if (found is [true]) CompactAlone(session, changes);
        return found.Count > 0;
    }

    /// <summary>Appends the checkpoints that are planned for the log, and compacts the logs of the others. All have passed their fences.</summary>
    /// <param name="stored">The logs that the commit has read, because this process has no copy of them.</param>
    public static void Write(StoreSession session, IReadOnlyList<PlannedWrite> writes, Dictionary<ShardId, Func<ShardChanges>> stored)
    {
        var compacted = writes.Where(write => !write.IsAppended).Select(write => write.Log?.Changes ?? stored[write.Checkpoint.Shard]());
        Compact(session, [.. compacted.Where(changes => changes.Count > 0).Select(changes => changes.ToCheckpoint())]);

        var insert = session.Each("INSERT INTO change_log (shard, checkpoint, changes) VALUES ($1, $2, $3)");
        using var buffer = new MemoryStream();
        foreach (var (checkpoint, log, isAppended) in writes)
            if (isAppended) insert.Add(checkpoint.Shard.Value, checkpoint.Number, log!.Encoder!.Encode(checkpoint, buffer));
    }

    /// <summary>Locks all shards and compacts their logs, so that an operator command can work on the tables alone.</summary>
    /// <returns>A warning for each log that had to be repaired.</returns>
    public static async ValueTask<List<string>> LockAndCompactAllAsync(StoreSession session)
    {
        List<string> warnings = [];
        session.Lock("SELECT 1 FROM shard ORDER BY shard FOR UPDATE");
        foreach (var shard in await session.ReadAsync("SELECT shard FROM shard WHERE log_epoch IS NOT NULL", row => row.Shard(0)).ConfigureAwait(false))
        {
            var changes = await ReadAsync(session, shard).ConfigureAwait(false);
            if (changes.IsRepaired) warnings.Add(LostCommits.RepairedLog(shard));
            CompactAlone(session, changes.ToCheckpoint());
        }

        return warnings;
    }

    private static void CompactAlone(StoreSession session, ShardCheckpoint changes)
    {
        Compact(session, [changes]);
        session.Add("UPDATE shard SET state = $2, log_epoch = NULL WHERE shard = $1", changes.Shard.Value, changes.ShardState);
    }

    private static void Compact(StoreSession session, IReadOnlyList<ShardCheckpoint> changes)
    {
        if (changes.Count == 0) return;
        CheckpointWriter.WriteState(session, changes);
        var delete = session.Each("DELETE FROM change_log WHERE shard = $1");
        foreach (var shard in changes) delete.Add(shard.Shard.Value);
    }
}
