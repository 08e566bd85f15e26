using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Storage.Patches;

namespace Analytics.Actors.Storage;

/// <summary>
/// Gives resharding access to the rows of all shards, inside a transaction that has locked all shards and compacted their change logs. Each
/// call blocks the caller's thread until the database responds.
/// </summary>
internal sealed class ShardRows(StoreSession session) : IShardRows
{
    public StoredShards Read()
    {
        var shards = session.Query("SELECT shard, epoch, checkpoint, released, rules, state FROM shard ORDER BY shard", row =>
            new StoredShard(row.Shard(0), new Epoch(row.Integer(1)), row.Integer(2), row.Boolean(3), row.Integer(4), row.Blob(5)));
        var store = session.Query("SELECT consumer_group, shard_count FROM store", row => (Group: row.Text(0), Count: (int)row.Integer(1)));
        var positions = ShardStateReader.QueryPositions(session);
        var dedupOffsets = ShardStateReader.QueryDedupOffsets(session);
        var waiting = session.Query("SELECT count(*) + coalesce(sum(earlier_count), 0) FROM outbox", row => row.Integer(0));
        var rules = session.Query("SELECT name, rule FROM routing_rule ORDER BY name", row => new RoutingRule(row.Text(0), row.Text(1)));
        Send();
        return new StoredShards(store.Single().Group, store.Single().Count, shards, positions, dedupOffsets, waiting.Single(), rules);
    }

    public IReadOnlyList<EntityState> ReadPage(ShardId shard, EntityKind kind, string? after, int limit)
    {
        var patches = kind == EntityKind.Window ? null : new PatchReader(shard);
        var page = ShardStateReader.ReadPageAsync(session, patches, shard, kind, after, limit).AsTask().GetAwaiter().GetResult();
        return patches?.ApplyTo(page, []) ?? page;
    }

    public void Move(ShardId from, IReadOnlyList<MovedEntity> moved)
    {
        List<int> found = [];
        var move = session.QueryEach(
            "UPDATE entity SET shard = $1, state = coalesce($5, state) WHERE shard = $2 AND kind = $3 AND key = $4 RETURNING 1",
            row => 1, found);
        foreach (var row in moved) move.Add(row.To.Value, from.Value, (int)row.Kind, SqlValue.Key(row.Key), row.State);
        var movePatch = session.Each("UPDATE entity SET shard = $1 WHERE shard = $2 AND kind = $3 AND key = $4");
        foreach (var row in moved.Where(row => PatchRows.MayHavePatch(row.Kind)))
            movePatch.Add(row.To.Value, from.Value, (int)PatchRows.PatchKindOf(row.Kind), SqlValue.Key(row.Key));
        Send();
        if (found.Count != moved.Count)
            throw new InvalidOperationException($"Shard {from} contains only {found.Count} of the {moved.Count} entities to move.");
    }

    public void Write(StoredShards shards, IReadOnlyList<EntityState> globals)
    {
        session.Add("DELETE FROM position");
        session.Add("DELETE FROM mark");
        session.Add("DELETE FROM entity WHERE kind IN ($1, $2)", (int)EntityKind.Global, (int)PatchRows.PatchKindOf(EntityKind.Global));
        var upsert = session.Each("""
            INSERT INTO shard (shard, epoch, checkpoint, owner, released, rules, state) VALUES ($1, $2, $3, '', $4, $5, $6)
            ON CONFLICT (shard) DO UPDATE SET epoch = excluded.epoch, checkpoint = excluded.checkpoint, owner = '', released = excluded.released,
                rules = excluded.rules, state = excluded.state
            """);
        foreach (var shard in shards.Shards)
            upsert.Add(shard.Shard.Value, shard.Epoch.Value, shard.CheckpointNumber, shard.ReleasedGracefully, shard.Rules, shard.State);
        foreach (var global in globals)
        {
            session.Add(
                "INSERT INTO entity (shard, kind, key, state) SELECT shard, $2, $3, $4 FROM shard WHERE shard < $1",
                shards.Count, (int)global.Kind, SqlValue.Key(global.Key), global.State);
        }

        CheckpointWriter.WritePositions(session, shards.Positions);
        CheckpointWriter.WriteDedupOffsets(session, shards.Dedup);
        session.Add("UPDATE store SET shard_count = $1", shards.Count);
        Send();
    }

    private void Send() => session.SendAsync().AsTask().GetAwaiter().GetResult();
}
