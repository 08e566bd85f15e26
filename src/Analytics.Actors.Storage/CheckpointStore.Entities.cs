using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Storage.ChangeLog;
using Analytics.Actors.Storage.Patches;

namespace Analytics.Actors.Storage;

/// <summary>Reads entities from their table, and applies their patches and the changes in the shard's change log.</summary>
internal abstract partial class CheckpointStore
{
    private delegate ValueTask<IReadOnlyList<EntityState>> EntityQuery(StoreSession session, PatchReader patches, List<EntityState> changed);

    public ValueTask<IReadOnlyList<EntityState>> ReadEntitiesAsync(
        ShardId shard, EntityKind kind, IReadOnlyList<string>? keys, CancellationToken cancellation) => ReadWithChangesAsync(
        shard, kind, keys,
        async (session, patches, changed) =>
        {
            var stored = await ShardStateReader.ReadEntitiesAsync(session, patches, shard, kind, keys).ConfigureAwait(false);
            if (keys is null || changed.Count == 0) return ShardChanges.Merge(stored, changed);
            Dictionary<string, EntityState> found = new(StringComparer.Ordinal);
            foreach (var entity in stored.Concat(changed)) found[entity.Key] = entity;
            return [.. keys.Select(key => found.GetValueOrDefault(key)).OfType<EntityState>().Where(entity => entity.State is not null)];
        },
        cancellation);

    public ValueTask<IReadOnlyList<EntityState>> ReadPageAsync(
        ShardId shard, EntityKind kind, string? after, int limit, CancellationToken cancellation) => ReadWithChangesAsync(
        shard, kind, keys: null,
        async (session, patches, changed) =>
        {
            if (after is not null) changed.RemoveAll(entity => Utf8Order.Instance.Compare(entity.Key, after) <= 0);
            // The page must still be full if every deletion in the log removes one of its rows.
            var wanted = (int)Math.Min(int.MaxValue, (long)limit + changed.Count(entity => entity.State is null));
            var stored = await ShardStateReader.ReadPageAsync(session, patches, shard, kind, after, wanted).ConfigureAwait(false);
            return changed.Count == 0 ? stored : [.. ShardChanges.Merge(stored, changed).Take(limit)];
        },
        cancellation);

    public ValueTask<IReadOnlyList<EntityState>> ReadBySuffixAsync(
        ShardId shard, EntityKind kind, IReadOnlyList<string> suffixes, CancellationToken cancellation) => ReadWithChangesAsync(
        shard, kind, keys: null,
        (session, patches, changed) => MergeBySuffixAsync(session, patches, changed, shard, kind, suffixes),
        cancellation);

    /// <summary>Returns the keys of <see cref="ReadBySuffixAsync"/> without reading the states.</summary>
    public async ValueTask<IReadOnlyList<string>> ReadKeysAsync(ShardId shard, EntityKind kind, IReadOnlyList<string> suffixes, CancellationToken cancellation)
    {
        IReadOnlyList<EntityState> found = [];
        await ReadWithChangesAsync(
            shard, kind, keys: null,
            async (session, _, changed) =>
            {
                found = await MergeBySuffixAsync(session, patches: null, changed, shard, kind, suffixes).ConfigureAwait(false);
                // A patch cannot be applied to a row without its state.
                return [];
            },
            cancellation).ConfigureAwait(false);
        return [.. found.Select(entity => entity.Key)];
    }

    private static async ValueTask<IReadOnlyList<EntityState>> MergeBySuffixAsync(
        StoreSession session, PatchReader? patches, List<EntityState> changed, ShardId shard, EntityKind kind, IReadOnlyList<string> suffixes)
    {
        changed.RemoveAll(entity => !suffixes.Any(suffix => entity.Key.EndsWith(suffix, StringComparison.Ordinal)));
        return ShardChanges.Merge(await ShardStateReader.ReadBySuffixAsync(session, patches, shard, kind, suffixes).ConfigureAwait(false), changed);
    }

    private async ValueTask<IReadOnlyList<EntityState>> ReadWithChangesAsync(
        ShardId shard, EntityKind kind, IReadOnlyList<string>? keys, EntityQuery query, CancellationToken cancellation)
    {
        RequireShard(shard);
        if (ChangeLogs is null) return await ReadAsync(session => query(session, new PatchReader(shard), []), cancellation).ConfigureAwait(false);
        if (ChangeLogs.Find(shard) is { } log
            && await ReadAsync(session => ReadAsOwnerAsync(session, log), cancellation).ConfigureAwait(false) is { } entities)
            return entities;
        return await ReadAsync(ReadStoredLogAsync, cancellation, isSnapshot: true).ConfigureAwait(false);

        // The table alone always holds the state of one checkpoint. A copy of the changes fits the table only if nobody has written it in
        // between.
        async ValueTask<IReadOnlyList<EntityState>?> ReadAsOwnerAsync(StoreSession session, OwnedChangeLog owned)
        {
            var (logged, known, tableVersion) = owned.Read(kind, keys);
            var hasChanges = logged.Count > 0;
            // Without changes, the check shares the round trip of the entities.
            var rows = hasChanges ? null : QueryShard(session);
            var applyPatches = await QueryAsync(session, logged).ConfigureAwait(false);
            rows ??= QueryShard(session);
            await session.SendAsync().ConfigureAwait(false);
            return owned.IsOnlyWriter(rows[0], known) && (!hasChanges || owned.AreTablesUnchanged(tableVersion)) ? applyPatches() : null;
        }

        List<FenceRow> QueryShard(StoreSession session) => session.Query(
            "SELECT epoch, owner, checkpoint, log_epoch IS NOT NULL FROM shard WHERE shard = $1",
            row => new FenceRow(new Epoch(row.Integer(0)), row.Text(1), row.Integer(2), row.Boolean(3)), shard.Value);

        async ValueTask<IReadOnlyList<EntityState>> ReadStoredLogAsync(StoreSession session)
        {
            var logged = (await ChangeLogRows.ReadAsync(session, shard).ConfigureAwait(false)).Entities(kind, keys);
            var applyPatches = await QueryAsync(session, logged).ConfigureAwait(false);
            return applyPatches();
        }

        // A patch fits its base only in a consistent read, so the caller applies the patches after its check.
        async ValueTask<Func<IReadOnlyList<EntityState>>> QueryAsync(StoreSession session, List<EntityState> logged)
        {
            var patches = new PatchReader(shard);
            var found = await query(session, patches, logged.FindAll(entity => entity.Kind == kind)).ConfigureAwait(false);
            return () => patches.ApplyTo(found, logged);
        }
    }
}
