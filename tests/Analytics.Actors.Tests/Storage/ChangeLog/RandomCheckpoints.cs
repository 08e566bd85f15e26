using System.Text;
using Analytics.Actors.Core;
using Analytics.Actors.Engine.Checkpoints;

namespace Analytics.Actors.Tests.Storage.ChangeLog;

/// <summary>Generates the consecutive checkpoints of one shard from few keys, so that rows are often replaced, deleted and created again.</summary>
internal sealed class RandomCheckpoints(ShardId shard, Random random)
{
    // The last two keys sort differently in UTF-8 and in UTF-16.
    public static readonly string[] Keys = ["", "a", "a\0", "a\u001fT", "b", "c", "d", "é", "\uffee", "\U0001F50C"];

    private static readonly TopicPartition[] Partitions = [new("A", 2), new("A", 10), new("B", 0)];

    private readonly long[] sequences = new long[Partitions.Length];
    private readonly Dictionary<(EntityKind, string), byte[]> windows = [];
    private long number;

    public static string Print(IEnumerable<EntityState> entities) =>
        string.Join('\n', entities.Select(entity => $"{entity.Kind} {Hex(Encoding.UTF8.GetBytes(entity.Key))} {Hex(entity.State)}"));

    public static string Print(RecoveredShard shard) => string.Join('\n', (string[])
    [
        $"{shard.CheckpointNumber} {shard.ReleasedGracefully} {Hex(shard.ShardState)}", Print(shard.Entities),
        .. shard.Positions.Select(position => position.ToString()), .. shard.DedupOffsets.Select(offset => offset.ToString()),
        .. shard.Outbox.Select(entry =>
            $"{entry.Destination} {entry.Sequence} {Hex(entry.Key)} {Hex(entry.Value)} {entry.TimestampMs} {string.Join(';', entry.Headers)}"),
    ]);

    public ShardCheckpoint Next(Epoch epoch) => new()
    {
        Shard = shard,
        Epoch = epoch,
        Number = ++number,
        ShardState = Bytes(),
        Entities = [.. Some(6, () => new EntityState((EntityKind)random.Next(1, 6), Any(Keys), random.Next(3) == 0 ? null : Bytes())), .. Some(4, EditWindow)],
        Positions = Some(2, () => new PartitionPosition(Any(Partitions), number, -1, 0)),
        DedupOffsets = Some(3, () => new DedupState(
            Any(Partitions), $"source {random.Next(3)}", new EventOffset(number, random.Next(-1, 3), 1), number, ulong.MaxValue - (ulong)number)),
        OutboxRemoved = [.. Partitions.Index().Where(_ => random.Next(3) == 0)
            .Select(partition => new OutboxAcknowledgement(partition.Item, sequences[partition.Index] - random.Next(4)))],
        OutboxAdded = Some(4, Output),
        Release = random.Next(40) == 0,
    };

    private static string Hex(byte[]? bytes) => bytes is null ? "null" : Convert.ToHexString(bytes);

    // A few bytes of a large window change, so that it is often stored as a patch.
    private EntityState EditWindow()
    {
        var (kind, key) = (random.Next(2) == 0 ? EntityKind.Window : EntityKind.Global, Keys[random.Next(4)]);
        var state = windows.GetValueOrDefault((kind, key)) ?? random.GetItems<byte>([1, 2, 3, 4], 1_500);
        var index = random.Next(state.Length - 20);
        return new EntityState(kind, key, windows[(kind, key)] = [.. state[..index], .. random.GetItems<byte>([5, 6], 20), .. state[(index + random.Next(20))..]]);
    }

    private OutboxEntry Output()
    {
        var index = random.Next(Partitions.Length);
        return new OutboxEntry(
            Partitions[index], ++sequences[index], random.Next(3) == 0 ? null : Bytes(), Bytes(),
            Some(3, () => KeyValuePair.Create("name", Any(Keys))), random.Next(-1, 9));
    }

    private T Any<T>(T[] items) => items[random.Next(items.Length)];

    private List<T> Some<T>(int limit, Func<T> make) => [.. Enumerable.Range(0, random.Next(limit)).Select(_ => make())];

    private byte[] Bytes()
    {
        var bytes = new byte[random.Next(100) == 0 ? 20_000 : random.Next(8)];
        random.NextBytes(bytes);
        return bytes;
    }
}
