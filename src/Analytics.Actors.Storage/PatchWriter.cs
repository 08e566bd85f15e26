using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Storage.ChangeLog;
using Analytics.Actors.Storage.Patches;

namespace Analytics.Actors.Storage;

/// <summary>
/// Replaces the large windows of a group's checkpoints with patches, before the checkpoints are appended to their change logs. The bases come from the
/// database, so a node keeps no second copy of its windows, and a takeover or a passivation needs no special case.
/// </summary>
internal sealed class PatchWriter
{
    // The checkpoints of a burst keep changing the same windows. Reading the base of a small one each time would cost more than writing it once.
    private const int BurstEntitiesMin = 100, RereadBytesMin = 2_048;

    private readonly StoreSession session;
    private readonly List<(ShardId Shard, EntityState Entity)> found = [];
    private readonly bool[] hasCandidates;

    /// <summary>Queues the query for the bases that are not in the logs. The shards must be locked.</summary>
    public PatchWriter(StoreSession session, PlannedWrite[] writes)
    {
        this.session = session;
        hasCandidates = Array.ConvertAll(writes, HasCandidates);
        if (!hasCandidates.Contains(true)) return;
        var read = session.QueryEach(
            "SELECT shard, kind, key, state FROM entity WHERE shard = $1 AND kind = $2 AND key = $3",
            row => (row.Shard(0), new EntityState((EntityKind)row.Integer(1), row.Key(2), row.Blob(3))), found);
        foreach (var (checkpoint, log, _) in writes.Where((_, index) => hasCandidates[index]))
        {
            foreach (var entity in checkpoint.Entities.Where(entity => PatchRows.IsCandidate(entity) && log!.Changes.Find(entity.Kind, entity.Key) is null))
                if (!ReplacesBase(entity, checkpoint, log!.Changes)) read.Add(checkpoint.Shard.Value, (int)entity.Kind, SqlValue.Key(entity.Key));
        }
    }

    /// <summary>Replaces the checkpoints that have passed their fences. The query must have been sent.</summary>
    public void Replace(PlannedWrite[] writes, CheckpointOutcome[] outcomes)
    {
        Dictionary<(ShardId, EntityKind, string), EntityState> bases = new(found.Count);
        foreach (var (shard, entity) in found) bases[(shard, entity.Kind, entity.Key)] = entity;
        for (var index = 0; index < writes.Length; index++)
        {
            if (outcomes[index] != CheckpointOutcome.Committed || !hasCandidates[index]) continue;
            var (checkpoint, log, _) = writes[index];
            List<EntityState> rows = [.. session.LastPerKey(checkpoint.Entities, entity => (entity.Kind, entity.Key)).Select(RowOf)];
            if (!rows.Exists(row => PatchRows.IsPatch(row.Kind))) continue;
            writes[index] = writes[index] with { Checkpoint = checkpoint with { Entities = rows } };

            EntityState RowOf(EntityState entity) => !PatchRows.IsCandidate(entity) ? entity : PatchRows.Choose(
                entity, (log!.Changes.Find(entity.Kind, entity.Key) ?? bases.GetValueOrDefault((checkpoint.Shard, entity.Kind, entity.Key)))?.State);
        }
    }

    /// <summary>Returns true if a burst changes a small window whose log has a patch but no base. The window then becomes the base of later patches.</summary>
    public static bool ReplacesBase(EntityState entity, ShardCheckpoint checkpoint, ShardChanges logged) =>
        checkpoint.Entities.Count >= BurstEntitiesMin && entity.State!.Length < RereadBytesMin && logged.Find(entity.Kind, entity.Key) is null
        && logged.Find(PatchRows.PatchKindOf(entity.Kind), entity.Key) is not null;

    private static bool HasCandidates(PlannedWrite write)
    {
        var entities = write.Checkpoint.Entities;
        for (var index = 0; write.IsAppended && index < entities.Count; index++)
            if (PatchRows.IsCandidate(entities[index])) return true;
        return false;
    }
}
