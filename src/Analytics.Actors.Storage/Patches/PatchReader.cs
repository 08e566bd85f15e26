using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Storage.Patches;

/// <summary>Collects the patches of the entities that one read finds, and applies them once the read is known to be consistent.</summary>
internal sealed class PatchReader(ShardId shard)
{
    private static readonly string WithPatch = "kind, key, state, (SELECT patch.state FROM entity patch "
        + $"WHERE patch.shard = entity.shard AND patch.kind = entity.kind + {PatchRows.KindOffset} AND patch.key = entity.key)";

    private readonly Dictionary<(EntityKind Kind, string Key), byte[]> patches = [];

    /// <summary>Returns the columns for <see cref="Read"/>. One statement reads a base and its patch, so they belong to the same checkpoint.</summary>
    public static string Columns(bool hasPatches) => hasPatches ? WithPatch : "kind, key, state, NULL";

    /// <summary>Returns the entity of a row without its patch.</summary>
    public EntityState Read(ISqlRow row)
    {
        var entity = new EntityState((EntityKind)row.Integer(0), row.Key(1), row.Blob(2));
        if (!row.IsNull(3)) patches[(PatchRows.PatchKindOf(entity.Kind), entity.Key)] = row.Blob(3);
        return entity;
    }

    /// <param name="entities">The entities of the table, merged with those of the change log.</param>
    /// <param name="logged">The entities and patches in the change log, which supersede the patches in the table.</param>
    /// <exception cref="InvalidDataException">A patch does not fit its base.</exception>
    public IReadOnlyList<EntityState> ApplyTo(IReadOnlyList<EntityState> entities, IReadOnlyList<EntityState> logged)
    {
        foreach (var entity in logged) patches.Remove((PatchRows.PatchKindOf(entity.Kind), entity.Key));
        foreach (var patch in logged.Where(entity => PatchRows.IsPatch(entity.Kind))) patches[(patch.Kind, patch.Key)] = patch.State!;
        return patches.Count == 0 ? entities : [.. entities.Select(Apply)];
    }

    private EntityState Apply(EntityState entity)
    {
        if (!patches.TryGetValue((PatchRows.PatchKindOf(entity.Kind), entity.Key), out var patch)) return entity;
        var state = PatchFormat.Apply(entity.State, patch) ?? throw new InvalidDataException(
            $"Cannot read the entity \"{entity.Key.Replace(EntityState.KeySeparator, '/')}\" of shard {shard}: "
            + "its patch does not fit its row in the table entity. "
            + "Restore the store from a backup.");
        return entity with { State = state };
    }
}
