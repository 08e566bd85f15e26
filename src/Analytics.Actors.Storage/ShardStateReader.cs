using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Storage.Patches;

namespace Analytics.Actors.Storage;

/// <summary>The SQL that reads the stored state of shards.</summary>
internal static class ShardStateReader
{
    private const string PositionColumns = "topic, partition, next_offset, last_timestamp_ms, last_checksum, incarnation";
    private const string DedupColumns =
        "log_topic, log_partition, source, highest_offset, highest_index, highest_ordinal, applied_count, applied_hash";

    /// <summary>
    /// Reads a shard, including its checkpoint number, from one snapshot that the caller holds. If another owner has taken over and
    /// committed since <paramref name="epoch"/> was raised, the snapshot is still consistent, and the first checkpoint under this epoch is
    /// fenced. Like the other methods, it returns entities without their patches.
    /// </summary>
    public static async ValueTask<RecoveredShard> ReadAsync(StoreSession session, PatchReader patches, ShardId shard, Epoch epoch, bool releasedGracefully)
    {
        var rows = session.Query(
            "SELECT checkpoint, state, rules FROM shard WHERE shard = $1",
            row => (Number: row.Integer(0), State: row.Blob(1), Rules: row.Integer(2)), shard.Value);
        var entities = session.Query(
            $"SELECT {EntityColumns(session, EntityKind.Global)} FROM entity WHERE shard = $1 AND kind IN ($2, $3, $4) ORDER BY kind, key", patches.Read,
            shard.Value, (int)EntityKind.Batch, (int)EntityKind.Global, (int)EntityKind.HandlerCall);
        var positions = session.Query(
            $"SELECT {PositionColumns} FROM position WHERE shard = $1 ORDER BY topic, partition", Position, shard.Value);
        var dedupOffsets = session.Query(
            $"SELECT {DedupColumns} FROM mark WHERE shard = $1 ORDER BY log_topic, log_partition, source", ToDedupState, shard.Value);
        var outbox = OutboxRows.Query(session, shard);
        await session.SendAsync().ConfigureAwait(false);
        var (number, state, rules) = rows.Single();
        return new RecoveredShard
        {
            Shard = shard,
            Epoch = epoch,
            CheckpointNumber = number,
            ReleasedGracefully = releasedGracefully,
            MinVersion = rules,
            ShardState = state,
            Entities = entities,
            Positions = positions,
            DedupOffsets = dedupOffsets,
            Outbox = [.. outbox.SelectMany(row => row)],
        };
    }

    public static async ValueTask<IReadOnlyList<EntityState>> ReadEntitiesAsync(
        StoreSession session, PatchReader patches, ShardId shard, EntityKind kind, IReadOnlyList<string>? keys)
    {
        if (keys is null)
        {
            return await session.ReadAsync(
                $"SELECT {EntityColumns(session, kind)} FROM entity WHERE shard = $1 AND kind = $2 ORDER BY key", patches.Read,
                shard.Value, (int)kind).ConfigureAwait(false);
        }

        var found = new List<EntityState>(keys.Count);
        var read = session.QueryEach(
            $"SELECT {EntityColumns(session, kind)} FROM entity WHERE shard = $1 AND kind = $2 AND key = $3", patches.Read, found);
        foreach (var key in keys) read.Add(shard.Value, (int)kind, SqlValue.Key(key));
        await session.SendAsync().ConfigureAwait(false);
        return found;
    }

    /// <param name="patches">Null to leave the state of each entity empty.</param>
    public static async ValueTask<IReadOnlyList<EntityState>> ReadPageAsync(
        StoreSession session, PatchReader? patches, ShardId shard, EntityKind kind, string? after, int limit)
    {
        var (columns, entity) = ReaderOf(session, patches, kind);
        // The first page needs its own statement, because a comparison with "" would skip the empty key.
        return after is null
            ? await session.ReadAsync(
                $"SELECT {columns} FROM entity WHERE shard = $1 AND kind = $2 ORDER BY key LIMIT $3", entity,
                shard.Value, (int)kind, limit).ConfigureAwait(false)
            : await session.ReadAsync(
                $"SELECT {columns} FROM entity WHERE shard = $1 AND kind = $2 AND key > $4 ORDER BY key LIMIT $3", entity,
                shard.Value, (int)kind, limit, SqlValue.Key(after)).ConfigureAwait(false);
    }

    public static async ValueTask<IReadOnlyList<EntityState>> ReadBySuffixAsync(
        StoreSession session, PatchReader? patches, ShardId shard, EntityKind kind, IReadOnlyList<string> suffixes)
    {
        if (suffixes.Count == 0) return [];
        var conditions = string.Join(" OR ", suffixes.Select((_, index) => session.KeyEndsWith($"${index + 3}")));
        SqlValue[] values = [shard.Value, (int)kind, .. suffixes.Select(suffix => (SqlValue)Encoding.UTF8.GetBytes(suffix))];
        var (columns, entity) = ReaderOf(session, patches, kind);
        return await session.ReadAsync($"SELECT {columns} FROM entity WHERE shard = $1 AND kind = $2 AND ({conditions}) ORDER BY key", entity, values)
            .ConfigureAwait(false);
    }

    public static async ValueTask<ShardOwner> ReadOwnerAsync(StoreSession session, ShardId shard) => (await session.ReadAsync(
        "SELECT owner, epoch FROM shard WHERE shard = $1", row => new ShardOwner(row.Text(0), new Epoch(row.Integer(1))),
        shard.Value).ConfigureAwait(false)).Single();

    public static async ValueTask<IReadOnlyList<ShardPosition>> ReadPositionsAsync(StoreSession session)
    {
        var positions = QueryPositions(session);
        await session.SendAsync().ConfigureAwait(false);
        return positions;
    }

    public static List<ShardPosition> QueryPositions(StoreSession session) =>
        session.Query($"SELECT {PositionColumns}, shard FROM position", row => new ShardPosition(row.Shard(6), Position(row)));

    public static List<ShardDedup> QueryDedupOffsets(StoreSession session) => session.Query(
        $"SELECT {DedupColumns}, shard FROM mark ORDER BY shard, log_topic, log_partition, source",
        row => new ShardDedup(row.Shard(8), ToDedupState(row)));

    private static (string Columns, Func<ISqlRow, EntityState> Read) ReaderOf(StoreSession session, PatchReader? patches, EntityKind kind) =>
        patches is null ? ("kind, key", row => new EntityState(kind, row.Key(1), [])) : (EntityColumns(session, kind), patches.Read);

    private static string EntityColumns(StoreSession session, EntityKind kind) => PatchReader.Columns(session.HasPatches && PatchRows.MayHavePatch(kind));

    private static PartitionPosition Position(ISqlRow row) =>
        new(Partition(row), row.Integer(2), row.Integer(3), (uint)row.Integer(4), (int)row.Integer(5));

    private static DedupState ToDedupState(ISqlRow row) => new(
        Partition(row), row.Text(2), new EventOffset(row.Integer(3), (int)row.Integer(4), (int)row.Integer(5)),
        row.Integer(6), unchecked((ulong)row.Integer(7)));

    private static TopicPartition Partition(ISqlRow row) => new(row.Text(0), (int)row.Integer(1));
}
