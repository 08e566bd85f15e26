using Analytics.Actors.Core;
using Analytics.Actors.Core.Checkpoints;

namespace Analytics.Actors.Storage;

/// <summary>
/// Writes a group of checkpoints in one transaction. It first checks the fence of each shard: the shard's row is updated only if its epoch and
/// checkpoint number match, and nothing else is written for a shard that fails this check. It then writes the rows of the remaining shards, table by
/// table.
/// </summary>
internal static class CheckpointWriter
{
    public static async ValueTask<CheckpointOutcome[]> WriteAsync(StoreSession session, IReadOnlyList<ShardCheckpoint> checkpoints)
    {
        var outcomes = await PassFencesAsync(session, checkpoints).ConfigureAwait(false);
        CrashPoint.Reached(CrashPoint.CheckpointAfterFence);
        var passed = checkpoints.Where((_, index) => outcomes[index] == CheckpointOutcome.Committed).ToList();
        try
        {
            if (passed.Count > 0) WriteRows(session, passed);
            await session.SendAsync().ConfigureAwait(false);
        }
        catch (RepeatedKeyException repeated)
        {
            throw new InvalidOperationException($"{NameOf(repeated.Key, passed)} was assigned twice.", repeated);
        }

        CrashPoint.Reached(CrashPoint.CheckpointBeforeCommit);
        return outcomes;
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

    public static void WriteDedupOffsets(StoreSession session, IEnumerable<ShardDedup> marks)
    {
        var upsert = session.Each("""
            INSERT INTO mark (shard, log_topic, log_partition, source, highest_offset, highest_index, highest_ordinal, applied_count, applied_hash)
            VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)
            ON CONFLICT (shard, log_topic, log_partition, source) DO UPDATE SET highest_offset = excluded.highest_offset,
                highest_index = excluded.highest_index, highest_ordinal = excluded.highest_ordinal,
                applied_count = excluded.applied_count, applied_hash = excluded.applied_hash
            """);
        foreach (var (shard, mark) in session.LastPerKey(marks, row => (row.Shard, row.Mark.Log, row.Mark.Source)))
        {
            upsert.Add(
                shard.Value, mark.Log.Topic, mark.Log.Partition, mark.Source, mark.Highest.Offset, mark.Highest.Index, mark.Highest.Ordinal,
                mark.AppliedCount, unchecked((long)mark.AppliedHash));
        }
    }

    /// <summary>
    /// The shards' rows are locked in the order of their numbers before any is changed: two groups of two nodes that share
    /// shards (one of them a zombie) would otherwise wait for each other. The change then sees what was committed meanwhile
    /// (READ COMMITTED: each statement has its own snapshot), and from here on no takeover of these shards gets through
    /// before the end of the transaction. All other rows of a shard are written only under this lock.
    /// </summary>
    private static async ValueTask<CheckpointOutcome[]> PassFencesAsync(StoreSession session, IReadOnlyList<ShardCheckpoint> checkpoints)
    {
        var shards = string.Join(", ", checkpoints.Select(checkpoint => checkpoint.Shard.Value));
        session.Lock($"SELECT 1 FROM shard WHERE shard IN ({shards}) ORDER BY shard FOR NO KEY UPDATE");
        List<ShardId> passed = [];
        var fence = session.QueryEach(
            """
            UPDATE shard SET checkpoint = $3, state = $4, released = $5
            WHERE shard = $1 AND epoch = $2 AND checkpoint = $3 - 1 AND rules <= $6 RETURNING shard
            """,
            row => row.Shard(0), passed);
        foreach (var checkpoint in checkpoints)
            fence.Add(checkpoint.Shard.Value, checkpoint.Epoch.Value, checkpoint.Number, checkpoint.ShardState, checkpoint.Release, checkpoint.Version);
        await session.SendAsync().ConfigureAwait(false);
        List<ShardId> owned = [];
        if (passed.Count < checkpoints.Count)
        {
            // Tells an owner whose version is too old from one that is none any more.
            var stand = session.QueryEach("SELECT shard FROM shard WHERE shard = $1 AND epoch = $2 AND checkpoint = $3 - 1", row => row.Shard(0), owned);
            foreach (var checkpoint in checkpoints) stand.Add(checkpoint.Shard.Value, checkpoint.Epoch.Value, checkpoint.Number);
            await session.SendAsync().ConfigureAwait(false);
        }

        return [.. checkpoints.Select(checkpoint =>
            passed.Contains(checkpoint.Shard) ? CheckpointOutcome.Committed
            : owned.Contains(checkpoint.Shard) ? CheckpointOutcome.Outdated
            : CheckpointOutcome.Fenced)];
    }

    private static void WriteRows(StoreSession session, IReadOnlyList<ShardCheckpoint> checkpoints)
    {
        WriteEntities(session, checkpoints);
        WritePositions(session, checkpoints.SelectMany(
            checkpoint => checkpoint.Positions, (checkpoint, position) => new ShardPosition(checkpoint.Shard, position)));
        WriteDedupOffsets(session, checkpoints.SelectMany(checkpoint => checkpoint.DedupOffsets, (checkpoint, mark) => new ShardDedup(checkpoint.Shard, mark)));
        OutboxRows.Write(session, checkpoints);
        DeadLetters.Add(session, checkpoints.SelectMany(checkpoint => checkpoint.DeadLettersAdded));
        foreach (var checkpoint in checkpoints) DeadLetters.Change(session, checkpoint);
    }

    private static void WriteEntities(StoreSession session, IReadOnlyList<ShardCheckpoint> checkpoints)
    {
        var upsert = session.Each("""
            INSERT INTO entity (shard, kind, key, state) VALUES ($1, $2, $3, $4)
            ON CONFLICT (shard, kind, key) DO UPDATE SET state = excluded.state
            """);
        var delete = session.Each("DELETE FROM entity WHERE shard = $1 AND kind = $2 AND key = $3");
        foreach (var checkpoint in checkpoints)
        {
            var shard = checkpoint.Shard.Value;
            foreach (var entity in session.LastPerKey(checkpoint.Entities, entity => (entity.Kind, entity.Key)))
            {
                if (entity.State is null) delete.Add(shard, (int)entity.Kind, SqlValue.Key(entity.Key));
                else upsert.Add(shard, (int)entity.Kind, SqlValue.Key(entity.Key), entity.State);
            }
        }
    }

    /// <summary>What has this key; a bug of ours is to be found by its message.</summary>
    private static string NameOf(string key, IReadOnlyList<ShardCheckpoint> checkpoints)
    {
        foreach (var checkpoint in checkpoints)
        {
            foreach (var entry in checkpoint.OutboxAdded)
            {
                if (key == $"({checkpoint.Shard}, {entry.Destination.Topic}, {entry.Destination.Partition}, {entry.Sequence})")
                    return $"Shard {checkpoint.Shard}: sequence number {entry.Sequence} of {entry.Destination}";
            }

            foreach (var letter in checkpoint.DeadLettersAdded)
                if (key == $"({checkpoint.Shard}, {letter.Id!.Value.Number})") return $"The dead letter id {letter.Id}";
        }

        return $"The key {key}";
    }
}
