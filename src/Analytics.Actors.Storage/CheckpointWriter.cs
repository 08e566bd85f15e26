using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Storage.ChangeLog;
using Analytics.Actors.Storage.DeadLetters;
using Analytics.Actors.Storage.Patches;

namespace Analytics.Actors.Storage;

/// <summary>
/// Writes a group of checkpoints in one transaction. It first checks the fence of each shard: the shard's row is updated only if its epoch and
/// checkpoint number match, and nothing else is written for a shard that fails this check. It then writes the rows of the remaining shards, table by
/// table. These rows stay in the session's queue, so that they share the round trip of COMMIT.
/// </summary>
/// <remarks>A database failover can lose a takeover, whose epoch another node then gets again, or a compaction, which changes no number. If this
/// process has a copy of the shard's log, the fence therefore also compares the owner and the presence of a log.</remarks>
internal static class CheckpointWriter
{
    private const string DeleteEntity = "DELETE FROM entity WHERE shard = $1 AND kind = $2 AND key = $3";

    // The row is as the writer knows it. The parameters are the shard, its epoch, the new checkpoint's number, its owner, and whether it has a log.
    private const string IsOwner =
        "shard = $1 AND epoch = $2 AND checkpoint = $3 - 1 AND ($4 = '' OR (owner = $4 AND (log_epoch IS NOT NULL) = $5))";

    /// <param name="writes">On return, it holds the checkpoints as they were written, with patches in place of windows.</param>
    /// <param name="logs">Null if the store uses no change logs.</param>
    public static async ValueTask<CheckpointOutcome[]> WriteAsync(StoreSession session, PlannedWrite[] writes, OwnedChangeLogs? logs)
    {
        var withDeadLetters = Array.ConvertAll(Array.FindAll(writes, write => DeadLetterWriter.IsNeededFor(write.Checkpoint)), write => write.Checkpoint);
        LockShards(session, writes.Select(write => write.Checkpoint.Shard).Union(withDeadLetters.SelectMany(DeadLetterWriter.OtherShardsOf)));
        var deadLetters = withDeadLetters.Length == 0 ? null : new DeadLetterWriter(session, withDeadLetters);
        // These logs are read before the fence changes the shard rows that they are checked against.
        var storedLogs = writes.Where(write => logs is not null && write.Log is null)
            .ToDictionary(write => write.Checkpoint.Shard, write => ChangeLogRows.Query(session, write.Checkpoint.Shard));
        var patches = new PatchWriter(session, writes);
        var outcomes = await PassFencesAsync(session, writes).ConfigureAwait(false);
        CrashPoint.Reached(CrashPoint.CheckpointAfterFence);
        patches.Replace(writes, outcomes);
        var passedWrites = writes.Where((_, index) => outcomes[index] == CheckpointOutcome.Committed).ToList();
        var passed = passedWrites.ConvertAll(write => write.Checkpoint);
        if (logs is not null) ChangeLogRows.Write(session, passedWrites, storedLogs);
        List<ShardCheckpoint> direct = [.. passedWrites.Where(write => !write.IsAppended).Select(write => write.Checkpoint)];
        if (direct.Count > 0) WriteState(session, direct);
        // Other statements query positions and dead letters, so their rows never go to a change log.
        WritePositions(session, passed.SelectMany(
            checkpoint => checkpoint.Positions, (checkpoint, position) => new ShardPosition(checkpoint.Shard, position)));
        deadLetters?.Write(passed);
        CrashPoint.Reached(CrashPoint.CheckpointBeforeCommit);
        return outcomes;
    }

    /// <summary>Writes the rows that a change log can hold instead: entities, deduplication offsets and the outbox.</summary>
    public static void WriteState(StoreSession session, IReadOnlyList<ShardCheckpoint> checkpoints)
    {
        WriteEntities(session, checkpoints);
        WriteDedupOffsets(
            session, checkpoints.SelectMany(checkpoint => checkpoint.DedupOffsets, (checkpoint, dedup) => new ShardDedup(checkpoint.Shard, dedup)));
        OutboxRows.Write(session, checkpoints);
    }

    public static void WritePositions(StoreSession session, IEnumerable<ShardPosition> positions)
    {
        var upsert = session.Each("""
            INSERT INTO position (shard, topic, partition, next_offset, last_timestamp_ms, last_checksum, incarnation)
            VALUES ($1, $2, $3, $4, $5, $6, $7)
            ON CONFLICT (shard, topic, partition) DO UPDATE SET next_offset = excluded.next_offset,
                last_timestamp_ms = excluded.last_timestamp_ms, last_checksum = excluded.last_checksum, incarnation = excluded.incarnation
            """);
        foreach (var (shard, position) in session.LastPerKey(positions, row => (row.Shard, row.Position.Partition)))
        {
            upsert.Add(
                shard.Value, position.Partition.Topic, position.Partition.Partition,
                position.Next, position.LastTimestampMs, position.LastChecksum, position.Incarnation);
        }
    }

    public static void WriteDedupOffsets(StoreSession session, IEnumerable<ShardDedup> dedupOffsets)
    {
        var upsert = session.Each("""
            INSERT INTO mark (shard, log_topic, log_partition, source, highest_offset, highest_index, highest_ordinal, applied_count, applied_hash)
            VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)
            ON CONFLICT (shard, log_topic, log_partition, source) DO UPDATE SET highest_offset = excluded.highest_offset,
                highest_index = excluded.highest_index, highest_ordinal = excluded.highest_ordinal,
                applied_count = excluded.applied_count, applied_hash = excluded.applied_hash
            """);
        foreach (var (shard, dedup) in session.LastPerKey(dedupOffsets, row => (row.Shard, row.State.Log, row.State.Source)))
        {
            upsert.Add(
                shard.Value, dedup.Log.Topic, dedup.Log.Partition, dedup.Source, dedup.Highest.Offset, dedup.Highest.Index, dedup.Highest.Ordinal,
                dedup.AppliedCount, unchecked((long)dedup.AppliedHash));
        }
    }

    /// <summary>
    /// The shards' rows are locked in the order of their numbers before any is changed. Otherwise, the groups of an owner and a zombie could
    /// deadlock. Under READ COMMITTED, the update then sees everything that was committed before the lock. The lock blocks every takeover of these
    /// shards until the transaction ends, and all other rows of a shard are written only under it.
    /// </summary>
    private static void LockShards(StoreSession session, IEnumerable<ShardId> locked)
    {
        var shards = string.Join(", ", locked.Select(shard => shard.Value));
        session.Lock($"SELECT 1 FROM shard WHERE shard IN ({shards}) ORDER BY shard FOR NO KEY UPDATE");
    }

    private static async ValueTask<CheckpointOutcome[]> PassFencesAsync(StoreSession session, PlannedWrite[] writes)
    {
        List<ShardId> passed = [];
        var fence = session.QueryEach(
            $"""
            UPDATE shard SET checkpoint = $3, state = coalesce($6, state), log_epoch = CASE WHEN $6 IS NULL THEN epoch END, released = $7
            WHERE {IsOwner} AND rules <= $8 RETURNING shard
            """,
            row => row.Shard(0), passed);
        foreach (var (checkpoint, log, isAppended) in writes)
        {
            fence.Add(
                checkpoint.Shard.Value, checkpoint.Epoch.Value, checkpoint.Number, log?.Owner ?? "", log?.Changes.Count > 0,
                isAppended ? null : checkpoint.ShardState, checkpoint.Release, checkpoint.Version);
        }

        await session.SendAsync().ConfigureAwait(false);
        List<ShardId> owned = [];
        if (passed.Count < writes.Length)
        {
            // Distinguishes an owner whose configuration version is too old from one that has lost the shard.
            var ownerQuery = session.QueryEach($"SELECT shard FROM shard WHERE {IsOwner}", row => row.Shard(0), owned);
            foreach (var (checkpoint, log, _) in writes)
                ownerQuery.Add(checkpoint.Shard.Value, checkpoint.Epoch.Value, checkpoint.Number, log?.Owner ?? "", log?.Changes.Count > 0);
            await session.SendAsync().ConfigureAwait(false);
        }

        return Array.ConvertAll(writes, write =>
            passed.Contains(write.Checkpoint.Shard) ? CheckpointOutcome.Committed
            : owned.Contains(write.Checkpoint.Shard) ? CheckpointOutcome.Outdated
            : CheckpointOutcome.Fenced);
    }

    private static void WriteEntities(StoreSession session, IReadOnlyList<ShardCheckpoint> checkpoints)
    {
        // A compacted log can hold a new base and a patch for it, so the earlier patches are deleted first.
        var deletePatch = session.HasPatches ? session.Each(DeleteEntity) : null;
        var upsert = session.Each("""
            INSERT INTO entity (shard, kind, key, state) VALUES ($1, $2, $3, $4)
            ON CONFLICT (shard, kind, key) DO UPDATE SET state = excluded.state
            """);
        var delete = session.Each(DeleteEntity);
        foreach (var checkpoint in checkpoints)
        {
            var shard = checkpoint.Shard.Value;
            foreach (var entity in session.LastPerKey(checkpoint.Entities, entity => (entity.Kind, entity.Key)))
            {
                if (PatchRows.MayHavePatch(entity.Kind)) deletePatch?.Add(shard, (int)PatchRows.PatchKindOf(entity.Kind), SqlValue.Key(entity.Key));
                if (entity.State is null) delete.Add(shard, (int)entity.Kind, SqlValue.Key(entity.Key));
                else upsert.Add(shard, (int)entity.Kind, SqlValue.Key(entity.Key), entity.State);
            }
        }
    }

    /// <summary>Names the output or dead letter with this key. A duplicate key is a bug, and the message must help to find it.</summary>
    public static string NameOf(string key, IReadOnlyList<ShardCheckpoint> checkpoints)
    {
        foreach (var checkpoint in checkpoints)
        {
            foreach (var entry in checkpoint.OutboxAdded)
            {
                if (key == $"({checkpoint.Shard}, {entry.Destination.Topic}, {entry.Destination.Partition}, {entry.Sequence})")
                    return $"Shard {checkpoint.Shard}: sequence number {entry.Sequence} of {entry.Destination}";
            }

            foreach (var deadLetter in checkpoint.DeadLettersAdded)
                if (key == $"({checkpoint.Shard}, {deadLetter.Id!.Value.Number})") return $"The dead letter id {deadLetter.Id}";
        }

        return $"The key {key}";
    }
}
