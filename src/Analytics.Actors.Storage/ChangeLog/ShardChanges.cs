using System.Runtime.InteropServices;
using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;
using Analytics.Actors.Storage.Patches;

namespace Analytics.Actors.Storage.ChangeLog;

/// <summary>
/// The net effect of the checkpoints in a shard's change log: the last version of each row, and the outputs that are still unacknowledged.
/// Readers lay it over the tables, and compaction writes it to them. This class is not thread-safe.
/// </summary>
internal sealed class ShardChanges
{
    // The approximate cost of a row in addition to its payload, in memory and in a statement.
    private const int RowBytes = 100;

    private readonly Dictionary<(EntityKind Kind, string Key), EntityState> entities = [];
    private readonly Dictionary<(TopicPartition Log, string Source), DedupState> offsets = [];
    private readonly Dictionary<TopicPartition, Queue<OutboxEntry>> outbox = [];
    private readonly Dictionary<TopicPartition, long> acknowledged = [];
    private ShardCheckpoint? last;

    /// <summary>The number of checkpoints that were added.</summary>
    public int Count { get; private set; }

    /// <summary>The approximate size of the entities and outputs that a compaction would write.</summary>
    public long Bytes { get; private set; }

    /// <summary>The approximate size of the largest checkpoint that was added.</summary>
    public long LargestBytes { get; private set; }

    /// <summary>True if the changes come from several logs. See <see cref="AddLog"/>.</summary>
    public bool IsRepaired { get; private set; }

    /// <summary>Returns the approximate size of a checkpoint's entities and outputs.</summary>
    public static long BytesOf(ShardCheckpoint checkpoint)
    {
        var bytes = 0L;
        for (var index = 0; index < checkpoint.Entities.Count; index++) bytes += BytesOf(checkpoint.Entities[index]);
        for (var index = 0; index < checkpoint.OutboxAdded.Count; index++) bytes += BytesOf(checkpoint.OutboxAdded[index]);
        return bytes;
    }

    /// <summary>Returns the stored entities with the changes applied, ordered by kind and key like the entity table.</summary>
    public static IReadOnlyList<EntityState> Merge(IReadOnlyList<EntityState> stored, IReadOnlyList<EntityState> changed) =>
        changed.Count == 0
        ? stored
        : [.. changed.Concat(stored).DistinctBy(entity => (entity.Kind, entity.Key)).Where(entity => entity.State is not null)
            .OrderBy(entity => entity.Kind).ThenBy(entity => entity.Key, Utf8Order.Instance)];

    /// <summary>
    /// Adds the next checkpoint. Its outputs must have higher sequence numbers than all earlier outputs of their destinations.
    /// </summary>
    public void Add(ShardCheckpoint checkpoint)
    {
        last = checkpoint;
        Count++;
        LargestBytes = Math.Max(LargestBytes, BytesOf(checkpoint));
        for (var index = 0; index < checkpoint.Entities.Count; index++)
        {
            var entity = checkpoint.Entities[index];
            if (entities.Remove((PatchRows.PatchKindOf(entity.Kind), entity.Key), out var patch)) Bytes -= BytesOf(patch);
            ref var slot = ref CollectionsMarshal.GetValueRefOrAddDefault(entities, (entity.Kind, entity.Key), out _);
            Bytes += BytesOf(entity) - (slot is null ? 0 : BytesOf(slot));
            slot = entity;
        }

        foreach (var offset in checkpoint.DedupOffsets) offsets[(offset.Log, offset.Source)] = offset;
        foreach (var (destination, upTo) in checkpoint.OutboxRemoved)
        {
            acknowledged[destination] = Math.Max(upTo, acknowledged.GetValueOrDefault(destination, long.MinValue));
            if (!outbox.TryGetValue(destination, out var waiting)) continue;
            while (waiting.TryPeek(out var oldest) && oldest.Sequence <= upTo) Bytes -= BytesOf(waiting.Dequeue());
        }

        foreach (var entry in checkpoint.OutboxAdded)
        {
            (CollectionsMarshal.GetValueRefOrAddDefault(outbox, entry.Destination, out _) ??= []).Enqueue(entry);
            Bytes += BytesOf(entry);
        }
    }

    /// <summary>
    /// Adds the checkpoints of one log. If changes precede them, the writer did not know those changes, so a patch without a base in its own log
    /// belongs to the row in the table.
    /// </summary>
    public void AddLog(IEnumerable<ShardCheckpoint> checkpoints)
    {
        IsRepaired = Count > 0;
        HashSet<(EntityKind Kind, string Key)> unknown = [.. entities.Keys];
        foreach (var checkpoint in checkpoints)
        {
            foreach (var entity in IsRepaired ? checkpoint.Entities : [])
            {
                var key = (PatchRows.IsPatch(entity.Kind) ? entity.Kind - PatchRows.KindOffset : entity.Kind, entity.Key);
                if (unknown.Remove(key) && entities.Remove(key, out var earlier)) Bytes -= BytesOf(earlier);
            }

            Add(checkpoint);
        }
    }

    /// <summary>Returns the last version or the deletion of an entity, without its patch. Returns null if the log has neither.</summary>
    public EntityState? Find(EntityKind kind, string key) => entities.GetValueOrDefault((kind, key));

    /// <summary>
    /// Returns the changed entities of one kind, including the deleted ones, and their patches. If <paramref name="keys"/> is null, returns all of them.
    /// </summary>
    public List<EntityState> Entities(EntityKind kind, IReadOnlyList<string>? keys) => keys is null
        ? [.. entities.Values.Where(entity => entity.Kind == kind || entity.Kind == PatchRows.PatchKindOf(kind))]
        : [.. keys.Select(key => Find(kind, key)).Concat(keys.Select(key => Find(PatchRows.PatchKindOf(kind), key))).OfType<EntityState>()];

    /// <summary>
    /// Returns one checkpoint with the effect of all added checkpoints on the entities, the deduplication offsets and the outbox.
    /// </summary>
    public ShardCheckpoint ToCheckpoint() => new()
    {
        Shard = last!.Shard,
        Epoch = last.Epoch,
        Number = last.Number,
        ShardState = last.ShardState,
        Entities = [.. entities.Values],
        Positions = [],
        DedupOffsets = [.. offsets.Values],
        OutboxAdded = [.. outbox.Values.SelectMany(waiting => waiting)],
        OutboxRemoved = [.. acknowledged.Select(pair => new OutboxAcknowledgement(pair.Key, pair.Value))],
    };

    /// <summary>Applies the changes, apart from patches, to the state that a takeover has read from the tables.</summary>
    public RecoveredShard ApplyTo(RecoveredShard stored) => last is null ? stored : stored with
    {
        ShardState = last.ShardState,
        Entities = Merge(
            stored.Entities, [.. entities.Values.Where(entity => entity.Kind is EntityKind.Batch or EntityKind.Global or EntityKind.HandlerCall)]),
        DedupOffsets =
        [
            .. offsets.Values.Concat(stored.DedupOffsets).DistinctBy(offset => (offset.Log, offset.Source))
                .OrderBy(offset => offset.Log.Topic, Utf8Order.Instance).ThenBy(offset => offset.Log.Partition)
                .ThenBy(offset => offset.Source, Utf8Order.Instance),
        ],
        Outbox =
        [
            .. stored.Outbox.Where(entry => !acknowledged.TryGetValue(entry.Destination, out var upTo) || entry.Sequence > upTo)
                .Concat(outbox.Values.SelectMany(waiting => waiting))
                .OrderBy(entry => entry.Destination.Topic, Utf8Order.Instance).ThenBy(entry => entry.Destination.Partition)
                .ThenBy(entry => entry.Sequence),
        ],
    };

    private static long BytesOf(EntityState entity) => RowBytes + entity.Key.Length + (entity.State?.Length ?? 0);

    private static long BytesOf(OutboxEntry entry) => RowBytes + entry.Value.Length;
}
