using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Engine.Nodes;
using Analytics.Actors.Engine.Shards;
using Analytics.Actors.Storage;
using Analytics.Actors.Storage.ChangeLog;
using Analytics.Actors.Storage.Patches;

namespace Analytics.Actors.Workshop.Bench.Counts;

/// <summary>Keeps the entities of all shards in memory, so that passivated stations can be loaded, and counts the bytes of the checkpoints.</summary>
internal sealed class CountingRows
{
    private static readonly long CompactionMs = (long)new ChangeLogLimits().Age.TotalMilliseconds;

    private readonly Dictionary<(ShardId, EntityKind, string), EntityState> entities = [];
    private readonly Dictionary<(ShardId, EntityKind, string), byte[]?> bases = [];
    private readonly Dictionary<ShardId, ShardChanges> logs = [];
    private readonly List<ShardCheckpoint> uncounted = [];
    private long compactedMs;

    /// <summary>The size of the shard states and entities that the engine has passed to the store.</summary>
    public long CheckpointedBytes { get; private set; }

    /// <summary>The size of the bases and patches that reach the table <c>entity</c> of PostgreSQL, if every checkpoint goes to a change log.</summary>
    public long WrittenBytes { get; private set; }

    public NodeMessage? Respond(NodeEffect effect)
    {
        if (effect is LoadStations load)
            return new StationsLoaded(load, [.. Find(load.Shard, EntityKind.Station, load.Stations), .. Find(load.Shard, EntityKind.Window, load.WindowKeys)]);
        foreach (var checkpoint in (effect as Commit)?.Checkpoints ?? [])
        {
            uncounted.Add(checkpoint);
            foreach (var entity in checkpoint.Entities) entities[(checkpoint.Shard, entity.Kind, entity.Key)] = entity;
        }

        return NullStore.Respond(effect);
    }

    /// <summary>Counts the checkpoints since the last call. This is a separate step, so that its allocations are not measured.</summary>
    public void Count(long nowMs)
    {
        foreach (var checkpoint in uncounted)
        {
            CheckpointedBytes += checkpoint.ShardState.Length + checkpoint.Entities.Sum(entity => entity.State?.Length ?? 0);
            logs.TryAdd(checkpoint.Shard, new ShardChanges());
            logs[checkpoint.Shard].Add(checkpoint with { Entities = [.. checkpoint.Entities.Select(entity => ChooseRow(checkpoint, entity))] });
        }

        uncounted.Clear();
        if (nowMs - compactedMs < CompactionMs) return;
        WrittenBytes += logs.Values.SelectMany(log => log.ToCheckpoint().Entities).Sum(row => row.State?.Length ?? 0);
        logs.Clear();
        compactedMs = nowMs;
    }

    private IEnumerable<EntityState> Find(ShardId shard, EntityKind kind, IReadOnlyList<string> keys) =>
        keys.Select(key => entities.GetValueOrDefault((shard, kind, key))).OfType<EntityState>().Where(entity => entity.State is not null);

    private EntityState ChooseRow(ShardCheckpoint checkpoint, EntityState entity)
    {
        var shard = checkpoint.Shard;
        var row = PatchRows.IsCandidate(entity) && !PatchWriter.ReplacesBase(entity, checkpoint, logs[shard])
            ? PatchRows.Choose(entity, bases.GetValueOrDefault((shard, entity.Kind, entity.Key))) : entity;
        if (!PatchRows.IsPatch(row.Kind)) bases[(shard, row.Kind, row.Key)] = row.State;
        return row;
    }
}
